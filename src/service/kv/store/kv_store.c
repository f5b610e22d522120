/* The store: entries with their slots, deadlines, charges and old versions.
 *
 * All changes of entries go through shape and kv_store_drop, so that each keeps the whole together: the
 * table, the index of deadlines, the accounting, and the old version that a running checkpoint may still need. Both
 * first do everything that can fail, then what cannot. */
#include "base/heap_growth.h"
#include "base/panic.h"
#include "contract/level.h"
#include "service/kv/kv_rules.h"
#include "service/kv/store/kv_coolable.h"
#include "service/kv/store/kv_section.h"
#include "service/kv/store/kv_snapshot.h"
#include "service/kv/store/kv_store_inside.h"
#include "service/kv/store/kv_use.h"

enum { ROW_CHARGE = 24 };               /* beside its items */
enum { LARGE_STRING_BYTES = 64 << 10 }; /* a second copy of such a string is worth counting */

struct spot kv_store_find(const struct kv *kv, uint32_t db, struct span key)
{
    const struct table *table = kv->databases[db]->table;
    struct spot spot = {.key = key, .hash = kv_table_hash(table, key), .db = db};
    spot.block = kv_table_find(table, spot.hash, key);
    spot.entry = spot.block != NULL && entry_deadline_ms(spot.block) > kv_expired_until_ms(kv) ? spot.block : NULL;
    return spot;
}

uint64_t kv_store_version(const struct kv *kv, uint32_t db, struct span key)
{
    const struct entry *entry = kv_store_find(kv, db, key).entry;
    return entry == NULL ? 0 : entry->version > kv->swapped[db] ? entry->version : kv->swapped[db];
}

/* ---- accounting ---- */

static uint64_t block_charge(const struct entry *entry)
{
    return entry == NULL ? 0 : entry_charge(entry->key_size, entry_value_size(entry), entry_deadline_ms(entry));
}

static uint64_t row_charge(struct items row)
{
    return row.root == NULL ? 0 : ROW_CHARGE + items_bytes(&row);
}

uint64_t kv_store_charge_in(struct item_pool *pool, const struct entry *entry)
{
    return entry == NULL ? 0 : block_charge(entry) + row_charge((struct items){pool, entry_root(entry)});
}

uint64_t kv_store_charge(struct kv *kv, const struct entry *entry)
{
    return kv_store_charge_in(&kv->pool, entry);
}

/* The index by slot, if it has that key or will. */
static inline struct slot_index *index_of(const struct kv *kv, const struct spot *spot)
{
    struct slot_index *index = &kv->databases[spot->db]->slots;
    return slot_index_covers(index, spot->hash) ? index : NULL;
}

static void count_deadline(const struct kv *kv, const struct spot *spot, int change)
{
    struct slot_index *index = index_of(kv, spot);
    if (index != NULL && change != 0)
        slot_index_charge(index, spot->key, spot->hash, (uint64_t)change, 0);
}

static inline void charge(struct kv *kv, const struct spot *spot, uint64_t before, uint64_t after)
{
    struct slot_index *index = index_of(kv, spot);
    kv->bytes += after - before;
    kv->databases[spot->db]->bytes += after - before;
    if (index != NULL && after != before)
        slot_index_charge(index, spot->key, spot->hash, 0, after - before);
}

/* The service's own values never go cold, and the copies in a workspace are gone before they could. */
static inline void count_coolable(struct kv *kv, const struct spot *spot, uint64_t before, uint64_t after)
{
    struct database *database = kv->databases[spot->db];
    if (after == before || spot->db == KV_OWN || database->has_copies)
        return;
    database->coolable += after - before;
    kv->memory.coolable_bytes += after - before;
}

/* Without a row. */
static inline uint64_t block_coolable(const struct entry *entry)
{
    return entry == NULL ? 0 : coolable_of_string(entry_value_size(entry));
}

static inline void unindex(struct kv *kv, const struct spot *spot)
{
    struct slot_index *index = index_of(kv, spot);
    if (index != NULL)
        slot_index_remove(index, kv->heap, spot->key, spot->hash);
}

/* Enters a new key into the table and the index by slot. False when the heap is full. */
static inline bool insert(struct kv *kv, const struct spot *spot, struct entry *entry)
{
    struct table *table = kv->databases[spot->db]->table;
    struct slot_index *index = index_of(kv, spot);
    if (index != NULL && !slot_index_add(index, table, spot->key, spot->hash))
        kv->slot_indexing = SLOTS_BEING_INDEXED;
    if (kv_table_insert(table, spot->hash, entry))
        return true;
    unindex(kv, spot);
    return false;
}

static void count_fields(struct kv *kv, const struct spot *spot, const struct entry *entry, bool counts)
{
    struct items row = entry_items(kv, entry), *due = &kv->databases[spot->db]->due;
    uint64_t rank;
    int64_t due_ms = kv_value_first_deadline_ms(&row, (enum kv_type)entry->type, (enum kv_encoding)entry->encoding);
    if (due_ms == KV_NEVER)
        return;
    struct item_key key = kv_sorted_key((uint64_t)due_ms, entry_key(entry));
    bool listed = items_search(due, &key, &rank, NULL);
    invariant(listed != counts, "KV-STORE a hash whose fields expire is listed once");
    if (counts)
        items_insert(due, rank, &key, (struct span){0});
    else
        items_erase(due, rank, 1);
    kv->timed |= 1u << spot->db;
}

/* The row of a spot's block begins or ceases to count, in the accounting and among those with fields that expire. */
static inline void count_row(struct kv *kv, const struct spot *spot, const struct entry *entry, bool counts)
{
    const struct items row = entry_items(kv, entry);
    uint64_t bytes = row_charge(row), coolable = 0;
    if (bytes >= ROW_CHARGE + MEMORY_COOLABLE_BYTES_MIN)
        coolable = coolable_of_row(items_count(&row), bytes - ROW_CHARGE);
    charge(kv, spot, counts ? 0 : bytes, counts ? bytes : 0);
    count_coolable(kv, spot, counts ? 0 : coolable, counts ? coolable : 0);
    if (entry->type != TYPE_HASH || entry->encoding != ENCODING_INDEXED)
        return;
    struct item_usage usage = kv->pool.usage; /* when this is done depends on the member's checkpoint */
    count_fields(kv, spot, entry, counts);
    kv->pool.usage = usage;
}

/* The key of a spot begins or ceases to be a queue, or is one already. */
static void list_queue(struct kv *kv, const struct spot *spot, bool is_queue)
{
    struct items *queues = &kv->databases[spot->db]->queues;
    struct item_usage usage = kv->pool.usage; /* when this is done depends on the member's checkpoint */
    struct item_key key = {0};
    uint64_t rank;
    item_key_add(&key, spot->hash, 8);
    bool listed = items_search(queues, &key, &rank, NULL);
    if (is_queue && !listed)
        items_insert(queues, rank, &key, (struct span){0});
    else if (!is_queue && listed)
        items_erase(queues, rank, 1);
    kv->pool.usage = usage;
}

/* ---- blocks ---- */

/* A block may be used for a size that it holds without much waste. */
static bool block_suits(const struct entry *block, size_t size)
{
    size_t capacity = heap_size_of(block);
    return capacity >= size && capacity - size <= size * 3 / 8 + 32;
}

/* Puts the deadline into the index, or takes it out, for a block that has the field if it needs it. */
static void set_deadline(struct kv *kv, const struct spot *spot, struct entry *entry, int64_t deadline_ms)
{
    struct deadlines *deadlines = &kv->databases[spot->db]->deadlines;
    int64_t before_ms = entry_deadline_ms(entry);
    if (before_ms == deadline_ms)
        return;
    if (before_ms == KV_NEVER)
        kv_deadlines_add(deadlines, deadline_ms, spot->hash, entry);
    else if (deadline_ms == KV_NEVER)
        kv_deadlines_remove(deadlines, entry);
    else
        kv_deadlines_move(deadlines, entry, deadline_ms);
    count_deadline(kv, spot, (before_ms == KV_NEVER) - (deadline_ms == KV_NEVER));
    kv->timed |= 1u << spot->db;
}

static void set_value_size(struct entry *entry, size_t value_size)
{
    entry->value_size_and_flag += (uint32_t)value_size - entry_value_size(entry);
}

static bool needs_field(size_t value_size, int64_t deadline_ms)
{
    return deadline_ms != KV_NEVER || value_size >= ENTRY_LARGE;
}

struct entry *kv_store_block(struct kv *kv, size_t key_size, size_t value_size, int64_t deadline_ms)
{
    bool field = needs_field(value_size, deadline_ms);
    struct entry *entry = heap_alloc(kv->heap, entry_block_size(key_size, value_size, field));
    if (entry == NULL)
        return NULL;
    memset(entry, 0, offsetof(struct entry, bytes));
    entry->key_size = (uint32_t)key_size;
    entry->value_size_and_flag = (uint32_t)value_size | (field ? ENTRY_FLAG_FIELD : 0);
    if (field)
        *entry_field(entry) = (struct deadline_field){.at_ms = KV_NEVER};
    return entry;
}

/* A large one has the field, since the undoing may take it over (kv_store_put_back). */
struct entry *kv_store_stub(struct kv *kv, struct span key, struct cold_value *value, int64_t deadline_ms)
{
    struct entry *stub = kv_store_block(kv, key.size, sizeof(uint64_t),
                                        value->size >= LARGE_STRING_BYTES ? 0 : deadline_ms);
    if (stub == NULL)
        return NULL;
    if (key.size > 0)
        memcpy(stub->bytes + entry_key_offset(stub), key.data, key.size);
    store_u64(entry_value_bytes(stub), (uintptr_t)value);
    set_value_size(stub, value->size);
    stub->value_size_and_flag |= ENTRY_FLAG_STUB;
    value->users++;
    return stub;
}

struct span kv_store_fetch(const struct kv *kv, const struct entry *stub)
{
    return cold_bytes(kv->pool.cold, entry_cold_value(stub));
}

/* Behind the key. The service's own rows never lodge: it keeps views of them. */
static size_t room_for_row(uint32_t db, size_t key_size, const struct items *row)
{
    size_t size = db == KV_OWN ? 0 : items_lodging_size(row);
    return size > 0 ? entry_padding(key_size) + size : ENTRY_ROOT_SIZE;
}

static inline void set_row(struct entry *entry, struct items row, size_t room)
{
    set_value_size(entry, ENTRY_ROOT_SIZE);
    entry_set_root(entry, row.root);
    entry->lodges = room > ENTRY_ROOT_SIZE;
    if (entry->lodges)
        items_lodge(&row, entry_root(entry));
}

struct entry *kv_store_block_with_row(struct kv *kv, uint32_t db, struct entry *entry, struct items row)
{
    size_t room = room_for_row(db, entry->key_size, &row);
    struct entry *larger = heap_resize(kv->heap, entry,
                                       entry_block_size(entry->key_size, room, entry_has_field(entry)));
    if (larger != NULL)
        entry = larger;
    set_row(entry, row, larger != NULL ? room : ENTRY_ROOT_SIZE);
    return entry;
}

bool kv_store_enter(struct kv *kv, uint32_t db, struct entry *entry, int64_t deadline_ms)
{
    invariant(entry_deadline_ms(entry) == KV_NEVER && (deadline_ms == KV_NEVER || entry_has_field(entry)),
              "KV-STORE a block comes without a deadline, and with the field for the one that it gets");
    struct database *database = kv->databases[db];
    struct spot spot = kv_store_find(kv, db, entry_key(entry));
    if (spot.block != NULL || (deadline_ms != KV_NEVER && !kv_deadlines_reserve(&database->deadlines)) ||
        !kv_table_expect(database->table, spot.hash, kv->restore.count) || !insert(kv, &spot, entry))
        return false;
    set_deadline(kv, &spot, entry, deadline_ms);
    charge(kv, &spot, 0, block_charge(entry));
    count_coolable(kv, &spot, 0, block_coolable(entry));
    count_row(kv, &spot, entry, true);
    if (entry->type == TYPE_QUEUE)
        list_queue(kv, &spot, true);
    return true;
}

/* The block of a spot has left the table. If the checkpoint has it, its field goes on telling the deadline. */
static void retire(struct kv *kv, const struct spot *spot, bool kept)
{
    struct entry *old = spot->block;
    int64_t at_ms = entry_deadline_ms(old);
    if (at_ms != KV_NEVER) {
        kv_deadlines_remove(&kv->databases[spot->db]->deadlines, old);
        entry_field(old)->at_ms = at_ms;
        count_deadline(kv, spot, -1);
    }
    if (old->type != TYPE_STRING)
        count_row(kv, spot, old, false);
    if (old->type == TYPE_QUEUE)
        list_queue(kv, spot, false);
    if (!kept)
        entry_free(&kv->pool, old);
}

/* Puts a new block in the place of the spot's old one, if any. False when the heap is full, and then nothing has
 * changed. */
static bool exchange_block(struct kv *kv, const struct spot *spot, struct entry *entry)
{
    struct table *table = kv->databases[spot->db]->table;
    if (spot->block == NULL)
        return insert(kv, spot, entry);
    bool wanted = checkpoint_wants(kv, spot) && !kv->hooks->write_early(kv, spot);
    if (wanted && !kv_snapshot_keep(kv, spot))
        return false;
    entry->noted = spot->block->noted;
    kv_table_replace(table, spot->hash, spot->block, entry);
    retire(kv, spot, wanted);
    return true;
}

/* A block that grows where nobody needs the old one: the heap may extend it in place. */
static struct entry *grow_block(struct kv *kv, const struct spot *spot, size_t size)
{
    struct database *database = kv->databases[spot->db];
    struct entry *old = spot->block;
    bool indexed = entry_deadline_ms(old) != KV_NEVER;
    struct entry *entry = heap_resize(kv->heap, old, size);
    if (entry == NULL || entry == old)
        return entry;
    kv_table_replace(database->table, spot->hash, old, entry);
    if (indexed)
        kv_deadlines_rehome(&database->deadlines, entry);
    return entry;
}

/* A new block for the spot, entered everywhere but for its deadline, that begins with `kept` bytes of the old value. */
static struct entry *place_block(struct kv *kv, const struct spot *spot, size_t room, int64_t deadline_ms, size_t kept)
{
    struct entry *entry = kv_store_block(kv, spot->key.size, room, deadline_ms);
    if (entry == NULL)
        return NULL;
    if (spot->key.size > 0)
        memcpy(entry->bytes + entry_key_offset(entry), spot->key.data, spot->key.size);
    if (kept > 0)
        memcpy(entry_value_bytes(entry), entry_string(kv, spot->block).data, kept);
    if (exchange_block(kv, spot, entry))
        return entry;
    heap_free(kv->heap, entry);
    return NULL;
}

static struct entry *place_stub(struct kv *kv, const struct spot *spot, struct cold_value *value, int64_t deadline_ms)
{
    struct entry *stub = kv_store_stub(kv, spot->key, value, deadline_ms);
    if (stub == NULL || exchange_block(kv, spot, stub))
        return stub;
    entry_free(&kv->pool, stub);
    return NULL;
}

/* The checkpoint gets a copy of a small string, so that the key can stay in its block. The copies lie together, and
 * leave no holes when they are freed. The old blocks would leave them all over the heap, and cause a compaction. */
static bool keep_copy(struct kv *kv, const struct spot *spot)
{
    size_t size = entry_block_size(spot->key.size, entry_value_size(spot->block), entry_has_field(spot->block));
    struct spot copy = *spot;
    copy.block = heap_alloc(kv->heap, size);
    if (copy.block == NULL)
        return false;
    memcpy(copy.block, spot->block, size);
    if (kv_snapshot_keep(kv, &copy))
        return true;
    heap_free(kv->heap, copy.block);
    return false;
}

/* The block that a string of that size will have. */
static struct entry *block_for(struct kv *kv, const struct spot *spot, size_t value_size, int64_t deadline_ms,
                               bool keep)
{
    struct entry *old = spot->block;
    bool grows = keep && value_size > entry_value_size(old);
    size_t slack = grows ? value_size / 8 : 0;
    if (old != NULL && entry_root(old) == NULL && !entry_is_stub(old) &&
        (entry_has_field(old) || !needs_field(value_size, deadline_ms))) {
        size_t size = entry_block_size(spot->key.size, value_size, entry_has_field(old));
        bool wanted = checkpoint_wants(kv, spot), suits = block_suits(old, size);
        if (suits && (!wanted || kv->hooks->write_early(kv, spot)))
            return old;
        if (suits && old->type == TYPE_STRING && entry_value_size(old) < ENTRY_LARGE)
            return keep_copy(kv, spot) ? old : NULL;
        if (grows && !wanted)
            return grow_block(kv, spot, size + slack);
    }
    return place_block(kv, spot, value_size + slack, deadline_ms,
                       grows  ? entry_value_size(old)
                       : keep ? value_size
                              : 0);
}

/* ---- changes ---- */

/* Before the key gets its new version. */
static inline void mark_write(struct kv *kv, const struct spot *spot)
{
    if (checkpoint_tracks(kv, spot) && (spot->block == NULL || !rule_is_off(kv->spec, SAFEGUARD_WRITES_MARKED)))
        kv_snapshot_mark(kv, spot, kv_store_charge(kv, spot->block));
}

static inline void report(struct kv *kv, const struct spot *spot, enum store_change change)
{
    if (change == STORE_CHANGED)
        kv_count_change(kv, spot->db);
    if (change == STORE_EXPIRED || (kv->watchers & WATCHERS_OF_CHANGES) != 0)
        kv->hooks->changed(kv, spot, change);
}

/* The old value is freed only when the new one is filled, so both need room for a moment. Growth and scratch together
 * are never more than the new value, which is all that MSET asks for before it sets its first key. A large string
 * that only gets a deadline stays in its block, which has the field for it. */
static bool may_grow(struct kv *kv, const struct spot *spot, uint64_t after, bool same_value, uint64_t bytes_max)
{
    uint64_t old = kv_store_charge(kv, spot->block), growth = after > old ? after - old : 0;
    if (bytes_max == UINT64_MAX)
        return true;
    kv->pool.usage.made += growth;
    bool stays = same_value && (kv->level == 0 || kv->level >= LEVEL_SHARDS);
    return kv->hooks->allows(kv, kv->bytes, growth, after >= LARGE_STRING_BYTES && !stays ? after - growth : 0) &&
           kv->bytes + after - old <= bytes_max;
}

/* A string that becomes too short to go cold needs more of the memory than it did. */
static bool may_shrink(struct kv *kv, const struct spot *spot, size_t value_size, uint64_t bytes_max)
{
    return kv->memory.disk == 0 || bytes_max == UINT64_MAX || block_coolable(spot->block) == 0 ||
           value_size >= MEMORY_COOLABLE_BYTES_MIN || value_size <= RESIDENT_STRING_BYTES ||
           kv->hooks->allows(kv, kv->bytes, value_size - RESIDENT_STRING_BYTES, 0);
}

/* The block is in the table, and has the room. `before` is what the old one was charged. */
static void become_string(struct kv *kv, struct spot *spot, struct entry *entry, size_t value_size, int64_t deadline_ms,
                          uint64_t before)
{
    entry_set_type(entry, TYPE_STRING, 0);
    set_value_size(entry, value_size);
    set_deadline(kv, spot, entry, deadline_ms);
    entry_set_version(entry, kv->index);
    charge(kv, spot, before, entry_charge(spot->key.size, value_size, deadline_ms));
    if (spot->entry == NULL && spot->block != NULL)
        report(kv, spot, STORE_EXPIRED);
    if (spot->entry == NULL)
        report(kv, spot, STORE_CREATED);
    spot->block = entry;
    spot->entry = deadline_ms > kv_expired_until_ms(kv) ? entry : NULL;
    report(kv, spot, STORE_CHANGED);
}

/* Makes the key a string of that size and deadline, whose bytes the caller fills; with `keep`, it begins with what the
 * old string and the new one have in common. With `shared`, it becomes a stub of that value instead. NULL when the
 * limit or the heap do not allow it. */
static struct entry *shape(struct kv *kv, struct spot *spot, size_t value_size, int64_t deadline_ms, bool keep,
                           struct cold_value *shared, uint64_t bytes_max)
{
    uint64_t before = block_charge(spot->block), after = entry_charge(spot->key.size, value_size, deadline_ms);
    if (after > before && !may_grow(kv, spot, after, keep && value_size == entry_value_size(spot->block), bytes_max))
        return NULL;
    if (after < before && !may_shrink(kv, spot, value_size, bytes_max))
        return NULL;
    if (value_size >= LARGE_STRING_BYTES && (after > before || checkpoint_wants(kv, spot)))
        kv->hooks->make_room(kv, value_size);
    if (deadline_ms != KV_NEVER && !kv_deadlines_reserve(&kv->databases[spot->db]->deadlines))
        return NULL;
    if (kv->undo.running && !keep)
        kv_undo_note(kv, spot);
    mark_write(kv, spot);
    uint32_t use = kv_use_next(kv, spot, kv->index);
    uint64_t coolable = block_coolable(spot->block);
    struct entry *entry = shared != NULL ? place_stub(kv, spot, shared, deadline_ms)
                                         : block_for(kv, spot, value_size, deadline_ms, keep);
    if (entry == NULL)
        return NULL;
    entry->use = use;
    entry->noted |= kv->undo.running && !keep;
    count_coolable(kv, spot, coolable, coolable_of_string(value_size));
    become_string(kv, spot, entry, value_size, deadline_ms, before);
    return entry;
}

bool kv_store_hands_over(const struct kv *kv, const struct entry *entry)
{
    return kv->undo.running && entry->type == TYPE_STRING && entry_value_size(entry) >= LARGE_STRING_BYTES &&
           !entry->noted && (kv->level == 0 || kv->level >= LEVEL_MAXMEMORY);
}

const char *kv_store_put_back(struct kv *kv, struct spot *spot, struct entry *block, int64_t deadline_ms)
{
    invariant(entry_has_field(block) && block->type == TYPE_STRING, "KV-UNDO only a large string is taken over");
    _Static_assert(LARGE_STRING_BYTES >= (int)ENTRY_LARGE, "such a block has the field for a deadline");
    invariant(spot->block == NULL, "KV-UNDO what came after a deletion has been undone before it");
    if (deadline_ms != KV_NEVER && !kv_deadlines_reserve(&kv->databases[spot->db]->deadlines))
        return KV_ERROR_MEMORY;
    mark_write(kv, spot);
    block->use = kv_use_next(kv, spot, kv->index);
    *entry_field(block) = (struct deadline_field){.at_ms = KV_NEVER};
    if (!exchange_block(kv, spot, block))
        return KV_ERROR_MEMORY;
    count_coolable(kv, spot, 0, block_coolable(block));
    become_string(kv, spot, block, entry_value_size(block), deadline_ms, 0);
    kv_work(kv, entry_value_size(block) / KV_BYTES_A_STEP);
    return NULL;
}

const char *kv_store_set(struct kv *kv, struct spot *spot, struct span value, int64_t deadline_ms, uint64_t bytes_max)
{
    if (value.size > ENTRY_VALUE_SIZE_MAX)
        return KV_ERROR_SIZE;
    struct entry *entry = shape(kv, spot, value.size, deadline_ms, false, NULL, bytes_max);
    if (entry == NULL)
        return KV_ERROR_MEMORY;
    kv_work(kv, value.size / KV_BYTES_A_STEP);
    if (value.size > 0)
        memcpy(entry_value_bytes(entry), value.data, value.size);
    return NULL;
}

const char *kv_store_resize(struct kv *kv, struct spot *spot, uint64_t value_size, uint64_t offset, uint64_t size,
                            uint64_t bytes_max)
{
    bool exists = spot->entry != NULL;
    size_t old_size = exists ? entry_value_size(spot->entry) : 0;
    invariant(!exists || spot->entry->type == TYPE_STRING, "KV-STORE only a string is resized");
    if (value_size > ENTRY_VALUE_SIZE_MAX)
        return KV_ERROR_SIZE;
    invariant(offset + size <= value_size, "KV-STORE a patch lies within its string");
    if (exists && kv->undo.running)
        kv_undo_note_patch(kv, spot, offset < value_size ? offset : value_size,
                           value_size < old_size ? old_size : size);
    struct entry *entry = shape(kv, spot, value_size, spot_deadline_ms(spot), exists, NULL, bytes_max);
    if (entry == NULL)
        return KV_ERROR_MEMORY;
    if (value_size > old_size)
        memset(entry_value_bytes(entry) + old_size, 0, value_size - old_size);
    return NULL;
}

struct items kv_store_take_row(struct kv *kv, struct spot *spot)
{
    struct entry *entry = spot->entry;
    struct items row = entry_items(kv, entry);
    invariant(entry->type != TYPE_STRING, "KV-STORE a string has no row to take");
    if (kv->undo.running) {
        kv_undo_note(kv, spot);
        entry->noted = true;
    }
    if (checkpoint_wants(kv, spot))
        return items_copy(&row); /* the block stays as it is, until it is exchanged */
    if (checkpoint_tracks(kv, spot))
        kv_snapshot_mark(kv, spot, row_charge(row));
    count_row(kv, spot, entry, false);
    if (entry->lodges)
        row = items_copy(&row);
    entry_set_root(entry, NULL);
    return row;
}

void kv_store_changed(struct kv *kv, const struct spot *spot)
{
    mark_write(kv, spot);
    spot->entry->use = kv_use_next(kv, spot, kv->index);
    entry_set_version(spot->entry, kv->index);
    report(kv, spot, STORE_CHANGED);
}

/* The block that a row was taken out of can have it back as it is. */
static bool awaits_row(const struct kv *kv, const struct entry *entry, size_t room, int64_t deadline_ms)
{
    return entry != NULL && entry->type != TYPE_STRING && entry_root(entry) == NULL && !kv->undo.running &&
           entry_deadline_ms(entry) == deadline_ms &&
           block_suits(entry, entry_block_size(entry->key_size, room, entry_has_field(entry)));
}

void kv_store_give_row(struct kv *kv, struct spot *spot, struct items row, enum kv_type type, enum kv_encoding encoding,
                       int64_t deadline_ms)
{
    invariant(type != TYPE_STRING && type < TYPE_COUNT, "KV-STORE a row has a type of rows");
    size_t room = room_for_row(spot->db, spot->key.size, &row);
    struct entry *entry = spot->entry;
    if (awaits_row(kv, entry, room, deadline_ms)) {
        kv_store_changed(kv, spot);
    } else {
        entry = shape(kv, spot, room, deadline_ms, false, NULL, UINT64_MAX);
        invariant(entry != NULL, "KV-STORE room for a row was seen to");
        charge(kv, spot, room, ENTRY_ROOT_SIZE);
        count_coolable(kv, spot, coolable_of_string(room), 0);
        if (type == TYPE_QUEUE)
            list_queue(kv, spot, true);
    }
    entry_set_type(entry, type, encoding);
    set_row(entry, row, room);
    count_row(kv, spot, entry, true);
}

const char *kv_store_assign(struct kv *kv, struct spot *spot, const struct entry *source, int64_t deadline_ms,
                            uint64_t bytes_max)
{
    if (entry_is_stub(source)) {
        size_t size = entry_value_size(source);
        if (shape(kv, spot, size, deadline_ms, false, entry_cold_value(source), bytes_max) == NULL)
            return KV_ERROR_MEMORY;
        kv_work(kv, size / KV_BYTES_A_STEP); /* as at a member that copies it */
        return NULL;
    }
    if (source->type == TYPE_STRING)
        return kv_store_set(kv, spot, entry_value(source), deadline_ms, bytes_max);
    struct items row = entry_items(kv, source);
    kv_store_give_row(kv, spot, items_copy(&row), (enum kv_type)source->type, (enum kv_encoding)source->encoding,
                      deadline_ms);
    return NULL;
}

const char *kv_store_set_deadline(struct kv *kv, struct spot *spot, int64_t deadline_ms, uint64_t bytes_max)
{
    invariant(spot->entry != NULL, "KV-STORE only an existing key gets a deadline");
    if (spot->entry->type != TYPE_STRING)
        return kv_store_assign(kv, spot, spot->entry, deadline_ms, bytes_max);
    if (kv->undo.running)
        kv_undo_note_patch(kv, spot, 0, 0);
    size_t size = entry_value_size(spot->entry);
    struct cold_value *shared = entry_cold_value(spot->entry);
    return shape(kv, spot, size, deadline_ms, true, shared, bytes_max) == NULL ? KV_ERROR_MEMORY : NULL;
}

const char *kv_store_drop(struct kv *kv, struct spot *spot)
{
    if (spot->block == NULL)
        return NULL;
    bool wanted = checkpoint_wants(kv, spot) && !kv->hooks->write_early(kv, spot);
    if (wanted && !kv_snapshot_keep(kv, spot))
        return KV_ERROR_MEMORY;
    bool handed_over = !wanted && kv_store_hands_over(kv, spot->block);
    if (handed_over)
        kv_undo_take(kv, spot);
    else if (kv->undo.running)
        kv_undo_note(kv, spot);
    if (checkpoint_tracks(kv, spot) && !rule_is_off(kv->spec, SAFEGUARD_DELETIONS_MARKED))
        kv_snapshot_mark(kv, spot, kv_store_charge(kv, spot->block));
    if (spot->entry == NULL)
        report(kv, spot, STORE_EXPIRED);
    report(kv, spot, STORE_CHANGED);
    kv_gone_note(kv, spot);
    invariant(kv->databases[spot->db]->bytes >= block_charge(spot->block), "KV-STORE each entry has been charged for");
    charge(kv, spot, block_charge(spot->block), 0);
    count_coolable(kv, spot, block_coolable(spot->block), 0);
    unindex(kv, spot);
    kv_table_remove(kv->databases[spot->db]->table, spot->hash, spot->block);
    if (spot->db != KV_OWN)
        kv->removals.by_hash[spot->hash % KV_REMOVAL_PLACES] = kv->index;
    retire(kv, spot, wanted || handed_over);
    spot->block = spot->entry = NULL;
    return NULL;
}

bool kv_store_has_room(struct kv *kv, uint64_t bytes)
{
    if (heap_has_room(kv->heap, 2 * bytes))
        return true;
    void *probe = heap_alloc(kv->heap, bytes);
    heap_free(kv->heap, probe);
    return probe != NULL;
}
