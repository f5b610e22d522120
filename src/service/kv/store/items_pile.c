/* Piles of items, and rows that are made of them (items_pile.h).
 *
 * The sort is a radix sort from the most significant digit. A *digit* is seven bytes of a key, and a byte that says how
 * many of them it has, or that it has more. One pass spreads the range of the digits that occur over the buckets, so
 * hashes and scores need few passes. */
#include "service/kv/store/items_pile.h"

#include "base/compare.h"
#include "base/panic.h"
#include "service/kv/store/items_node.h"

enum { STEPS_TO_PILE = 24, STEPS_TO_LAY = 8, DIGIT_BYTES = 7, FEW = 16, BUCKET_BITS_MAX = 11, FIRST_BYTES = 1024 };

/* At `offset` of the pile's bytes: u32 size of the value, key, value. */
struct place {
    uint64_t digit;
    uint32_t offset, key_size;
};
static_assert(PILE_ITEM_BYTES == sizeof(struct place) + sizeof(uint32_t) && (int)LAYER_BYTES == LEAF_BYTES);

static struct place *places_of(const struct item_pile *pile)
{
    return (struct place *)(void *)pile->places.data;
}

static inline struct span key_of(const struct item_pile *pile, struct place place)
{
    return span_of(pile->bytes.data + place.offset + sizeof(uint32_t), place.key_size);
}

/* The key has `depth` bytes or more, and eight can be read at its end. */
static inline uint64_t digit_of(struct span key, size_t depth)
{
    uint64_t size = smaller(key.size - depth, DIGIT_BYTES + 1);
    return (__builtin_bswap64(load_u64(key.data + depth)) & ~(UINT64_MAX >> 8 * smaller(size, DIGIT_BYTES))) | size;
}

static inline bool has_more(uint64_t digit)
{
    return (uint8_t)digit > DIGIT_BYTES;
}

void items_pile_add(struct item_pile *pile, const struct item_key *key, struct span value)
{
    size_t key_size = key->head_size + key->tail.size, size = sizeof(uint32_t) + key_size + value.size;
    struct place place = {.offset = (uint32_t)pile->bytes.size, .key_size = (uint32_t)key_size};
    pile->bytes.heap = pile->places.heap = pile->pool->heap;
    if (pile->count == 0 && buffer_reserve(&pile->bytes, FIRST_BYTES))
        (void)buffer_reserve(&pile->places, FIRST_BYTES);
    uint8_t *at = buffer_grow(&pile->bytes, size + sizeof key->head);
    invariant(at != NULL && buffer_grow(&pile->places, sizeof place) != NULL && key_size > 0 && key->head_size <= 40 &&
                  items_pile_size(pile) < 2u * PILE_BYTES_MAX,
              "ITEMS there is room for a pile");
    pile->bytes.size -= sizeof key->head;
    store_u32(at, (uint32_t)value.size);
    for (size_t i = 0; i < key->head_size; i += 8) /* as it was written */
        store_u64(at + sizeof(uint32_t) + i, load_u64(key->head + i));
    item_put(item_put(at + sizeof(uint32_t) + key->head_size, key->tail), value);
    places_of(pile)[pile->count++] = place;
    count_work(pile->pool, STEPS_TO_PILE + size / 16);
}

struct item items_pile_at(const struct item_pile *pile, size_t place)
{
    enum { AHEAD = 8 };
    if (place + AHEAD < pile->count)
        __builtin_prefetch(pile->bytes.data + places_of(pile)[place + AHEAD].offset);
    struct span key = key_of(pile, places_of(pile)[place]);
    return (struct item){key, {key.data + key.size, load_u32(key.data - sizeof(uint32_t))}};
}

void items_pile_free(struct item_pile *pile)
{
    if (pile->count == 0)
        return;
    buffer_free(&pile->bytes);
    buffer_free(&pile->places);
    pile->count = 0;
}

/* ---- sorting ---- */

static void sort_few(const struct item_pile *pile, struct place *places, size_t count)
{
    for (size_t i = 1; i < count; i++) {
        struct place one = places[i], *to = places + i;
        for (; to > places && to[-1].digit >= one.digit; to--) {
            if (to[-1].digit == one.digit && span_compare(key_of(pile, to[-1]), key_of(pile, one)) <= 0)
                break;
            to[0] = to[-1];
        }
        *to = one;
    }
}

/* A digit's bucket is (digit - least) >> shift. Its counts must not stay on the stack during the recursion. */
[[gnu::noinline]] static void spread(struct place *places, struct place *spare, size_t count, uint64_t least,
                                     unsigned shift, unsigned bits)
{
    uint32_t starts[1 << BUCKET_BITS_MAX];
    memset(starts, 0, sizeof *starts << bits);
    for (size_t i = 0; i < count; i++)
        starts[(places[i].digit - least) >> shift]++;
    for (uint32_t bucket = 0, before = 0; bucket < 1u << bits; bucket++) {
        uint32_t size = starts[bucket];
        starts[bucket] = before;
        before += size;
    }
    for (size_t i = 0; i < count; i++)
        spare[starts[(places[i].digit - least) >> shift]++] = places[i];
    memcpy(places, spare, count * sizeof *places);
}

static void read_digits(const struct item_pile *pile, struct place *places, size_t count, size_t depth)
{
    for (size_t i = 0; i < count; i++)
        places[i].digit = digit_of(key_of(pile, places[i]), depth);
}

/* The keys are equal up to `depth`, where their digits were read. Only buckets with at most half of them are sorted by
 * recursion. */
static void sort(const struct item_pile *pile, struct place *places, struct place *spare, size_t count, size_t depth)
{
    while (count > FEW) {
        uint64_t least = UINT64_MAX, greatest = 0;
        for (size_t i = 0; i < count; i++) {
            least = smaller(least, places[i].digit);
            greatest = larger(greatest, places[i].digit);
        }
        if (least == greatest) {
            if (!has_more(least))
                return;
            read_digits(pile, places, count, depth += DIGIT_BYTES);
            continue;
        }
        unsigned bits = (unsigned)smaller(64 - (unsigned)__builtin_clzll(count), BUCKET_BITS_MAX);
        unsigned width = 64 - (unsigned)__builtin_clzll(greatest - least), shift = width > bits ? width - bits : 0;
        spread(places, spare, count, least, shift, bits);
        size_t large_at = 0, large_count = 0;
        for (size_t begin = 0, end; begin < count; begin = end) {
            uint64_t bucket = (places[begin].digit - least) >> shift;
            for (end = begin + 1; end < count && (places[end].digit - least) >> shift == bucket;)
                end++;
            if (end - begin > count / 2)
                large_at = begin, large_count = end - begin;
            else if (end - begin > 1)
                sort(pile, places + begin, spare, end - begin, depth);
        }
        places += large_at;
        count = large_count;
    }
    sort_few(pile, places, count);
}

void items_pile_sort(struct item_pile *pile)
{
    struct place *places = places_of(pile);
    read_digits(pile, places, pile->count, 1);
    size_t ascending = 1;
    while (ascending < pile->count && places[ascending - 1].digit < places[ascending].digit)
        ascending++;
    if (ascending >= pile->count)
        return;
    struct place *spare = items_resize(pile->pool, NULL, pile->places.size);
    sort(pile, places, spare, pile->count, 1);
    heap_free(pile->pool->heap, spare);
}

/* ---- laying ---- */

static struct item_leaf *leaf_create(struct item_pool *pool, size_t count, size_t size)
{
    struct item_leaf *leaf = items_resize(pool, NULL, leaf_block_size(count * sizeof(uint16_t) + size));
    *leaf = (struct item_leaf){.node = {.users = 1, .count = (uint16_t)count}, .size = (uint32_t)size};
    return leaf;
}

void items_lay_end(struct items_layer *layer)
{
    if (layer->count == 0)
        return;
    struct item_leaf *leaf = leaf_create(layer->row->pool, layer->count, layer->size);
    memcpy(leaf->offsets, layer->offsets, layer->count * sizeof(uint16_t));
    memcpy(leaf_data(leaf), layer->bytes, layer->size);
    items_append_leaf(layer->row, &leaf->node);
    layer->count = layer->size = 0;
}

void items_lay(struct items_layer *layer, struct item item)
{
    struct item_pool *pool = layer->row->pool;
    size_t size = item_size(item.key.size, item.value.size);
    count_work(pool, STEPS_TO_LAY + size / 32);
    pool->usage.made += size + sizeof(uint16_t);
    if (layer->size + size + (layer->count + 1u) * sizeof(uint16_t) > LEAF_BYTES)
        items_lay_end(layer);
    struct item_leaf *alone = size + sizeof(uint16_t) > LEAF_BYTES ? leaf_create(pool, 1, size) : NULL;
    uint8_t *at = alone != NULL ? leaf_data(alone) : layer->bytes + layer->size;
    item_put(item_put(item_put_key_size(at, item.key.size), item.key), item.value);
    if (alone != NULL) {
        alone->offsets[0] = 0;
        items_append_leaf(layer->row, &alone->node);
    } else {
        layer->offsets[layer->count++] = layer->size;
        layer->size += (uint16_t)size;
    }
}

static void append_leaves(struct items *row, struct item_node *node)
{
    for (size_t i = 0; node->height > 0 && i < node->count; i++)
        append_leaves(row, as_branch(node)->children[i].node);
    if (node->height == 0) {
        node->users++;
        items_append_leaf(row, node);
    }
}

void items_join(struct items *row, struct items *tail)
{
    invariant(tail->root == NULL || tail->root->users > 0, "ITEMS a row that lodges is not joined to another");
    if (tail->root != NULL)
        append_leaves(row, tail->root);
    items_clear(tail);
}
