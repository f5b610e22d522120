/* Reading a checkpoint back. The bytes come from a disk or a peer: whatever is wrong with their layout ends in false,
 * never in more. What the items of a row mean is not looked at: the file's checksums vouch for that, and among members
 * that may lie, the digest that they agreed on.
 *
 * The bytes may be split anywhere: each step says how many it waits for, where they go, and which step takes them. A
 * string is filled in the block where it will stay, so it is copied once. The number of entries sizes a table, so they
 * go in without splits. */
#include "service/kv/kv_bound.h"
#include "service/kv/kv_state.h"
#include "service/kv/lock/kv_lock.h"
#include "service/kv/shard/kv_shard.h"
#include "service/kv/tx/tx.h"
#include "service/kv/wait/kv_wait.h"

enum { ITEM_ROOM = 64 << 10 };

static bool take_database(struct kv *kv);
static bool take_entry_head(struct kv *kv);
static bool take_item_head(struct kv *kv);

static bool wait_for(struct kv *kv, uint8_t *to, size_t size, bool (*take)(struct kv *kv))
{
    kv->restore.to = to;
    kv->restore.missing = size;
    kv->restore.take = take;
    return true;
}

static bool next_entry(struct kv *kv)
{
    struct kv_restore *restore = &kv->restore;
    if (restore->entries-- > 0)
        return wait_for(kv, restore->head, kv->typed ? CHECKPOINT_ENTRY_SIZE : CHECKPOINT_STRING_SIZE, take_entry_head);
    if (kv->typed && ++restore->db < KV_ALL_DATABASES)
        return wait_for(kv, restore->head, CHECKPOINT_DATABASE_SIZE, take_database);
    return wait_for(kv, NULL, 0, NULL);
}

/* Behind the last item, the entry is whole. */
static bool next_item(struct kv *kv)
{
    struct kv_restore *restore = &kv->restore;
    if (restore->items-- > 0)
        return wait_for(kv, restore->head, CHECKPOINT_ITEM_SIZE, take_item_head);
    struct entry *entry = restore->entry;
    if (entry->type != TYPE_STRING)
        entry = kv_store_block_with_row(kv, restore->db, entry, restore->row);
    restore->entry = NULL;
    restore->row.root = NULL;
    if (kv_store_enter(kv, restore->db, entry, restore->deadline_ms))
        return next_entry(kv);
    entry_free(&kv->pool, entry);
    return false;
}

static bool take_item(struct kv *kv)
{
    struct kv_restore *restore = &kv->restore;
    struct item_key key = {.tail = {restore->item.data, load_u32(restore->head)}};
    items_insert(&restore->row, items_count(&restore->row), &key,
                 span_of(restore->item.data + key.tail.size, load_u32(restore->head + 4)));
    return next_item(kv);
}

static bool take_item_head(struct kv *kv)
{
    struct kv_restore *restore = &kv->restore;
    size_t size = (size_t)load_u32(restore->head) + load_u32(restore->head + 4);
    return size <= INT32_MAX && buffer_reserve(&restore->item, size + 1) && kv_store_has_room(kv, size + ITEM_ROOM) &&
           wait_for(kv, restore->item.data, size, take_item);
}

static bool take_entry(struct kv *kv)
{
    struct kv_restore *restore = &kv->restore;
    bool string = restore->entry->type == TYPE_STRING;
    restore->items = string ? 0 : load_u64(entry_value_bytes(restore->entry));
    return (string || restore->items > 0) && next_item(kv);
}

static bool take_entry_head(struct kv *kv)
{
    struct kv_restore *restore = &kv->restore;
    const uint8_t *head = restore->head;
    size_t key_size = load_u32(head), value_size = load_u32(head + 4);
    restore->deadline_ms = (int64_t)load_u64(head + 16);
    if (value_size > ENTRY_VALUE_SIZE_MAX || load_u64(head + 8) > kv->index)
        return false;
    if (kv->typed && (head[28] >= TYPE_COUNT || head[29] >= ENCODING_COUNT ||
                      (head[28] != TYPE_STRING && value_size != ENTRY_ROOT_SIZE)))
        return false;
    struct entry *entry = restore->entry = kv_store_block(kv, key_size, value_size, restore->deadline_ms);
    if (entry == NULL)
        return false;
    entry_set_version(entry, load_u64(head + 8));
    if (kv->typed) {
        entry->use = load_u32(head + 24);
        entry_set_type(entry, head[28], head[29]);
    }
    return wait_for(kv, entry->bytes + entry_key_offset(entry), key_size + value_size, take_entry);
}

static bool open_database(struct kv *kv, uint64_t count)
{
    if (count > heap_size(kv->heap) / sizeof(struct entry))
        return false;
    if (count > 0) {
        struct database *database = kv_database_create(kv, count);
        if (database == NULL)
            return false;
        kv_database_replace(kv, kv->restore.db, database);
    }
    kv->restore.entries = count;
    return next_entry(kv);
}

static bool take_database(struct kv *kv)
{
    kv->swapped[kv->restore.db] = load_u64(kv->restore.head + 8);
    return open_database(kv, load_u64(kv->restore.head));
}

static bool take_header(struct kv *kv)
{
    uint8_t *head = kv->restore.head;
    if (load_u32(head) != CHECKPOINT_MAGIC || load_u64(head + 8) > ENTRY_VERSION_MAX ||
        load_u64(head + 16) > INT64_MAX || load_u64(head + 32) > INT64_MAX)
        return false;
    kv->typed = load_u32(head + 4) == CHECKPOINT_FORMAT_TYPES;
    kv->index = load_u64(head + 8);
    kv->now_ns = (int64_t)load_u64(head + 16);
    kv->now_ms = kv->now_ns / NS_PER_MS;
    kv->meter.busy_until_ns = (int64_t)load_u64(head + 32);
    if (kv->typed)
        return load_u64(head + 24) == KV_ALL_DATABASES && wait_for(kv, head, CHECKPOINT_DATABASE_SIZE, take_database);
    return load_u32(head + 4) == CHECKPOINT_FORMAT_STRINGS && open_database(kv, load_u64(head + 24));
}

static void restore_close(struct kv *kv)
{
    struct kv_restore *restore = &kv->restore;
    if (restore->running) {
        heap_free(kv->heap, restore->entry);
        items_clear(&restore->row);
        buffer_free(&restore->item);
    }
    *restore = (struct kv_restore){0};
}

void kv_restore_begin(void *self)
{
    struct kv *kv = self;
    kv_checkpoint_end(kv);
    restore_close(kv);
    kv->waiting = (struct kv_waiting){.due_ns = SERVICE_NO_TICK};
    kv->restore = (struct kv_restore){.running = true, .row.pool = &kv->pool, .item.heap = kv->heap};
    for (uint32_t db = 0; db < KV_ALL_DATABASES; db++) {
        kv->restore.failed |= !kv_database_flush(kv, db);
        kv->swapped[db] = 0;
    }
    buffer_clear(&kv->notices);
    kv->index = 0;
    kv->now_ns = kv->now_ms = 0;
    while (kv->garbage != NULL || kv->pool.garbage != NULL)
        kv_collect(kv, UINT64_MAX);
    wait_for(kv, kv->restore.head, CHECKPOINT_HEADER_SIZE, take_header);
}

bool kv_restore_next(void *self, struct span bytes)
{
    struct kv *kv = self;
    struct kv_restore *restore = &kv->restore;
    while (!restore->failed && restore->take != NULL) {
        size_t size = restore->missing < bytes.size ? restore->missing : bytes.size;
        if (size > 0) {
            memcpy(restore->to, bytes.data, size);
            bytes = span_of(bytes.data + size, bytes.size - size);
        }
        restore->to += size;
        restore->missing -= size;
        if (restore->missing > 0)
            return true;
        restore->failed = !restore->take(kv);
    }
    restore->failed |= bytes.size > 0;
    return !restore->failed;
}

bool kv_restore_end(void *self)
{
    struct kv *kv = self;
    bool whole = kv->restore.running && !kv->restore.failed && kv->restore.take == NULL;
    restore_close(kv);
    kv_shard_load(kv);
    kv_settings_load(kv);
    kv_bound_load(kv);
    script_audit_load(kv);
    kv_wait_load(kv);
    kv_leases_load(kv);
    tx_load(kv);
    return whole;
}
