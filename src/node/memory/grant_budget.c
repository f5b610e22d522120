/* How much memory a node has for data, and how much of it one group could be granted now (node_grant.c).
 *
 * A follower of `default` has no say in that group's bound. Rather than refuse a command, it grants what `default` does
 * not use, but only so much that it can still lend `default` all that the voters may ever grant. */
#include "node/memory/grant.h"

#include "node/memory/memory_rules.h"
#include "service/directory/directory_shards.h"

/* On a large machine an operator's maxmemory may take a part of the margin. */
uint64_t node_data_share(const struct node *node)
{
    uint64_t memory = node->options->memory_bytes, maxmemory = grants_of(node)->maxmemory;
    if (memory == 0)
        return UINT64_MAX;
    uint64_t wanted = maxmemory + maxmemory / 7 + node_reserves(node);
    return larger(memory_for_data(memory), smaller(wanted, beyond(memory, MEMORY_MARGIN_KEPT_BYTES)));
}

uint64_t member_granted(const struct member *member)
{
    return member->memory != NULL ? larger(member->memory->bound, own_grant(member)) : 0;
}

/* Can clients fill `default` without a grant of this node? With shards, that group has no keys. */
static bool follows_keys(const struct node *node)
{
    return node_follows(node, node->options->id) && directory_slots_end(&node->directory, 0) > 0;
}

/* What remains of a follower's budget for this group when `default` is full. */
static uint64_t room_beside_default(const struct member *member)
{
    const struct node *node = member->node;
    const struct member *first = node->members[0];
    if (member == first || first->memory == NULL || !follows_keys(node))
        return UINT64_MAX;
    uint64_t others = larger(used_by(first), smaller(first->memory->share, node_data_share(node)));
    for (uint32_t i = 1; i < node->member_count; i++)
        others += node->members[i] != member ? held(node->members[i]) : 0;
    return beyond(node_budget_max(node), others);
}

/* What is left of the keys' reserve for this group, if the services have taken some of it. Otherwise 0. */
static uint64_t displaced_reserve(const struct member *member, uint64_t (*kept_by)(const struct member *))
{
    const struct node *node = member->node;
    uint64_t reserve = node_keys_reserve(node), services = 0, keys = 0;
    FOR_SERVICES(node, service)
    services += kept_by(service);
    if (services == 0 || services <= beyond(node_data_share(node), reserve))
        return 0;
    for (uint32_t i = 0; i < node->member_count; i++)
        keys += node->members[i] != member && !member_is_service(node->members[i]) ? kept_by(node->members[i]) : 0;
    return smaller(beyond(reserve, keys), share_of(member));
}

/* Makes `bytes` what a group may have under the reserves, if `kept_by` says how much the other groups keep. */
uint64_t member_within_reserves(const struct member *member, uint64_t bytes, uint64_t (*kept_by)(const struct member *))
{
    if (!member_is_service(member))
        return larger(bytes, displaced_reserve(member, kept_by));
    uint64_t most = node_services_bytes_max(member->node);
    FOR_SERVICES(member->node, other)
    most = other != member ? beyond(most, kept_by(other)) : most;
    return larger(smaller(bytes, most), smaller(member_reserve(member), share_of(member)));
}

/* The most that this group could be granted now. As a `last_resort`, a follower counts only what `default` uses. */
uint64_t member_grantable(const struct member *member, bool last_resort)
{
    const struct node *node = member->node;
    uint64_t others = 0;
    for (uint32_t i = 0; i < node->member_count && !rule_is_off(member->spec, SAFEGUARD_MEMORY_SHARED); i++) {
        const struct member *other = node->members[i];
        bool yields = last_resort && other->spec->group == 0 && !other->role->votes;
        others += other == member ? 0 : yields ? used_by(other) : held(other);
    }
    uint64_t now = beyond(member_data_budget(member), others);
    uint64_t most = smaller(now, smaller(share_of(member), room_beside_default(member)));
    return member_within_reserves(member, most, held);
}

/* Old versions for checkpoints may use what is free of the share, and some of the margin. Where the data is larger than
 * the margin, they leave some of that to the holes between the values. */
uint64_t node_heaps_allowed(const struct node *node)
{
    uint64_t share = node_data_share(node), margin = node_margin(node);
    uint64_t allowed = share + margin / 8 * 3 - smaller(beyond(share, margin) / 16, margin / 8);
    allowed = larger(allowed, node_data_budget(node) + (grants_of(node)->surplus_bytes > 0 ? margin / 8 : 0));
    if (grants_of(node)->heap_bytes > node_data_share(node) && follows_keys(node))
        allowed = larger(allowed, smaller(node_resident_bytes(node), node_budget_max(node)) + margin / 8);
    return allowed;
}
