/* Changing a row of items (items.h). A function that takes a node takes over the caller's reference, and returns what
 * stands in its place. */
#include "base/compare.h"
#include "base/panic.h"
#include "service/kv/store/items_node.h"

enum { STEPS_A_CHANGE = 16 };

/* What has become of a node. */
struct pieces {
    size_t count;
    struct item_node *nodes[1 + BRANCH_SPARE];
};

/* ---- blocks ---- */

/* Returns how many bytes that has freed. */
static size_t release(struct item_pool *pool, struct item_node *node)
{
    if (node->users == 0 || --node->users > 0)
        return 0;
    if (node->height > 0) {
        as_branch(node)->next = pool->garbage;
        pool->garbage = as_branch(node);
        pool->discarded++;
        return 0;
    }
    size_t size = heap_size_of(node);
    if (node->is_stub)
        cold_end(as_stub(node)->cold, &as_stub(node)->value);
    heap_free(pool->heap, node);
    return size;
}

void items_collect(struct item_pool *pool, uint64_t bytes)
{
    for (uint64_t freed = 0; pool->garbage != NULL && freed < bytes;) {
        struct item_branch *branch = pool->garbage;
        pool->garbage = branch->next;
        for (size_t i = 0; i < branch->node.count; i++)
            freed += release(pool, branch->children[i].node);
        freed += sizeof *branch;
        heap_free(pool->heap, branch);
    }
}

/* Garbage goes faster than it can be made. */
void *items_resize(struct item_pool *pool, void *block, size_t size)
{
    items_collect(pool, 2 * (uint64_t)size);
    block = heap_resize(pool->heap, block, size);
    invariant(block != NULL, "ITEMS the heap has the room that the limit of the data leaves (is ulimit -v too low?)");
    return block;
}

static struct item_node *unshare(struct item_pool *pool, struct item_node *node)
{
    size_t size = node->height == 0 ? sizeof(struct item_leaf) + bytes_below(node) : sizeof(struct item_branch);
    struct item_node *copy = items_resize(pool, NULL, node->height == 0 ? leaf_block_size(bytes_below(node)) : size);
    memcpy(copy, leaf_fetch(node), size);
    copy->users = 1;
    for (size_t i = 0; copy->height > 0 && i < copy->count; i++)
        as_branch(copy)->children[i].node->users++;
    release(pool, node);
    return copy;
}

/* A node that may be written to. Every change of a leaf begins here, so this is where it loses its label. */
static inline struct item_node *own(struct item_pool *pool, struct item_node *node)
{
    if (node->users != 1 || node->is_stub)
        node = unshare(pool, node);
    node->is_labelled = false;
    return node;
}

struct items items_copy(const struct items *items)
{
    if (items->root != NULL && items->root->users == 0)
        return (struct items){items->pool, own(items->pool, items->root)};
    if (items->root != NULL)
        items->root->users++;
    return *items;
}

void items_clear(struct items *items)
{
    if (items->root != NULL)
        release(items->pool, items->root);
    items->root = NULL;
}

size_t items_lodging_size(const struct items *items)
{
    uint64_t bytes = bytes_below(items->root);
    bool fits = bytes > 0 && bytes <= LODGING_BYTES && items->root->height == 0 && !items->root->is_stub;
    return fits ? sizeof(struct item_leaf) + bytes : 0;
}

void items_lodge(struct items *items, struct item_node *place)
{
    memcpy(place, items->root, items_lodging_size(items));
    place->users = 0;
    place->is_labelled = false;
    items_clear(items);
}

/* ---- leaves ---- */

/* Moves offsets and adds to each, many at a time. */
static inline void offsets_move(uint16_t *to, const uint16_t *from, size_t count, uint64_t by)
{
    if (count == 0)
        return;
    memmove(to, from, count * sizeof *to);
#pragma GCC unroll 4
    for (uint16_t eight __attribute__((vector_size(16))); count >= 8; count -= 8, to += 8) {
        memcpy(&eight, to, sizeof eight);
        eight += (uint16_t)by;
        memcpy(to, &eight, sizeof eight);
    }
    for (; count > 0; count--, to++)
        *to = (uint16_t)(*to + by);
}

/* Makes a gap for `count` items of `size` bytes before a place of a leaf, or of a new one for NULL. The offset of the
 * first is set. */
static struct item_leaf *leaf_open(struct item_pool *pool, struct item_node *node, size_t place, size_t count,
                                   size_t size)
{
    size_t wider = count * sizeof(uint16_t), block_size = leaf_block_size(bytes_below(node) + wider + size);
    struct item_leaf *leaf = node == NULL ? NULL : as_leaf(own(pool, node));
    if (leaf == NULL || heap_size_of(leaf) < block_size)
        leaf = items_resize(pool, leaf, block_size);
    if (node == NULL)
        *leaf = (struct item_leaf){.node.users = 1};
    uint8_t *data = leaf_data(leaf);
    size_t offset = leaf_offset(leaf, place);
    memmove(data + wider + offset + size, data + offset, leaf->size - offset);
    memmove(data + wider, data, offset);
    offsets_move(leaf->offsets + place + count, leaf->offsets + place, leaf->node.count - place, size);
    leaf->offsets[place] = (uint16_t)offset;
    leaf->node.count = (uint16_t)(leaf->node.count + count);
    leaf->size += (uint32_t)size;
    return leaf;
}

/* Some items remain. */
static struct item_node *leaf_erase(struct item_pool *pool, struct item_node *node, size_t place, size_t count)
{
    struct item_leaf *leaf = as_leaf(own(pool, node));
    uint8_t *data = leaf_data(leaf);
    size_t begin = leaf_offset(leaf, place), end = leaf_offset(leaf, place + count);
    offsets_move(leaf->offsets + place, leaf->offsets + place + count, leaf->node.count - place - count, begin - end);
    leaf->node.count = (uint16_t)(leaf->node.count - count);
    memmove(leaf_data(leaf), data, begin);
    memmove(leaf_data(leaf) + begin, data + end, leaf->size - end);
    leaf->size -= (uint32_t)(end - begin);
    size_t block_size = leaf_block_size(bytes_below(&leaf->node));
    if (heap_size_of(leaf) <= block_size + block_size / 4 + HEAP_ALIGNMENT)
        return &leaf->node;
    struct item_node *smaller = memcpy(items_resize(pool, NULL, block_size), leaf, block_size);
    heap_free(pool->heap, leaf);
    return smaller;
}

/* Copies the items of `other` from a place on to the end of a leaf, which may be NULL. */
static struct item_node *leaf_append(struct item_pool *pool, struct item_node *node, const struct item_node *other,
                                     size_t from)
{
    struct item_leaf *source = as_leaf(leaf_fetch(other));
    size_t place = count_below(node), count = source->node.count - from, skipped = source->offsets[from];
    struct item_leaf *leaf = leaf_open(pool, node, place, count, source->size - skipped);
    for (size_t i = 1; i < count; i++)
        leaf->offsets[place + i] = (uint16_t)(leaf->offsets[place] + (source->offsets[from + i] - skipped));
    memcpy(leaf_data(leaf) + leaf->offsets[place], leaf_data(source) + skipped, source->size - skipped);
    return &leaf->node;
}

/* An item on its way into a leaf. */
struct fresh {
    const struct item_key *key;
    struct span value;
    size_t size;
    struct item_node *leaf; /* instead of those three: a whole leaf, which is to be the last */
};

static struct item_node *leaf_put(struct item_pool *pool, struct item_node *node, size_t place,
                                  const struct fresh *item)
{
    struct item_leaf *leaf = leaf_open(pool, node, place, 1, item->size);
    uint8_t *at = item_put_key_size(leaf_data(leaf) + leaf->offsets[place],
                                    item->key->head_size + item->key->tail.size);
    at = item_put(at, span_of(item->key->head, item->key->head_size));
    item_put(item_put(at, item->key->tail), item->value);
    return &leaf->node;
}

static bool can_be_read(const struct item_node *leaf)
{
    return !leaf->is_stub || !as_stub(leaf)->cold->is_loading;
}

static bool leaf_takes(const struct item_node *node, const struct fresh *item)
{
    return node == NULL || (bytes_below(node) + sizeof(uint16_t) + item->size <= LEAF_BYTES && can_be_read(node));
}

/* A full leaf is cut where the item lands: so a row that grows at one place leaves full leaves behind. */
static struct pieces leaf_insert(struct item_pool *pool, struct item_node *node, size_t place, const struct fresh *item)
{
    if (item->leaf != NULL)
        return (struct pieces){2, {node, item->leaf}};
    if (leaf_takes(node, item))
        return (struct pieces){1, {leaf_put(pool, node, place, item)}};
    if (place == 0)
        return (struct pieces){2, {leaf_put(pool, NULL, 0, item), node}};
    if (place == node->count)
        return (struct pieces){2, {node, leaf_put(pool, NULL, 0, item)}};
    struct item_node *high = leaf_append(pool, NULL, node, place);
    struct item_node *low = leaf_erase(pool, node, place, high->count);
    return (struct pieces){3, {low, leaf_put(pool, NULL, 0, item), high}};
}

/* ---- branches ---- */

static struct item_branch *branch_create(struct item_pool *pool, unsigned height)
{
    struct item_branch *branch = items_resize(pool, NULL, sizeof *branch);
    *branch = (struct item_branch){.node = {.users = 1, .height = (uint8_t)height}};
    return branch;
}

/* Gives a branch the longest stem that it can have. */
static void branch_find_stem(struct item_branch *branch)
{
    struct span first = first_key(&branch->node);
    branch->stem_size = (uint8_t)(first.size < STEM_MAX ? first.size : STEM_MAX);
    item_put(branch->stem, span_of(first.data, branch->stem_size));
    for (size_t i = 1; i < branch->node.count; i++)
        branch->stem_size = stem_match(branch, first_key(branch->children[i].node));
    for (size_t i = 0; i < branch->node.count; i++)
        branch->children[i] = child_of(branch, branch->children[i].node);
}

/* For a branch that is new or has been halved. Without a stem, the first eight bytes mostly tell children apart. */
static void branch_fit(struct item_branch *branch)
{
    const struct item_child *children = branch->children;
    if (branch->stem_size > 0 || (children[0].prefix != 0 && children[0].prefix == children[1].prefix))
        branch_find_stem(branch);
}

/* Puts nodes in the place of `gone` children, whose references are the caller's matter. */
static void branch_splice(struct item_branch *branch, size_t place, size_t gone, struct item_node *const *nodes,
                          size_t count)
{
    struct item_child *children = branch->children + place;
    for (size_t i = 0; i < gone; i++) {
        branch->count -= children[i].count;
        branch->bytes -= children[i].bytes;
    }
    if (count != gone)
        memmove(children + count, children + gone, (branch->node.count - place - gone) * sizeof *children);
    branch->node.count = (uint16_t)(branch->node.count - gone + count);
    bool stem_holds = true;
    for (size_t i = 0; i < count; i++) {
        children[i] = child_of(branch, nodes[i]);
        branch->count += children[i].count;
        branch->bytes += children[i].bytes;
        stem_holds &= branch->stem_size == 0 || stem_match(branch, first_key(nodes[i])) == branch->stem_size;
    }
    if (!stem_holds)
        branch_find_stem(branch);
}

/* Moves the children of `source` from a place on to the end of a branch. */
static void branch_take(struct item_branch *branch, struct item_branch *source, size_t from)
{
    for (size_t i = from; i < source->node.count; i++)
        branch_splice(branch, branch->node.count, 0, &source->children[i].node, 1);
    branch_splice(source, from, source->node.count - from, NULL, 0);
}

/* Makes one of a child and the next, if that leaves some room. */
static bool join(struct item_pool *pool, struct item_branch *branch, size_t place)
{
    const struct item_child *pair = branch->children + place;
    struct item_node *low = pair[0].node, *high = pair[1].node;
    if (branch->node.height == 1) {
        if (pair[0].bytes + pair[1].bytes > LEAF_BYTES * 7 / 8)
            return false;
        /* Only a tiny leaf is worth a read of the disk. */
        if ((low->is_stub || high->is_stub) &&
            (smaller(pair[0].bytes, pair[1].bytes) > LEAF_BYTES / 8 || !can_be_read(low) || !can_be_read(high)))
            return false;
        low = leaf_append(pool, low, high, 0);
    } else {
        if (low->count + high->count > BRANCH_CHILDREN * 3 / 4)
            return false;
        low = own(pool, low);
        high = own(pool, high);
        branch_take(as_branch(low), as_branch(high), 0);
    }
    release(pool, high);
    branch_splice(branch, place, 2, &low, 1);
    return true;
}

/* Joins what is small among so many children from a place on, and their two neighbours. */
static void tidy(struct item_pool *pool, struct item_branch *branch, size_t place, size_t count)
{
    size_t at = place > 0 ? place - 1 : 0;
    for (size_t tried = 0; tried <= count && at + 1 < branch->node.count; tried++)
        at += !join(pool, branch, at);
}

/* ---- the ends of a long row, where queues work: mostly one leaf changes, and no branch its shape ---- */

static struct item_child *end_child(const struct item_node *node, bool last)
{
    return &as_branch(node)->children[last ? node->count - 1 : 0];
}

/* What the parent of the first or last leaf knows of it. NULL: the row is short, or a branch on the way is shared, or
 * has a stem that a new first item might lack. */
static inline struct item_child *end_leaf(const struct item_node *node, bool last)
{
    if (node == NULL || node->height == 0 || as_branch(node)->bytes < 2 * LEAF_BYTES)
        return NULL;
    for (; node->users == 1 && (last || as_branch(node)->stem_size == 0); node = end_child(node, last)->node)
        if (node->height == 1)
            return end_child(node, last);
    return NULL;
}

/* Puts a leaf in the place of that one. The last must still begin with the same item. */
static inline void end_replace(struct item_node *node, bool last, struct item_child *end, struct item_node *leaf)
{
    uint64_t count = leaf->count - end->count, bytes = bytes_below(leaf) - end->bytes;
    uint64_t prefix = last ? 0 : prefix_of(leaf_item(leaf, 0).key);
    end->node = leaf;
    for (struct item_child *child; node != leaf; node = child->node) {
        child = end_child(node, last);
        as_branch(node)->count += count;
        as_branch(node)->bytes += bytes;
        child->count += count;
        child->bytes += bytes;
        if (!last)
            child->prefix = prefix;
    }
}

/* ---- rows ---- */

static struct pieces insert(struct item_pool *pool, struct item_node *node, uint64_t rank, const struct fresh *item)
{
    if (node == NULL || node->height == 0)
        return leaf_insert(pool, node, rank, item);
    struct item_branch *branch = as_branch(own(pool, node));
    size_t place = branch_place(branch, &rank);
    if (rank == 0 && place > 0)
        rank = branch->children[--place].count; /* sections grow at their ends */
    struct pieces below = insert(pool, branch->children[place].node, rank, item);
    if (below.count == 1 && rank > 0 && item->leaf == NULL) { /* the child's first key stays, and need not be fetched */
        struct item_child *child = &branch->children[place];
        uint64_t bytes = sizeof(uint16_t) + item->size;
        *child = (struct item_child){below.nodes[0], child->count + 1, child->bytes + bytes, child->prefix};
        branch->count++;
        branch->bytes += bytes;
        return (struct pieces){1, {&branch->node}};
    }
    branch_splice(branch, place, 1, below.nodes, below.count);
    if (below.count > 1)
        tidy(pool, branch, place, below.count);
    if (branch->node.count <= BRANCH_CHILDREN)
        return (struct pieces){1, {&branch->node}};
    struct item_branch *high = branch_create(pool, branch->node.height);
    branch_take(high, branch, branch->node.count / 2u);
    branch_fit(branch);
    branch_fit(high);
    return (struct pieces){2, {&branch->node, &high->node}};
}

static inline void insert_at_root(struct items *items, uint64_t rank, const struct fresh *item)
{
    struct pieces top = insert(items->pool, items->root, rank, item);
    items->root = top.nodes[0];
    if (top.count == 1)
        return;
    struct item_branch *root = branch_create(items->pool, items->root->height + 1u);
    branch_splice(root, 0, 0, top.nodes, top.count);
    branch_fit(root);
    items->root = &root->node;
}

void items_append_leaf(struct items *items, struct item_node *leaf)
{
    if (items->root == NULL)
        items->root = leaf;
    else
        insert_at_root(items, count_below(items->root), &(struct fresh){.leaf = leaf});
}

void items_insert(struct items *items, uint64_t rank, const struct item_key *key, struct span value)
{
    static const struct item_key empty = {0};
    invariant(rank <= count_below(items->root), "ITEMS an item is put inside its row or at an end");
    struct fresh item = {.key = key != NULL ? key : &empty, .value = value};
    item.size = item_size(item.key->head_size + item.key->tail.size, value.size);
    count_descent(items, 2, STEPS_A_CHANGE + item.size / 32);
    items->pool->usage.made += item.size + sizeof(uint16_t);
    bool last = rank == count_below(items->root);
    struct item_child *end = last || rank == 0 ? end_leaf(items->root, last) : NULL;
    if (end != NULL && leaf_takes(end->node, &item)) {
        end_replace(items->root, last, end, leaf_put(items->pool, end->node, last ? end->count : 0, &item));
        return;
    }
    insert_at_root(items, rank, &item);
}

/* NULL: nothing is left. */
static struct item_node *erase(struct item_pool *pool, struct item_node *node, uint64_t rank, uint64_t count)
{
    if (count == count_below(node)) {
        release(pool, node);
        return NULL;
    }
    if (node->height == 0)
        return leaf_erase(pool, node, rank, count);
    struct item_branch *branch = as_branch(own(pool, node));
    size_t first = branch_place(branch, &rank), place = first;
    struct item_child *child = &branch->children[first];
    if (rank > 0 && rank + count <= child->count) { /* the child's first key stays, and need not be fetched */
        uint16_t width = child->node->count;
        struct item_node *left = erase(pool, child->node, rank, count);
        branch->count -= count;
        branch->bytes -= child->bytes - bytes_below(left);
        *child = (struct item_child){left, child->count - count, bytes_below(left), child->prefix};
        if (left->count < width)
            tidy(pool, branch, first, 1);
        return &branch->node;
    }
    for (; count > 0; rank = 0) {
        uint64_t there = branch->children[place].count - rank, taken = count < there ? count : there;
        struct item_node *left = erase(pool, branch->children[place].node, rank, taken);
        branch_splice(branch, place, 1, &left, left != NULL);
        place += left != NULL;
        count -= taken;
    }
    tidy(pool, branch, first, place - first);
    return &branch->node;
}

static void lower_root(struct items *items)
{
    while (items->root != NULL && items->root->height > 0 && items->root->count == 1) {
        struct item_node *root = own(items->pool, items->root);
        items->root = as_branch(root)->children[0].node;
        heap_free(items->pool->heap, root);
    }
}

void items_erase(struct items *items, uint64_t rank, uint64_t count)
{
    invariant(count <= count_below(items->root) && rank <= count_below(items->root) - count,
              "ITEMS what is erased lies in its row");
    count_descent(items, 2, STEPS_A_CHANGE);
    bool last = rank + count == count_below(items->root);
    struct item_child *end = last || rank == 0 ? end_leaf(items->root, last) : NULL;
    if (end != NULL && count > 0 && count < end->count) {
        end_replace(items->root, last, end, leaf_erase(items->pool, end->node, last ? end->count - count : 0, count));
        return;
    }
    if (count > 0)
        items->root = erase(items->pool, items->root, rank, count);
    lower_root(items);
}

/* NULL: nothing is left. A leaf that loses nothing is not written to. */
static struct item_node *leaf_sift(struct item_pool *pool, struct item_node *node, size_t first, size_t count,
                                   const struct item_sieve *sieve)
{
    uint16_t kept[LEAF_BYTES / 3];
    struct item_leaf *source = as_leaf(leaf_fetch(node));
    size_t kept_count = 0, size = 0;
    for (size_t place = 0; place < node->count; place++) {
        bool stays = place - first >= count || sieve->keeps(sieve->context, leaf_item(&source->node, place));
        kept[kept_count] = (uint16_t)place;
        kept_count += stays;
        size += stays ? leaf_offset(source, place + 1) - source->offsets[place] : 0;
    }
    if (kept_count == node->count)
        return node;
    struct item_leaf *leaf = kept_count > 0 ? leaf_open(pool, NULL, 0, kept_count, size) : NULL;
    for (size_t i = 0, offset = 0; i < kept_count; i++) {
        size_t begin = source->offsets[kept[i]], bytes = leaf_offset(source, kept[i] + 1u) - begin;
        memcpy(leaf_data(leaf) + offset, leaf_data(source) + begin, bytes);
        leaf->offsets[i] = (uint16_t)offset;
        offset += bytes;
    }
    release(pool, node);
    return leaf != NULL ? &leaf->node : NULL;
}

static struct item_node *sift(struct item_pool *pool, struct item_node *node, uint64_t rank, uint64_t count,
                              const struct item_sieve *sieve)
{
    if (node->height == 0)
        return leaf_sift(pool, node, rank, count, sieve);
    struct item_branch *branch = as_branch(own(pool, node));
    size_t first = branch_place(branch, &rank), place = first;
    for (; count > 0; rank = 0) {
        uint64_t taken = smaller(count, branch->children[place].count - rank);
        struct item_node *left = sift(pool, branch->children[place].node, rank, taken, sieve);
        branch_splice(branch, place, 1, &left, left != NULL);
        place += left != NULL;
        count -= taken;
    }
    if (branch->node.count == 0) {
        heap_free(pool->heap, branch);
        return NULL;
    }
    tidy(pool, branch, first, place - first);
    return &branch->node;
}

void items_sift(struct items *items, uint64_t rank, uint64_t count, struct item_sieve sieve)
{
    enum { STEPS_A_LOOK = 4 };
    invariant(count <= count_below(items->root) && rank <= count_below(items->root) - count,
              "ITEMS what is sifted lies in its row");
    count_descent(items, 2, STEPS_A_CHANGE + STEPS_A_LOOK * count);
    if (count > 0)
        items->root = sift(items->pool, items->root, rank, count, &sieve);
    lower_root(items);
}

void items_count_overwrite(const struct items *items, size_t size)
{
    count_descent(items, 1, size / 32);
}

void items_assign(struct items *items, uint64_t rank, struct span value)
{
    struct item old = items_at(items, rank);
    if (old.value.size != value.size) {
        uint8_t *key = items_resize(items->pool, NULL, old.key.size);
        item_put(key, old.key);
        items_erase(items, rank, 1);
        items_insert(items, rank, &(struct item_key){.tail = {key, old.key.size}}, value);
        heap_free(items->pool->heap, key);
        return;
    }
    items_count_overwrite(items, value.size);
    struct item_node **link = &items->root;
    while ((*link = own(items->pool, *link))->height > 0)
        link = &as_branch(*link)->children[branch_place(as_branch(*link), &rank)].node;
    item_put((uint8_t *)(uintptr_t)leaf_item(*link, rank).value.data, value);
}

/* A body points to its stub. */
static bool may_move(const struct item_node *node)
{
    return node->users == 1 && !(node->is_stub && as_stub(node)->value.body != NULL);
}

uint64_t items_compact(struct items *items, uint64_t rank)
{
    uint64_t within = rank;
    for (struct item_node **link = &items->root;;) {
        if (!may_move(*link))
            return rank - within + count_below(*link);
        *link = heap_compact(items->pool->heap, *link);
        if ((*link)->height == 0)
            return rank - within + count_below(*link);
        struct item_branch *branch = as_branch(*link);
        if (branch->node.height > 1) {
            link = &branch->children[branch_place(branch, &within)].node;
            continue;
        }
        for (struct item_child *child = branch->children; child < branch->children + branch->node.count; child++)
            if (may_move(child->node))
                child->node = heap_compact(items->pool->heap, child->node);
        return rank - within + branch->count;
    }
}
