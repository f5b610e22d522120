/* Commands that treat each of their keys alone, such as MGET, MSET and DEL. In a sharded cluster they are cut into one
 * piece for each key, so that no value travels between shards. The front joins the answers. */
#include "front/resp/core/front_text.h"
#include "front/resp/tx/coordinator.h"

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
    default:
        return JOIN_NOT;
    }
}

bool cut_piece(const struct command *command, struct span *arguments, struct buffer *out)
{
    uint32_t count = command->op == OP_MSET ? 2 : 1;
    struct span own = *arguments, argument;
    for (uint32_t i = 0; i < count; i++)
        (void)argument_next(arguments, &argument);
    own.size -= arguments->size;
    uint8_t *size = buffer_grow(out, ARGUMENT_HEADER_SIZE);
    if (size == NULL)
        return false;
    store_u32(size, (uint32_t)(COMMAND_HEADER_SIZE + own.size));
    size_t at = command_begin(out, command->op, command->flags, count);
    if (at == SIZE_MAX || !buffer_append(out, own.data, own.size))
        return false;
    command_end(out, at);
    return true;
}

struct span cut_take_answer(struct party *party)
{
    struct span rest = span_from(buffer_span(&party->answers), party->answers_taken), answer = resp_next(&rest);
    party->answers_taken += answer.size;
    return answer;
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
    for (uint32_t i = 0; i < coordinator->party_count; i++)
        coordinator->parties[i].answers_taken = 0;
    for (uint32_t i = 0; i < coordinator->route_count; i += coordinator->routes[i].pieces) {
        const struct route *route = &coordinator->routes[i];
        if (route->join == JOIN_NOT)
            (void)reply_append(out, cut_take_answer(&coordinator->parties[route->party]));
        else
            join(coordinator, route, out);
    }
}
