/* The scratch state of one call of placement_next. Private to placement/.
 *     placement.c          the order of the rules, and the accounts of what each node has
 *     placement_members.c  which members a group should have
 *     placement_split.c    when to split, and where to cut
 *     placement_transfers.c splits by transfers, and the keys of a prefix
 *     placement_merge.c    merges
 *     placement_prefixes.c whether a prefix gains by a shard of its own
 *     placement_even.c     full nodes, and the even spread of copies
 *     placement_leaders.c  the even spread of leaders
 *     placement_model.c    steps applied to a description of a cluster, and told in words
 *     placement_sets.c     sets of members, and looking up nodes and groups */
#ifndef LOCKSTEP_PLACEMENT_PLACEMENT_INTERNAL_H
#define LOCKSTEP_PLACEMENT_PLACEMENT_INTERNAL_H

#include "placement/placement.h"

enum {
    WEIGHT_UNIT = 1024,         /* of an empty and idle shard */
    FULL_PERCENT = 80,          /* above this share of its capacity a node gives copies away, */
    ROOMY_PERCENT = 70,         /* to nodes that stay below this one */
    BRIM_PERCENT = 95,          /* no step takes a node beyond this */
    MARGIN_PERCENT = 10,        /* of a node's weight: smaller differences are left alone */
    FILLING_PARTS = 16,         /* a full node splits only a shard that takes more than this part of its capacity */
    QUICK_STEPS_MAX = 16,       /* steps at the same time that copy little or nothing */
    LARGE_BYTES_MIN = 64 << 20, /* a small capacity does not lower the limit of a shard's size below this */
};

/* What a node will have when the pending steps are done. */
struct account {
    const struct placement_node *node;
    int64_t weight, leading; /* the sums over its copies, and over the groups that it leads */
    uint64_t led_load;       /* of those groups */
    uint64_t arriving_bytes, leaving_bytes;
    uint64_t resident_bytes; /* of its copies and of what arrives */
    uint64_t run_bytes;      /* for placement_merge.c */
    uint32_t arrivals;
    bool exhausted; /* no step from it was found in this call */
    /* For the search in placement_leaders.c. */
    uint32_t first_led;
    struct account *before;
    const struct placement_group *via;
};

struct standing {
    int64_t weight, leading;        /* of one copy, and of its leadership */
    bool taken;                     /* it has a step, is in the middle of one, or waits for its turn */
    bool stepped;                   /* it has a step */
    struct placement_step obstacle; /* a PLACEMENT_WAIT to report if it gets no other step */
    uint32_t next_led;
};

struct work {
    const struct placement_cluster *cluster;
    const struct placement_goals *goals;
    struct account *accounts;   /* one for each node */
    struct standing *standings; /* one for each group */
    struct account **order;     /* scratch, as long as `accounts` */
    uint16_t *beginning_at;     /* for each slot, the place of the ordinary shard that begins there, or 0 */
    uint32_t usable_count, machine_count, live_zone_count, live_machine_count;
    uint32_t least_cost[PLACEMENT_MEMBERS_MAX + 1]; /* plus one, by the number of members; 0: not computed yet */
    uint64_t total_load;
    uint32_t moves_left, quick_left, groups_left, transfer_count;
    bool awaits_prefix; /* no further transfer may begin */
    bool unsettled;     /* shards are still to be split or to lose copies, so the weights say little */
    struct placement_step *steps;
    uint32_t step_count;
};

/* placement.c */
bool work_begin(struct work *work, const struct placement_cluster *cluster, struct heap *heap);
void work_end(struct work *work, struct heap *heap);
/* Appends a step, and enters it into the accounts. */
void work_take(struct work *work, const struct placement_group *group, struct placement_step step);
/* Does the node stay within that share of its limits if it gets so many more bytes like those of the group? */
bool account_has_room(const struct account *account, const struct placement_group *like, uint64_t bytes,
                      uint32_t percent);
void account_receive(struct account *account, const struct placement_group *like, uint64_t bytes);

static inline struct account *account_of(const struct work *work, uint32_t id)
{
    return &work->accounts[placement_node_of(work->cluster, id) - work->cluster->nodes];
}

static inline struct standing *standing_of(const struct work *work, const struct placement_group *group)
{
    return &work->standings[group - work->cluster->groups];
}

/* One node receives at most half of the moves that may run at the same time. */
static inline bool account_takes_more(const struct work *work, const struct account *account)
{
    return 2 * account->arrivals < work->goals->moves_max;
}

/* Every node has a copy of `default`. */
static inline bool placement_holds(const struct placement_group *group, uint32_t node)
{
    return group->kind == PLACEMENT_UNSHARDED || group->kind == PLACEMENT_VOTERS ||
           placement_has(&group->members, node);
}

/* The bytes in so many of its slots, if they are spread evenly. */
static inline uint64_t placement_share(const struct placement_group *group, uint32_t slots)
{
    return group->bytes * slots / placement_slots(group);
}

/* That a transfer moves. Nobody knows how much of an ordinary shard has a prefix. */
static inline uint64_t placement_bytes_of(const struct placement_group *giver, const struct placement_step *step)
{
    return step->of_prefix && !giver->has_prefix ? 0 : placement_share(giver, step->end_slot - step->slot);
}

/* Copying so little hardly loads the nodes. */
static inline bool is_quick(uint64_t bytes)
{
    return bytes < 8 << 20;
}

/* A request that has been fulfilled remains until the pin that replaces it is committed. */
static inline bool is_placed_by_hand(const struct placement_group *group)
{
    return group->pinned || group->requested.count > 0;
}

/* May it be given copies and leadership? */
static inline bool is_usable(const struct placement_node *node)
{
    return node->health == PLACEMENT_UP && !node->draining && !node->disk_is_full;
}

static inline bool applies_all_rules(const struct work *work)
{
    return work->goals->automatic || work->goals->thorough;
}

/* The difference in weight above which it pays to shift `weight` away from a node that has `heavier`. */
static inline int64_t least_gap(const struct work *work, int64_t weight, int64_t heavier)
{
    int64_t own = weight + weight / 4, margin = work->goals->thorough ? 0 : heavier * MARGIN_PERCENT / 100;
    return work->goals->one_threshold ? weight : own > margin ? own : margin;
}

/* placement_members.c */
/* Rises with the harm that the loss of one machine or zone would do. */
uint32_t members_cost(const struct work *work, const struct placement_members *members);
/* The first member that is not up, or 0. */
uint32_t members_absent(const struct work *work, const struct placement_members *members);
bool members_have_quorum(const struct work *work, const struct placement_members *members);
/* Takes the step to these members if the limits on the rate allow it. Either way the group gets no other step. */
void members_move(struct work *work, const struct placement_group *group, struct placement_step step);
/* For a shard that takes so many bytes from `giver`. */
struct placement_members members_of_new_shard(const struct work *work, const struct placement_group *giver,
                                              uint64_t bytes);
void members_fulfil_request(struct work *work, const struct placement_group *group);
/* Replaces members that are dead, drain, or have a full disk. */
void members_rescue(struct work *work, const struct placement_group *group);
/* Gives `default` the votes that it lacks to survive goals.asked_k failures. */
void members_restore(struct work *work, const struct placement_group *group);
/* Corrects the number of members, and their zones and machines. */
void members_shape(struct work *work, const struct placement_group *group);

/* placement_split.c */
/* The first slot of the set behind `slot`, or else `end_slot`. */
uint32_t next_border(const struct placement_cuts *borders, uint32_t slot, uint32_t end_slot);
uint32_t cuts_within(const struct placement_cuts *cuts, const struct placement_group *group);
/* The middle one of the cuts inside the shard, so that its two halves can go on splitting at the same time; or 0. */
uint32_t middle_cut(const struct placement_cuts *cuts, const struct placement_group *group);
/* The size above which a shard with these members splits. NULL stands for all usable nodes. UINT64_MAX: none does. */
uint64_t split_bytes_on(const struct placement_cluster *cluster, const struct placement_members *members);
/* Could it split by itself now, because of its size? */
bool split_is_possible(const struct work *work, const struct placement_group *group);
void split_if_overgrown(struct work *work, const struct placement_group *group);

/* placement_transfers.c */
void transfer_enter_running(struct work *work, const struct placement_group *giver);
void transfer_enter_step(struct work *work, const struct placement_group *giver, const struct placement_step *step);
/* Takes the step if the limits on the rate allow it. Either way the giver gets no other step. */
void transfer_in_turn(struct work *work, const struct placement_group *giver, struct placement_step step);
/* The same, after choosing the members. */
void transfer_to_new_shard(struct work *work, const struct placement_group *giver, struct placement_step step);
/* Makes the step give away so many of the shard's slots: its highest ones, unless the highest must stay. */
void transfer_choose_edge(const struct placement_group *giver, uint32_t slots, struct placement_step *step);
void transfer_stop_if_cancelled(struct work *work, const struct placement_group *group);
void transfer_as_requested(struct work *work, const struct placement_group *group);
void transfer_prefix(struct work *work);

/* placement_merge.c */
void merge_as_requested(struct work *work);
void merge_if_small(struct work *work);

/* placement_even.c */
void relieve_full_nodes(struct work *work);
void spread_copies(struct work *work);

/* placement_leaders.c */
/* The usable one among these members that should lead the group; 0 if there is none. */
uint32_t leader_among(const struct work *work, const struct placement_group *group,
                      const struct placement_members *members);
/* Takes the leadership from a node that drains, or whose disk is full. */
void replace_unfit_leader(struct work *work, const struct placement_group *group);
void spread_leaders(struct work *work);

#endif
