/* The connections of routes (route_runner.h). The host never hears of them, so their output is fetched here. */
#include "base/number.h"
#include "front/resp/consistency/consistency.h"
#include "front/resp/routes/route_runner.h"

bool route_line_open(struct route_line *line, struct front *front, uint32_t db)
{
    struct connection *connection = front_accept(front, "route", "route", NULL);
    *line = (struct route_line){.connection = connection, .commands.heap = front->heap};
    if (connection == NULL)
        return false;
    connection->of_route = true;
    connection->lacks &= (uint8_t)~LACKS_HINT;
    connection->caller.db = (uint8_t)db;
    front_login_begin(connection);
    return true;
}

void route_line_close(struct route_line *line)
{
    if (line->connection != NULL)
        front_disconnected(line->connection->front, line->connection);
    buffer_free(&line->commands);
    *line = (struct route_line){0};
}

void route_line_reads_here(struct route_line *line, bool here)
{
    consistency_set_readonly(line->connection, here);
}

bool route_line_has_ended(const struct route_line *line)
{
    return line->connection != NULL && (line->is_full || line->connection->ending);
}

bool route_line_has_news(const struct route_line *line)
{
    return line->connection != NULL && (connection_output(line->connection).size > 0 || route_line_has_ended(line));
}

void route_line_word(struct route_line *line, struct span word)
{
    line->is_full |= !reply_bulk(&line->commands, word);
}

void route_line_command(struct route_line *line, const char *name, uint64_t word_count)
{
    line->is_full |= !reply_array(&line->commands, 1 + word_count);
    route_line_word(line, span_string(name));
    line->awaited++;
}

void route_line_number(struct route_line *line, const char *option, uint64_t number)
{
    char digits[NUMBER_INTEGER_SIZE_MAX];
    route_line_word(line, span_string(option));
    route_line_word(line, span_of(digits, number_print_u64(digits, number)));
}

void route_line_send(struct route_line *line)
{
    if (!line->is_full && line->commands.size > 0)
        front_receive(line->connection->front, line->connection, line->commands.data, line->commands.size);
    buffer_free(&line->commands);
}

bool route_line_hear(struct route_line *line, struct buffer *out)
{
    struct span output = connection_output(line->connection);
    size_t size = resp_value_size(output);
    if (size == 0 || line->is_full)
        return false;
    if (!buffer_append(out, output.data, size)) {
        line->is_full = true;
        return false;
    }
    connection_output_sent(line->connection, size);
    line->awaited -= line->awaited > 0;
    return true;
}

bool route_is_error(struct span reply)
{
    return reply.size > 0 && reply.data[0] == '-';
}

bool route_error_is(struct span error, const char *word)
{
    size_t size = strlen(word);
    return error.size > size + 1 && memcmp(error.data + 1, word, size) == 0 && error.data[size + 1] == ' ';
}

bool route_error_serial(struct span error, uint64_t *out)
{
    const struct span word = span_string("-SERIAL ");
    if (error.size <= word.size || memcmp(error.data, word.data, word.size) != 0)
        return false;
    struct span rest = span_from(error, word.size);
    const uint8_t *end = memchr(rest.data, ' ', rest.size); /* NOLINT(clang-analyzer-core.NonNullParamChecker) */
    int64_t serial;
    if (end == NULL || !number_parse_i64(span_of(rest.data, (size_t)(end - rest.data)), &serial))
        return false;
    *out = (uint64_t)serial;
    return true;
}

struct span route_error_text(struct span error)
{
    return span_of(error.data + 1, error.size - strlen("-\r\n"));
}
