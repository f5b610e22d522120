/* Leaves that go cold, and the digest that does without them (items_node.h). */
#include "base/compare.h"
#include "base/hash.h"
#include "base/panic.h"
#include "service/kv/store/items_node.h"

const struct item_node *stub_fetch(const struct item_node *stub)
{
    return (const void *)cold_bytes(as_stub(stub)->cold, &as_stub(stub)->value).data;
}

/* ---- the digest is a polynomial in the items' hashes, so that of a row follows from its parts', wherever it is cut
 * (Karp and Rabin, "Efficient randomized pattern-matching algorithms", 1987) ---- */

__extension__ typedef unsigned __int128 wide;
static const uint64_t PRIME = (UINT64_C(1) << 61) - 1, BASE = UINT64_C(0x1e3779b97f4a7c15);

/* factor * other + summand, modulo the prime. The first two are below it. */
static uint64_t multiply_add(uint64_t factor, uint64_t other, uint64_t summand)
{
    wide sum = (wide)factor * other + summand;
    return (((uint64_t)sum & PRIME) + (uint64_t)(sum >> 61)) % PRIME;
}

static uint64_t base_to(uint64_t exponent)
{
    uint64_t power = 1;
    for (uint64_t square = BASE; exponent > 0; exponent >>= 1, square = multiply_add(square, square, 0))
        power = (exponent & 1) != 0 ? multiply_add(power, square, 0) : power;
    return power;
}

static uint64_t add_item(uint64_t digest, struct item item, const uint64_t hash_key[2])
{
    uint64_t hash = hash_keyed(hash_key, item.key.data, item.key.size + item.value.size);
    return multiply_add(digest, BASE, hash_mix(item.key.size, hash));
}

static uint64_t digest_of(const struct item_node *node, const uint64_t hash_key[2])
{
    if (node->is_stub)
        return as_stub(node)->value.hash;
    uint64_t digest = 0;
    for (size_t place = 0; place < node->count && node->height == 0; place++)
        digest = add_item(digest, leaf_item(node, place), hash_key);
    for (size_t place = 0; place < node->count && node->height > 0; place++) {
        const struct item_child *child = &as_branch(node)->children[place];
        digest = multiply_add(digest, base_to(child->count), digest_of(child->node, hash_key));
    }
    return digest;
}

uint64_t items_digest(const struct items *items, const uint64_t hash_key[2], uint64_t digest)
{
    return hash_mix(hash_mix(digest, count_below(items->root)),
                    items->root != nullptr ? digest_of(items->root, hash_key) : 0);
}

/* ---- going cold ---- */

/* Makes the rank the leaf's own. */
static struct item_node **link_at(struct item_node **link, uint64_t *rank)
{
    invariant(*rank < count_below(*link), "ITEMS a rank is below the count");
    while ((*link)->height > 0)
        link = &as_branch(*link)->children[branch_place(as_branch(*link), rank)].node;
    return link;
}

struct items_residence items_residence_at(const struct items *items, uint64_t rank)
{
    uint64_t within = rank;
    struct item_node *root = items->root, *leaf = *link_at(&root, &within);
    return (struct items_residence){rank - within + leaf->count, bytes_below(leaf),
                                    leaf->is_stub ? &as_stub(leaf)->value : nullptr};
}

/* A leaf is taken without a look only if each of its items would be taken. */
static void digest_leaf(const struct item_node *leaf, size_t place, const uint64_t hash_key[2], uint64_t bytes,
                        struct items_part *part)
{
    enum { ITEM_COST_BYTES = 16 }; /* beside its own */
    uint64_t all = as_leaf(leaf)->size + (uint64_t)ITEM_COST_BYTES * leaf->count;
    if (place == 0 && (leaf->count == 1 || all <= bytes - part->bytes)) {
        part->digest = multiply_add(part->digest, base_to(leaf->count), digest_of(leaf, hash_key));
        part->bytes += all;
        part->end += leaf->count;
        return;
    }
    part->is_damaged = leaf->is_stub && !cold_try_warm(as_stub(leaf)->cold, &as_stub(leaf)->value);
    if (!part->is_damaged)
        leaf = leaf_fetch(leaf);
    for (; !part->is_damaged && place < leaf->count && part->bytes < bytes; place++, part->end++) {
        part->digest = add_item(part->digest, leaf_item(leaf, place), hash_key);
        part->bytes += leaf_offset(as_leaf(leaf), place + 1) - leaf_offset(as_leaf(leaf), place) + ITEM_COST_BYTES;
    }
}

struct items_part items_digest_from(const struct items *items, const uint64_t hash_key[2], uint64_t rank,
                                    uint64_t bytes)
{
    struct items_part part = {.end = rank};
    while (!part.is_damaged && part.end < items_count(items) && part.bytes < bytes) {
        uint64_t place = part.end;
        struct item_node *root = items->root, *leaf = *link_at(&root, &place);
        digest_leaf(leaf, (size_t)place, hash_key, bytes, &part);
    }
    return part;
}

/* A shared branch is written to here, but it has the same items afterwards. */
bool items_cool(struct items *items, uint64_t rank)
{
    struct item_node **link = link_at(&items->root, &rank), *leaf = *link;
    invariant(leaf->users > 0 && !leaf->is_stub, "ITEMS only a leaf with a block of its own goes cold");
    struct kv_cold *cold = items->pool->cold;
    struct span key = first_key(leaf);
    key.size = (size_t)smaller(key.size, KEY_START_MAX);
    struct item_stub *stub = heap_alloc(cold->heap, sizeof *stub + key.size);
    if (stub == nullptr ||
        !cold_begin(cold, &stub->value, span_of(leaf, sizeof(struct item_leaf) + (size_t)bytes_below(leaf)))) {
        heap_free(cold->heap, stub);
        return false;
    }
    stub->value.hash = digest_of(leaf, cold->hash_key);
    stub->cold = cold;
    stub->key_size = (uint8_t)key.size;
    memcpy(stub->key, key.data, key.size);
    memcpy(stub->label, leaf_label(as_leaf(leaf)), sizeof stub->label);
    struct item_leaf head = *as_leaf(leaf);
    head.node.users = 1;
    head.node.is_stub = true;
    *link = memcpy(stub, &head, sizeof head);
    items_clear(&(struct items){items->pool, leaf});
    return true;
}

/* ---- stubs in checkpoints ---- */

bool items_stub_at(const struct items *items, uint64_t rank, struct items_stub *out)
{
    uint64_t within = rank;
    struct item_node *root = items->root, *leaf = *link_at(&root, &within);
    if (leaf->is_stub)
        *out = (struct items_stub){&as_stub(leaf)->value, rank - within, leaf->count, first_key(leaf)};
    return leaf->is_stub;
}

bool items_append_stub(struct items *items, const struct items_stub *from)
{
    struct kv_cold *cold = items->pool->cold;
    size_t before_items = sizeof(struct item_leaf) + from->count * sizeof(uint16_t);
    bool is_sane = from->count > 0 && from->value->size >= before_items + from->count &&
                   from->key_start.size <= KEY_START_MAX && from->value->hash < PRIME;
    struct item_stub *stub = is_sane ? heap_alloc(cold->heap, sizeof *stub + from->key_start.size) : nullptr;
    if (stub == nullptr)
        return false;
    *stub = (struct item_stub){.key_size = (uint8_t)from->key_start.size, .cold = cold, .value = *from->value};
    if (!cold_claim(cold, &stub->value)) {
        heap_free(cold->heap, stub);
        return false;
    }
    memcpy(stub->key, from->key_start.data, from->key_start.size);
    const struct item_leaf head = {{.users = 1, .count = from->count, .is_stub = true},
                                   .size = (uint32_t)(from->value->size - before_items)};
    items_append_leaf(items, memcpy(stub, &head, sizeof head));
    return true;
}

/* ---- for a member whose leaf is damaged ---- */

bool items_lend(const struct items *items, uint64_t rank, uint64_t count, uint64_t hash, struct buffer *out)
{
    struct item_pool *pool = items->pool;
    if (count == 0 || count > items_count(items) || rank > items_count(items) - count)
        return false;
    for (struct items_residence at = {.end = rank}; at.end < rank + count;) {
        at = items_residence_at(items, at.end);
        if (at.value != nullptr && !cold_try_warm(pool->cold, at.value))
            return false;
    }
    const struct item_usage usage = pool->usage;
    struct items block = {.pool = pool};
    struct items_cursor cursor = items_from(items, rank);
    for (struct item item; cursor.rank < rank + count && !items_is_tree(&block) && items_next(&cursor, &item);)
        items_insert(&block, items_count(&block), &(struct item_key){.tail = item.key}, item.value);
    bool is_lent = block.root != nullptr && !items_is_tree(&block) &&
                   digest_of(block.root, pool->cold->hash_key) == hash &&
                   buffer_append(out, block.root, sizeof(struct item_leaf) + (size_t)bytes_below(block.root));
    items_clear(&block);
    pool->usage = usage;
    return is_lent;
}
