/* Commands that treat each of their keys alone, such as MGET, MSET, DEL and XREAD. In a sharded cluster they are cut
 * into one piece for each key, so that no value travels between shards. The front joins the answers. */
#include "base/number.h"
#include "front/resp/core/front_text.h"
#include "front/resp/tx/coordinator.h"

/* Without keys if the command is malformed. */
static struct uncut cut_streams(const struct command *command)
{
    struct uncut uncut = {.command = command};
    struct command_keys keys = command_keys_of(command_of_service(command->op), command);
    struct span key;
    if (!command_keys_next(&keys, &key))
        return uncut;
    const uint8_t *first = key.data - ARGUMENT_HEADER_SIZE;
    uncut.options = span_of(command->arguments.data, (size_t)(first - command->arguments.data));
    uncut.option_count = keys.place - 1;
    do
        uncut.ids = keys.rest;
    while (command_keys_next(&keys, &key));
    uncut.keys = span_of(first, (size_t)(uncut.ids.data - first));
    return uncut;
}

struct uncut cut_begin(const struct command *command)
{
    if (command->op == OP_XREAD || command->op == OP_XREADGROUP)
        return cut_streams(command);
    return (struct uncut){.command = command, .keys = command->arguments};
}

struct stream_caps cut_caps_of(const struct uncut *uncut)
{
    struct stream_caps caps = {0};
    for (struct span rest = uncut->options, word; argument_next(&rest, &word);) {
        int64_t *cap = front_same(word, "maxcount")  ? &caps.count_max
                       : front_same(word, "maxsize") ? &caps.size_max
                                                     : NULL;
        if (front_same(word, "group") && argument_next(&rest, &word))
            (void)argument_next(&rest, &word);
        else if (cap != NULL && argument_next(&rest, &word))
            (void)number_parse_i64(word, cap);
    }
    return caps;
}

/* What XREAD finds beyond its caps is dropped when the pieces are joined, but XREADGROUP would have delivered it. */
static enum join join_of_streams(const struct command *command)
{
    struct uncut uncut = cut_streams(command);
    struct stream_caps caps = cut_caps_of(&uncut);
    bool needs_whole = command->op == OP_XREADGROUP && (caps.count_max > 0 || caps.size_max > 0);
    return uncut.keys.size > 0 && !needs_whole ? JOIN_STREAMS : JOIN_NOT;
}

enum join cut_join_of(const struct command *command)
{
    switch (command->op) {
    case OP_MGET:
        return JOIN_ARRAY;
    case OP_MSET:
        return command->argc % 2 == 0 ? JOIN_OK : JOIN_NOT;
    case OP_DEL:
    case OP_UNLINK:
    case OP_EXISTS:
    case OP_TOUCH:
        return JOIN_SUM;
    case OP_XREAD:
    case OP_XREADGROUP:
        return join_of_streams(command);
    default:
        return JOIN_NOT;
    }
}

bool cut_piece(struct uncut *uncut, struct buffer *out)
{
    const struct command *command = uncut->command;
    struct span second = {0}, key = {0};
    (void)argument_next(&uncut->keys, &key);
    bool has_second = argument_next(command->op == OP_MSET ? &uncut->keys : &uncut->ids, &second);
    if (buffer_grow(out, ARGUMENT_HEADER_SIZE) == NULL)
        return false;
    size_t at = command_begin(out, command->op, command->flags, uncut->option_count + 1 + has_second);
    if (at == SIZE_MAX || !buffer_append(out, uncut->options.data, uncut->options.size) ||
        !command_argument(out, key) || (has_second && !command_argument(out, second)))
        return false;
    command_end(out, at);
    store_u32(out->data + at - ARGUMENT_HEADER_SIZE, (uint32_t)(out->size - at));
    return true;
}

struct span cut_take_answer(struct party *party)
{
    struct span rest = span_from(buffer_span(&party->answers), party->answers_taken), answer = resp_next(&rest);
    party->answers_taken += answer.size;
    return answer;
}

static void rewind_answers(struct coordinator *coordinator)
{
    for (uint32_t i = 0; i < coordinator->party_count; i++)
        coordinator->parties[i].answers_taken = 0;
}

struct span cut_first_error(struct coordinator *coordinator)
{
    rewind_answers(coordinator);
    for (uint32_t i = 0; i < coordinator->route_count; i++) {
        struct span answer = cut_take_answer(&coordinator->parties[coordinator->routes[i].party]);
        if (tx_text_begins(answer, "-"))
            return answer;
    }
    return (struct span){0};
}

/* Appends the key of the one stream in an answer, and those of its entries that the caps allow. */
static bool append_capped(struct buffer *out, struct span answer, struct stream_caps *caps)
{
    struct span stream = resp_elements(answer), rest = tx_text_begins(answer, "%") ? stream : resp_elements(stream);
    (void)resp_next(&rest);
    struct span entries = resp_elements(rest);
    size_t head_size = stream.size - rest.size, size = 0, before = out->size;
    int64_t count = caps->count, size_before = caps->size;
    caps->size += (int64_t)head_size;
    for (struct span left = entries, entry; !stream_caps_are_reached(caps) && (entry = resp_next(&left)).size > 0;) {
        caps->count++;
        caps->size += (int64_t)entry.size;
        size += entry.size;
    }
    bool whole = size == 0 ||
                 (buffer_append(out, stream.data, head_size) && reply_array(out, (uint64_t)(caps->count - count)) &&
                  buffer_append(out, entries.data, size));
    caps->size = size_before + (int64_t)(out->size - before);
    return whole;
}

/* `shape` is the answer for a stream that has something, or else any. Without memory it appends nothing. */
static void join_streams(struct coordinator *coordinator, const struct route *first, struct buffer *out)
{
    struct buffer streams = {.heap = out->heap};
    struct span shape = {0}, error = {0};
    uint64_t count = 0;
    struct stream_caps caps = first->caps;
    bool whole = true, is_capped = caps.count_max > 0 || caps.size_max > 0;
    for (const struct route *route = first; route < first + first->pieces; route++) {
        struct span answer = cut_take_answer(&coordinator->parties[route->party]), stream = resp_elements(answer);
        error = error.size == 0 && tx_text_begins(answer, "-") ? answer : error;
        shape = count == 0 ? answer : shape;
        size_t before = streams.size;
        whole = whole && answer.size > 0 &&
                (is_capped && stream.size > 0 ? append_capped(&streams, answer, &caps)
                                              : buffer_append(&streams, stream.data, stream.size));
        count += streams.size > before;
    }
    if (error.size > 0 || (whole && count == 0))
        (void)reply_append(out, error.size > 0 ? error : shape);
    else if (whole && (tx_text_begins(shape, "%") ? reply_map(out, count) : reply_array(out, count)))
        (void)reply_append(out, buffer_span(&streams));
    buffer_free(&streams);
}

/* The first error of a piece is the answer to the whole command. A piece that writes and fails aborts the transaction
 * instead (TX_PIECES). */
static void join(struct coordinator *coordinator, const struct route *first, struct buffer *out)
{
    size_t begin = out->size;
    struct span error = {0};
    uint64_t sum = 0, count;
    if (first->join == JOIN_ARRAY)
        (void)reply_array(out, first->pieces);
    for (const struct route *route = first; route < first + first->pieces; route++) {
        struct span answer = cut_take_answer(&coordinator->parties[route->party]);
        if (answer.size > 0 && answer.data[0] == '-')
            error = error.size > 0 ? error : answer;
        else if (first->join == JOIN_ARRAY)
            (void)reply_append(out, resp_elements(answer));
        else if (first->join == JOIN_SUM && front_number(resp_content(answer), &count))
            sum += count;
    }
    if (error.size > 0) {
        out->size = begin;
        (void)reply_append(out, error);
    } else if (first->join == JOIN_SUM) {
        (void)reply_integer(out, (int64_t)sum);
    } else if (first->join == JOIN_OK) {
        (void)reply_simple(out, "OK");
    }
}

void cut_join_all(struct coordinator *coordinator, struct buffer *out)
{
    rewind_answers(coordinator);
    for (uint32_t i = 0; i < coordinator->route_count; i += coordinator->routes[i].pieces) {
        const struct route *route = &coordinator->routes[i];
        if (route->join == JOIN_NOT)
            (void)reply_append(out, cut_take_answer(&coordinator->parties[route->party]));
        else if (route->join == JOIN_STREAMS)
            join_streams(coordinator, route, out);
        else
            join(coordinator, route, out);
    }
}
