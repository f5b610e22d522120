/* What a node grants of its memory to each of its groups (contract/memory.h). Private to memory/. */
#ifndef LOCKSTEP_NODE_MEMORY_MEMORY_INTERNAL_H
#define LOCKSTEP_NODE_MEMORY_MEMORY_INTERNAL_H

#include "base/compare.h"
#include "node/kernel/node_resident.h"
#include "node/memory_margin.h"
#include "node/node_members.h"
#include "node/part.h"

/* Everything by which a group's grant can come to need attention. */
struct grant_inputs {
    uint64_t state_index, executed_index, instance, heap_used, node_heap_bytes, maxmemory, checkpoints_open;
};

struct member_grant {
    bool settled;                 /* there was nothing to do, */
    struct grant_inputs inputs;   /* with these */
    struct memory_grant proposed; /* the last proposal, */
    uint64_t next_number;         /* the request number behind it, */
    int64_t again_ns;             /* and when it may be repeated; 0: there was none in this start */
    uint64_t lower_to;            /* another group needs room, so this one is to get only so much; 0: no */
    uint64_t grows_at;            /* data of this size is worth looking for a larger grant */
    uint64_t own_bytes;           /* this node's grant when it was last looked at */
    uint64_t frees_below;         /* another group lacks room, and may ask again when the data here is less; 0: no */
    uint64_t wanted_index;        /* of the want that is being answered, */
    int64_t wanted_ns;            /* since then */
    bool has_caught_up;           /* the grants of the large groups were repeated for that want */
    int64_t next_ns;              /* when there is something to do; INT64_MAX: nothing */
    int64_t cap_look_ns;          /* when to see whether its cap can rise; 0: it has none */
    /* Its history gives way until the data is `yields_to`, while that group has that want open. */
    uint64_t yields_to, yields_index;
    uint32_t yields_for;
    int64_t refuses_until_ns; /* node_room.c */
    uint64_t refused_room;
    /* How far a learner has got: its state, and the most bytes of a checkpoint to replace that; and when. */
    uint64_t filled_index, filled_bytes;
    int64_t filled_ns;
    /* The most data since the checkpoint that a restart would begin with, and since the one that is being written. */
    uint64_t peak_bytes, next_peak_bytes;
    uint64_t heap_bytes, surplus_bytes; /* that it counts for in the node's sums */
    bool has_surplus;
    bool saves_own_alone, surplus_saved; /* its running checkpoint has no duplicates; and its last one */
    int64_t surplus_ask_ns;              /* when the checkpoint that ends its surplus is asked for again; 0: never */
    int64_t gave_until_ns;               /* until then it counts as giving keys away by transfers */
    /* Its logical bytes when the node's plan was made; and both figures when it was last stepped (node_cache.c). */
    uint64_t planned_bytes, seen_bytes, seen_resident_bytes;
};

enum { SERVICE_NAMES, SERVICE_BROKER, NODE_SERVICES };

/* What the cache and the grants of disk go by (node_cache.c). */
struct cache_plan {
    uint64_t share, disk_budget, logical_bytes; /* of the node when it was made */
    uint32_t member_count;
    uint64_t drift_bytes; /* by which the data has changed since */
    uint64_t target;      /* that all heaps together can keep to; 0: no value is to go cold */
    bool is_crowded;      /* as in a grant */
};

struct node_grants {
    struct cache_plan plan;
    bool is_cache;       /* it evicts any key when its memory is full */
    uint64_t maxmemory;  /* as the front said last */
    bool limits_keys;    /* by that, or by NODE_EVICTS_WHEN_FULL */
    uint64_t heap_bytes; /* in the heaps of all services */
    uint64_t surplus_bytes;
    bool lacks_memory;      /* node_suspend.c */
    bool has_service_limit; /* node_limit_services */
    uint64_t service_limit;
    int64_t fit_ns;                         /* grants are not fitted to the budget again before this */
    struct member *services[NODE_SERVICES]; /* NULL: it is not hosted */
};

/* What there is to propose in order to stay below maxmemory (node_memory.c). */
struct upkeep {
    bool evicting;
    uint64_t bytes_max;
    uint64_t next_number; /* behind that of the last proposal */
    int64_t proposed_ns;
};

struct member_memory {
    struct member_grant grant;
    struct upkeep upkeep;
};

/* Grants of memory go by this figure. maxmemory and the disk go by the next one. */
static inline uint64_t data_of(const struct member *member)
{
    return member_resident_bytes(member);
}

static inline uint64_t logical_of(const struct member *member)
{
    return member->service->bytes_used(member->service_self);
}

static inline bool holds_keys(const struct member *member)
{
    return member->service->evicts != NULL;
}

static inline struct node_grants *grants_of(const struct node *node)
{
    return node->parts[PART_memory];
}

static inline struct member_grant *grant_of(const struct member *member)
{
    return &((struct member_memory *)member->parts[PART_memory])->grant;
}

static inline struct upkeep *upkeep_of(const struct member *member)
{
    return &((struct member_memory *)member->parts[PART_memory])->upkeep;
}

/* What the data of all groups of the node may take; UINT64_MAX: there is no limit (grant_budget.c). */
uint64_t node_data_share(const struct node *node);

/* The memory beside that share; 0: there is no limit. */
static inline uint64_t node_margin(const struct node *node)
{
    return beyond(node->options->memory_bytes, node_data_share(node));
}

static inline bool is_too_much(const struct node *node, uint64_t heap_bytes, uint64_t data_bytes)
{
    uint64_t memory = node->options->memory_bytes, margin = node_margin(node);
    return heap_bytes > memory - margin / 8 && data_bytes > memory - margin / 2;
}

/* Would the node have to suspend a member, or stop, if its data grew by `more_bytes` and shrank by `freed_bytes`? */
static inline bool node_is_too_small(const struct node *node, uint64_t more_bytes, uint64_t freed_bytes)
{
    uint64_t memory = node->options->memory_bytes;
    uint64_t heaps = beyond(grants_of(node)->heap_bytes + more_bytes, freed_bytes);
    return heaps > memory / 2 && /* this spares the sum of the data */
           is_too_much(node, heaps, beyond(node_resident_bytes(node) + more_bytes, freed_bytes));
}

/* What all heaps together may hold, with a margin to where the node stops. */
static inline uint64_t node_heaps_max(const struct node *node)
{
    return node->options->memory_bytes - node_margin(node) / 4;
}

/* node_memory.c */
void member_upkeep_turn(struct member *member);
int64_t member_upkeep_next_ns(const struct member *member);

/* node_services.c */
#define FOR_SERVICES(node, service)                                                                                    \
    for (size_t service##_place = 0; service##_place < NODE_SERVICES; service##_place++)                               \
        for (const struct member *service = grants_of(node)->services[service##_place]; service != NULL; service = NULL)

static inline bool member_is_service(const struct member *member)
{
    struct member *const *services = grants_of(member->node)->services;
    return member == services[SERVICE_NAMES] || member == services[SERVICE_BROKER];
}

void member_service_init(struct member *member);
void member_service_free(struct member *member);
/* 0 unless it is a service. */
uint64_t member_reserve(const struct member *member);
uint64_t node_keys_reserve(const struct node *node);
/* Of all services together. */
uint64_t node_reserves(const struct node *node);
/* The history that gives way to other groups. */
uint64_t member_borrowed_bytes(const struct member *member);
uint64_t node_services_bytes(const struct node *node);
/* The most that all keys, or both services, may have together beside what the others have now. */
uint64_t node_keys_bytes_max(const struct node *node);
uint64_t node_services_bytes_max(const struct node *node);

/* node_disk.c */
/* The most logical bytes of all groups together; 0: the node grants no disk. */
uint64_t node_disk_budget(const struct node *node);
uint64_t member_disk_grant(const struct member *member);
bool member_disk_is_outdated(const struct member *member);
/* The logical bytes at which the keys fill so many eighths of their memory or of their disk. */
uint64_t node_keys_logical_max(const struct node *node, uint64_t eighths);

/* node_cache.c. The first two come before and after the turn of the member's grant. */
void member_plan_cache(struct member *member);
void member_keep_up_cooling(struct member *member);
/* Have the values that wait to go cold filled the memory? */
bool node_cannot_cool(const struct node *node);
/* What the heaps hold of values that could go cold. */
uint64_t node_shrinkable_bytes(const struct node *node);

/* node_room.c */
void member_note_refusal(struct member *member);

/* node_surplus.c */
uint64_t member_duplicate_bytes(const struct member *member); /* logical ones */
/* The share, and what is lent beside it. */
uint64_t node_data_budget(const struct node *node);
/* The same for a new grant to that group: without what is lent for keys that it has dropped. */
uint64_t member_data_budget(const struct member *member);
/* The share, and the most that can be lent. */
uint64_t node_budget_max(const struct node *node);
void member_surplus_saved(struct member *member);
void member_surplus_loaded(struct member *member);
/* True if the member has a surplus, or had one until now. */
bool member_surplus_turn(struct member *member);

/* node_cap.c. `share` is the most that the node could ever grant to the group. */
bool member_is_capped(const struct member *member, uint64_t share);
/* The share that the node's next grant is to name. */
uint64_t member_capped_share(const struct member *member, uint64_t share);

/* node_suspend.c */
void node_note_too_small(struct node *node);
void member_save_room_for_suspended(struct member *member);

/* node_twins.c. NULL: the member is no twin, or this node does not host its parent. */
struct member *member_twin_parent(const struct member *member);

/* node_grant.c */
void member_grant_init(struct member *member);
void member_grant_free(struct member *member);
/* Before the node's requests are handed to the member. */
void member_grant_before_clients(struct member *member);
/* After the member's turn. */
void member_grant_turn(struct member *member);
void member_grant_checkpoint_begun(struct member *member);
void member_grant_checkpoint_durable(struct member *member);
void member_grant_loaded(struct member *member);

/* grant_lower.c */
/* The most that it could be granted once the other groups have given up all that they can. */
uint64_t member_attainable(const struct member *member);

/* node_heaps.c */
/* Before the member executes a bundle of updates. */
void member_grant_before_update(struct member *member);

/* grant_budget.c */
/* The greater of the group's bound and this node's grant, which may be on its way. */
uint64_t member_granted(const struct member *member);

#endif
