/* The share of the node's memory that is kept for its clients. The front divides it (front/resp/core/front_reserve.h).
 */
#include "node/memory/memory_internal.h"
#include "node/memory/memory_rules.h"

/* The memory that a member has told of in its greeting; UINT64_MAX: none. */
static uint64_t memory_of(const struct peer *peer)
{
    return peer->id != 0 && peer_is_node(peer) && peer->card.memory_kib != 0 ? (uint64_t)peer->card.memory_kib << 10
                                                                             : UINT64_MAX;
}

/* The least memory among a gateway's members. Where members may lie, the k smallest are ignored. */
static uint64_t memory_of_members(const struct node *node)
{
    const struct group_spec *spec = &node->options->groups[0];
    uint32_t ignored = group_liars(spec);
    uint64_t least = UINT64_MAX;
    for (uint32_t i = 0; i < node->peer_count; i++) {
        uint64_t bytes = memory_of(&node->peers[i]);
        uint32_t at_most = 0;
        for (uint32_t other = 0; bytes < least && other < node->peer_count; other++)
            at_most += memory_of(&node->peers[other]) <= bytes;
        least = at_most > ignored ? bytes : least;
    }
    return least;
}

/* A gateway's requests and answers pass through its members, so it takes no more than one of them would. */
static uint64_t memory_for_clients(const struct node *node)
{
    uint64_t own = node->options->memory_bytes;
    uint64_t members = node_can(node)->keep_data ? UINT64_MAX : memory_of_members(node);
    return own < members ? own : members;
}

static uint64_t margin_for_clients(const struct node *node)
{
    return smaller(memory_margin(memory_for_clients(node)), node_margin(node));
}

uint64_t node_reserve_bytes(const struct node *node)
{
    const struct node_options *options = node->options;
    if (options->memory_bytes == 0 || rule_is_off(&options->groups[0], SAFEGUARD_CLIENT_RESERVE))
        return NODE_RESERVE_UNLIMITED;
    /* Where address space is limited, the node's heap for bundles and answers can be the tighter limit. */
    return smaller(margin_for_clients(node) / 2, options->working_bytes);
}

/* Every member may take such a request at the same moment. The leader then holds one that is arriving from each of the
 * others, its own in the client's input and in a bundle, two in its log, two on their way out, and one as data. Members
 * are taken to be alike. A gateway does not know how much data they have. */
uint64_t node_request_bytes_max(const struct node *node)
{
    enum { COPIES_ALONE = 4, COPIES_BESIDE_MEMBERS = 6 };
    const struct group_spec *spec = node->member_count > 0 ? node->members[0]->spec : NULL;
    if (node_reserve_bytes(node) == NODE_RESERVE_UNLIMITED || spec == NULL)
        return UINT64_MAX;
    uint64_t margin = margin_for_clients(node), least = margin / 16 * 7; /* a full node still takes requests */
    uint64_t free = larger(beyond(memory_for_clients(node) - margin / 4, grants_of(node)->heap_bytes), least);
    return free / (spec->member_count > 1 ? spec->member_count + COPIES_BESIDE_MEMBERS : COPIES_ALONE);
}
