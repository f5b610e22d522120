/* Reading a slice at the giver's leader (transfer_outflow.h).
 *
 * The first pass walks the slice's keys by the index of slots. A key that changes behind the walk is listed as *due*,
 * and is sent again. Locks and records of ONCE have no such index, so all of the transfer's are listed as due from the
 * beginning, in the order of their slots. A long row is sent from a copy, which shares its blocks.
 *
 * Of a large value that is due, only the changes are sent (transfer_patch.h). It may have taken long to send, so the
 * first pass is repeated for as long as it gets much shorter. Little is then left for the time in which writers wait.
 *
 * Only this member does any of that, so it must not count as the work of a command. */
#include "service/kv/transfer/transfer_outflow.h"

#include "base/heap_growth.h"
#include "service/kv/lock/kv_lock.h"
#include "service/kv/shard/kv_slots.h"
#include "service/kv/transfer/transfer_internal.h"
#include "service/kv/transfer/transfer_patch.h"
#include "upgrade/service_frames.h"

enum { STEP_KEYS = 4096, DUE_HEAD_SIZE = 3, OWN_ENTRY_BYTES = 256 /* about */ };

struct outflow {
    uint32_t number; /* of the transfer */
    bool has_failed;
    bool is_listed; /* all locks and records are among the due ones */
    uint64_t list_hash;
    struct items due; /* slot (2), database (1), key */
    uint32_t shared;  /* rows that have been sent for the whole transfer */

    /* The attempt that is being read, and the place of its first pass. */
    uint64_t attempt;
    uint32_t slot, db;
    uint64_t hash;
    uint64_t pass_due;                      /* so many due keys are still sent in that pass */
    uint64_t pass_bytes, former_pass_bytes; /* that it has sent, and that it had when it was last repeated */

    struct buffer frames; /* from `sent` on they are in no piece yet */
    size_t sent;
    /* A row that is being sent, and the beginning of its last frame. */
    struct items row;
    struct kv_record_position at;
    struct buffer head;
    struct patches patches;
};

void outflow_end(struct kv *kv)
{
    struct outflow *flow = kv->outflow;
    if (flow == NULL)
        return;
    struct item_usage usage = kv->pool.usage;
    items_clear(&flow->due);
    items_clear(&flow->row);
    kv->pool.usage = usage;
    patches_forget(kv, &flow->patches);
    buffer_free(&flow->frames);
    buffer_free(&flow->head);
    heap_free(kv->heap, flow);
    kv->outflow = NULL;
}

void outflow_make_room(struct kv *kv)
{
    if (kv->outflow != NULL && kv->outflow->row.root != NULL)
        outflow_end(kv);
    if (kv->outflow != NULL)
        patches_forget(kv, &kv->outflow->patches);
}

/* ---- due keys ---- */

static struct item_key due_key(uint32_t slot, uint32_t db, struct span key)
{
    struct item_key name = {.tail = key};
    item_key_add(&name, slot, 2);
    item_key_add(&name, db, 1);
    return name;
}

static void add_due(struct kv *kv, uint32_t slot, uint32_t db, struct span key)
{
    struct outflow *flow = kv->outflow;
    struct item_usage usage = kv->pool.usage;
    struct item_key name = due_key(slot, db, key);
    uint64_t rank;
    flow->has_failed |= !heap_has_room(kv->heap, 2 * (key.size + KV_ROOM_MIN));
    if (!flow->has_failed && !items_search(&flow->due, &name, &rank, NULL))
        items_insert(&flow->due, rank, &name, (struct span){0});
    kv->pool.usage = usage;
}

static uint64_t due_rank(const struct outflow *flow, uint32_t slot)
{
    struct item_key name = due_key(slot, 0, (struct span){0});
    uint64_t rank;
    (void)items_search(&flow->due, &name, &rank, NULL);
    return rank;
}

static uint64_t due_count(const struct outflow *flow, uint32_t first_slot, uint32_t end_slot)
{
    return due_rank(flow, end_slot) - due_rank(flow, first_slot);
}

static void note_own(struct kv *kv, struct span name, const struct entry *entry)
{
    const struct kv_transfer *transfer = &kv->shard.transfer;
    struct item_usage usage = kv->pool.usage;
    struct own_route route;
    if (own_route_of(kv, name, entry, &route) &&
        (route.slot == SLOT_COUNT || (route.slot >= transfer->first_slot && route.slot < transfer->end_slot &&
                                      kv_shard_has(&kv->shard, route.key, route.slot) &&
                                      (transfer->prefix.size == 0 || key_prefix_claims(&transfer->prefix, route.key)))))
        add_due(kv, route.slot, KV_OWN, name);
    kv->pool.usage = usage;
}

void outflow_note(struct kv *kv, const struct spot *spot)
{
    const struct kv_transfer *transfer = &kv->shard.transfer;
    const struct outflow *flow = kv->outflow;
    if (spot->db == KV_OWN) {
        if (spot->block == NULL || entry_deadline_ms(spot->block) > kv->now_ms) /* else the receiver's copy expires too
                                                                                 */
            note_own(kv, spot->key, spot->block);
        return;
    }
    bool is_read = flow->attempt == transfer->attempt &&
                   (transfer->phase == SLICE_COPYING || transfer->phase == SLICE_CLOSED);
    if (!is_read || rule_is_off(kv->spec, TRANSFER_CHANGES_LOST))
        return;
    uint32_t slot = slot_of_key(spot->key);
    bool is_ahead = slot != flow->slot     ? slot > flow->slot
                    : spot->db != flow->db ? spot->db > flow->db
                                           : spot->hash > flow->hash;
    if (!is_ahead && transfer_slice_has(transfer, spot->key, slot))
        add_due(kv, slot, spot->db, spot->key);
}

/* ---- preparing ---- */

enum outflow_result outflow_prepare(struct kv *kv)
{
    if (kv->outflow != NULL && kv->outflow->number != kv->shard.transfer.number)
        outflow_end(kv);
    if (kv->outflow == NULL) {
        if ((kv->outflow = heap_alloc(kv->heap, sizeof *kv->outflow)) == NULL)
            return OUTFLOW_FAILED;
        *kv->outflow = (struct outflow){.number = kv->shard.transfer.number,
                                        .due.pool = &kv->pool,
                                        .row.pool = &kv->pool,
                                        .patches = {.bases.pool = &kv->pool, .old.pool = &kv->pool},
                                        .frames.heap = kv->heap,
                                        .head.heap = kv->heap};
    }
    if (!kv_slots_build_some(kv))
        return OUTFLOW_BUSY;
    struct outflow *flow = kv->outflow;
    const struct table *table = kv->databases[KV_OWN]->table;
    struct table_cursor cursor;
    kv_table_seek(table, flow->list_hash, &cursor);
    for (uint32_t seen = 0; !flow->is_listed && seen < STEP_KEYS; seen++) {
        const struct entry *entry = kv_table_next(table, &cursor);
        flow->is_listed = entry == NULL;
        if (entry != NULL) {
            flow->list_hash = kv_table_hash(table, entry_key(entry));
            note_own(kv, entry_key(entry), entry);
        }
    }
    return flow->has_failed ? OUTFLOW_FAILED : flow->is_listed ? OUTFLOW_DONE : OUTFLOW_BUSY;
}

/* For the keys of a prefix this is too much, but it is what the first pass must look at. */
static uint64_t bytes_of(const struct kv *kv, uint32_t first_slot, uint32_t end_slot)
{
    uint64_t bytes = OWN_ENTRY_BYTES * due_count(kv->outflow, first_slot, end_slot);
    for (uint32_t db = 0; db < KV_DATABASES; db++)
        bytes += kv->databases[db]->table->count > 0 ? kv_slots_count(kv, db, first_slot, end_slot).bytes : 0;
    return bytes;
}

static void measure(const struct kv *kv, uint32_t slots, struct transfer_words *out)
{
    const struct kv_transfer *transfer = &kv->shard.transfer;
    out->first_slot = transfer->downward ? transfer->end_slot - slots : transfer->first_slot;
    out->end_slot = out->first_slot + slots;
    out->bytes = bytes_of(kv, (uint32_t)out->first_slot, (uint32_t)out->end_slot);
}

void outflow_choose(const struct kv *kv, uint64_t bytes, struct transfer_words *out)
{
    const struct kv_transfer *transfer = &kv->shard.transfer;
    uint32_t least = 1, most = transfer->end_slot - transfer->first_slot;
    while (least < most) {
        uint32_t middle = most - (most - least) / 2;
        measure(kv, middle, out);
        if (out->bytes <= bytes)
            least = middle;
        else
            most = middle - 1;
    }
    measure(kv, least, out);
    if (transfer->prefix.size > 0 && kv->shard.prefix.size == 0 && out->bytes > bytes)
        out->bytes = bytes; /* a large slot has a hash tag, so its keys stay */
}

uint64_t outflow_held_bytes(const struct kv *kv)
{
    uint64_t bytes = 0;
    for (uint32_t db = 0; db < KV_DATABASES; db++) {
        const struct database *database = kv->databases[db];
        if (database->saved != NULL && database->table->count > 0)
            bytes += database->saved->table->count * (database->bytes / database->table->count);
    }
    return bytes;
}

uint64_t outflow_client_commands(const struct kv *kv)
{
    return 1 + kv->figures.changes + kv->figures.hits + kv->figures.misses;
}

void outflow_begin_slice(struct kv *kv)
{
    const struct kv_transfer *transfer = &kv->shard.transfer;
    struct outflow *flow = kv->outflow;
    if (flow == NULL)
        return;
    flow->attempt = transfer->attempt;
    flow->slot = transfer->slice_first;
    flow->db = 0;
    flow->hash = 0;
    flow->pass_due = flow->former_pass_bytes = UINT64_MAX;
    flow->pass_bytes = 0;
    patches_forget(kv, &flow->patches);
}

void outflow_skip_keys(struct kv *kv)
{
    if (kv->outflow == NULL)
        return;
    kv->outflow->slot = kv->shard.transfer.slice_end;
    kv->outflow->pass_due = 0;
}

/* ---- frames ---- */

static void put(struct outflow *flow, struct buffer *out, const void *bytes, size_t size)
{
    flow->has_failed |= !buffer_append(out, bytes, size);
}

/* Returns the place for end_frame. */
static size_t begin_frame(struct outflow *flow, struct span head)
{
    size_t place = flow->frames.size;
    flow->has_failed |= !command_argument(&flow->frames, head);
    return place;
}

static void end_frame(struct outflow *flow, size_t place)
{
    if (!flow->has_failed)
        frame_end(&flow->frames, place);
}

/* Writes a frame with the row's next items, and lets go of the row after the last. */
static void write_row(struct kv *kv, size_t size)
{
    struct outflow *flow = kv->outflow;
    struct items_cursor cursor = items_from(&flow->row, flow->at.rank);
    size_t bytes = 0;
    for (struct item item; bytes < size && items_next(&cursor, &item);)
        bytes += RECORD_ITEM_HEAD_SIZE + item.key.size + item.value.size;
    bool is_last = cursor.rank == items_count(&flow->row);
    const struct span head = is_last ? buffer_span(&flow->head)
                                     : span_of(&(uint8_t){upgrade_frame(kv, FRAME_ITEMS)}, 1);
    size_t place = begin_frame(flow, head);
    flow->has_failed |= !kv_record_write_piece(&(struct kv_record_value){.row = flow->row}, frame_form(head.data[0]),
                                               &flow->at, cursor.rank, bytes, &flow->frames);
    end_frame(flow, place);
    if (is_last)
        items_clear(&flow->row);
}

/* The row's record follows when all its changes have been written. */
static void write_changes(struct kv *kv, size_t size, uint32_t *left)
{
    struct outflow *flow = kv->outflow;
    flow->has_failed |= patch_go_on(kv, &flow->patches, &flow->row, size, left, &flow->frames) == PATCH_FAILED;
}

/* Of a row it only takes a copy, for write_row and write_changes. */
static void write_entry(struct kv *kv, uint32_t db, const struct entry *entry, size_t size)
{
    struct outflow *flow = kv->outflow;
    enum patch_result patch = db != KV_OWN
                                  ? patch_begin(kv, &flow->patches, db, entry_key(entry), entry, size, &flow->frames)
                                  : PATCH_NONE;
    flow->has_failed |= patch == PATCH_FAILED;
    if (patch == PATCH_WRITTEN || patch == PATCH_FAILED)
        return;
    bool is_lock = db == KV_OWN && kv_lock_name_in(entry_key(entry), &(struct span){0});
    uint8_t head[9] = {upgrade_frame(kv, is_lock ? FRAME_LOCK : FRAME_ENTRY)};
    store_u64(head + 1, is_lock ? (uint64_t)kv->now_ns : db);
    const struct span words = span_of(head, is_lock ? 9 : 2);
    const struct kv_record record = kv_record_of(kv, entry, frame_form(head[0]));
    if (entry->type == TYPE_STRING) {
        size_t place = begin_frame(flow, words);
        flow->has_failed |= !kv_record_write(&record, &flow->frames);
        end_frame(flow, place);
        return;
    }
    invariant(flow->row.root == NULL, "KV-TRANSFER one row is sent at a time");
    buffer_clear(&flow->head);
    put(flow, &flow->head, words.data, words.size);
    flow->has_failed |= !kv_record_write(&record, &flow->head);
    if (!flow->has_failed)
        flow->row = items_copy(&record.value.row);
    flow->at = (struct kv_record_position){.rank = patch == PATCH_BEGUN ? items_count(&flow->row) : 0};
}

static void write_key(struct kv *kv, uint32_t db, struct span key, size_t size)
{
    const struct entry *entry = kv_store_find(kv, db, key).block;
    if (entry != NULL) {
        write_entry(kv, db, entry, size);
        return;
    }
    (void)patch_begin(kv, &kv->outflow->patches, db, key, NULL, size, NULL);
    size_t place = begin_frame(kv->outflow, span_of((uint8_t[]){FRAME_GONE, (uint8_t)db}, 2));
    put(kv->outflow, &kv->outflow->frames, key.data, key.size);
    end_frame(kv->outflow, place);
}

/* ---- what comes next. Each of these returns false if it has nothing left. ---- */

static bool write_shared(struct kv *kv)
{
    static const char *const rows[] = {TRANSFER_SCRIPT_ROWS, TRANSFER_FOUNDING_ROWS};
    struct outflow *flow = kv->outflow;
    const uint32_t count = sizeof rows / sizeof *rows;
    if (flow->shared > count)
        return false;
    const struct entry *entry = flow->shared < count ? kv_store_find(kv, KV_OWN, span_string(rows[flow->shared])).entry
                                                     : NULL;
    if (entry != NULL)
        write_entry(kv, KV_OWN, entry, 0);
    if (flow->shared++ == count)
        (void)begin_frame(flow, span_of(&(uint8_t){FRAME_FOUNDED}, 1));
    return true;
}

/* It stops only between keys of different hashes. */
static bool write_stored(struct kv *kv, size_t size, uint32_t *left)
{
    const struct kv_transfer *transfer = &kv->shard.transfer;
    struct outflow *flow = kv->outflow;
    if (flow->slot >= transfer->slice_end)
        return false;
    const struct table *table = kv->databases[flow->db]->table;
    const struct entry *entry = NULL, *last = NULL;
    struct slot_cursor cursor;
    if (table->count > 0)
        kv_slots_seek(kv, flow->db, flow->slot, flow->hash, &cursor);
    for (; table->count > 0 && (entry = kv_slots_next(&cursor)) != NULL; last = entry) {
        if (last != NULL && (flow->row.root != NULL || flow->frames.size >= size || *left == 0)) {
            flow->hash = kv_table_hash(table, entry_key(entry));
            if (flow->hash != kv_table_hash(table, entry_key(last)))
                return true;
            add_due(kv, flow->slot, flow->db, entry_key(entry));
        } else if (transfer_slice_has(transfer, entry_key(entry), flow->slot)) {
            write_entry(kv, flow->db, entry, size);
            if (flow->row.root != NULL && flow->patches.old.root == NULL)
                write_row(kv, size);
        }
        *left -= *left > 0;
    }
    flow->hash = 0;
    flow->db = (flow->db + 1) % KV_DATABASES;
    flow->slot += flow->db == 0;
    return true;
}

/* A key that keeps changing must not keep the first pass from ending, so that sends only as many as it has found. */
static bool write_due(struct kv *kv, size_t size, bool first_pass, uint32_t *left)
{
    const struct kv_transfer *transfer = &kv->shard.transfer;
    struct outflow *flow = kv->outflow;
    uint64_t of_slice = due_count(flow, transfer->slice_first, transfer->slice_end);
    uint64_t of_all = due_count(flow, SLOT_COUNT, SLOT_COUNT + 1);
    if (flow->pass_due == 0 && items_count(&flow->patches.bases) > 0 && flow->pass_bytes > size &&
        flow->pass_bytes < flow->former_pass_bytes / 4 * 3) {
        flow->former_pass_bytes = flow->pass_bytes;
        flow->pass_bytes = 0;
        flow->pass_due = UINT64_MAX;
    }
    if (flow->pass_due == UINT64_MAX)
        flow->pass_due = of_slice + of_all;
    if (of_slice + of_all == 0 || (first_pass && flow->pass_due == 0))
        return false;
    uint64_t rank = due_rank(flow, of_all > 0 ? SLOT_COUNT : transfer->slice_first);
    struct span name = items_at(&flow->due, rank).key;
    write_key(kv, name.data[2], kv_key_name(name, DUE_HEAD_SIZE), size);
    items_erase(&flow->due, rank, 1);
    flow->pass_due -= flow->pass_due > 0;
    --*left;
    return true;
}

static enum outflow_result fill(struct kv *kv, size_t size, bool first_pass)
{
    struct outflow *flow = kv->outflow;
    for (uint32_t left = STEP_KEYS; flow->frames.size < size && !flow->has_failed;) {
        flow->has_failed = !heap_has_room(kv->heap, KV_ROOM_MIN);
        if (flow->has_failed || left == 0)
            return OUTFLOW_BUSY;
        if (flow->patches.old.root != NULL)
            write_changes(kv, size, &left);
        else if (flow->row.root != NULL)
            write_row(kv, size);
        else if (!write_shared(kv) && !write_stored(kv, size, &left) && !write_due(kv, size, first_pass, &left))
            return OUTFLOW_DONE;
    }
    return OUTFLOW_BUSY;
}

enum outflow_result outflow_read(struct kv *kv, size_t size, bool first_pass, struct span *out)
{
    enum { FILL_PARTS = 3 }; /* so that the last frame, which may be as large again, seldom needs a second piece */
    struct outflow *flow = kv->outflow;
    enum outflow_result result = OUTFLOW_BUSY;
    if (flow == NULL || flow->attempt != kv->shard.transfer.attempt)
        return OUTFLOW_FAILED;
    if (flow->sent == flow->frames.size) {
        struct item_usage usage = kv->pool.usage;
        if (flow->frames.capacity > 2 * size)
            buffer_free(&flow->frames);
        buffer_clear(&flow->frames);
        flow->sent = 0;
        result = fill(kv, size < FILL_PARTS ? 1 : size / FILL_PARTS, first_pass);
        kv->pool.usage = usage;
        flow->pass_bytes += flow->frames.size;
    }
    if (result == OUTFLOW_DONE && !first_pass)
        patches_forget(kv, &flow->patches);
    size_t left = flow->frames.size - flow->sent;
    if (flow->has_failed || left == 0)
        return flow->has_failed ? OUTFLOW_FAILED : result;
    *out = span_of(flow->frames.data + flow->sent, left < size ? left : size);
    flow->sent += out->size;
    return left > size ? OUTFLOW_FRAGMENT : OUTFLOW_PIECE;
}
