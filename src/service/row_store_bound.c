/* Where a store of rows keeps the grants of memory, their bound, and its notes (row_store.h). */
#include "service/row_store.h"

static struct items *grants_of(struct row_store *store)
{
    return &store->rows[store->layout->row_count - 1];
}

/* The keys of notes lie behind those of all nodes. */
static const uint64_t FIRST_NOTE = UINT64_C(1) << 32;

static struct item_key key_of(uint64_t node)
{
    struct item_key key = {.head_size = 0};
    item_key_add(&key, node, 8);
    return key;
}

static bool get(struct row_store *store, uint64_t number, void *out, size_t words)
{
    const struct item_key key = key_of(number);
    struct item item;
    uint64_t rank;
    bool found = items_search(grants_of(store), &key, &rank, &item);
    return bound_words_load(found ? item.value : (struct span){0}, out, words);
}

static void set(struct row_store *store, uint64_t number, struct span value)
{
    const struct item_key key = key_of(number);
    uint64_t rank;
    if (items_search(grants_of(store), &key, &rank, NULL))
        items_assign(grants_of(store), rank, value);
    else
        items_insert(grants_of(store), rank, &key, value);
}

bool row_store_note_get(struct row_store *store, enum row_note note, void *out, size_t words)
{
    return get(store, FIRST_NOTE + note, out, words);
}

void row_store_note_set(struct row_store *store, enum row_note note, const void *in, size_t words)
{
    uint8_t bytes[8 * BOUND_WORDS];
    set(store, FIRST_NOTE + note, bound_words_store(bytes, in, words));
}

void row_store_note_remove(struct row_store *store, enum row_note note)
{
    const struct item_key key = key_of(FIRST_NOTE + note);
    uint64_t rank;
    if (items_search(grants_of(store), &key, &rank, NULL))
        items_erase(grants_of(store), rank, 1);
}

/* All 0 if the node has made none. */
static struct memory_grant find(struct row_store *store, uint32_t node)
{
    struct memory_grant grant = {0}; /* these services take no grants of disk */
    (void)get(store, node, &grant, GRANT_WORDS);
    return grant;
}

void row_store_bound_load(struct row_store *store)
{
    store->memory.own = find(store, store->spec->self);
    bound_publish(&store->bound, &store->memory);
}

/* The limit is a setting of the cluster, which each member repeats. So one that is down with an old value is outvoted.
 */
static uint64_t limit_of_majority(const struct row_store *store, const struct memory_grant *grants, uint32_t count)
{
    uint64_t least = store->bound.data_max;
    if (store->spec->protocol != NULL && spec_proven(store->spec))
        return least;
    for (const struct memory_grant *grant = grants; grant < grants + count; grant++) {
        uint32_t alike = 0;
        for (uint32_t i = 0; i < count; i++)
            alike += grants[i].data_max == grant->data_max;
        if (alike > store->spec->member_count / 2)
            return grant->data_max != 0 ? grant->data_max : UINT64_MAX;
    }
    return least;
}

/* Drops the grants of former members, cuts the others to `bytes_max`, and computes the bound from them. */
static void compute(struct row_store *store, uint64_t bytes_max, int64_t now_ms)
{
    struct items *row = grants_of(store);
    struct memory_grant grants[BOUND_MEMBERS_MAX];
    uint32_t count = 0;
    for (uint64_t rank = items_count(row); rank-- > 0;) {
        uint8_t bytes[8 * GRANT_WORDS];
        struct item item = items_at(row, rank);
        if (item_key_number(item.key, 0, 8) >= FIRST_NOTE)
            continue;
        if (spec_member_place(store->spec, (uint32_t)item_key_number(item.key, 0, 8)) < 0 ||
            count == BOUND_MEMBERS_MAX || !bound_words_load(item.value, &grants[count], GRANT_WORDS)) {
            items_erase(row, rank, 1);
            continue;
        }
        struct memory_grant *grant = &grants[count++];
        if (grant->bytes > bytes_max) {
            grant->bytes = bytes_max;
            items_assign(row, rank, bound_words_store(bytes, grant, GRANT_WORDS));
        }
    }
    bound_compute(&store->bound, store->spec, grants, count, (uint64_t)now_ms);
    if (row_store_has_reserves(store))
        store->bound.data_max = limit_of_majority(store, grants, count);
    row_store_bound_load(store);
}

bool row_store_grant(struct row_store *store, uint32_t node, struct span argument, int64_t now_ms)
{
    struct memory_grant grant, before = find(store, node);
    if (!bound_grant_read(store->spec, node, argument, false, &grant))
        return false;
    bool lowers = bound_grant_lowers(store->spec, &before, &grant, store->bound.wanted_index);
    set(store, node, argument);
    if (grant.answers == 0)
        (void)bound_forget_answered_want(&store->bound);
    compute(store, lowers ? grant.bytes : UINT64_MAX, now_ms);
    return true;
}

/* Before the first grant each member goes by its specification. */
uint64_t row_store_bytes_max(const struct row_store *store)
{
    const struct bound *bound = &store->bound;
    const struct tuning *tuning = &store->spec->tuning;
    uint64_t share = bound->share != 0 ? bound->share : tuning->service_heap_bytes / 8 * 3;
    uint64_t limit = bound->share != 0 ? bound->data_max : tuning->service_bytes_max;
    return limit != 0 && limit < share ? limit : share;
}

static bool fits(const struct row_store *store, uint64_t bytes)
{
    return bytes <= row_store_bytes_max(store) && (store->bound.share == 0 || bytes <= store->bound.bytes);
}

enum row_room row_store_peek_room(const struct row_store *store, uint64_t bytes, int64_t now_ms)
{
    if (fits(store, bytes))
        return ROOM_THERE;
    if (bytes > store->bound.data_max || !bound_may_grow(&store->bound, bytes, (uint64_t)now_ms))
        return ROOM_LACKING;
    return ROOM_COMING;
}

enum row_room row_store_room(struct row_store *store, uint64_t bytes, uint64_t index, int64_t now_ms)
{
    enum row_room room = row_store_peek_room(store, bytes, now_ms);
    if (room == ROOM_COMING && bound_want(&store->bound, bytes, index))
        row_store_bound_load(store);
    return room;
}
