/* The commands of `lockstep shard repair` (front_repair.h). */
#include "front/resp/repair/front_repair.h"

#include "base/error.h"
#include "front/resp/core/front_text.h"
#include "front/resp/core/front_directory.h"
#include "node/capabilities.h"
#include "node/node_balance.h"
#include "node/node_repair.h"

enum { NUMBERS_MAX = 3 + ROSTER_MEMBERS_MAX };

static const char no_memory[] = "OOM no memory left for the reply";

static const char *look(struct node *node, uint32_t group, struct buffer *reply)
{
    struct repair_copy copy;
    struct repair_record record;
    uint8_t bytes[REPAIR_RECORD_BYTES_MAX];
    bool has_copy = node_repair_copy(node, group, &copy), is_recorded = node_repair_record(node, group, &record);
    const struct repair_progress progress = node_repair_progress(node, group);
    const uint64_t numbers[LOOK_RECORD] = {[LOOK_NODE] = node_id(node),
                                           [LOOK_HAS_COPY] = has_copy,
                                           [LOOK_INSTANCE] = copy.instance,
                                           [LOOK_INDEX] = copy.index,
                                           [LOOK_TIME] = (uint64_t)copy.time_ns,
                                           [LOOK_VOTES] = copy.votes,
                                           [LOOK_LEADS] = copy.leads,
                                           [LOOK_IS_SUSPENDED] = copy.is_suspended,
                                           [LOOK_IS_UNFINISHED] = node_repair_is_unfinished(node, group),
[LOOK_TRANSFER] = progress.transfer, [LOOK_EDGE] = progress.edge, [LOOK_SEALED_EDGE] = progress.sealed_edge,
[LOOK_SEALED_ATTEMPT] = progress.sealed_attempt, [LOOK_GENERATION] = progress.generation, [LOOK_MAY_DECIDE] = progress.may_decide};
    bool fits = reply_array(reply, LOOK_PLACES);
    for (int i = 0; i < LOOK_RECORD; i++)
        fits = fits && reply_integer(reply, (int64_t)numbers[i]);
    return fits && reply_bulk(reply, is_recorded ? repair_record_encode(&record, bytes) : span_string("")) ? NULL
                                                                                                           : no_memory;
}

static const char *tail(struct node *node, const uint64_t *numbers, struct buffer *reply)
{
    struct buffer bytes = {.heap = reply->heap};
    int error = node_repair_tail(node, (uint32_t)numbers[0], numbers[1], numbers[2], REPAIR_PIECE_BYTES_MAX, &bytes);
    if (error == OK && !reply_bulk(reply, buffer_span(&bytes)))
        error = ERROR_NO_MEMORY;
    buffer_free(&bytes);
    return error == OK                ? NULL
           : error == ERROR_NO_MEMORY ? no_memory
           : error == ERROR_BUSY      ? "ERR this node has no copy of that shard at that index"
                                      : "ERR this node cannot read its log of that shard";
}

static const char *put(const struct front_call *call, const uint64_t *numbers, struct buffer *reply)
{
    const struct repair_piece piece = {(uint32_t)numbers[0], numbers[1],           numbers[2],
                                       numbers[3],           (uint32_t)numbers[4], call_argument(call, 6)};
    const char *error = node_repair_put(call->front->node, &piece);
    call->front->access.handed_in = true; /* the node needs a turn */
    return error != NULL ? error : reply_simple(reply, "OK") ? NULL : no_memory;
}

static bool encode_goals(struct buffer *out, const void *goals)
{
    return goals_command(out, buffer_span(goals));
}

static enum front_outcome begin(struct front_call *call, const uint64_t *numbers, uint32_t count)
{
    struct repair_wish wish = {.group = (uint32_t)numbers[0], .after = numbers[1], .ticket = numbers[2]};
    struct buffer goals = {.heap = call->front->heap};
    for (uint32_t i = 3; i < count; i++)
        wish.nodes[wish.count++] = numbers[i] <= UINT32_MAX ? (uint32_t)numbers[i] : 0;
    const char *error = node_repair_propose(call->front->node, &wish, &goals);
    enum front_outcome outcome = error != NULL ? front_group_error(call, error)
                                               : front_group_update(call, encode_goals, &goals);
    buffer_free(&goals);
    return outcome;
}

enum front_outcome front_repair(struct front_call *call)
{
    struct front *front = call->front;
    uint16_t op = call->spec->op;
    uint64_t numbers[NUMBERS_MAX] = {0};
    uint32_t count = call->words.count - (op == OP_REPAIR_PUT ? 2 : 1);
    if (!node_can(front->node)->keep_data)
        return front_group_error(call, "ERR a gateway holds no data; ask the nodes");
    for (uint32_t i = 0; i < count; i++)
        if (i == NUMBERS_MAX || !front_number(call_argument(call, i + 1), &numbers[i]) || numbers[0] > UINT32_MAX)
            return front_group_error(call, "ERR value is not an integer or out of range");
    if (op == OP_REPAIR_BEGIN)
        return begin(call, numbers, count);
    buffer_clear(&front->value);
    const char *error = op == OP_REPAIR_LOOK   ? look(front->node, (uint32_t)numbers[0], &front->value)
                        : op == OP_REPAIR_TAIL ? tail(front->node, numbers, &front->value)
                                               : put(call, numbers, &front->value);
    if (error != NULL)
        return front_group_error(call, error);
    connection_answer_new(call->connection, buffer_span(&front->value));
    return FRONT_DONE;
}
