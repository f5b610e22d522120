/* From the bytes of a connection to its commands, until they end or one of them must wait. */
#include "contract/reply_read.h"
#include "front/resp/core/front_internal.h"

enum { SCRATCH_KEPT_MAX = 1 << 20 }; /* bytes of a shared buffer that are kept for the next use */

static void answer_error(struct front *front, struct connection *connection)
{
    front->counters.protocol_errors++;
    front->counters.over_limit[USER_REQUEST] += front->parse.over_limit;
    front->parse.over_limit = false;
    buffer_clear(&front->value);
    (void)reply_error(&front->value, front->parse.why);
    connection_answer_new(connection, buffer_span(&front->value));
}

/* A program's connection is given whole commands, so it can go on behind one that exceeds a limit. The refusal waits
 * for the earlier commands, which decide to which transaction this one belongs. */
static void skip_too_large(struct front *front, struct connection *connection, struct span *input)
{
    struct resp_parser *parser = &connection->parser;
    if (connection_unanswered(connection) > 0) {
        front->parse.over_limit = false;
        (void)front_stall(connection, &for_answers);
        return;
    }
    size_t kept = resp_parser_kept(parser);
    resp_parser_advance(parser, input,
                        resp_value_size(kept > 0 ? span_of(parser->rest.data + parser->rest_at, kept) : *input));
    front_multi_failed(connection);
    connection_tell_parts(connection, CONNECTION_REFUSED);
    answer_error(front, connection);
}

/* Executes what is whole, of what is kept and then of `input`, until nothing is or the connection stops. `input` begins
 * with the commands of so many previews; returns how many of them it took. */
static uint32_t process(struct front *front, struct connection *connection, struct span input,
                        const struct preview *previews, uint32_t count)
{
    uint32_t taken = 0, foreseen = 0;
    while (!connection->ending && connection->stall.reason == NULL) {
        if (front->handover.leaves && connection->errand == NULL) {
            front_stall(connection, &for_handover);
            break;
        }
        uint32_t attending = connection->attending | front->parts.attending;
        if (attending != 0 && foreseen++ % SERVICE_FORESEEN == 0)
            FOR_FRONT_PARTS_IN(front, attending & front->parts.with_foresee, part->foresee(connection, input));
        struct preview parsed;
        const struct preview *preview = &parsed;
        enum resp_status status = RESP_COMMAND;
        if (taken < count && resp_parser_agrees(&connection->parser, connection->limits, &previews[taken].words)) {
            preview = &previews[taken++];
        } else {
            count = 0;
            status = resp_parser_next(&connection->parser, &front->parse, connection->limits, &input, &parsed.words);
            if (status == RESP_COMMAND)
                preview_begin(&parsed);
        }
        if (status == RESP_MORE)
            break;
        if (status == RESP_BAD && front->parse.over_limit && connection->embedded && connection->errand == NULL) {
            skip_too_large(front, connection, &input);
            continue;
        }
        if (status == RESP_BAD) {
            answer_error(front, connection);
            connection_end(connection);
            break;
        }
        if (status == RESP_COMMAND && front_execute(front, connection, preview) == FRONT_STALL)
            break;
        if (!connection->broken)
            resp_parser_advance(&connection->parser, &input, preview->words.size);
    }
    if (connection->ending)
        resp_parser_free(&connection->parser);
    else if (input.size > 0 && !resp_parser_keep(&connection->parser, input))
        connection_break(connection);
    reserve_check_input(connection);
    return taken;
}

static void scratch_shrink(struct buffer *buffer)
{
    if (buffer->capacity > SCRATCH_KEPT_MAX)
        buffer_free(buffer);
}

void front_shrink_scratch(struct front *front)
{
    scratch_shrink(&front->value);
    scratch_shrink(&front->text);
    scratch_shrink(&front->other);
}

/* Closes one that sends on and on, and does not read. */
static void check_unread_output(struct connection *connection)
{
    if (connection->stall.reason == &for_output && !connection->embedded &&
        resp_parser_kept(&connection->parser) > connection->limits->query_bytes_max + connection->output_bytes_max)
        connection_break_slow(connection);
}

static uint32_t receive(struct front *front, struct connection *connection, struct span bytes,
                        const struct preview *previews, uint32_t count)
{
    front->counters.bytes_in += bytes.size;
    connection->bytes_in += bytes.size;
    connection->active_ns = front->now_ns;
    if (connection->ending)
        return 0;
    if (connection->stall.reason != NULL) {
        if (!resp_parser_keep(&connection->parser, bytes))
            connection_break(connection);
        connection->told_full = true; /* with these bytes the host may stop reading */
        connection_tell_parts(connection, CONNECTION_STALLED);
        check_unread_output(connection);
        reserve_check_input(connection);
        return 0;
    }
    uint32_t taken = process(front, connection, bytes, previews, count);
    front_shrink_scratch(front);
    FOR_FRONT_PARTS_IN(front, front->parts.awake & front->parts.at_moment[CONNECTION_RECEIVED],
                       part->on_connection[CONNECTION_RECEIVED](connection));
    return taken;
}

void front_receive(struct front *front, struct connection *connection, const uint8_t *bytes, size_t size)
{
    (void)receive(front, connection, span_of(bytes, size), NULL, 0);
}

uint32_t front_receive_previewed(struct front *front, struct connection *connection, struct span bytes,
                                 const struct previews *previews)
{
    return receive(front, connection, bytes, previews->list, previews->count);
}

void connection_put_back(struct connection *connection, struct span requests)
{
    struct resp_parser *parser = &connection->parser;
    struct buffer input = {.heap = connection->front->heap};
    size_t kept = resp_parser_kept(parser);
    bool whole = buffer_append(&input, requests.data, requests.size) &&
                 (kept == 0 || buffer_append(&input, parser->rest.data + parser->rest_at, kept));
    resp_parser_free(parser);
    if (!whole || !resp_parser_keep(parser, buffer_span(&input)))
        connection_break(connection);
    reserve_recount(connection);
    buffer_free(&input);
}

void connection_input_over(struct connection *connection)
{
    connection->over = true;
    /* Commands of it that wait are still executed; but nobody can tell whether who waits at a service is gone. */
    if (connection->stall.reason == NULL || connection_paused(connection) || connection->held || connection->asks_again)
        connection_end(connection);
}

void front_resume(struct connection *connection)
{
    park_end_stall(connection);
    connection->unread = false;
    (void)process(connection->front, connection, (struct span){0}, NULL, 0);
    if (connection->over && !connection->ending)
        connection_input_over(connection);
    if (connection->told_full && connection_wants_read(connection)) {
        connection->told_full = connection_paused(connection); /* its input may yet reach the limit */
        connection_list_add(connection, LIST_RESUMED);
    }
}
