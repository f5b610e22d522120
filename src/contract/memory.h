/* The memory of a service's data: what its node grants, and the bound that follows from the grants of all members.
 *
 * Whether a command fails must not depend on the member that executes it. So a node never tells its service how much
 * memory is free. It proposes a *grant*, which is an ordered command, and every member computes the same *bound* from
 * the grants in the log. service/kv/limits/kv_bound.h has that half, and node/memory/node_grant.c decides what a node
 * grants.
 *
 * A node may also grant *disk*. If all members do, the disk bounds the data's *logical* bytes (service.bytes_used), and
 * the memory only its *resident* bytes, which are those that are not *coolable*. All three are functions of the
 * replicated state, and none depends on which values are cold (cold.h).
 */
#ifndef LOCKSTEP_CONTRACT_MEMORY_H
#define LOCKSTEP_CONTRACT_MEMORY_H

#include <stdbool.h>
#include <stdint.h>

#include "contract/cold.h"

/* A shorter value counts as resident, so a node that grants disk must let all others go cold. */
enum { MEMORY_COOLABLE_BYTES_MIN = 128 };

struct memory_grant {
    uint64_t bytes;   /* that the node has set aside for this group's data */
    uint64_t share;   /* the most that it could ever grant to this group */
    uint64_t scratch; /* what one command may take beside the data, for a script or for temporary results */
    uint64_t answers; /* the `wanted_index` that the node had seen; 0 withdraws a refusal */
    /* The node's options that decide what commands do. They too reach the service through the log. */
    uint64_t data_max;    /* tuning.service_bytes_max */
    uint64_t command_max; /* tuning.command_bytes_max */
    /* From LEVEL_LARGE on, for the keyspace. Without disk both are 0. */
    uint64_t disk;       /* the most logical bytes that the node has room for */
    uint64_t is_crowded; /* 1: the node's groups together have more logical bytes than its memory could hold */
};

/* A service keeps one of these, and its node looks at it between deliveries. */
struct service_memory {
    /* These follow from the replicated state. All are 0 before the first grant, and then nothing is bounded. */
    uint64_t bound, share, scratch;
    uint64_t wanted_bytes, wanted_index; /* the bound that a command needed last, and the index of that command */
    uint32_t instance;                   /* of the group when the bound was computed */
    bool want_answered;                  /* by a quorum */
    struct memory_grant own;             /* the last grant of this node */
    uint64_t disk;                       /* the least that a member has granted; 0: `bound` limits the logical bytes */
    bool has_any_disk, is_crowded;       /* at some member */
    uint64_t coolable_bytes;             /* of bytes_used; they are counted also without a grant */

    /* These are local to the member, and change no answer. */
    uint64_t heap_max;        /* set by the node: a checkpoint is given up rather than pass it; 0: no limit */
    uint64_t cache_max;       /* set by the node: values are to go cold while the heap has more; 0: no limit */
    bool checkpoint_given_up; /* set by the service, until the checkpoint is ended */
    uint64_t work;            /* steps of expensive commands (service/kv/limits/kv_meter.h); the node sets it back */
    uint64_t steps;           /* the same with reads, and never set back: the simulator lets them take time */
    struct service_cache cache;
};

#endif
