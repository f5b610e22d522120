/* The blocks of a row of items; for items*.c only.
 *
 * A B+-tree whose branches count what is below each child, with counted references and copying along the path of a
 * write (Rodeh, "B-trees, shadowing, and clones", ACM TOS 2008). No node is empty, and all leaves are equally deep.
 *
 *     leaf = struct item_leaf | u16 offset of each item | items | u64 label
 *     item = size of the key (LEB128), key, value
 *
 * A leaf is over LEAF_BYTES only if it has one item. One that lodges has no room for a label.
 *
 * A leaf that has gone cold (kv_cold.h) is replaced by a *stub*, in the one parent through which it was reached. The
 * stub has the same head, and all that a parent needs to know of a child. So only a look at the items needs the disk.
 * Rows that are in memory pay nothing for this but the test of a bit. A value file has the leaf as it is in memory,
 * without its label, so that layout is a stored format: u32 and u8 that mean nothing stand for `users` and the marks.
 *
 * A search should not visit the children that it passes over, since each visit misses the cache. So a branch has eight
 * bytes of each child's first key. Where those keys all begin alike, as paths do, it stores that *stem* once, and the
 * eight bytes are those behind it. A key that ends before them is taken to go on with zeros. */
#ifndef LOCKSTEP_SERVICE_KV_ITEMS_NODE_H
#define LOCKSTEP_SERVICE_KV_ITEMS_NODE_H

#include "service/kv/store/items.h"
#include "service/kv/store/kv_cold.h"

enum {
    LEAF_BYTES = 1500,
    LODGING_BYTES = 256,
    BRANCH_CHILDREN = 30,
    BRANCH_SPARE = 2, /* an item that lands inside a full leaf makes three of it */
    STEM_MAX = 63,
    KEY_START_MAX = STEM_MAX + 8, /* of a first key, that a branch looks at */
};

struct item_node {
    uint32_t users; /* 0: a leaf that lodges */
    uint16_t count; /* items or children */
    uint8_t height; /* 0: a leaf */
    bool is_labelled : 1, is_stub : 1;
};

struct item_leaf {
    struct item_node node;
    uint32_t size; /* of the items */
    uint16_t offsets[];
};

struct item_stub {
    uint8_t head[sizeof(struct item_leaf)]; /* the leaf's, with users and marks of its own */
    uint8_t key_size;
    struct kv_cold *cold; /* a row that is only read has no pool */
    struct cold_value value;
    uint8_t label[sizeof(uint64_t)];
    uint8_t key[]; /* the start of the first item's */
};

struct item_child {
    struct item_node *node;
    uint64_t count, bytes;
    uint64_t prefix; /* the eight bytes of its first key that follow its parent's stem */
};

struct item_branch {
    struct item_node node;
    uint64_t count, bytes;
    struct item_branch *next; /* among the garbage */
    uint8_t stem_size, stem[STEM_MAX];
    struct item_child children[BRANCH_CHILDREN + BRANCH_SPARE];
};

static inline struct item_leaf *as_leaf(const struct item_node *node)
{
    return (struct item_leaf *)(uintptr_t)node;
}

static inline struct item_stub *as_stub(const struct item_node *node)
{
    return (struct item_stub *)(uintptr_t)node;
}

static_assert(offsetof(struct item_leaf, offsets) == 12 && __BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__);

/* heap_resize, which does not fail. */
void *items_resize(struct item_pool *pool, void *block, size_t size);

/* Makes a leaf or a stub the last of the row, without reading any other. */
void items_append_leaf(struct items *items, struct item_node *leaf);

const struct item_node *stub_fetch(const struct item_node *stub);

/* The leaf, or the one that a stub stands for, whose users and marks mean nothing. It may wait for the disk. */
static inline const struct item_node *leaf_fetch(const struct item_node *node)
{
    return node->is_stub ? stub_fetch(node) : node;
}

static inline struct item_branch *as_branch(const struct item_node *node)
{
    return (struct item_branch *)(uintptr_t)node;
}

static inline uint64_t count_below(const struct item_node *node)
{
    return node == NULL ? 0 : node->height == 0 ? node->count : as_branch(node)->count;
}

/* A row that is only read may have no pool, and then nothing is counted. */
static inline void count_work(struct item_pool *pool, uint64_t steps)
{
    if (pool != NULL)
        pool->usage.work += steps;
}

/* Counts one way from the root to an item, at so many steps for each bit of the row's count. */
static inline void count_descent(const struct items *items, uint64_t steps_a_bit, uint64_t more_steps)
{
    uint64_t bits = 64 - (uint64_t)__builtin_clzll(count_below(items->root) | 1);
    count_work(items->pool, steps_a_bit * bits + more_steps);
}

static inline uint64_t bytes_below(const struct item_node *node)
{
    if (node == NULL)
        return 0;
    return node->height == 0 ? as_leaf(node)->size + node->count * sizeof(uint16_t) : as_branch(node)->bytes;
}

static inline uint8_t *leaf_data(struct item_leaf *leaf)
{
    return (uint8_t *)(leaf->offsets + leaf->node.count);
}

/* For a leaf that does not lodge, and has so many bytes below it. */
static inline size_t leaf_block_size(uint64_t bytes)
{
    return sizeof(struct item_leaf) + bytes + sizeof(uint64_t);
}

static inline uint8_t *leaf_label(struct item_leaf *leaf)
{
    return leaf->node.is_stub ? as_stub(&leaf->node)->label : leaf_data(leaf) + leaf->size;
}

/* `place` may be the count. */
static inline size_t leaf_offset(const struct item_leaf *leaf, size_t place)
{
    return place < leaf->node.count ? leaf->offsets[place] : leaf->size;
}

static inline struct item leaf_item(const struct item_node *node, size_t place)
{
    struct item_leaf *leaf = as_leaf(node);
    const uint8_t *at = leaf_data(leaf) + leaf->offsets[place], *end = leaf_data(leaf) + leaf_offset(leaf, place + 1);
    size_t key_size = *at & 0x7f;
    for (unsigned shift = 7; *at++ & 0x80; shift += 7)
        key_size |= (size_t)(*at & 0x7f) << shift;
    return (struct item){{at, key_size}, {at + key_size, (size_t)(end - at) - key_size}};
}

/* What an item takes of a leaf, without its offset. */
static inline size_t item_size(size_t key_size, size_t value_size)
{
    size_t size = 1 + key_size + value_size;
    for (; key_size >= 0x80; key_size >>= 7)
        size++;
    return size;
}

/* This and the next return the end of what they wrote. */
static inline uint8_t *item_put_key_size(uint8_t *at, size_t size)
{
    for (; size >= 0x80; size >>= 7)
        *at++ = (uint8_t)(size | 0x80);
    *at++ = (uint8_t)size;
    return at;
}

static inline uint8_t *item_put(uint8_t *at, struct span bytes)
{
    if (bytes.size > 0)
        memcpy(at, bytes.data, bytes.size);
    return at + bytes.size;
}

static inline uint64_t prefix_of(struct span key)
{
    if (key.size - 4 < 4) /* two words that overlap */
        return (uint64_t)__builtin_bswap32(load_u32(key.data)) << 32 |
               (uint64_t)__builtin_bswap32(load_u32(key.data + key.size - 4)) << 8 * (8 - key.size);
    return key.size == 0 ? 0 : item_key_number(key, 0, 8);
}

static inline const struct item_node *first_leaf(const struct item_node *node)
{
    while (node->height > 0)
        node = as_branch(node)->children[0].node;
    return node;
}

/* It may end after KEY_START_MAX bytes. */
static inline struct span first_key(const struct item_node *node)
{
    node = first_leaf(node);
    return node->is_stub ? span_of(as_stub(node)->key, as_stub(node)->key_size) : leaf_item(node, 0).key;
}

/* How many bytes of a branch's stem a key begins with. */
static inline uint8_t stem_match(const struct item_branch *branch, struct span key)
{
    uint8_t size = 0;
    while (size < branch->stem_size && size < key.size && key.data[size] == branch->stem[size])
        size++;
    return size;
}

/* What a parent knows of a node. */
static inline struct item_child child_of(const struct item_branch *parent, struct item_node *node)
{
    uint64_t prefix;
    if (parent->stem_size > 0)
        prefix = item_key_number(first_key(node), parent->stem_size, 8);
    else if (node->height > 0 && as_branch(node)->stem_size == 0)
        prefix = as_branch(node)->children[0].prefix;
    else
        prefix = prefix_of(first_key(node));
    return (struct item_child){node, count_below(node), bytes_below(node), prefix};
}

/* The child in which a rank lies, the last for the count; makes the rank that child's. */
static inline size_t branch_place(const struct item_branch *branch, uint64_t *rank)
{
    size_t place = branch->node.count - 1u;
    uint64_t before_last = branch->count - branch->children[place].count;
    if (*rank >= before_last) {
        *rank -= before_last;
        return place;
    }
    for (place = 0; *rank >= branch->children[place].count; place++)
        *rank -= branch->children[place].count;
    return place;
}

#endif
