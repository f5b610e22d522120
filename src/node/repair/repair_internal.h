/* The part that repairs a shard (node/node_repair.h). Private to repair/.
 *
 *     repair_record.c   the record in `default`; repair_bytes.c encodes it
 *     repair_copy.c     what a surviving copy tells
 *     repair_upload.c   taking the new state
 *     repair_part.c     where the kernel calls all this; keeping old members from being heard
 *     repair_state.c    outside the cluster: making the new state
 *     repair_slots.c    outside the cluster: settling its slots
 *     repair_torn.c     outside the cluster: finding the transactions that may be torn */
#ifndef LOCKSTEP_NODE_REPAIR_REPAIR_INTERNAL_H
#define LOCKSTEP_NODE_REPAIR_REPAIR_INTERNAL_H

#include "node/node_repair.h"
#include "node/part.h"
#include "node/repair/repair_rules.h"

/* A node takes the state of one shard at a time. */
struct upload {
    bool is_active; /* the shard's member here then writes and adopts no checkpoint */
    uint32_t group;
    uint64_t ticket;
    int64_t until_ns;                 /* it is given up unless another piece comes */
    struct checkpoint_writer *writer; /* NULL before the first piece */
    struct checkpoint_head head;
    uint64_t size;
    uint32_t checksum;
    bool is_finishing;
    int result; /* of the writer; an error stays for the tool to ask for */
};

struct repairs {
    uint64_t goals_version; /* when the records were last read */
    struct upload upload;
};

struct member_repair {
    uint32_t instance_min; /* the core of an earlier instance hears nobody */
};

static inline struct repairs *repairs_of(const struct node *node)
{
    return node->parts[PART_repair];
}

/* repair_record.c */
/* The keyspace of `default`, which has the records. NULL while it is being loaded. */
struct kv *node_repair_keyspace(const struct node *node);

/* repair_upload.c */
void upload_turn(struct node *node);
int64_t upload_next_ns(const struct node *node);
void upload_complete(struct node *node, uint64_t token, int status);
void upload_close(struct node *node);

#endif
