/* GROUP.SPLIT: starts one split of a shard. Here its words are read; the node and the directory judge them. */
#include "front/resp/core/front_directory.h"
#include "front/resp/core/front_text.h"
#include "node/node_transfers.h"

enum front_outcome front_group_split(struct front_call *call)
{
    struct connection *connection = call->connection;
    struct front *front = call->front;
    const struct directory_group *parent = directory_find(node_directory(front->node), call_argument(call, 1));
    uint64_t slot;
    if (parent == NULL && !span_equal(call_argument(call, 1), span_string("default")))
        return front_group_error(call, "ERR there is no such shard; SHARD.LIST names those that there are");
    if (!front_number(call_argument(call, 2), &slot) || slot >= SLOT_COUNT)
        return front_group_error(call, "ERR a slot is a number from 0 to 16383");
    if (!front_may_submit(connection, 0, false))
        return FRONT_STALL;
    bool ok;
    char why[NODE_WHY_SIZE];
    uint32_t sequence = connection_slot_add(connection, SLOT_UPDATE, MEANING_PLAIN, &ok);
    if (!ok)
        return front_group_error(call, "OOM no memory left to hold the request");
    if (node_transfer_split(front->node, parent != NULL ? parent->number : 0, (uint32_t)slot,
                            connection_cookie(connection, sequence), why)) {
        front_submitted(connection, 0, true);
        return FRONT_DONE;
    }
    buffer_clear(&front->value);
    (void)reply_error(&front->value, why);
    connection_answer(connection, sequence, buffer_span(&front->value));
    return FRONT_DONE;
}
