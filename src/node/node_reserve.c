/* The share of the node's memory that is kept for its clients. The front divides it (front/front_reserve.h). */
#include "contract/safeguard.h"
#include "node/node_internal.h"

uint64_t node_reserve_bytes(const struct node *node)
{
    const struct node_options *options = node->options;
    if (options->memory_bytes == 0 || safeguard_is_off(&options->groups[0], SAFEGUARD_CLIENT_RESERVE))
        return NODE_RESERVE_UNLIMITED;
    /* Where address space is limited, the node's heap for bundles and answers can be the tighter limit. */
    return options->memory_bytes / 4 < options->working_bytes ? options->memory_bytes / 4 : options->working_bytes;
}
