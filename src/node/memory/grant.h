/* What the files that decide a node's grants share. node_grant.c describes the whole. */
#ifndef LOCKSTEP_NODE_MEMORY_GRANT_H
#define LOCKSTEP_NODE_MEMORY_GRANT_H

#include "node/memory/memory_internal.h"

enum {
    FIRST_GRANT_PARTS = 8192, /* of the share: a thousand idle groups hold an eighth of it */
    LARGE_PARTS = 16,         /* of the share: a group with so much data is large */
};
static const uint64_t MIB = UINT64_C(1) << 20, GIB = UINT64_C(1) << 30;

/* node_grant.c */
void member_grant_propose(struct member *member, uint64_t bytes);

/* grant_budget.c */
uint64_t member_within_reserves(const struct member *member, uint64_t bytes,
                                uint64_t (*kept_by)(const struct member *));
uint64_t member_grantable(const struct member *member, bool last_resort);
uint64_t node_heaps_allowed(const struct node *node);

/* grant_lower.c */
bool member_yields(const struct member *member);
uint64_t member_needed_bytes(const struct member *member);
uint64_t member_attainable_unused(const struct member *member);
void node_fit_grants(struct node *node);
void node_fit_services(struct node *node);
void member_take_history(const struct member *member);
bool member_lower_others(const struct member *member, bool urgent);
void member_note_filling(struct member *learner);
bool member_lowering_is_pending(const struct member *member);

/* node_heaps.c */
void member_count_heap(struct member *member);
void member_watch_heap(struct member *member);

/* A region of limited address space also holds scratch memory and the heap's own waste. */
static inline uint64_t share_of(const struct member *member)
{
    return smaller(node_data_share(member->node), heap_size(member->service_heap) / 8 * 5);
}

static inline uint64_t first_grant(const struct node *node)
{
    return larger(node_data_share(node) / FIRST_GRANT_PARTS, 4096);
}

static inline bool grants(const struct member *member)
{
    return member->memory != NULL && member->role->votes && member->protocol->traits.one_log;
}

static inline bool is_wanting(const struct member *member)
{
    return member->memory->own.answers < member->memory->wanted_index;
}

static inline bool is_proposing(const struct member *member)
{
    return !lane_has_passed(&member->lanes[0], grant_of(member)->next_number);
}

static inline uint64_t own_grant(const struct member *member)
{
    return larger(member->memory->own.bytes, is_proposing(member) ? grant_of(member)->proposed.bytes : 0);
}

static inline uint64_t used_by(const struct member *member)
{
    return larger(larger(grant_of(member)->peak_bytes, data_of(member)), member_reserve(member));
}

static inline uint64_t held(const struct member *member)
{
    return larger(member_granted(member), used_by(member));
}

static inline uint64_t available(const struct member *member)
{
    return member_grantable(member, false);
}

#endif
