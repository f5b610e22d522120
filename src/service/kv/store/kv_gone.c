/* What is remembered of keys that are gone (kv_gone.h).
 *
 *   set   = WAYS places, of which the used ones come first
 *   place = u32 hash of database and key, u64 number; the number 0 marks it as free */
#include "base/key_slot.h"
#include "contract/level.h"
#include "service/kv/kv_state.h"

enum { WAYS = 16, PLACE_SIZE = 12, SET_SIZE = WAYS * PLACE_SIZE };
enum { SETS_MAX = 1024, SHARD_SETS_MAX = 256, DEADLINE_SETS_MAX = 64 };
enum { DATA_SHARE = 32 };       /* a table takes at most this part of the limit of the data */
enum { LISTED_KEYS_MAX = 256 }; /* of a database that is flushed; a larger one only raises its floor */
enum { RANGE_SLOTS = SLOT_COUNT / GONE_SLOT_RANGES, FLOORS = KV_DATABASES + GONE_SLOT_RANGES };

/* ---- a table ---- */

static uint8_t *set_of(const struct gone_table *table, uint32_t hash)
{
    return table->sets + (size_t)(hash & (table->count - 1)) * SET_SIZE;
}

static uint64_t number_at(const uint8_t *place)
{
    return load_u64(place + 4);
}

/* The place of that hash, or else the first free one, or else the one with the lowest number. */
static uint8_t *place_of(const struct gone_table *table, uint32_t hash)
{
    uint8_t *set = set_of(table, hash), *lowest = set;
    for (uint8_t *place = set; place < set + SET_SIZE; place += PLACE_SIZE) {
        if (load_u32(place) == hash || number_at(place) == 0)
            return place;
        if (number_at(place) < number_at(lowest))
            lowest = place;
    }
    return lowest;
}

static uint64_t bound_of(const struct gone_table *table, uint32_t hash)
{
    return table->count > 0 ? number_at(place_of(table, hash)) : 0;
}

static bool is_crowded(const struct gone_table *table, uint32_t hash)
{
    if (table->count == 0)
        return true;
    const uint8_t *place = place_of(table, hash);
    return number_at(place) != 0 && load_u32(place) != hash;
}

/* Nothing has been forgotten yet, so no bound is lost when a set is divided. */
static bool grow(struct heap *heap, struct gone_table *table)
{
    struct gone_table larger = {.count = table->count > 0 ? 2 * table->count : 1};
    larger.sets = heap_alloc_zero(heap, (size_t)larger.count * SET_SIZE);
    if (larger.sets == NULL)
        return false;
    for (size_t at = 0; at < (size_t)table->count * SET_SIZE; at += PLACE_SIZE)
        if (number_at(table->sets + at) != 0)
            memcpy(place_of(&larger, load_u32(table->sets + at)), table->sets + at, PLACE_SIZE);
    heap_free(heap, table->sets);
    *table = larger;
    return true;
}

static bool may_grow(const struct kv *kv, unsigned which)
{
    uint32_t count = kv->gone.tables[which].count;
    uint32_t most = which == GONE_DEADLINES ? DEADLINE_SETS_MAX : kv->shard.has_range ? SHARD_SETS_MAX : SETS_MAX;
    return count == 0 || (count < most && (uint64_t)count * 2 * SET_SIZE <= kv->admitted_max / DATA_SHARE);
}

/* False when the heap is full. */
static bool put(struct kv *kv, unsigned which, uint32_t hash, uint64_t number)
{
    struct gone_table *table = &kv->gone.tables[which];
    kv->gone.is_used = true;
    while (may_grow(kv, which) && is_crowded(table, hash))
        if (!grow(kv->heap, table))
            return false;
    uint8_t *place = place_of(table, hash);
    if (number > number_at(place)) {
        store_u32(place, hash);
        store_u64(place + 4, number);
    }
    return true;
}

/* ---- noting ---- */

static uint32_t hash_of(uint32_t db, uint64_t key_hash)
{
    return (uint32_t)hash_mix(key_hash, db);
}

static uint64_t version_of(const struct kv *kv, uint32_t db, const struct entry *entry)
{
    return entry->version > kv->swapped[db] ? entry->version : kv->swapped[db];
}

static bool is_noting(const struct kv *kv)
{
    return kv->gone.listens && (kv->level == 0 || kv->level >= LEVEL_WATCH_ABSENT);
}

static bool is_noted(const struct kv *kv, uint32_t db)
{
    return db != KV_OWN && is_noting(kv) && !kv->databases[db]->has_copies;
}

static void raise_floor(struct kv *kv, uint32_t place)
{
    kv->gone.floors[place] = kv->index;
    kv->gone.is_used = true;
}

static void note_version(struct kv *kv, uint32_t db, uint64_t key_hash, const struct entry *entry)
{
    if (!put(kv, GONE_VERSIONS, hash_of(db, key_hash), version_of(kv, db, entry)))
        raise_floor(kv, db);
}

/* Without shards, no script over several shards comes to `default`. */
void kv_gone_note_fields(struct kv *kv, const struct spot *spot, int64_t deadline_ms)
{
    if (is_noted(kv, spot->db) && (kv->shard.has_range || kv->spec->group != 0) && deadline_ms > 0)
        (void)put(kv, GONE_DEADLINES, hash_of(spot->db, spot->hash), (uint64_t)deadline_ms);
}

void kv_gone_note(struct kv *kv, const struct spot *spot)
{
    if (!is_noted(kv, spot->db))
        return;
    note_version(kv, spot->db, spot->hash, spot->block);
    if (spot->entry == NULL)
        kv_gone_note_fields(kv, spot, entry_deadline_ms(spot->block));
}

void kv_gone_note_database(struct kv *kv, uint32_t db)
{
    enum { STEPS_A_KEY = 8 };
    const struct table *table = kv->databases[db]->table;
    if (!is_noted(kv, db) || table->count == 0)
        return;
    if (table->count > LISTED_KEYS_MAX) {
        raise_floor(kv, db);
        return;
    }
    struct table_cursor cursor;
    kv_table_seek(table, 0, &cursor);
    for (const struct entry *entry; (entry = kv_table_next(table, &cursor)) != NULL;)
        note_version(kv, db, kv_table_hash(table, entry_key(entry)), entry);
    kv->pool.usage.work += STEPS_A_KEY * table->count;
}

void kv_gone_note_slots(struct kv *kv, uint32_t first_slot, uint32_t end_slot)
{
    for (uint32_t range = first_slot / RANGE_SLOTS; is_noting(kv) && range < GONE_SLOT_RANGES; range++)
        if (range * RANGE_SLOTS < end_slot)
            raise_floor(kv, KV_DATABASES + range);
}

/* ---- asking ---- */

bool kv_gone_existed_after(const struct kv *kv, const struct spot *spot, uint64_t index)
{
    const struct kv_gone *gone = &kv->gone;
    return (spot->block != NULL && version_of(kv, spot->db, spot->block) > index) || gone->floors[spot->db] > index ||
           gone->floors[KV_DATABASES + slot_of_key(spot->key) / RANGE_SLOTS] > index ||
           bound_of(&gone->tables[GONE_VERSIONS], hash_of(spot->db, spot->hash)) > index;
}

bool kv_gone_expired_after(const struct kv *kv, const struct spot *spot, int64_t time_ms)
{
    return (int64_t)bound_of(&kv->gone.tables[GONE_DEADLINES], hash_of(spot->db, spot->hash)) > time_ms;
}

/* ---- as a whole ---- */

static size_t size_of(const struct gone_table *table)
{
    return (size_t)table->count * SET_SIZE;
}

uint64_t kv_gone_digest(const struct kv *kv)
{
    uint64_t digest = 0;
    if (!kv->gone.is_used)
        return 0;
    for (uint32_t place = 0; place < FLOORS; place++)
        digest = hash_mix(digest, kv->gone.floors[place]);
    for (const struct gone_table *table = kv->gone.tables; table < kv->gone.tables + GONE_TABLES; table++)
        digest = hash_mix(digest, table->count > 0 ? hash_keyed(kv->spec->hash_key, table->sets, size_of(table)) : 0);
    return digest;
}

bool kv_gone_save(const struct kv *kv, struct buffer *out)
{
    const struct gone_table *tables = kv->gone.tables;
    size_t size = 8 * FLOORS + 4 * GONE_TABLES + size_of(&tables[GONE_VERSIONS]) + size_of(&tables[GONE_DEADLINES]);
    uint8_t *at = buffer_grow(out, 4 + size);
    if (at == NULL)
        return false;
    store_u32(at, (uint32_t)size);
    at += 4;
    for (uint32_t place = 0; place < FLOORS; place++, at += 8)
        store_u64(at, kv->gone.floors[place]);
    for (const struct gone_table *table = tables; table < tables + GONE_TABLES; at += 4 + size_of(table++)) {
        store_u32(at, table->count);
        if (table->count > 0)
            memcpy(at + 4, table->sets, size_of(table));
    }
    return true;
}

static bool load_table(struct heap *heap, struct gone_table *table, struct span *bytes)
{
    const uint8_t *head = span_take(bytes, 4);
    uint32_t count = head != NULL ? load_u32(head) : 0;
    if (count == 0)
        return head != NULL;
    bool suits = count <= SETS_MAX && (count & (count - 1)) == 0;
    const uint8_t *sets = suits ? span_take(bytes, (size_t)count * SET_SIZE) : NULL;
    if (sets == NULL || (table->sets = heap_alloc(heap, (size_t)count * SET_SIZE)) == NULL)
        return false;
    table->count = count;
    memcpy(table->sets, sets, size_of(table));
    return true;
}

bool kv_gone_load(struct kv *kv, struct span bytes)
{
    const uint8_t *floors = span_take(&bytes, (size_t)8 * FLOORS);
    kv_gone_clear(kv);
    if (floors == NULL)
        return false;
    kv->gone.is_used = true;
    for (size_t place = 0; place < FLOORS; place++)
        kv->gone.floors[place] = load_u64(floors + 8 * place);
    return load_table(kv->heap, &kv->gone.tables[GONE_VERSIONS], &bytes) &&
           load_table(kv->heap, &kv->gone.tables[GONE_DEADLINES], &bytes) && bytes.size == 0;
}

void kv_gone_clear(struct kv *kv)
{
    for (unsigned which = 0; which < GONE_TABLES; which++)
        heap_free(kv->heap, kv->gone.tables[which].sets);
    kv->gone = (struct kv_gone){0};
}
