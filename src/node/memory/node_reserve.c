/* The share of the node's memory that is kept for its clients. The front divides it (front/front_reserve.h). */
#include "contract/safeguard.h"
#include "node/memory/memory_internal.h"

uint64_t node_reserve_bytes(const struct node *node)
{
    const struct node_options *options = node->options;
    if (options->memory_bytes == 0 || safeguard_is_off(&options->groups[0], SAFEGUARD_CLIENT_RESERVE))
        return NODE_RESERVE_UNLIMITED;
    /* Where address space is limited, the node's heap for bundles and answers can be the tighter limit. */
    return options->memory_bytes / 4 < options->working_bytes ? options->memory_bytes / 4 : options->working_bytes;
}

/* Every member may take such a request at the same moment. The leader then holds one that is arriving from each of the
 * others, its own in the client's input and in a bundle, two in its log, two on their way out, and one as data. Members
 * are taken to be alike. A gateway has no data, and knows nothing of its members' memory. */
uint64_t node_request_bytes_max(const struct node *node)
{
    enum { COPIES_ALONE = 4, COPIES_BESIDE_MEMBERS = 6 };
    const struct group_spec *spec = node->member_count > 0 ? node->members[0]->spec : NULL;
    uint64_t usable = node->options->memory_bytes / 8 * 7;
    if (node_reserve_bytes(node) == NODE_RESERVE_UNLIMITED || spec == NULL)
        return UINT64_MAX;
    uint64_t data = grants_of(node)->heap_bytes < usable / 4 * 3 ? grants_of(node)->heap_bytes : usable / 4 * 3;
    return (usable - data) / (spec->member_count > 1 ? spec->member_count + COPIES_BESIDE_MEMBERS : COPIES_ALONE);
}
