/* The balancer, for fronts and hosts (how it works: balance/balance_internal.h). */
#ifndef LOCKSTEP_NODE_NODE_BALANCE_H
#define LOCKSTEP_NODE_NODE_BALANCE_H

#include "base/crc32c.h"
#include "node/node_shards.h"
#include "placement/placement.h"
#include "service/goals/kv_goals.h"

/* ---- figures: every node has the same table, which is about a second old ---- */

enum { ZONE_SIZE = 32 }; /* with its zero */

struct group_figures {
    uint32_t group, leader; /* 0: it has none */
    uint64_t bytes, keys;
    uint32_t ops, load;             /* commands per second: now, and averaged over several seconds */
    uint16_t coolable_parts;        /* as in placement_group */
    uint16_t slots;                 /* that the shard owned when these were measured */
    enum placement_trouble trouble; /* of the transfer in which it gives */
    bool sheds;                     /* `bytes` still counts keys that it has given away */
    bool lags; /* a member lacks commands that were committed over a second ago, or does not vote yet */
    bool has_busy_slot, held_back; /* as in placement_group */
};

struct node_figures {
    uint32_t node, health; /* enum placement_health */
    uint64_t machine, capacity_bytes, used_bytes;
    char zone[ZONE_SIZE];
    /* These are as in placement_node. The room on the disk is a power of two. */
    uint64_t split_capacity_bytes, disk_room_bytes, bytes_max, resident_bytes_max;
    bool disk_is_full;
};

/* NULL if nothing is known. Valid until the next turn. */
const struct group_figures *node_group_figures(const struct node *node, uint32_t group);
const struct node_figures *node_figures_of(const struct node *node, uint32_t id);
/* The leader of any group: from this node's member if it has one that knows, or else from the table. 0: not known. */
uint32_t node_group_leader(const struct node *node, uint32_t group);

/* ---- goals (service/goals/kv_goals.h); their numbers stand in logs ---- */

enum goal_kind {
    GOAL_SETTING, /* of that enum balance_setting: u64 */
    GOAL_CUT,     /* a shard is to begin at that slot: any byte */
    GOAL_FAILURE, /* why the last request for that group was given up: text */
    /* These name nodes, so they begin with the cluster's number, a u64. A restored cluster ignores them. */
    GOAL_DRAIN, /* of that node */
    GOAL_MOVE,  /* of that group: then a u32 for each member */
    GOAL_PIN,   /* that group was moved on request */
    /* A split was once requested: any byte. It is never deleted, so the version of the goals cannot return to 0. */
    GOAL_SPLIT_MARK,
    /* A `lockstep member` has not finished (front/resp/members/member_intent.h). It does not concern the balancer. */
    GOAL_INTENT,
    GOAL_JOIN,             /* the slots from that one on are to be in one shard: the end of them, a u32 */
    GOAL_GATHER,           /* the keys of a prefix are to be in one shard: the prefix, under its goal_number_of */
    GOAL_SCATTER,          /* the keys of that group's prefix are to return to the ordinary shards: any byte */
    GOAL_STOP,             /* the transfers up to that number are to end early: any byte */
    GOAL_HALTED,           /* from LEVEL_STAYING_KEYS on: the first split was given up; any byte */
    GOAL_PREFIX_NOTE,      /* from LEVEL_KEPT_PREFIXES on, under the prefix's goal_number_of (node_prefixes.h) */
    GOAL_SITE_COPIES = 40, /* the replicas that are to hold that shard (balance/balance_site.c) */
};

static inline uint32_t goal_number_of(struct span prefix)
{
    return crc32c(0, prefix.data, prefix.size);
}

enum balance_setting {
    BALANCE_AUTOMATIC, /* 0 or 1; at first it is on exactly if the cluster is sharded */
    BALANCE_THOROUGH,  /* 1 until a requested rebalancing is done */
    BALANCE_COPIES,
    BALANCE_MOVES,
    BALANCE_SPLIT_BYTES,
    BALANCE_SPLIT_OPS,
    BALANCE_DEAD_AFTER_MS,
    /* The number of shards that the operator has asked for. 0: as many as there are, which is stored before the
     * balancer splits one by itself. */
    BALANCE_MIN_SHARDS,
    BALANCE_MERGE_AFTER_MS,
    BALANCE_TOGETHER_AFTER_MS, /* from LEVEL_KEPT_PREFIXES on */
    BALANCE_SETTINGS,
};

/* Gives this node's copy of the goals in their order. False behind the last. */
bool node_goal_at(const struct node *node, uint64_t place, struct goal_entry *out);
/* Of that copy, for goal_append_condition. */
uint64_t node_goals_version(const struct node *node);
uint64_t node_balance_setting(const struct node *node, enum balance_setting setting);
/* Appends OP_GOALS_SET. False when the heap is full. */
bool goals_command(struct buffer *out, struct span list);

/* ---- whether shards would survive the failures that they were set up to survive ---- */

struct shard_standard {
    uint32_t copies;      /* the setting; unless the operator has set it, no more than the cluster has nodes */
    bool zones, machines; /* the operator has named several, so a shard is to survive the loss of one */
};

struct shard_standard node_shard_standard(const struct node *node);
/* True if the shard has too few copies, if one is down or has not caught up, or if one zone or machine has too many. */
bool node_shard_is_degraded(const struct node *node, const struct shard_standard *standard, uint32_t group);
/* Has the operator drained that node? */
bool node_is_drained(const struct node *node, uint32_t id);

/* ---- the input of placement ---- */

/* Describes the cluster as this node knows it, with room for all groups that it could have. False: the heap is full, or
 * this node has no copy of `default` now. Either way the caller frees `nodes` and `groups`. */
bool node_describe_cluster(const struct node *node, struct heap *heap, struct placement_cluster *out);
/* Does the table have every node? */
bool node_figures_are_whole(const struct node *node);

#endif
