/* The limit of this node's keys, and what it proposes to keep it (service.upkeep).
 *
 * The limit is each node's own, so any node that is over it proposes: a size to evict down to, which is harmless when
 * several say it. A read replica or learner does not. One proposal of a member is on its way at a time. */
#include "base/time.h"
#include "node/kernel/node_parts.h"
#include "node/memory/memory_internal.h"
#include "node/memory/memory_rules.h"
#include "node/node_maxmemory.h"
#include "node/node_members.h"

enum { EVICT_EVERY_MS = 1, REPORT_EVERY_MS = 100 };

static bool evicts(const struct member *member)
{
    return !member->role->is_silent && member->service->evicts != NULL && member->service->evicts(member->service_self);
}

/* Keys that two groups hold for a while count against the limit only once. */
static uint64_t second_copies_of(const struct member *member)
{
    uint64_t bytes = member_duplicate_bytes(member);
    FOR_PARTS_WITH(moving_bytes, bytes += part->moving_bytes(member));
    return smaller(bytes, logical_of(member));
}

static uint64_t own_data_of(const struct member *member)
{
    return logical_of(member) - second_copies_of(member);
}

static struct member *largest_that_evicts(const struct node *node)
{
    struct member *largest = NULL;
    for (uint32_t i = 0; i < node->member_count; i++)
        if (evicts(node->members[i]) && (largest == NULL || own_data_of(node->members[i]) > own_data_of(largest)))
            largest = node->members[i];
    return largest;
}

/* A cache is to evict before its writes meet the bound. */
struct node_maxmemory node_maxmemory(const struct node *node)
{
    uint64_t wanted = grants_of(node)->maxmemory, keys_max = node_keys_bytes_max(node);
    uint64_t most = node_keys_logical_max(node, 7), logical_max = larger(node_keys_logical_max(node, 8), keys_max);
    bool is_lower = wanted > most + 8 || (wanted == 0 && grants_of(node)->limits_keys);
    return (struct node_maxmemory){.wanted = wanted,
                                   .held = is_lower ? most : wanted,
                                   .uncounted = node_services_bytes(node),
                                   .keys_max = node->options->memory_bytes != 0 ? keys_max : 0,
                                   .logical_max = node->options->memory_bytes != 0 ? logical_max : 0};
}

static enum node_memory own_memory(struct node *node, uint64_t bytes_max)
{
    bool cramped = node_cannot_cool(node);
    struct node_grants *grants = grants_of(node);
    grants->maxmemory = bytes_max < NODE_EVICTS_SOME_WHEN_FULL ? bytes_max : 0;
    grants->is_cache = bytes_max == NODE_EVICTS_WHEN_FULL;
    grants->limits_keys = grants->maxmemory != 0 || (bytes_max != 0 && node->options->memory_bytes != 0);
    const struct node_maxmemory limit = grants->limits_keys ? node_maxmemory(node) : (struct node_maxmemory){0};
    bytes_max = limit.held;
    uint64_t bytes = node->resting_bytes;
    for (struct member *member = node->awake; member != NULL; member = member->rest.next) {
        upkeep_of(member)->evicting = false;
        cramped |= !member->rest.calm && member_is_cramped(member);
        bytes += member->rest.calm || bytes_max == 0 ? member->rest.bytes : logical_of(member);
    }
    bytes = beyond(bytes, limit.uncounted);
    bool is_over = bytes_max != 0 && bytes > bytes_max;
    for (uint32_t i = 0; is_over && i < node->member_count; i++)
        bytes = beyond(bytes, second_copies_of(node->members[i]));
    if (bytes_max == 0 || bytes <= bytes_max)
        return cramped ? MEMORY_FULL : MEMORY_ROOM;
    struct member *largest = largest_that_evicts(node);
    if (largest == NULL)
        return cramped || limit.wanted != 0 ? MEMORY_FULL : MEMORY_ROOM;
    /* Nobody has checked that a follower has room for `default`, so its lack of memory must not cost that any keys. */
    if (largest == node->members[0] && !largest->role->votes)
        bytes_max = limit.wanted != 0 ? limit.wanted : UINT64_MAX;
    if (bytes <= bytes_max || (node_only_copies(node) && !rule_is_off(largest->spec, REPLICA_EVICTS)))
        return cramped ? MEMORY_FULL : MEMORY_ROOM;
    uint64_t others = beyond(bytes, own_data_of(largest));
    member_wake(largest);
    upkeep_of(largest)->evicting = true;
    upkeep_of(largest)->bytes_max = beyond(bytes_max, others) + second_copies_of(largest);
    return cramped ? MEMORY_FULL : MEMORY_EVICTS;
}

enum node_memory node_memory(struct node *node, uint64_t bytes_max)
{
    enum node_memory memory = own_memory(node, bytes_max);
    node->memory = (uint8_t)memory;
    return memory;
}

int64_t member_upkeep_next_ns(const struct member *member)
{
    const struct upkeep *upkeep = upkeep_of(member);
    if (!(upkeep->evicting || member->has_reports) || !lane_has_passed(&member->lanes[0], upkeep->next_number) ||
        member->orderer == 0 || member->adopting.phase != ADOPT_NONE)
        return INT64_MAX;
    return upkeep->proposed_ns + (upkeep->evicting ? EVICT_EVERY_MS : REPORT_EVERY_MS) * NS_PER_MS;
}

void member_upkeep_turn(struct member *member)
{
    struct node *node = member->node;
    struct upkeep *upkeep = upkeep_of(member);
    uint32_t group = member->spec->group;
    if (member_upkeep_next_ns(member) > node->now_ns)
        return;
    upkeep->proposed_ns = node->now_ns;
    if (!node_request_room(node, group, false))
        return;
    struct buffer *out = node_request_begin(node, group, false);
    if (member->service->upkeep(member->service_self, upkeep->evicting ? upkeep->bytes_max : UINT64_MAX, out))
        node_request_commit(node, group, false, NODE_COOKIE_OWN);
    else
        node_request_abandon(node, group, false);
    upkeep->next_number = member->lanes[0].next_number;
    upkeep->evicting = member->has_reports = false;
}

struct node_load node_load(const struct node *node)
{
    struct node_load load = {0};
    for (uint32_t i = 0; i < node->member_count; i++) {
        const struct member *member = node->members[i];
        load.heap_bytes += heap_used(member->service_heap);
        load.steps += member->memory != NULL ? member->memory->steps : 0;
    }
    return load;
}

void node_trim(struct node *node)
{
    enum { KEPT_BYTES = 256 << 10 };
    for (uint32_t i = 0; i < node->member_count; i++) {
        if (node->options->region_tend != NULL)
            node->options->region_tend(node->members[i]->service_heap);
        heap_trim_unused(node->members[i]->service_heap, KEPT_BYTES);
    }
    /* These buffers would otherwise stay as large as they have ever been, also those of peers that have left. */
    for (struct peer *peer = node->peers; peer < node->peers + node->peer_count; peer++)
        if (peer->out.size == 0 && peer->out.capacity > KEPT_BYTES)
            buffer_free(&peer->out);
    while (node->pool_count > 0)
        buffer_free(&node->pool[--node->pool_count]);
}
