/* How large a part of a row is (items_extent.h). */
#include "service/kv/store/items_extent.h"

#include "service/kv/store/items_node.h"

static uint64_t bytes_before(const struct item_node *node, uint64_t rank)
{
    if (rank >= count_below(node))
        return bytes_below(node);
    uint64_t bytes = 0;
    while (node->height > 0) {
        const struct item_child *child = as_branch(node)->children;
        for (; rank >= child->count; child++) {
            rank -= child->count;
            bytes += child->bytes;
        }
        node = child->node;
    }
    return rank == 0 ? bytes : bytes + leaf_offset(as_leaf(leaf_fetch(node)), (size_t)rank) + rank * sizeof(uint16_t);
}

uint64_t items_bytes_from(const struct items *items, uint64_t rank, uint64_t count)
{
    return count == 0 ? 0 : bytes_before(items->root, rank + count) - bytes_before(items->root, rank);
}
