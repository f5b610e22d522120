/* Opening a node's directory; private to node/. */
#ifndef LOCKSTEP_NODE_KERNEL_NODE_START_H
#define LOCKSTEP_NODE_KERNEL_NODE_START_H

#include "node/kernel/node_internal.h"

#define POSITION_ANY UINT64_MAX

/* What one member found of itself. */
struct restoring {
    struct member *member;
    bool has_state;         /* a checkpoint or a record was there */
    bool damaged;           /* a gap was told; or, at a node that is alone, met: what follows it is not told */
    bool told;              /* a record behind the checkpoint was */
    bool checkpoint_lost;   /* a younger one than that which it begins with was durable once */
    uint64_t checkpoint;    /* index of that */
    uint64_t missed_from;   /* that is told before the record of this position; */
    bool missed;            /* and was */
    uint64_t keep_from;     /* of the checkpoint; 0: there is none */
    uint64_t next_position; /* that must be told next; POSITION_ANY after a gap */
    uint64_t lost_from;     /* alone and damaged: the first position that is missing */
    uint64_t last_gap;      /* the last one */
    /* Asked before each piece of the checkpoint, unless it is NULL. If it says yes, the member is left `unloaded`, and
     * must be suspended before it starts (node/node_suspended.h). */
    bool (*must_stop_loading)(const struct member *member);
    bool is_unloaded;
};

struct opening {
    struct node *node;
    struct identity identity; /* as it was found */
    bool alone;               /* nobody else has what is here: what is lost cannot be fetched */
    bool fresh;               /* there was no identity file, */
    bool unborn;              /* or one that says that its node never had a part in a cluster (node_arrive.c) */
    bool noted;        /* there was a note of groups */
    bool note_damaged, note_lost;
    enum wal_condition condition;
    uint32_t first_finding;      /* of those about what members lack */
    struct restoring *restoring; /* at the places of the node's members */
    uint32_t *strangers;         /* groups of records for which there is no member */
    uint32_t stranger_count, stranger_capacity;
    uint32_t original_level_max; /* the cluster began at this level or below (identity/original_level.c) */
    /* May refuse the start once the log has been read, before anything is changed. May be NULL. */
    int (*judge)(struct opening *opening);
    char *why;
    size_t why_size;
};

/* The log's options that follow from the node's. */
struct wal_options node_wal_options(const struct node_options *options);

/* ---- node_restore.c ---- */

/* These restore all members, in this order. 0; or a negative error with a sentence in `why`, and nothing on the disk
 * that tells anything was changed. */
int node_restore_checkpoints(struct opening *opening, bool (*must_stop_loading)(const struct member *member));
int node_restore_log(struct opening *opening);
/* Restores a member that was suspended. If it has lost something meanwhile, the node fails and begins anew. */
void node_restore_suspended(struct restoring *restoring, const struct node_suspended *was);

#endif
