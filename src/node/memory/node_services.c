/* How a node keeps its services from starving each other (memory_internal.h).
 *
 * The groups `names` and `mqtt` are the *services* here, and all other groups hold *keys*. Each service that the node
 * hosts has a *reserve* of a thirty-second of its memory, and the keys have twice that. A reserve counts as
 * used even while it is empty, so no other group is granted it. The rest goes to whoever needs it first.
 *
 * A service gets its reserve even if others have filled the share before its group came to this node, and the keys
 * keep theirs. The node is then above its share until data is deleted, by no more than the memory beside the data can
 * take.
 *
 * The history of `names` only borrows memory. When another group would be refused, the node grants `names` less than
 * its data, and that compacts its history until it fits (service/names/names_memory.c). So the history counts neither
 * against what the keys may take, nor towards maxmemory. Half a reserve of it stays, so that watches can go on.
 *
 * A node with a maxmemory evicts or refuses before its keys meet their bound, so it needs a seventh more than they
 * hold. The services are not granted that either. */
#include "node/memory/memory_internal.h"
#include "node/memory/memory_rules.h"
#include "node/node_maxmemory.h"
#include "service/broker/broker.h"
#include "service/names/names.h"

enum { RESERVE_PARTS = 32 }; /* of the node's memory */

static const struct {
    const char *group, *service;
} services[NODE_SERVICES] = {{"names", NAMES_SERVICE}, {"mqtt", BROKER_SERVICE}};

void member_service_init(struct member *member)
{
    for (size_t i = 0; i < NODE_SERVICES; i++)
        if (member->memory != NULL && strcmp(member->spec->name, services[i].group) == 0 &&
            strcmp(member->service->name, services[i].service) == 0) {
            grants_of(member->node)->services[i] = member;
            grants_of(member->node)->fit_ns = 0;
        }
}

void member_service_free(struct member *member)
{
    for (size_t i = 0; i < NODE_SERVICES; i++)
        if (grants_of(member->node)->services[i] == member)
            grants_of(member->node)->services[i] = NULL;
}

static uint64_t one_reserve(const struct node *node)
{
    return rule_is_off(&node->options->groups[0], SAFEGUARD_MEMORY_RESERVES)
               ? 0
               : node->options->memory_bytes / RESERVE_PARTS;
}

uint64_t member_reserve(const struct member *member)
{
    return member_is_service(member) ? one_reserve(member->node) : 0;
}

uint64_t node_keys_reserve(const struct node *node)
{
    return 2 * one_reserve(node);
}

uint64_t node_reserves(const struct node *node)
{
    uint64_t bytes = 0;
    FOR_SERVICES(node, service)
    bytes += one_reserve(node);
    return bytes;
}

static uint64_t history_of(const struct member *member)
{
    return member_reserve(member) > 0 ? row_store_history_bytes(member->service_self) : 0;
}

uint64_t member_borrowed_bytes(const struct member *member)
{
    uint64_t history = beyond(history_of(member), member_reserve(member) / 2);
    return history > 0 ? smaller(history, beyond(data_of(member), member_reserve(member))) : 0;
}

uint64_t node_services_bytes(const struct node *node)
{
    uint64_t bytes = 0;
    FOR_SERVICES(node, service)
    bytes += data_of(service);
    return bytes;
}

/* It moves in steps, since the effective maxmemory follows it. */
uint64_t node_keys_bytes_max(const struct node *node)
{
    uint64_t taken = 0, step = larger(one_reserve(node) / 8, 1);
    FOR_SERVICES(node, service)
    taken += larger((data_of(service) - history_of(service)) / step * step, one_reserve(node));
    return larger(beyond(node_data_share(node), taken), node_keys_reserve(node));
}

uint64_t node_services_bytes_max(const struct node *node)
{
    uint32_t key_groups = node->member_count;
    FOR_SERVICES(node, service)
    key_groups--;
    if (key_groups == 0 || one_reserve(node) == 0)
        return UINT64_MAX;
    const struct node_maxmemory limit = node_maxmemory(node);
    uint64_t keys = smaller(beyond(node_resident_bytes(node), limit.uncounted), limit.held);
    return beyond(node_data_share(node), larger(keys + keys / 7, node_keys_reserve(node)));
}
