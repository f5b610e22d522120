/* The layout of a hash (kv_hash.h). */
#include "service/kv/types/hash/kv_hash.h"

#include "base/panic.h"

enum { PLAIN_HEAD_SIZE = 1, TIMED_HEAD_SIZE = 9 }; /* before an indexed value */

static bool has_deadlines(const struct kv_value *hash)
{
    return kv_value_first_deadline_ms(&hash->items, TYPE_HASH, hash->encoding) != KV_NEVER;
}

static uint64_t deadlines_before(const struct kv_value *hash, int64_t time_ms)
{
    struct item_key key = kv_sorted_key((uint64_t)time_ms, (struct span){0});
    uint64_t rank = 0;
    if (has_deadlines(hash))
        (void)items_search(&hash->items, &key, &rank, NULL);
    return rank;
}

uint64_t kv_hash_count(const struct kv_value *hash)
{
    return items_count(&hash->items) - deadlines_before(hash, KV_NEVER) -
           deadlines_before(hash, kv_expired_until_ms(hash->kv) + 1);
}

bool kv_hash_field(const struct kv_value *hash, struct item item, struct kv_field *out)
{
    *out = (struct kv_field){item.key, item.value, KV_NEVER};
    if (hash->encoding != ENCODING_INDEXED)
        return true;
    bool timed = item.value.data[0] != 0;
    out->name = kv_key_name(item.key, NAMED_HEAD_SIZE);
    out->value = kv_key_name(item.value, timed ? TIMED_HEAD_SIZE : PLAIN_HEAD_SIZE);
    if (timed)
        out->deadline_ms = (int64_t)load_u64(item.value.data + 1);
    return out->deadline_ms > kv_expired_until_ms(hash->kv);
}

struct items_cursor kv_hash_walk(const struct kv_value *hash)
{
    return items_from(&hash->items, deadlines_before(hash, KV_NEVER));
}

bool kv_hash_next(const struct kv_value *hash, struct items_cursor *cursor, struct kv_field *out)
{
    for (struct item item; items_next(cursor, &item);)
        if (kv_hash_field(hash, item, out))
            return true;
    return false;
}

/* Where a name is, or would be. */
struct place {
    struct item_key key;
    uint64_t rank;
    bool taken, alive;
    struct kv_field field;
};

static struct place place_of(const struct kv_value *hash, struct span name)
{
    struct place place = {.key.tail = name, .field.deadline_ms = KV_NEVER};
    struct item item;
    if (hash->encoding == ENCODING_INDEXED) {
        place.key = kv_named_key(hash->kv, name);
        place.taken = items_search(&hash->items, &place.key, &place.rank, &item);
    } else {
        place.taken = items_find(&hash->items, name, &place.rank, &item);
    }
    place.alive = place.taken && kv_hash_field(hash, item, &place.field);
    return place;
}

bool kv_hash_get(const struct kv_value *hash, struct span name, struct kv_field *out)
{
    struct place place = place_of(hash, name);
    *out = place.alive ? place.field : (struct kv_field){.name = name, .deadline_ms = KV_NEVER};
    return place.alive;
}

/* In SECTION_SORTED. */
static void move_deadline(struct items *row, struct span name, int64_t from_ms, int64_t to_ms)
{
    if (from_ms == to_ms)
        return;
    struct item_key from = kv_sorted_key((uint64_t)from_ms, name), to = kv_sorted_key((uint64_t)to_ms, name);
    uint64_t rank;
    if (from_ms != KV_NEVER && items_search(row, &from, &rank, NULL))
        items_erase(row, rank, 1);
    if (to_ms != KV_NEVER && !items_search(row, &to, &rank, NULL))
        items_insert(row, rank, &to, (struct span){0});
}

static void put_item(struct kv_value *hash, const struct place *place, struct span stored)
{
    if (place->taken && hash->encoding == ENCODING_PACKED)
        kv_value_assign(hash, place->rank, stored);
    else if (place->taken)
        items_assign(kv_value_edit(hash), place->rank, stored);
    else
        items_insert(kv_value_edit(hash), place->rank, &place->key, stored);
}

static struct span store_value(uint8_t *stored, struct span value, int64_t deadline_ms)
{
    size_t head_size = deadline_ms == KV_NEVER ? PLAIN_HEAD_SIZE : TIMED_HEAD_SIZE;
    stored[0] = deadline_ms != KV_NEVER;
    if (deadline_ms != KV_NEVER)
        store_u64(stored + 1, (uint64_t)deadline_ms);
    if (value.size > 0)
        memcpy(stored + head_size, value.data, value.size);
    return span_of(stored, head_size + value.size);
}

/* The value may lie in the hash. */
static void put_indexed(struct kv_value *hash, const struct place *place, struct span value, int64_t deadline_ms)
{
    uint8_t small[256];
    size_t size = TIMED_HEAD_SIZE + value.size;
    uint8_t *stored = size <= sizeof small ? small : heap_alloc(hash->kv->heap, size);
    invariant(stored != NULL, "KV-HASH room was seen to");
    put_item(hash, place, store_value(stored, value, deadline_ms));
    move_deadline(&hash->items, place->key.tail, place->field.deadline_ms, deadline_ms);
    if (stored != small)
        heap_free(hash->kv->heap, stored);
}

static void make_indexed(struct kv_value *hash)
{
    if (hash->encoding == ENCODING_INDEXED)
        return;
    struct items packed = *kv_value_edit(hash);
    hash->items.root = NULL;
    hash->encoding = ENCODING_INDEXED;
    struct items_cursor cursor = items_from(&packed, 0);
    for (struct item item; items_next(&cursor, &item);) {
        struct place place = place_of(hash, item.key);
        put_indexed(hash, &place, item.value, KV_NEVER);
    }
    items_clear(&packed);
}

void kv_hash_expect(struct kv_value *hash, uint64_t count)
{
    if (count > (uint64_t)hash->kv->settings[KV_HASH_ENTRIES])
        make_indexed(hash);
}

bool kv_hash_put(struct kv_value *hash, struct span name, struct span value, int64_t deadline_ms)
{
    uint64_t size_max = (uint64_t)hash->kv->settings[KV_HASH_VALUE];
    if (deadline_ms != KV_NEVER || name.size > size_max || value.size > size_max)
        make_indexed(hash);
    struct place place = place_of(hash, name);
    if (hash->encoding == ENCODING_INDEXED) {
        put_indexed(hash, &place, value, deadline_ms);
    } else {
        put_item(hash, &place, value);
        kv_hash_expect(hash, items_count(&hash->items));
    }
    return !place.alive;
}

void kv_hash_draft(struct kv_call *call, struct kv_draft *draft, struct kv_field field)
{
    uint8_t stored[256];
    size_t size = PLAIN_HEAD_SIZE + field.value.size;
    draft->piles_no_more |= field.deadline_ms != KV_NEVER || size > sizeof stored;
    if (!kv_draft_piles(call, draft, field.name.size + size)) {
        kv_draft_lay(draft, NULL);
        draft->has_repeats |= !kv_hash_put(&draft->value, field.name, field.value, field.deadline_ms);
        return;
    }
    struct item_key key = kv_named_key(call->kv, field.name);
    items_pile_add(&draft->pile, &key, store_value(stored, field.value, KV_NEVER));
}

void kv_hash_expire(struct kv_value *hash, struct span name, int64_t deadline_ms)
{
    make_indexed(hash);
    struct place place = place_of(hash, name);
    (void)kv_value_edit(hash);
    if (place.field.deadline_ms != deadline_ms) /* that copies the value, and a command may name its field often */
        put_indexed(hash, &place, place.field.value, deadline_ms);
}

bool kv_hash_remove(struct kv_value *hash, struct span name)
{
    struct place place = place_of(hash, name);
    if (!place.alive)
        return false;
    items_erase(kv_value_edit(hash), place.rank, 1);
    move_deadline(&hash->items, name, place.field.deadline_ms, KV_NEVER);
    return true;
}

void kv_hash_answer(struct kv_call *call, const struct kv_value *hash, struct span name)
{
    struct kv_field field;
    if (kv_hash_get(hash, name, &field))
        kv_call_bulk(call, field.value);
    else
        kv_call_null(call);
}
