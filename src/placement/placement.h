/* Placement: which nodes should hold the copies of each shard, which of them should lead it, and when it should split
 * or merge.
 *
 * placement_next is a pure function from a description of a cluster to the next few steps. It keeps no state, reads no
 * clock and uses only integers. The balancer (node/balance/) calls it, and so do the SHARD commands that check or
 * predict its steps. In the order of their priority, its rules are:
 *
 *   1. A reconfiguration that waits for a node which is down, or whose disk is full, is cancelled. So is a transfer
 *      that the operator no longer wants.
 *   2. What the operator has asked for is done: moves, drains, splits, merges, and prefixes that are to be together
 *      or apart. `default` gets back the votes that it needs to survive as many failures as the operator asked for.
 *   3. Each shard has the wanted number of copies, and none of them is on a dead node or a full disk. No machine has two
 *      copies, unless the cluster has fewer machines than a shard has copies. No zone holds so many that its loss would
 *      stop the shard, if that can be avoided. The voters of `default` follow the same rules. In the other groups that
 *      hold the cluster's data, dead members are replaced.
 *   4. A large shard is split. So is a hot one, if a node that has less to do can lead a part of it.
 *   5. A node that is nearly full gives copies away. If no other node has room for any, it gives a part of one.
 *   6. Copies are spread evenly, and so are leaders.
 *   7. Two small and quiet neighbours merge, while there are more shards than the operator has asked for.
 *
 * Rules 5 and 6 have two thresholds each, as in Rabinovich et al., "A dynamic object replication and migration protocol
 * for an Internet hosting service", ICDCS 1999 (REP-7). A step is taken only if it gains more than a margin, so the
 * figures must change by twice that margin before the opposite step is taken. Under a constant load the steps therefore
 * come to an end (DYN-3). Likewise the result of rule 7 must grow to four times its size, or eight times its load,
 * before it splits. */
#ifndef LOCKSTEP_PLACEMENT_PLACEMENT_H
#define LOCKSTEP_PLACEMENT_PLACEMENT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/heap.h"
#include "base/key_slot.h"

enum {
    PLACEMENT_MEMBERS_MAX = 16,
    PLACEMENT_COPIES_MAX = 7,
    PLACEMENT_VOTERS_MIN = 3,
    PLACEMENT_VOTERS_MAX = 7,
    PLACEMENT_TRANSFERS_MAX = 16, /* at the same time */
    PLACEMENT_TEXT_SIZE = 256,
    PLACEMENT_COOLABLE_PARTS = 512,
};

/* ---- the cluster ---- */

struct placement_members {
    uint32_t count, nodes[PLACEMENT_MEMBERS_MAX]; /* ascending */
};

bool placement_has(const struct placement_members *members, uint32_t node);
/* Does nothing if the node is there already, or if the set is full. */
void placement_add(struct placement_members *members, uint32_t node);
void placement_remove(struct placement_members *members, uint32_t node);
bool placement_same(const struct placement_members *one, const struct placement_members *other);

enum placement_health {
    PLACEMENT_UP,
    PLACEMENT_DOWN, /* it gets nothing, and keeps what it has */
    PLACEMENT_DEAD, /* it has been down for so long that its copies are replaced */
};

static inline const char *placement_health_name(enum placement_health health)
{
    return health == PLACEMENT_UP ? "up" : health == PLACEMENT_DOWN ? "down" : "dead";
}

struct placement_node {
    uint32_t id;
    enum placement_health health;
    bool draining;
    bool is_replica;                     /* it never gets a seat, so its machine does not count; it also drains */
    bool disk_is_full;                   /* or nearly so: it gets nothing, and gives away what it can */
    uint64_t disk_room_bytes;            /* that its files may grow by without coming near that; 0: not known */
    uint64_t zone;                       /* equal numbers mean the same zone */
    uint64_t machine;                    /* the same; 0: not known */
    uint64_t capacity_bytes, used_bytes; /* for data; a capacity of 0 means no limit */
    uint64_t split_capacity_bytes;       /* the same whatever maxmemory says, with what the node lends for a split */
    /* The capacity is for data like that which the node has. If its data may exceed its memory, other data meets these
     * two limits: of all bytes, and of those that must stay in memory. Otherwise both are 0. */
    uint64_t bytes_max, resident_bytes_max;
};

enum placement_kind {
    PLACEMENT_SHARD,
    PLACEMENT_UNSHARDED, /* `default` while it owns slots */
    PLACEMENT_VOTERS,    /* `default` when shards own all of them */
    PLACEMENT_FIXED,     /* a group whose members the operator chooses, so only its leadership moves */
    PLACEMENT_TENDED,    /* the same, but its dead members are replaced: `names`, `mqtt`, or a group with a prefix */
};

/* Why a transfer makes no progress. */
enum placement_trouble { PLACEMENT_NO_TROUBLE, PLACEMENT_HINDERED, PLACEMENT_LACKS_ROOM };
const char *placement_trouble_text(enum placement_trouble trouble);

/* Keys that are moving from one shard to another (node/node_transfers.h). */
struct placement_transfer {
    uint32_t number; /* 0: there is none */
    uint32_t giver, receiver, first_slot, end_slot;
    uint32_t moved_slots; /* which the two groups' ranges do not show yet */
    enum placement_trouble trouble;
    bool of_prefix, cancelled;
};

struct placement_group {
    uint32_t number;
    enum placement_kind kind;
    uint32_t first_slot, end_slot;
    struct placement_members members;
    struct placement_members planned;   /* of a pending reconfiguration, or none */
    struct placement_members requested; /* by the operator, or none */
    struct placement_members copied;    /* the nodes of a promoted site that have a copy already */
    uint32_t leader;                    /* 0: none; it is the planned one during a reconfiguration */
    struct placement_transfer transfer; /* in which it takes part */
    bool has_prefix;    /* it is a shard for the keys with one prefix, and has them all if it owns all slots */
    bool scatters;      /* those keys are to return to the ordinary shards */
    bool calm;          /* for long it has had no transfer, and no more than placement_quiet_load */
    bool held_back;     /* a transfer of it has lately ended early, so it neither splits nor merges by itself */
    bool splitting;     /* by a copy, which was under way in the data that the cluster started from */
    bool sheds;         /* it has just given slots away, and its bytes and load still include theirs */
    bool fresh;         /* its leader is so new that it should stay for now */
    bool pinned;        /* the operator has placed it, so it is not moved for the sake of evenness */
    bool has_busy_slot; /* most of its load is on one slot, as with one busy key, so a split would not spread it */
    /* A new shard has had no room for its lowest slot, or for its highest. So it gives from its other edge. */
    bool bottom_stays, top_stays;
    uint16_t coolable_parts; /* of its bytes, so many of PLACEMENT_COOLABLE_PARTS need not stay in memory */
    uint64_t bytes;
    uint64_t load; /* commands per second, averaged over several seconds */
};

static inline uint32_t placement_slots(const struct placement_group *group)
{
    return group->end_slot - group->first_slot;
}

/* Is it a shard that owns slots of the keys that no prefix claims? */
static inline bool placement_is_ordinary(const struct placement_group *group)
{
    return group->kind == PLACEMENT_SHARD && !group->has_prefix && placement_slots(group) > 0;
}

/* Is it `default`, in the middle of the first split? */
static inline bool placement_is_halfway(const struct placement_group *group)
{
    return group->kind == PLACEMENT_UNSHARDED && placement_slots(group) < SLOT_COUNT;
}

static inline bool placement_gives(const struct placement_group *group)
{
    return group->transfer.number != 0 && group->transfer.giver == group->number;
}

/* A set of slots. */
struct placement_cuts {
    uint8_t bits[SLOT_COUNT / 8];
};

static inline bool placement_is_cut(const struct placement_cuts *cuts, uint32_t slot)
{
    return (cuts->bits[slot / 8] >> slot % 8 & 1) != 0;
}

static inline void placement_cut(struct placement_cuts *cuts, uint32_t slot)
{
    cuts->bits[slot / 8] |= (uint8_t)(1U << slot % 8);
}

struct placement_goals {
    bool automatic;                    /* false: only rules 1 and 2 apply */
    bool thorough;                     /* all rules apply, and rule 6 also evens out small differences */
    bool one_threshold;                /* for the laboratory: rules 5 and 6 have no margins */
    bool gathers;                      /* a prefix that has no shard yet is to get one */
    bool halted;                       /* the first split was given up, so `default` keeps the slots that it has */
    uint32_t shards_min;               /* rule 7 leaves so many ordinary shards; 0: it merges none */
    uint32_t copies;                   /* of each shard */
    uint32_t asked_k;                  /* the failures that `default` is to survive */
    uint32_t moves_max;                /* steps that copy data at the same time */
    uint32_t groups_max;               /* beside `default` */
    uint64_t split_bytes;              /* 0: no shard splits because of its size */
    uint64_t split_load;               /* 0: none splits because of its load */
    struct placement_cuts cuts, joins; /* where an ordinary shard is to begin, and where none is to */
};

struct placement_goals placement_usual_goals(void);
/* The most commands per second that a shard may have if it is to merge by itself. */
uint64_t placement_quiet_load(uint64_t split_load);

struct placement_cluster {
    struct placement_node *nodes; /* ascending by id; they include all members of all groups */
    uint32_t node_count;
    struct placement_group *groups; /* ascending by number */
    uint32_t group_count;
    struct placement_goals goals;
};

/* NULL if there is none. */
struct placement_node *placement_node_of(const struct placement_cluster *cluster, uint32_t id);
struct placement_group *placement_group_of(const struct placement_cluster *cluster, uint32_t number);

/* ---- steps ---- */

enum placement_action {
    PLACEMENT_TRANSFER, /* the slots from `slot` up to `end_slot`, to `receiver` or else to a new shard on `members` */
    PLACEMENT_STOP,     /* the transfer in which it gives */
    PLACEMENT_MOVE,     /* to `members`, led by `leader` */
    PLACEMENT_LEAD,     /* the same, but the members stay */
    PLACEMENT_CANCEL,   /* the pending reconfiguration, because of `node` */
    /* These three are reports. What the operator has asked for cannot be done because of `node`. */
    PLACEMENT_REFUSE_SPLIT,
    PLACEMENT_REFUSE_MOVE,
    PLACEMENT_REFUSE_MERGE, /* of the row of shards that begins with this one */
    /* So is this one. The group needs a step that is impossible for now. */
    PLACEMENT_WAIT,
};

enum placement_reason {
    PLACEMENT_REQUESTED,
    PLACEMENT_NODE_DOWN,
    PLACEMENT_NODE_DEAD,
    PLACEMENT_NODE_DRAINS,
    PLACEMENT_NODE_FULL,
    PLACEMENT_DISK_FULL,
    PLACEMENT_COPY_COUNT,
    PLACEMENT_TOLERANCE, /* `default` survives fewer failures than were asked for */
    PLACEMENT_DOMAINS,   /* zones and machines */
    PLACEMENT_LARGE,
    PLACEMENT_HOT,
    PLACEMENT_SMALL,
    PLACEMENT_UNEVEN,
    PLACEMENT_NO_ROOM,
    PLACEMENT_TOO_MANY, /* groups */
};

struct placement_step {
    enum placement_action action;
    enum placement_reason reason;
    uint32_t group, slot, end_slot, receiver, leader;
    bool of_prefix; /* the transfer moves only the keys with a prefix */
    uint32_t node;  /* that the reason is about, or 0 */
    struct placement_members members;
};

static inline bool placement_is_report(const struct placement_step *step)
{
    return step->action >= PLACEMENT_REFUSE_SPLIT;
}

/* Writes the steps that may begin now, at most one for each group, so `steps` needs room for group_count of them.
 * Returns their number, or ERROR_NO_MEMORY. The heap is only used for scratch memory. */
int placement_next(const struct placement_cluster *cluster, struct heap *heap, struct placement_step *steps);

/* A sentence such as "move from 1,2,3 to 1,2,4, because node 3 is dead". The group is as it was before the step. */
const char *placement_describe(const struct placement_group *group, const struct placement_step *step,
                               char out[PLACEMENT_TEXT_SIZE]);
/* What the group is in the middle of, such as "moving 20 MiB from 1,2,3 to 1,2,4". False if there is nothing. */
bool placement_describe_change(const struct placement_group *group, char out[PLACEMENT_TEXT_SIZE]);
/* The same for the transfer in which it gives. */
bool placement_describe_transfer(const struct placement_group *group, char out[PLACEMENT_TEXT_SIZE]);

/* ---- requests of the operator ---- */

/* Adds cuts to the goals, so that the slots from `first_slot` up to `end_slot` fall into `count` shards that are as
 * equal as the existing shards and cuts allow. Returns how many there would have been without that. */
uint32_t placement_divide(struct placement_cluster *cluster, uint32_t first_slot, uint32_t end_slot, uint32_t count);

/* How many ordinary shards the cluster gains by, and no fewer than it has. Each node gets as many to lead as the
 * others, and no more than it takes for the data to double before a shard splits. */
uint32_t placement_useful_shards(const struct placement_cluster *cluster);

/* Adds joins, so that those slots come to be in one shard. */
void placement_join(struct placement_goals *goals, uint32_t first_slot, uint32_t end_slot);
/* Replaces the joins of the goals by those that leave `count` ordinary shards, which are as equal as the existing
 * borders allow. Returns how many there are now. */
uint32_t placement_unite(struct placement_cluster *cluster, uint32_t count);

/* What speaks against giving a shard these members. */
enum placement_objection {
    PLACEMENT_FINE,
    PLACEMENT_SHARES_MACHINE,
    PLACEMENT_SHARES_ZONE,
    PLACEMENT_NO_MEMORY, /* the question could not be answered */
};
enum placement_objection placement_judge(const struct placement_cluster *cluster, struct heap *heap,
                                         const struct placement_members *members);
/* The member that should give its place to `node`; 0 if the heap is full. */
uint32_t placement_leaver(const struct placement_cluster *cluster, struct heap *heap,
                          const struct placement_group *group, uint32_t node);

/* ---- a model of a cluster in which each step succeeds at once ---- */

/* `groups` must have room for goals.groups_max + 1 of them. */
void placement_apply(struct placement_cluster *cluster, const struct placement_step *step);

/* Lets the running transfers reach their end. */
void placement_finish_transfers(struct placement_cluster *cluster);

/* Sees a step before it is applied. */
typedef void placement_witness(void *context, const struct placement_group *group, const struct placement_step *step);
/* Completes the pending reconfigurations and transfers, and applies steps until only reports remain, which the witness
 * sees last. Returns the number of steps without those reports, or ERROR_NO_MEMORY. The witness may be NULL. */
int placement_settle(struct placement_cluster *cluster, struct heap *heap, placement_witness *witness, void *context);

#endif
