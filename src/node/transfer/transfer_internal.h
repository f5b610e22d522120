/* The part that drives transfers (service/kv/transfer/transfer.h has the steps). Private to transfer/.
 *
 * The leader of a group runs a *driver* while the group has something to do. A driver is only this node's: it says one
 * step after the other, and after any failure it looks at the group's state again. Another leader does the same, so a
 * transfer ends whichever nodes die.
 *
 *     transfer_part.c     where the kernel and the fronts call; which groups need a driver
 *     driver.c            saying a step, and hearing its answer
 *     driver_steps.c      which step is next
 *     transfer_dropped.c  writes that are under way when their shard is dropped
 *     transfer_lost.c     a cluster of one that has lost the records of a transfer */
#ifndef LOCKSTEP_NODE_TRANSFER_TRANSFER_INTERNAL_H
#define LOCKSTEP_NODE_TRANSFER_TRANSFER_INTERNAL_H

#include "node/node_transfers.h"
#include "node/part.h"

/* What a driver has said last. */
enum driver_stage {
    DRIVER_LOOKS, /* nothing: it goes by the state */
    DRIVER_SAID_PREFIXES,
    DRIVER_SAID_TAKE,
    DRIVER_SAID_OPEN,
    DRIVER_SAID_RESERVE,
    DRIVER_COPIES,
    DRIVER_SAID_CLOSE,
    DRIVER_COPIES_CHANGES,
    DRIVER_SAID_SEAL,
    DRIVER_SAID_ADOPT,
    DRIVER_SAID_RETIRE,
};

enum { TROUBLE_SIZE = 128 };

struct driver {
    uint32_t group;
    uint32_t round;   /* answers to what was said in earlier ones are ignored */
    uint32_t awaited; /* answers */
    enum driver_stage stage;
    int64_t next_ns;
    /* What the answers have said since the driver last acted. */
    bool has_failed, is_to_repeat;
    bool has_waited;     /* before it repeats the step */
    uint64_t generation; /* the receiver's; all steps but TRANSFER_SEAL answer 0 */

    uint32_t number; /* of the transfer that the rest is about */
    bool is_taken;   /* the receiver has noted it */
    bool founds;     /* the attempt only gives a new shard its settings and functions */
    bool has_founded;
    bool is_oversized; /* the slice is one slot, and larger than a slice should be */
    uint64_t adopted;
    struct transfer_words slice; /* the attempt, its slots and bytes, and the pieces so far */
    uint64_t failures;           /* in a row */
    int64_t progress_ns, renewed_ns, empty_since_ns;
    /* For the pace. */
    int64_t step_ns;     /* what a step takes, smoothed, beyond the travel of its messages */
    int64_t paced_ns;    /* no keys are sent or dropped before this */
    uint64_t commands;   /* that clients had asked of the giver, */
    int64_t commands_ns; /* and when that last rose */
    char trouble[TROUBLE_SIZE];
};

/* Of this node's updates, that shard has executed none with a higher number. */
struct retired_shard {
    uint32_t group;
    uint64_t last_executed;
};

struct transfers {
    uint64_t changes_seen; /* node_group_changes */
    bool looks;            /* a group may have come to need a driver */
    bool has_checked_loss;
    uint32_t rounds;
    uint32_t count, capacity;
    struct driver *drivers;
    uint32_t retired_count, retired_capacity;
    struct retired_shard *retired;
};

static inline struct transfers *transfers_of(const struct node *node)
{
    return node->parts[PART_transfer];
}

/* driver.c */
/* False: there is no room for the request now. */
bool transfer_say(struct node *node, uint32_t group, uint16_t op, const struct transfer_words *words, struct span bytes,
                  uint64_t cookie);
/* Says a step whose answer the driver awaits. If it cannot, that counts as the step's failure. */
void driver_say(struct node *node, struct driver *driver, uint32_t group, uint16_t op, struct transfer_words words,
                struct span bytes);
void driver_fail(struct driver *driver, struct span why);
/* Forgets the attempt, and all answers that are still to come. */
void driver_reset(struct node *node, struct driver *driver);
void driver_hear_answer(void *node, uint64_t cookie, const struct answer *answer);

/* driver_steps.c */
/* Does this node lead that group, and has the group something to do? */
bool member_needs_driver(const struct member *member);
void driver_go_on(struct member *member, struct driver *driver);

/* transfer_dropped.c */
/* Asks `default` to drop the member's shard. `has_retired`: this copy has executed TRANSFER_RETIRE. */
void driver_say_drop(struct member *member, struct driver *driver, bool has_retired);
/* node_part.before_deliver, which takes nothing; and MEMBER_DEPARTS. */
bool transfers_see_drops(struct member *member, const struct effect_deliver *deliver, struct span bytes);
void transfers_spare_unexecuted(struct member *member);

/* transfer_lost.c */
static inline bool transfers_must_check_loss(const struct node *node)
{
    return node->inventory.loss_count > 0 && !transfers_of(node)->has_checked_loss;
}
/* Once the node has executed its logs, this stops it if its shards disagree. */
void transfers_check_loss(struct node *node);

#endif
