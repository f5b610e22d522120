/* Ranges of keys, found by a key that they contain: an AVL tree in the order of their first keys, in which each node
 * knows the range below it that reaches furthest. The nodes belong to the caller. */
#ifndef LOCKSTEP_ETCD_WATCH_WATCH_TREE_H
#define LOCKSTEP_ETCD_WATCH_WATCH_TREE_H

#include "base/bytes.h"

struct watch_node {
    struct span key, end; /* as in service/names/names.h; the range is not empty */

    struct watch_node *children[2];
    const struct watch_node *furthest;
    uint64_t number; /* orders the nodes that have the same key */
    int height;
};

struct watch_tree {
    struct watch_node *root;
    uint64_t last_number;
};

void watch_tree_add(struct watch_tree *tree, struct watch_node *node);
void watch_tree_remove(struct watch_tree *tree, struct watch_node *node);
/* `visit` must not change the tree. */
void watch_tree_find(const struct watch_tree *tree, struct span key,
                     void (*visit)(void *context, struct watch_node *node), void *context);

#endif
