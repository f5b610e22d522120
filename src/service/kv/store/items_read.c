/* Looking at a row of items (items.h). */
#include "base/panic.h"
#include "service/kv/store/items_node.h"

uint64_t items_count(const struct items *items)
{
    return count_below(items->root);
}

uint64_t items_bytes(const struct items *items)
{
    return bytes_below(items->root);
}

/* Makes the rank the leaf's own. */
static const struct item_node *leaf_at(const struct item_node *node, uint64_t *rank)
{
    invariant(*rank < count_below(node), "ITEMS a rank is below the count");
    while (node->height > 0)
        node = as_branch(node)->children[branch_place(as_branch(node), rank)].node;
    return node;
}

struct item items_at(const struct items *items, uint64_t rank)
{
    const struct item_node *leaf = leaf_at(items->root, &rank);
    count_descent(items, 1, 0);
    return leaf_item(leaf_fetch(leaf), rank);
}

struct span items_first_key_start(const struct items *items)
{
    static_assert((int)KEY_START_MAX >= ITEMS_KEY_START_MIN);
    invariant(items->root != NULL, "ITEMS an empty row has no first key");
    count_descent(items, 1, 0);
    return first_key(items->root);
}

static inline uint64_t word_at(const uint8_t *bytes)
{
    return __builtin_bswap64(load_u64(bytes));
}

/* A head of eight bytes or more is compared in words, of which the last may overlap the one before it. */
static inline int compare(struct span stored, const struct item_key *key)
{
    size_t i = 0;
    while (key->head_size >= 8 && stored.size >= key->head_size && i < key->head_size) {
        i = i + 8 < key->head_size ? i + 8 : key->head_size;
        uint64_t theirs = word_at(stored.data + i - 8), ours = word_at(key->head + i - 8);
        if (theirs != ours)
            return theirs < ours ? -1 : 1;
    }
    for (; i < key->head_size; i++) {
        if (i == stored.size)
            return -1;
        if (stored.data[i] != key->head[i])
            return stored.data[i] - key->head[i];
    }
    return span_compare(span_of(stored.data + key->head_size, stored.size - key->head_size), key->tail);
}

static inline uint8_t key_byte(const struct item_key *key, size_t at)
{
    if (at < key->head_size)
        return key->head[at];
    return at - key->head_size < key->tail.size ? key->tail.data[at - key->head_size] : 0;
}

static bool has_start(const struct item_key *key, struct span start)
{
    size_t size = 0;
    while (size < start.size && key_byte(key, size) == start.data[size])
        size++;
    return size == start.size;
}

/* Without `may_read`, a key that only the disk could tell from the child's first is taken to be that one. */
static inline bool begins_behind(const struct item_child *child, const struct item_key *key, bool may_read)
{
    const struct item_node *leaf = first_leaf(child->node);
    if (may_read && leaf->is_stub && as_stub(leaf)->key_size == KEY_START_MAX && has_start(key, first_key(leaf)))
        leaf = stub_fetch(leaf);
    return compare(first_key(leaf), key) > 0;
}

/* What to compare with the prefixes of a branch that has a stem. A key without that stem is before or behind all. */
static uint64_t prefix_behind_stem(const struct item_branch *branch, const struct item_key *key)
{
    if (key->head_size == 0 && key->tail.size >= branch->stem_size) {
        int order = memcmp(key->tail.data, branch->stem, branch->stem_size);
        return order < 0 ? 0 : order > 0 ? UINT64_MAX : item_key_number(key->tail, branch->stem_size, 8);
    }
    if (key->head_size >= 8 && key->head_size > branch->stem_size && key->tail.size == 0) {
        int order = memcmp(key->head, branch->stem, branch->stem_size);
        size_t at = branch->stem_size + 8 <= key->head_size ? branch->stem_size : key->head_size - 8u;
        return order < 0 ? 0 : order > 0 ? UINT64_MAX : word_at(key->head + at) << 8 * (branch->stem_size - at);
    }
    for (size_t at = 0; at < branch->stem_size; at++)
        if (key_byte(key, at) != branch->stem[at])
            return key_byte(key, at) < branch->stem[at] ? 0 : UINT64_MAX;
    uint64_t prefix = 0;
    for (size_t at = 0; at < 8; at++)
        prefix = prefix << 8 | key_byte(key, branch->stem_size + at);
    return prefix;
}

static inline uint64_t prefix_of_key(const struct item_key *key)
{
    uint64_t prefix = word_at(key->head);
    if (key->head_size >= 8)
        return prefix;
    return (prefix & ~(UINT64_MAX >> 8 * key->head_size)) | prefix_of(key->tail) >> 8 * key->head_size;
}

/* The last leaf that does not begin behind the key, else the first; `rank` is that of its first item. */
[[gnu::always_inline]] static inline const struct item_node *leaf_of(const struct item_node *node,
                                                                     const struct item_key *key, bool may_read,
                                                                     uint64_t *rank)
{
    uint64_t prefix = prefix_of_key(key), before = 0;
    for (unsigned height = node->height; height > 0; height--) {
        const struct item_child *children = as_branch(node)->children;
        uint64_t sought = as_branch(node)->stem_size == 0 ? prefix : prefix_behind_stem(as_branch(node), key);
        size_t low = 0, high;
        for (; low + 1 < node->count && children[low + 1].prefix < sought; low++)
            before += children[low].count;
        for (high = low + 1; high < node->count && children[high].prefix == sought;)
            high++;
        while (high - low > 1) {
            size_t middle = (low + high) / 2;
            if (begins_behind(&children[middle], key, may_read))
                high = middle;
            else
                for (; low < middle; low++)
                    before += children[low].count;
        }
        node = children[low].node;
        /* The search goes on in that block, which the processor may as well load all at once. */
        size_t size = height > 1 ? sizeof(struct item_branch) : children[low].bytes;
        for (size_t at = 64; at < size && at < LEAF_BYTES; at += 64)
            __builtin_prefetch((const char *)node + at);
    }
    *rank = before;
    return node;
}

struct cold_value *items_cold_value_of(const struct items *items, const struct item_key *key)
{
    const struct item_node *leaf = leaf_of(items->root, key, false, &(uint64_t){0});
    return leaf->is_stub ? &as_stub(leaf)->value : NULL;
}

uint64_t items_rank_near(const struct items *items, const struct item_key *key)
{
    uint64_t rank = 0;
    (void)leaf_of(items->root, key, false, &rank);
    return rank;
}

static inline void count_search(const struct items *items, const struct item_key *key)
{
    count_descent(items, 3, key->tail.size / 16);
}

bool items_search(const struct items *items, const struct item_key *key, uint64_t *rank, struct item *found)
{
    *rank = 0;
    if (items->root == NULL)
        return false;
    count_search(items, key);
    const struct item_node *leaf = leaf_fetch(leaf_of(items->root, key, true, rank));
    uint64_t prefix = prefix_of_key(key);
    size_t low = 0;
    for (size_t left = leaf->count; left > 0;) {
        size_t half = left / 2;
        struct item item = leaf_item(leaf, low + half);
        uint64_t there = prefix_of(item.key);
        bool is_below = there < prefix;
        if (there == prefix) {
            int order = compare(item.key, key);
            is_below = order < 0;
            if (order == 0) {
                *rank += low + half;
                if (found != NULL)
                    *found = item;
                return true;
            }
        }
        low += (half + 1) & -(size_t)is_below; /* no branch, since none could be predicted */
        left = (left - is_below) / 2;
    }
    *rank += low;
    return false;
}

bool items_search_on(const struct items *items, struct items_cursor *cursor, const struct item_key *key,
                     struct item *found)
{
    enum { NEAR = 8 };
    uint64_t place = cursor->rank - cursor->leaf_rank;
    for (uint64_t end = place + NEAR; cursor->leaf != NULL && place < end && place < cursor->leaf->count; place++) {
        struct item item = leaf_item(cursor->leaf, place);
        int order = compare(item.key, key);
        if (order >= 0) {
            *found = item;
            count_search(items, key);
            cursor->rank = cursor->leaf_rank + place;
            return order == 0;
        }
    }
    bool is_found = items_search(items, key, &cursor->rank, found);
    place = cursor->rank;
    const struct item_node *leaf = place < count_below(items->root) ? leaf_at(items->root, &place) : NULL;
    cursor->leaf = leaf != NULL && !leaf->is_stub ? leaf : NULL;
    cursor->leaf_rank = cursor->rank - place;
    return is_found;
}

static inline struct item cursor_item(struct items_cursor *cursor, uint64_t rank)
{
    enum { STEPS_AN_ITEM = 4 }; /* with what a command usually does with it */
    uint64_t place = rank - cursor->leaf_rank;
    count_work(cursor->pool, STEPS_AN_ITEM);
    if (cursor->leaf == NULL || place >= cursor->leaf->count) {
        place = rank;
        cursor->leaf = leaf_fetch(leaf_at(cursor->root, &place));
        cursor->leaf_rank = rank - place;
    }
    return leaf_item(cursor->leaf, place);
}

bool items_find(const struct items *items, struct span key, uint64_t *rank, struct item *found)
{
    struct items_cursor cursor = items_from(items, 0);
    uint64_t count = count_below(items->root);
    for (*rank = 0; *rank < count; ++*rank) {
        struct item item = cursor_item(&cursor, *rank);
        count_work(items->pool, item.key.size == key.size ? key.size / 64 : 0);
        if (!span_equal(item.key, key))
            continue;
        if (found != NULL)
            *found = item;
        return true;
    }
    return false;
}

bool items_next(struct items_cursor *cursor, struct item *out)
{
    bool is_in_leaf = cursor->leaf != NULL && cursor->rank - cursor->leaf_rank < cursor->leaf->count;
    if (!is_in_leaf && cursor->rank >= count_below(cursor->root))
        return false;
    *out = cursor_item(cursor, cursor->rank++);
    return true;
}

bool items_previous(struct items_cursor *cursor, struct item *out)
{
    if (cursor->rank == 0)
        return false;
    *out = cursor_item(cursor, --cursor->rank);
    return true;
}

bool items_is_tree(const struct items *items)
{
    return items->root != NULL && items->root->height > 0;
}

static struct items_block block_of(const struct item_node *leaf)
{
    return (struct items_block){leaf->count, leaf->is_labelled ? load_u64(leaf_label(as_leaf(leaf))) : ITEMS_NO_LABEL};
}

struct items_block items_block_at(const struct items *items, uint64_t rank)
{
    return block_of(leaf_at(items->root, &rank));
}

struct items_block items_block_at_byte(const struct items *items, uint64_t offset)
{
    const struct item_node *node = items->root;
    invariant(offset < bytes_below(node), "ITEMS an offset lies in its row");
    while (node->height > 0) {
        const struct item_child *child = as_branch(node)->children;
        for (; offset >= child->bytes; child++)
            offset -= child->bytes;
        node = child->node;
    }
    return block_of(node);
}

void items_label(const struct items *items, uint64_t rank, uint64_t label)
{
    struct item_leaf *leaf = as_leaf(leaf_at(items->root, &rank));
    invariant(leaf->node.users > 0, "ITEMS a row that lodges gets no label");
    store_u64(leaf_label(leaf), label);
    leaf->node.is_labelled = true;
}

static void check(const struct item_node *node)
{
    invariant(node->users > 0 && node->count > 0, "ITEMS a node is used, and not empty");
    if (node->height == 0) {
        invariant(node->count == 1 || bytes_below(node) <= LEAF_BYTES, "ITEMS a large item is alone in its leaf");
        invariant(node->is_stub || leaf_block_size(bytes_below(node)) <= heap_size_of(node),
                  "ITEMS a leaf fits its block");
        return;
    }
    uint64_t count = 0, bytes = 0;
    invariant(node->count <= BRANCH_CHILDREN, "ITEMS a branch keeps its spare places");
    for (size_t i = 0; i < node->count; i++) {
        const struct item_child *child = &as_branch(node)->children[i];
        check(child->node);
        struct item_child truth = child_of(as_branch(node), child->node);
        invariant(stem_match(as_branch(node), first_key(child->node)) == as_branch(node)->stem_size,
                  "ITEMS all children begin with their branch's stem");
        invariant(child->node->height + 1 == node->height, "ITEMS all leaves are equally deep");
        invariant(memcmp(child, &truth, sizeof truth) == 0, "ITEMS a branch knows its children");
        count += child->count;
        bytes += child->bytes;
    }
    invariant(count == count_below(node) && bytes == bytes_below(node), "ITEMS a branch knows its sums");
}

void items_check(const struct items *items)
{
    if (items->root != NULL && items->root->users > 0)
        check(items->root);
}
