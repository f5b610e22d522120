/* Reading a checkpoint back. The bytes come from a disk or a peer: whatever is wrong with their layout ends in false,
 * never in more. What the items of a row mean is not looked at: the file's checksums vouch for that, and among members
 * that may lie, the digest that they agreed on.
 *
 * The bytes may be split anywhere: each step says how many it waits for, where they go, and which step takes them. A
 * string is filled in the block where it will stay, so it is copied once. No call takes a time that grows with the
 * state: the tables grow, and the state before is freed, as the bytes come.
 *
 * An increment comes before its base. So what is outdated in the base is known when it comes, and is passed over: the
 * store never holds more than it will in the end, which is all the memory that its node has set aside. An entry that
 * refers to runs of items in the base is *unfinished*: it waits outside the store until the base's entry of that key
 * comes, and those items are then inserted between its own. */
#include "service/kv/limits/kv_bound.h"
#include "service/kv/record/kv_places.h"
#include "service/kv/record/kv_record_head.h"
#include "service/kv/lock/kv_lock.h"
#include "service/kv/shard/kv_shard.h"
#include "service/kv/store/items_pile.h"
#include "service/kv/tx/tx.h"
#include "service/kv/wait/kv_wait.h"

enum { ITEM_ROOM = 64 << 10, FREED_PIECE = 64 << 10, FREED_FIRST = 8 << 20, FREED_A_BYTE = 4 };
enum { MAGIC_AND_WORD_SIZE = 8 };

struct base_run {
    uint64_t rank, base_rank, count;
};

/* The fields of struct kv_restore that an unfinished entry takes along. */
struct unfinished {
    struct entry *entry;
    int64_t deadline_ms;
    struct items row;
    struct buffer runs;
};

static bool take_database(struct kv *kv);
static bool take_entry_head(struct kv *kv);
static bool take_item_head(struct kv *kv);
static bool take_record(struct kv *kv);
static bool take_base_magic(struct kv *kv);

static void free_former(struct kv *kv, uint64_t bytes)
{
    for (uint64_t freed = 0; freed < bytes && (kv->garbage != NULL || kv->pool.garbage != NULL); freed += FREED_PIECE)
        kv_collect(kv, FREED_PIECE);
}

static bool wait_for(struct kv *kv, uint8_t *to, uint64_t size, bool (*take)(struct kv *kv))
{
    kv->restore.to = to;
    kv->restore.missing = size;
    kv->restore.take = take;
    return true;
}

static enum kv_record_form form_of(const struct kv *kv)
{
    return kv->typed ? RECORD_FORM : RECORD_FORM_OF_STRINGS;
}

static bool next_entry(struct kv *kv)
{
    struct kv_restore *restore = &kv->restore;
    if (restore->stage == RESTORE_INCREMENT)
        return wait_for(kv, restore->head, 1, take_record);
    if (restore->entries-- > 0)
        return wait_for(kv, restore->head, kv_record_head_size(form_of(kv)), take_entry_head);
    if (kv->typed && ++restore->part < KV_ALL_DATABASES)
        return wait_for(kv, restore->head, CHECKPOINT_DATABASE_SIZE, take_database);
    return items_count(&restore->unfinished) == 0 && wait_for(kv, NULL, 0, NULL);
}

/* ---- unfinished entries ---- */

static struct item_key unfinished_key(const struct kv_restore *restore)
{
    struct item_key key = {.tail = entry_key(restore->entry)};
    item_key_add(&key, restore->db, 1);
    return key;
}

static bool set_aside(struct kv *kv)
{
    struct kv_restore *restore = &kv->restore;
    struct unfinished unfinished = {restore->entry, restore->deadline_ms, restore->row, restore->runs};
    struct item_key key = unfinished_key(restore);
    uint64_t rank;
    if (items_search(&restore->unfinished, &key, &rank, NULL) || !kv_store_has_room(kv, key.tail.size + ITEM_ROOM))
        return false;
    items_insert(&restore->unfinished, rank, &key, span_of(&unfinished, sizeof unfinished));
    restore->entry = NULL;
    restore->row.root = NULL;
    buffer_init(&restore->runs, kv->heap);
    return next_entry(kv);
}

static void drop_entry(struct kv *kv)
{
    heap_free(kv->heap, kv->restore.entry);
    kv->restore.entry = NULL;
    items_clear(&kv->restore.row);
    buffer_free(&kv->restore.runs);
}

/* Puts the unfinished entry of that rank in the place of the one that is being filled. */
static void take_up(struct kv *kv, uint64_t rank)
{
    struct kv_restore *restore = &kv->restore;
    struct unfinished unfinished;
    memcpy(&unfinished, items_at(&restore->unfinished, rank).value.data, sizeof unfinished);
    items_erase(&restore->unfinished, rank, 1);
    drop_entry(kv);
    restore->entry = unfinished.entry;
    restore->deadline_ms = unfinished.deadline_ms;
    restore->row = unfinished.row;
    restore->runs = unfinished.runs;
    restore->runs_done = 0;
    restore->base_rank = 0;
}

/* ---- items ---- */

static bool is_merging(const struct kv_restore *restore)
{
    return restore->stage == RESTORE_BASE && restore->runs.size > 0;
}

/* The first run that has not been filled; behind the last, one that is never reached. */
static struct base_run present_run(const struct kv_restore *restore)
{
    struct base_run run = {.base_rank = UINT64_MAX};
    if (restore->runs_done < restore->runs.size)
        memcpy(&run, restore->runs.data + restore->runs_done, sizeof run);
    return run;
}

/* Behind the last item, the entry is whole, or all of it that an increment has. */
static bool next_item(struct kv *kv)
{
    struct kv_restore *restore = &kv->restore;
    if (restore->items-- > 0)
        return wait_for(kv, restore->head, RECORD_ITEM_HEAD_SIZE, take_item_head);
    if (restore->runs.size > 0) {
        if (restore->stage == RESTORE_INCREMENT)
            return set_aside(kv);
        if (restore->runs_done < restore->runs.size)
            return false;
        buffer_free(&restore->runs);
    }
    struct entry *entry = restore->entry;
    if (entry->type != TYPE_STRING)
        entry = kv_store_block_with_row(kv, restore->db, entry, restore->row);
    restore->entry = NULL;
    restore->row.root = NULL;
    if (restore->hand_over != NULL)
        return restore->hand_over(restore->context, restore->db, entry, restore->deadline_ms) && next_entry(kv);
    if (kv_store_enter(kv, restore->db, entry, restore->deadline_ms))
        return next_entry(kv);
    entry_free(&kv->pool, entry);
    return false;
}

static bool add_item(struct kv *kv, struct item item)
{
    struct kv_restore *restore = &kv->restore;
    if (!kv_store_has_room(kv, item.key.size + item.value.size + ITEM_ROOM))
        return false;
    uint64_t rank = items_count(&restore->row);
    if (is_merging(restore)) {
        struct base_run run = present_run(restore);
        uint64_t place = restore->base_rank++ - run.base_rank;
        rank = run.rank + place;
        restore->runs_done += place + 1 == run.count ? sizeof run : 0;
    }
    items_insert(&restore->row, rank, &(struct item_key){.tail = item.key}, item.value);
    return next_item(kv);
}

static bool take_item(struct kv *kv)
{
    struct span bytes = buffer_span(&kv->restore.item);
    struct item item;
    return kv_record_next_item(&bytes, RECORD_FORM, &item) && add_item(kv, item);
}

static bool take_run(struct kv *kv)
{
    struct kv_restore *restore = &kv->restore;
    uint64_t all = load_u64(entry_string_bytes(kv, restore->entry)), left = restore->items + 1;
    struct base_run run = {all - left, load_u64(restore->head + RECORD_ITEM_HEAD_SIZE), load_u32(restore->head + 4)};
    bool ascends = restore->runs.size == 0 || run.base_rank >= restore->base_rank;
    if (run.count == 0 || run.count > left || run.base_rank > INT64_MAX || !ascends)
        return false;
    restore->items = left - run.count;
    restore->base_rank = run.base_rank + run.count;
    return buffer_append(&restore->runs, &run, sizeof run) && next_item(kv);
}

/* Gathers so many bytes in `item`. */
static bool wait_for_item(struct kv *kv, uint64_t size, bool (*take)(struct kv *kv))
{
    buffer_clear(&kv->restore.item);
    uint8_t *to = size <= INT32_MAX ? buffer_grow(&kv->restore.item, (size_t)size) : NULL;
    return to != NULL && wait_for(kv, to, size, take);
}

static bool take_placed_block(struct kv *kv)
{
    struct kv_restore *restore = &kv->restore;
    uint64_t before = items_count(&restore->row);
    if (!kv_store_has_room(kv, ITEM_ROOM) || !kv_place_read_block(buffer_span(&restore->item), &restore->row))
        return false;
    uint64_t more = items_count(&restore->row) - before - 1;
    if (more > restore->items)
        return false;
    restore->items -= more;
    return next_item(kv);
}

static bool may_have_places(const struct kv *kv)
{
    return kv->typed && kv->restore.stage == RESTORE_WHOLE;
}

static bool take_item_head(struct kv *kv)
{
    struct kv_restore *restore = &kv->restore;
    if (load_u32(restore->head) == PLACED_BLOCK)
        return may_have_places(kv) && wait_for_item(kv, load_u32(restore->head + 4), take_placed_block);
    uint64_t size = kv_record_item_size(restore->head) - RECORD_ITEM_HEAD_SIZE;
    if (restore->stage == RESTORE_INCREMENT && load_u32(restore->head) == CHECKPOINT_RUN)
        return wait_for(kv, restore->head + RECORD_ITEM_HEAD_SIZE, CHECKPOINT_RUN_SIZE - RECORD_ITEM_HEAD_SIZE,
                        take_run);
    if (is_merging(restore) && restore->base_rank < present_run(restore).base_rank) {
        restore->base_rank++;
        return wait_for(kv, NULL, size, next_item);
    }
    buffer_clear(&restore->item);
    return size <= INT32_MAX && buffer_reserve(&restore->item, RECORD_ITEM_HEAD_SIZE + (size_t)size + 1) &&
           buffer_append(&restore->item, restore->head, RECORD_ITEM_HEAD_SIZE) &&
           wait_for(kv, buffer_grow(&restore->item, (size_t)size), size, take_item);
}

/* Then an item that has come whole need not be gathered. */
static bool awaits_item(const struct kv_restore *restore)
{
    return restore->take == take_item_head && restore->missing == RECORD_ITEM_HEAD_SIZE && !is_merging(restore);
}

/* Takes that item, and those behind it that have come whole, in full leaves. A short row stays one leaf. */
static bool lay_items(struct kv *kv, struct item item, struct span *bytes)
{
    struct kv_restore *restore = &kv->restore;
    struct items_layer layer;
    if (items_count(&restore->row) > 0 && !items_is_tree(&restore->row))
        return add_item(kv, item);
    for (items_lay_begin(&layer, &restore->row);; restore->items--) {
        if (!kv_store_has_room(kv, item.key.size + item.value.size + ITEM_ROOM))
            return false;
        items_lay(&layer, item);
        if (restore->items == 0 || !kv_record_next_item(bytes, RECORD_FORM, &item))
            break;
    }
    items_lay_end(&layer);
    return next_item(kv);
}

static bool take_entry(struct kv *kv)
{
    struct kv_restore *restore = &kv->restore;
    bool string = restore->entry->type == TYPE_STRING;
    restore->cooled_rank = 0;
    restore->items = string ? 0 : load_u64(entry_string_bytes(kv, restore->entry));
    return (string || restore->items > 0) && next_item(kv);
}

/* ---- entries of a base ---- */

static bool pass_item_head(struct kv *kv);

static bool pass_items(struct kv *kv)
{
    return kv->restore.items-- > 0 ? wait_for(kv, kv->restore.head, RECORD_ITEM_HEAD_SIZE, pass_item_head)
                                   : next_entry(kv);
}

static bool pass_item_head(struct kv *kv)
{
    return wait_for(kv, NULL, kv_record_item_size(kv->restore.head) - RECORD_ITEM_HEAD_SIZE, pass_items);
}

static bool pass_row(struct kv *kv)
{
    kv->restore.items = load_u64(kv->restore.head);
    return pass_items(kv);
}

static bool pass_value(struct kv *kv)
{
    struct kv_record record;
    return kv_record_read_head(kv->restore.head, RECORD_FORM, &record) &&
           (record.type == TYPE_STRING ? wait_for(kv, NULL, record.value_size, next_entry)
                                       : wait_for(kv, kv->restore.head, RECORD_COUNT_SIZE, pass_row));
}

static bool take_base_key(struct kv *kv)
{
    struct kv_restore *restore = &kv->restore;
    const struct database *database = kv->databases[restore->db];
    uint64_t hash = kv_table_hash(database->table, entry_key(restore->entry));
    if (!changes_has(&database->changes, changes_range_of(&database->changes, hash)))
        return wait_for(kv, entry_string_bytes(kv, restore->entry), entry_value_size(restore->entry), take_entry);
    struct item_key key = unfinished_key(restore);
    uint64_t rank;
    if (restore->entry->type != TYPE_STRING && items_search(&restore->unfinished, &key, &rank, NULL)) {
        take_up(kv, rank);
        return wait_for(kv, entry_string_bytes(kv, restore->entry), RECORD_COUNT_SIZE, take_entry);
    }
    drop_entry(kv);
    return pass_value(kv);
}

/* ---- entries and databases ---- */

static bool take_placed_string(struct kv *kv)
{
    struct kv_restore *restore = &kv->restore;
    restore->entry = kv_place_read_string(kv, restore->head, buffer_span(&restore->item));
    return restore->entry != NULL && take_entry(kv);
}

static bool take_entry_head(struct kv *kv)
{
    struct kv_restore *restore = &kv->restore;
    struct kv_record record;
    bool has_place = may_have_places(kv) && kv_place_take_mark(restore->head);
    if (!kv_record_read_head(restore->head, form_of(kv), &record) || record.version > kv->index)
        return false;
    size_t key_size = record.key.size, value_size = record.value_size;
    restore->deadline_ms = record.deadline_ms;
    if (has_place)
        return wait_for_item(kv, (uint64_t)key_size + PLACE_SIZE, take_placed_string);
    if (restore->db == KV_ALL_DATABASES)
        return wait_for(kv, NULL, key_size, pass_value);
    free_former(kv, value_size > FREED_PIECE ? value_size : 0); /* its block is taken before its bytes come */
    struct entry *entry = restore->entry = kv_store_block(kv, key_size, value_size, restore->deadline_ms);
    if (entry == NULL)
        return false;
    entry_set_version(entry, record.version);
    if (kv->typed) {
        entry->use = record.use;
        entry_set_type(entry, record.type, record.encoding);
    }
    if (restore->stage == RESTORE_BASE)
        return wait_for(kv, entry->bytes + entry_key_offset(entry), key_size, take_base_key);
    return wait_for(kv, entry->bytes + entry_key_offset(entry), key_size + value_size, take_entry);
}

static bool open_database(struct kv *kv, uint64_t count)
{
    if (count > heap_size(kv->heap) / sizeof(struct entry))
        return false;
    kv->restore.count = kv->restore.entries = count;
    return next_entry(kv);
}

/* The number that a database of the base has now. */
static uint32_t heir_of(const struct kv *kv, uint32_t place)
{
    uint32_t db = 0;
    while (db < KV_ALL_DATABASES &&
           (kv->databases[db]->changes.pages == NULL || kv->databases[db]->changes.place != place))
        db++;
    return db;
}

static bool take_database(struct kv *kv)
{
    struct kv_restore *restore = &kv->restore;
    if (restore->stage == RESTORE_BASE) {
        restore->db = heir_of(kv, restore->part);
        restore->count = restore->db < KV_ALL_DATABASES ? restore->counts[restore->db] : 0;
        restore->entries = load_u64(restore->head);
        return next_entry(kv);
    }
    restore->db = restore->part;
    kv->swapped[restore->db] = load_u64(restore->head + 8);
    return open_database(kv, load_u64(restore->head));
}

/* ---- an increment ---- */

static bool take_changes(struct kv *kv)
{
    struct kv_restore *restore = &kv->restore;
    struct changes *changes = &kv->databases[restore->part]->changes;
    uint32_t place = load_u32(restore->head + 16), bits = load_u32(restore->head + 20);
    if (bits > CHANGES_BITS_MAX || (bits > 0 && !changes_begin(changes, kv->heap, bits)))
        return false;
    changes->place = place;
    restore->counts[restore->part] = load_u64(restore->head);
    return take_database(kv);
}

static bool take_range(struct kv *kv)
{
    struct changes *changes = &kv->databases[kv->restore.db]->changes;
    uint64_t range = load_u32(kv->restore.head);
    if (changes->pages == NULL || range >> changes->bits != 0)
        return false;
    changes_mark(changes, kv->heap, range);
    return !changes->overflowed && next_entry(kv);
}

static bool await_base(struct kv *kv)
{
    return wait_for(kv, kv->restore.head, MAGIC_AND_WORD_SIZE, take_base_magic);
}

static bool await_databases(struct kv *kv)
{
    return kv->restore.stage == RESTORE_INCREMENT
               ? wait_for(kv, kv->restore.head, CHECKPOINT_CHANGES_SIZE, take_changes)
               : wait_for(kv, kv->restore.head, CHECKPOINT_DATABASE_SIZE, take_database);
}

static bool take_gone(struct kv *kv)
{
    bool is_loaded = kv_gone_load(kv, span_of(kv->restore.item.data, load_u32(kv->restore.head)));
    buffer_free(&kv->restore.item);
    return is_loaded && await_databases(kv);
}

/* That of a base is outdated. */
static bool take_gone_size(struct kv *kv)
{
    struct kv_restore *restore = &kv->restore;
    uint32_t size = load_u32(restore->head);
    if (restore->stage == RESTORE_BASE)
        return wait_for(kv, NULL, size, await_databases);
    return size > 0 && size <= GONE_SIZE_MAX && buffer_reserve(&restore->item, size) &&
           wait_for(kv, restore->item.data, size, take_gone);
}

static uint32_t format_of(const uint8_t *header)
{
    return load_u32(header + 4) & ~(uint32_t)CHECKPOINT_HAS_GONE;
}

/* After the header of format 2 or 3. */
static bool await_contents(struct kv *kv)
{
    uint8_t *head = kv->restore.head;
    if (load_u64(head + 24) != KV_ALL_DATABASES)
        return false;
    return (load_u32(head + 4) & CHECKPOINT_HAS_GONE) != 0 ? wait_for(kv, head, 4, take_gone_size)
                                                           : await_databases(kv);
}

static bool take_base_header(struct kv *kv)
{
    kv->restore.stage = RESTORE_BASE;
    kv->restore.part = 0;
    return format_of(kv->restore.head) == CHECKPOINT_FORMAT_TYPES && await_contents(kv);
}

static bool take_base_magic(struct kv *kv)
{
    uint8_t *head = kv->restore.head;
    if (load_u32(head) != CHECKPOINT_MAGIC)
        return wait_for(kv, NULL, load_u32(head + 4), await_base);
    return wait_for(kv, head + MAGIC_AND_WORD_SIZE, CHECKPOINT_HEADER_SIZE - MAGIC_AND_WORD_SIZE, take_base_header);
}

static bool take_gap(struct kv *kv)
{
    return wait_for(kv, NULL, load_u64(kv->restore.head), await_base);
}

static bool take_record(struct kv *kv)
{
    struct kv_restore *restore = &kv->restore;
    if (restore->head[0] == CHANGES_RANGE)
        return wait_for(kv, restore->head, CHECKPOINT_RANGE_SIZE, take_range);
    if (restore->head[0] == CHANGES_ENTRY)
        return wait_for(kv, restore->head, kv_record_head_size(RECORD_FORM), take_entry_head);
    if (restore->head[0] != CHANGES_END)
        return false;
    return ++restore->part < KV_ALL_DATABASES ? wait_for(kv, restore->head, CHECKPOINT_CHANGES_SIZE, take_changes)
                                              : wait_for(kv, restore->head, sizeof(uint64_t), take_gap);
}

static bool has_announced_counts(const struct kv *kv)
{
    for (uint32_t db = 0; kv->restore.stage != RESTORE_WHOLE && db < KV_ALL_DATABASES; db++)
        if (kv->databases[db]->table->count != kv->restore.counts[db])
            return false;
    return true;
}

/* ---- all of it ---- */

static bool take_header(struct kv *kv)
{
    uint8_t *head = kv->restore.head;
    if (load_u32(head) != CHECKPOINT_MAGIC || load_u64(head + 8) > ENTRY_VERSION_MAX ||
        load_u64(head + 16) > INT64_MAX || load_u64(head + 32) > INT64_MAX)
        return false;
    bool is_increment = format_of(head) == CHECKPOINT_FORMAT_INCREMENT;
    kv->restore.stage = is_increment ? RESTORE_INCREMENT : RESTORE_WHOLE;
    kv->typed = is_increment || format_of(head) == CHECKPOINT_FORMAT_TYPES;
    kv->index = load_u64(head + 8);
    kv->now_ns = (int64_t)load_u64(head + 16);
    kv->now_ms = kv->now_ns / NS_PER_MS;
    kv->meter.busy_until_ns = (int64_t)load_u64(head + 32);
    if (kv->typed)
        return await_contents(kv);
    return load_u32(head + 4) == CHECKPOINT_FORMAT_STRINGS && open_database(kv, load_u64(head + 24));
}

void kv_restore_close(struct kv *kv)
{
    struct kv_restore *restore = &kv->restore;
    if (restore->running) {
        while (items_count(&restore->unfinished) > 0)
            take_up(kv, 0);
        drop_entry(kv);
        buffer_free(&restore->item);
    }
    for (uint32_t db = 0; db < KV_ALL_DATABASES; db++) {
        changes_end(&kv->databases[db]->changes, kv->heap);
        items_clear(&kv->databases[db]->base_rows);
    }
    *restore = (struct kv_restore){0};
    kv->cold.is_loading = kv->memory.cache.reclaims = false;
    kv->cold.cooling = (struct cooling){0};
}

void kv_restore_begin(void *self)
{
    struct kv *kv = self;
    kv_checkpoint_end(kv);
    kv_restore_close(kv);
    kv->waiting = (struct kv_waiting){.due_ns = SERVICE_NO_TICK};
    kv->restore = (struct kv_restore){.running = true, .item.heap = kv->heap, .runs.heap = kv->heap};
    kv->restore.row = kv->restore.unfinished = (struct items){.pool = &kv->pool};
    kv_gone_clear(kv);
    for (uint32_t db = 0; db < KV_ALL_DATABASES; db++) {
        kv->restore.failed |= !kv_database_flush(kv, db);
        kv->swapped[db] = 0;
    }
    buffer_clear(&kv->notices);
    kv->index = 0;
    kv->now_ns = kv->now_ms = 0;
    free_former(kv, FREED_FIRST);
    wait_for(kv, kv->restore.head, CHECKPOINT_HEADER_SIZE, take_header);
}

bool kv_restore_next(void *self, struct span bytes)
{
    struct kv *kv = self;
    struct kv_restore *restore = &kv->restore;
    free_former(kv, FREED_A_BYTE * (uint64_t)bytes.size);
    while (!restore->failed && restore->take != NULL) {
        struct item item;
        if (awaits_item(restore) && kv_record_next_item(&bytes, RECORD_FORM, &item)) {
            restore->failed = !lay_items(kv, item, &bytes);
            continue;
        }
        size_t size = restore->missing < bytes.size ? (size_t)restore->missing : bytes.size;
        if (size > 0 && restore->to != NULL) {
            memcpy(restore->to, bytes.data, size);
            restore->to += size;
        }
        if (size > 0)
            bytes = span_of(bytes.data + size, bytes.size - size);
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
    bool whole = kv->restore.running && !kv->restore.failed && kv->restore.take == NULL && has_announced_counts(kv);
    kv_restore_close(kv);
    kv->removals = (struct kv_removals){.any = kv->index};
    kv_shard_load(kv);
    kv_settings_load(kv);
    kv_lead_load(kv);
    kv_bound_load(kv);
    script_audit_load(kv);
    kv_wait_load(kv);
    kv_leases_load(kv);
    tx_load(kv);
    return whole;
}
