/* Transfers of slots between shards, for fronts and the balancer (service/kv/transfer/transfer.h has the steps). */
#ifndef LOCKSTEP_NODE_NODE_TRANSFERS_H
#define LOCKSTEP_NODE_NODE_TRANSFERS_H

#include "node/node_shards.h"
#include "service/directory/directory_transfers.h"

struct transfer_request {
    uint32_t giver;                /* a shard, or `default` (0) while that has slots */
    uint32_t receiver;             /* 0: a new shard */
    uint32_t first_slot, end_slot; /* at an edge of the giver's slots, and beside the receiver's */
    struct span prefix;            /* empty: the ordinary keys */
    /* Of a new shard, ascending. Without any it gets the giver's. */
    uint32_t member_count, members[DIRECTORY_MEMBERS_MAX];
    uint32_t slice_bytes; /* for the laboratory; 0: the usual */
};

/* Any node may ask. Returns false and an error's text, or hands in a command whose answer comes under `cookie`: the
 * receiver's name, or an error. From then on the cluster goes on by itself, through any crash, until the directory no
 * longer lists the transfer. It ends early, with the slots that have moved, if it has made no progress for half a
 * minute, or for ten seconds if there is no room for a large slot. */
bool node_transfer_begin(struct node *node, const struct transfer_request *request, uint64_t cookie,
                         char why[NODE_WHY_SIZE]);
/* The same for the transfer that gives the slots of `giver` from `first_slot` on to a new shard with the same members.
 * Only `default` may give all its slots. */
bool node_transfer_split(struct node *node, uint32_t giver, uint32_t first_slot, uint64_t cookie,
                         char why[NODE_WHY_SIZE]);
/* Asks a transfer to end at the edge that it has reached. False: there is no room for the request now. */
bool node_transfer_stop(struct node *node, uint32_t number, uint64_t cookie);

/* Why that transfer has made no progress for a second or more, as an error's text. NULL: it has made some, or this node
 * does not lead its giver. */
const char *node_transfer_trouble(const struct node *node, uint32_t number);

/* The door through which the answers to its steps come. */
enum { TRANSFER_DOOR = NODE_DOORS_MAX - 3 };

#endif
