/* The tree of ranges (watch_tree.h). */
#include "front/etcd/watch/watch_tree.h"

static bool is_endless(const struct watch_node *node)
{
    return node->end.size == 1 && node->end.data[0] == 0;
}

/* Does the range go as far as this key, wherever it begins? */
static bool reaches(const struct watch_node *node, struct span key)
{
    if (node->end.size == 0)
        return span_compare(key, node->key) <= 0;
    return is_endless(node) || span_compare(key, node->end) < 0;
}

static const struct watch_node *further(const struct watch_node *a, const struct watch_node *b)
{
    if (is_endless(a) || is_endless(b))
        return is_endless(a) ? a : b;
    return reaches(a, b->end.size > 0 ? b->end : b->key) ? a : b;
}

static int height(const struct watch_node *node)
{
    return node != NULL ? node->height : 0;
}

static void update(struct watch_node *node)
{
    node->height = 1;
    node->furthest = node;
    for (int side = 0; side < 2; side++) {
        const struct watch_node *child = node->children[side];
        if (child == NULL)
            continue;
        node->height = child->height >= node->height ? child->height + 1 : node->height;
        node->furthest = further(node->furthest, child->furthest);
    }
}

/* The child on that side takes the node's place. */
static struct watch_node *rotate(struct watch_node *node, int side)
{
    struct watch_node *child = node->children[side];
    node->children[side] = child->children[!side];
    child->children[!side] = node;
    update(node);
    update(child);
    return child;
}

static struct watch_node *balance(struct watch_node *node)
{
    update(node);
    int side = height(node->children[1]) > height(node->children[0]);
    struct watch_node *child = node->children[side];
    if (height(child) - height(node->children[!side]) < 2)
        return node;
    if (height(child->children[!side]) > height(child->children[side]))
        node->children[side] = rotate(child, !side);
    return rotate(node, side);
}

static int side_of(const struct watch_node *node, const struct watch_node *at)
{
    int order = span_compare(node->key, at->key);
    return order != 0 ? order > 0 : node->number > at->number;
}

static struct watch_node *with(struct watch_node *at, struct watch_node *node)
{
    if (at == NULL)
        return balance(node);
    int side = side_of(node, at);
    at->children[side] = with(at->children[side], node);
    return balance(at);
}

static struct watch_node *without(struct watch_node *at, struct watch_node *node)
{
    if (at != node) {
        int side = side_of(node, at);
        at->children[side] = without(at->children[side], node);
        return balance(at);
    }
    struct watch_node *heir = node->children[1];
    if (heir == NULL)
        return node->children[0];
    while (heir->children[0] != NULL)
        heir = heir->children[0];
    struct watch_node *later = without(node->children[1], heir);
    heir->children[0] = node->children[0];
    heir->children[1] = later;
    return balance(heir);
}

void watch_tree_add(struct watch_tree *tree, struct watch_node *node)
{
    node->children[0] = node->children[1] = NULL;
    node->number = ++tree->last_number;
    tree->root = with(tree->root, node);
}

void watch_tree_remove(struct watch_tree *tree, struct watch_node *node)
{
    tree->root = without(tree->root, node);
}

static void find(struct watch_node *at, struct span key, void (*visit)(void *, struct watch_node *), void *context)
{
    for (; at != NULL && reaches(at->furthest, key); at = at->children[1]) {
        find(at->children[0], key, visit, context);
        if (span_compare(key, at->key) < 0)
            return;
        if (reaches(at, key))
            visit(context, at);
    }
}

void watch_tree_find(const struct watch_tree *tree, struct span key,
                     void (*visit)(void *context, struct watch_node *node), void *context)
{
    find(tree->root, key, visit, context);
}
