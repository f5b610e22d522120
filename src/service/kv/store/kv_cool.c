/* Which values leave the memory, between deliveries (kv_cold.h).
 *
 * Two kinds compete for it. Bodies that were read back cost nothing to drop, and go in the order of a clock (Corbato,
 * "A Paging Experiment with the Multics System", 1968). Strings that were written need a place first. A pass through
 * all keys finds those, and spares what has changed since it began. Each kind may keep half of the memory if it needs
 * that much.
 *
 * The same pass moves the values whose places are leaving. It misses those that only a checkpoint or the garbage has,
 * which soon go anyway, and those whose keys move behind it, which the next pass finds. */
#include "service/kv/store/kv_store_inside.h"

enum { PIECE_ENTRIES = 256, ENTRIES_A_MOVE = 16, PIECE_BODIES = 1024 }; /* of one call */
enum { PASS_SHARE = 64 }; /* of the keys or the heap that must have changed for a new pass */

static bool is_crowded(const struct kv *kv)
{
    return heap_used(kv->heap) > kv->memory.cache.heap_bytes;
}

static uint64_t bytes_beside_bodies(const struct kv *kv)
{
    return heap_used(kv->heap) - kv->cold.body_bytes;
}

/* A running checkpoint may point into the string that it is writing. */
static bool may_cool(const struct kv *kv, const struct entry *entry)
{
    return kv->cold.cooling.db != KV_OWN && entry->type == TYPE_STRING &&
           entry_value_size(entry) >= kv->memory.cache.value_bytes_min && entry->version <= kv->cold.cooling.index &&
           (kv->checkpoint.value.bytes.size == 0 || kv->checkpoint.value.bytes.data != entry_value(entry).data);
}

/* False: there is no room for its value. */
static bool cool(struct kv *kv, struct database *database, uint64_t hash, struct entry *old)
{
    int64_t deadline_ms = entry_deadline_ms(old);
    struct cold_value *value = cold_make(&kv->cold, entry_value(old), kv->spec->hash_key);
    if (value == nullptr)
        return false;
    struct entry *stub = kv_store_stub(kv, entry_key(old), value, deadline_ms);
    cold_release(&kv->cold, value);
    if (stub == nullptr)
        return false;
    entry_set_version(stub, old->version);
    entry_set_type(stub, TYPE_STRING, old->encoding);
    stub->use = old->use;
    kv_table_replace(database->table, hash, old, stub);
    if (deadline_ms != KV_NEVER) {
        *entry_field(stub) = *entry_field(old);
        kv_deadlines_rehome(&database->deadlines, stub);
    }
    heap_free(kv->heap, old);
    return true;
}

enum progress { IS_DONE, GOES_ON, MUST_WAIT };

static enum progress visit(struct kv *kv, struct database *database, struct entry *entry, int *entries_left)
{
    const struct cold_door *door = kv->memory.cache.door;
    struct cooling *pass = &kv->cold.cooling;
    struct cold_value *value = entry_cold_value(entry);
    if (value != nullptr) {
        if (!pass->reclaims || !door->is_leaving(door->context, value->place))
            return IS_DONE;
        *entries_left -= ENTRIES_A_MOVE;
        return cold_move(&kv->cold, value) ? IS_DONE : MUST_WAIT;
    }
    if (!may_cool(kv, entry))
        return IS_DONE;
    if (is_crowded(kv))
        return cool(kv, database, pass->position, entry) ? IS_DONE : MUST_WAIT;
    pass->has_spared |= pass->reclaims;
    return pass->reclaims ? IS_DONE : MUST_WAIT;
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
        pass->position = hash;
        enum progress progress = pauses ? GOES_ON : visit(kv, database, entry, entries_left);
        if (progress != IS_DONE)
            return progress;
    }
    return IS_DONE;
}

static enum progress go_on(struct kv *kv)
{
    struct cooling *pass = &kv->cold.cooling;
    for (int entries_left = PIECE_ENTRIES; pass->db < KV_ALL_DATABASES; pass->db++, pass->position = 0) {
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
    uint64_t keys = 0;
    for (uint32_t db = 0; db < KV_DATABASES; db++)
        keys += kv->databases[db]->table->count;
    return pass->has_spared || kv->index - pass->index > keys / PASS_SHARE ||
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

bool kv_cool(struct kv *kv)
{
    invariant(!kv->undo.running && kv->overlay == nullptr, "KV-COLD values leave the memory between deliveries");
    const struct service_cache *cache = &kv->memory.cache;
    struct cooling *pass = &kv->cold.cooling;
    if (kv->restore.running)
        return false;
    if (drop_bodies(kv, cache->heap_bytes / 2))
        return true;
    if ((cache->reclaims && !pass->reclaims) || (!pass->running && is_crowded(kv) && may_find_more(kv)))
        *pass = (struct cooling){.running = true, .reclaims = cache->reclaims, .index = kv->index};
    enum progress progress = pass->running && (pass->reclaims || is_crowded(kv)) ? go_on(kv) : MUST_WAIT;
    return progress != MUST_WAIT || drop_bodies(kv, 0);
}
