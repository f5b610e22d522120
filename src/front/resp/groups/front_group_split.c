/* GROUP.SPLIT: starts one split of a shard. Here its words are read; the node and the directory judge them. */
#include <stdio.h>

#include "front/resp/groups/front_group.h"
#include "front/resp/core/front_text.h"
#include "node/node_transfers.h"

/* A transfer could empty a shard, so the slot is checked here. */
static bool split(struct node *node, uint32_t parent, uint32_t slot, uint64_t cookie, char why[NODE_WHY_SIZE])
{
    if (!node_has_transfers(node))
        return node_shard_split(node, parent, slot, cookie, why);
    const struct directory *directory = node_directory(node);
    const struct directory_shard *shard = directory_shard_of(directory, parent);
    const char *error = NULL;
    if (shard == NULL)
        error = "ERR there is no such shard; SHARD.LIST names those that there are";
    else if (directory_transfer_of(directory, parent) != NULL)
        error = "TRYAGAIN the group is giving or receiving keys already; wait until that has ended";
    else if (parent != 0 && (slot <= shard->first_slot || slot >= shard->end_slot))
        error = "ERR a split must leave at least one of the shard's slots to each side";
    if (error != NULL) {
        snprintf(why, NODE_WHY_SIZE, "%s", error);
        return false;
    }
    const struct transfer_request request = {.giver = parent, .first_slot = slot, .end_slot = shard->end_slot};
    return node_transfer_begin(node, &request, cookie, why);
}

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
    if (split(front->node, parent != NULL ? parent->number : 0, (uint32_t)slot, connection_cookie(connection, sequence),
              why)) {
        front_submitted(connection, 0, true);
        return FRONT_DONE;
    }
    buffer_clear(&front->value);
    (void)reply_error(&front->value, why);
    connection_answer(connection, sequence, buffer_span(&front->value));
    return FRONT_DONE;
}
