/* Which values leave the memory, between deliveries (kv_cold.h).
 *
 * Two kinds compete for it. Bodies that were read back cost nothing to drop, and go in the order of a clock (Corbato,
 * "A Paging Experiment with the Multics System", 1968). Strings and leaves that were written need a place
 * first. A pass through all keys finds those. It spares keys that have changed since it began, but not long rows, of
 * which a change touches little. Each kind may keep half of the memory if it needs that much.
 *
 * The same pass moves the values whose places are leaving. It misses those that only a checkpoint or the garbage has,
 * which soon go anyway. It also misses those whose keys or ranks move behind it, and these keep their files until the
 * node asks for another such pass. Those that cannot be read are asked of other members (kv_lend.h). */
#include "service/kv/store/kv_lend.h"
#include "service/kv/store/kv_store_inside.h"

enum { PIECE_ENTRIES = 256, ENTRIES_A_MOVE = 16, PIECE_BODIES = 1024 }; /* of one call */
enum { PASS_SHARE = 64 }; /* of the values or the heap that must have changed for a new pass */

static bool is_crowded(const struct kv *kv)
{
    return heap_used(kv->heap) > kv->memory.cache.heap_bytes;
}

static uint64_t bytes_beside_bodies(const struct kv *kv)
{
    return heap_used(kv->heap) - kv->cold.body_bytes;
}

/* ---- one value ---- */

/* Puts a block with the same key in the place of an entry, and frees that one. */
static void succeed(struct kv *kv, struct database *database, struct entry *old, struct entry *entry)
{
    entry_set_version(entry, old->version);
    entry_set_type(entry, old->type, old->encoding);
    entry->use = old->use;
    kv_table_replace(database->table, kv->cold.cooling.position, old, entry);
    if (entry_deadline_ms(old) != KV_NEVER) {
        *entry_field(entry) = *entry_field(old);
        kv_deadlines_rehome(&database->deadlines, entry);
    }
    heap_free(kv->heap, old);
}

/* These return false if there is no room. */

static bool cool_string(struct kv *kv, struct database *database, struct entry *old)
{
    struct cold_value *value = cold_make(&kv->cold, entry_value(old));
    if (value == nullptr)
        return false;
    struct entry *stub = kv_store_stub(kv, entry_key(old), value, entry_deadline_ms(old));
    cold_release(&kv->cold, value);
    if (stub != nullptr)
        succeed(kv, database, old, stub);
    return stub != nullptr;
}

static bool cool_lodger(struct kv *kv, struct database *database, struct entry *old)
{
    enum { COPY_ROOM = 64 << 10 }; /* a copy of a row cannot fail */
    struct entry *entry = kv_store_block(kv, old->key_size, ENTRY_ROOT_SIZE, entry_deadline_ms(old));
    if (entry == nullptr || !kv_store_has_room(kv, COPY_ROOM)) {
        heap_free(kv->heap, entry);
        return false;
    }
    struct items row = entry_items(kv, old);
    row = items_copy(&row);
    if (!items_cool(&row, 0)) {
        items_clear(&row);
        heap_free(kv->heap, entry);
        return false;
    }
    memcpy(entry->bytes + entry_key_offset(entry), entry_key(old).data, old->key_size);
    entry_set_root(entry, row.root);
    succeed(kv, database, old, entry);
    return true;
}

static bool cool(struct kv *kv, struct database *database, struct entry *entry)
{
    if (entry->type == TYPE_STRING)
        return cool_string(kv, database, entry);
    if (entry->lodges)
        return cool_lodger(kv, database, entry);
    struct items row = entry_items(kv, entry);
    bool is_cold = items_cool(&row, kv->cold.cooling.rank);
    entry_set_root(entry, row.root);
    return is_cold;
}

/* A running checkpoint may point into the string that it is writing. */
static bool may_cool(const struct kv *kv, const struct entry *entry, uint64_t bytes)
{
    const struct items row = entry_items_view(kv, entry);
    if (bytes < kv->memory.cache.value_bytes_min || (entry->version > kv->cold.cooling.index && !items_is_tree(&row)))
        return false;
    return entry->type != TYPE_STRING || kv->checkpoint.value.bytes.size == 0 ||
           kv->checkpoint.value.bytes.data != entry_value(entry).data;
}

/* ---- the pass ---- */

enum progress { IS_DONE, GOES_ON, MUST_WAIT };

/* Of a string, or of the leaf at the pass's rank. The entry may be freed. */
static enum progress visit(struct kv *kv, struct database *database, struct entry *entry, struct items_residence at,
                           int *entries_left)
{
    const struct cold_door *door = kv->memory.cache.door;
    struct cooling *pass = &kv->cold.cooling;
    if (at.value != nullptr) {
        if (!pass->reclaims || !door->is_leaving(door->context, at.value->place))
            return IS_DONE;
        *entries_left -= ENTRIES_A_MOVE;
        enum cold_moved moved = cold_move(&kv->cold, at.value);
        if (moved == COLD_IS_DAMAGED)
            kv_lack(kv, pass->db, entry, pass->rank);
        return moved == COLD_LACKS_ROOM ? MUST_WAIT : IS_DONE;
    }
    if (pass->db == KV_OWN || !may_cool(kv, entry, at.bytes))
        return IS_DONE;
    if (is_crowded(kv))
        return cool(kv, database, entry) ? IS_DONE : MUST_WAIT;
    pass->has_spared |= pass->reclaims;
    return pass->reclaims ? IS_DONE : MUST_WAIT;
}

static enum progress visit_entry(struct kv *kv, struct database *database, struct entry *entry, int *entries_left)
{
    struct cooling *pass = &kv->cold.cooling;
    if (entry->type == TYPE_STRING)
        return visit(kv, database, entry, (struct items_residence){0, entry_value_size(entry), entry_cold_value(entry)},
                     entries_left);
    struct items row = entry_items_view(kv, entry);
    for (const uint64_t count = items_count(&row); pass->rank < count;) {
        struct items_residence at = items_residence_at(&row, pass->rank);
        enum progress progress = visit(kv, database, entry, at, entries_left);
        if (progress != IS_DONE)
            return progress;
        pass->rank = at.end;
        if (pass->rank < count && --*entries_left <= 0)
            return GOES_ON;
    }
    return IS_DONE;
}

static enum progress pass_database(struct kv *kv, struct database *database, int *entries_left)
{
    struct cooling *pass = &kv->cold.cooling;
    struct table_cursor cursor;
    if (database->table->count == 0)
        return IS_DONE;
    kv_table_seek(database->table, pass->position, &cursor);
    for (struct entry *entry; (entry = kv_table_next(database->table, &cursor)) != nullptr; --*entries_left) {
        uint64_t hash = kv_table_hash(database->table, entry_key(entry));
        bool pauses = *entries_left <= 0 && hash != pass->position;
        pass->rank = hash == pass->position ? pass->rank : 0;
        pass->position = hash;
        enum progress progress = pauses ? GOES_ON : visit_entry(kv, database, entry, entries_left);
        if (progress != IS_DONE)
            return progress;
    }
    return IS_DONE;
}

static enum progress go_on(struct kv *kv)
{
    struct cooling *pass = &kv->cold.cooling;
    for (int entries_left = PIECE_ENTRIES; pass->db < KV_ALL_DATABASES; pass->db++, pass->position = pass->rank = 0) {
        enum progress progress = pass_database(kv, kv->databases[pass->db], &entries_left);
        if (progress != IS_DONE)
            return progress;
    }
    kv->memory.cache.reclaims &= !pass->reclaims;
    pass->running = pass->reclaims = false;
    pass->left_bytes = bytes_beside_bodies(kv);
    return IS_DONE;
}

/* What cannot leave the memory may be more than it should hold. Then passes must not follow each other for nothing. */
static bool may_find_more(const struct kv *kv)
{
    const struct cooling *pass = &kv->cold.cooling;
    uint64_t values = kv->memory.cache.places;
    for (uint32_t db = 0; db < KV_DATABASES; db++)
        values += kv->databases[db]->table->count;
    return pass->has_spared || kv->index - pass->index > values / PASS_SHARE ||
           bytes_beside_bodies(kv) > pass->left_bytes + pass->left_bytes / PASS_SHARE;
}

/* True: there is more to drop. */
static bool drop_bodies(struct kv *kv, uint64_t kept_bytes)
{
    for (int left = PIECE_BODIES; left > 0; left--)
        if (!is_crowded(kv) || kv->cold.body_bytes <= kept_bytes || !cold_drop_body(&kv->cold))
            return false;
    return true;
}

/* The row that is being loaded may be larger than the memory. Its last leaf still grows. True: there is more to do. */
static bool cool_loaded_row(struct kv *kv)
{
    struct kv_restore *restore = &kv->restore;
    for (int left = PIECE_ENTRIES; left > 0; left--) {
        if (!is_crowded(kv) || restore->db == KV_OWN || restore->cooled_rank >= items_count(&restore->row))
            return false;
        struct items_residence at = items_residence_at(&restore->row, restore->cooled_rank);
        bool stays = at.value != nullptr || at.bytes < kv->memory.cache.value_bytes_min;
        if (at.end == items_count(&restore->row) || (!stays && !items_cool(&restore->row, restore->cooled_rank)))
            return false;
        restore->cooled_rank = at.end;
    }
    return true;
}

bool kv_cool(struct kv *kv)
{
    invariant(!kv->undo.running && kv->overlay == nullptr, "KV-COLD values leave the memory between deliveries");
    const struct service_cache *cache = &kv->memory.cache;
    struct cooling *pass = &kv->cold.cooling;
    invariant(!kv->restore.running || !cache->reclaims, "KV-COLD no place leaves while a checkpoint is loaded");
    cold_age(&kv->cold);
    if (drop_bodies(kv, cache->heap_bytes / 2) || (kv->restore.running && cool_loaded_row(kv)))
        return true;
    if ((cache->reclaims && !pass->reclaims) || (!pass->running && is_crowded(kv) && may_find_more(kv)))
        *pass = (struct cooling){.running = true, .reclaims = cache->reclaims, .index = kv->index};
    enum progress progress = pass->running && (pass->reclaims || is_crowded(kv)) ? go_on(kv) : MUST_WAIT;
    return progress != MUST_WAIT || drop_bodies(kv, 0);
}

static bool cool_for_node(void *self)
{
    return kv_cool(self);
}

static bool is_updating(const void *self)
{
    return ((const struct kv *)self)->gone.listens;
}

void kv_cool_init(struct kv *kv)
{
    kv->cold = (struct kv_cold){.heap = kv->heap, .cache = &kv->memory.cache, .hash_key = kv->spec->hash_key};
    list_init(&kv->cold.bodies);
    kv->memory.cache.keeper = (struct cold_keeper){kv, cool_for_node, kv_lend, is_updating};
}

struct entry *kv_store_claim(struct kv *kv, struct span key, struct cold_value claimed, int64_t deadline_ms)
{
    struct cold_value *value = heap_alloc(kv->heap, sizeof *value);
    if (value == nullptr || !cold_claim(&kv->cold, memcpy(value, &claimed, sizeof claimed))) {
        heap_free(kv->heap, value);
        return nullptr;
    }
    struct entry *stub = kv_store_stub(kv, key, value, deadline_ms);
    cold_release(&kv->cold, value);
    return stub;
}
