/* Checkpoints while deliveries go on: copy on write, by a cursor in hash order.
 *
 * An entry belongs to the checkpoint if its version is not above the index at which it began, so nothing has to be
 * marked. The walk goes through the table in hash order. An update that changes or deletes an entry which belongs and
 * which the walk has not reached puts the old block, or a copy of a small one, into a second table (`saved`); the walk
 * merges the two tables by hash. So an update pays one insertion, no encoding, and the checkpoint's bytes are a
 * function of the state at its beginning alone: members that checkpoint at the same index write the same bytes.
 *
 * Nobody compares the bytes of a base. So there an update writes the old version of a short string at once, out of its
 * turn, and keeps nothing. Under many writes that saves a copy of a large share of the data in fresh memory, whose page
 * faults would stop the loop for milliseconds.
 *
 * The checkpoint holds the databases as they were numbered at its beginning, so a flush or a swap does not concern it.
 * A row is written in pieces too, from a copy, which costs nothing.
 *
 * An increment is the same walk through the marked ranges alone (kv_changes.h). A range that is marked while it runs
 * may be among them, with its entries as they were at the beginning, which does no harm. Of a large value it writes
 * only the blocks that the base lacks (kv_base_rows.h).
 *
 * Old versions stay until the checkpoint ends, at worst as much as the data. A member that has no memory for them gives
 * its checkpoint up (kv_make_room), and its node begins another later. */
#include "base/compare.h"
#include "base/heap_growth.h"
#include "base/panic.h"
#include "service/kv/store/kv_base_rows.h"
#include "service/kv/kv_rules.h"
#include "service/kv/record/kv_places.h"
#include "service/kv/record/kv_record_head.h"
#include "service/kv/transfer/transfer_outflow.h"

enum { WALK_ENTRIES_MAX = 1024, WALK_RANGES_MAX = 256, WALK_BLOCKS_MAX = 1024 }; /* looked at in one call */
enum { STRING_PIECE_BYTES = 64 << 10, PIECE_BYTES_MIN = 256 };
enum { EARLY_ENTRY_BYTES_MAX = 8 << 10, EARLY_BYTES_MAX = 512 << 10 }; /* of one, and of all between two pieces */

static void give_up(struct kv *kv);

void kv_checkpoint_begin(void *self)
{
    struct kv *kv = self;
    invariant(!kv->checkpoint.running, "KV-CHECKPOINT one at a time");
    kv->checkpoint = (struct kv_checkpoint){
        .running = true,
        .typed = kv->typed,
        .has_places = kv->typed && kv->memory.cache.writes_places,
        .early.heap = kv->heap,
        .gone.heap = kv->heap,
        .index = kv->index,
        .now_ns = kv->now_ns,
        .busy_until_ns = kv->meter.busy_until_ns,
        .changes = kv->figures.changes,
        .part_count = kv->typed ? KV_ALL_DATABASES : 1,
    };
    for (uint32_t db = 0; db < kv->checkpoint.part_count; db++) {
        struct database *database = kv->checkpoint.parts[db].database = kv->databases[db];
        kv->checkpoint.parts[db].count = database->table->count;
        kv->checkpoint.parts[db].swapped = kv->swapped[db];
        database->users++;
        database->wanted = true;
        database->position = 0;
    }
    if (kv->gone.is_used && !kv_gone_save(kv, &kv->checkpoint.gone))
        give_up(kv);
}

bool kv_checkpoint_begin_base(void *self)
{
    struct kv *kv = self;
    kv_checkpoint_begin(kv);
    kv->checkpoint.is_base = true;
    for (uint32_t db = 0; db < KV_ALL_DATABASES; db++) {
        struct database *database = kv->databases[db];
        uint64_t count = database->table->count;
        changes_end(&database->changes, kv->heap);
        items_clear(&database->base_rows);
        if (!kv->typed || count == 0 || !changes_begin(&database->changes, kv->heap, changes_bits_for(count)))
            continue;
        database->changes.index = kv->index;
        database->changes.kept_bytes = database->bytes;
        database->changes.place = db;
    }
    return kv->typed;
}

void kv_checkpoint_begin_increment(void *self)
{
    struct kv *kv = self;
    invariant(kv->typed, "KV-CHECKPOINT an increment has a base");
    kv_checkpoint_begin(kv);
    kv->checkpoint.is_increment = true;
}

uint64_t kv_unchanged_bytes(const void *self)
{
    const struct kv *kv = self;
    uint64_t bytes = 0;
    for (uint32_t db = 0; db < KV_ALL_DATABASES; db++) {
        struct base_rows_bytes large = base_rows_measure(kv, db);
        bytes += changes_unchanged_bytes(&kv->databases[db]->changes, large.untouched) + large.untouched + large.left;
    }
    return bytes;
}

static uint32_t use_at_beginning(const struct database *database, const struct entry *entry)
{
    uint64_t rank;
    struct item old;
    const struct items uses = {.root = database->uses.root}; /* no pool, so no command pays for the search */
    bool changed = uses.root != NULL && items_search(&uses, &(struct item_key){.tail = entry_key(entry)}, &rank, &old);
    return changed ? load_u32(old.value.data) : entry->use;
}

/* These return false when `out` is full, and are called again. */

static bool write_header(struct kv_checkpoint *checkpoint, struct buffer *out)
{
    uint8_t *at = buffer_grow(out, CHECKPOINT_HEADER_SIZE);
    if (at == NULL)
        return false;
    store_u32(at, CHECKPOINT_MAGIC);
    uint32_t format = checkpoint->is_increment ? CHECKPOINT_FORMAT_INCREMENT
                      : checkpoint->typed      ? CHECKPOINT_FORMAT_TYPES
                                               : CHECKPOINT_FORMAT_STRINGS;
    store_u32(at + 4, format | (checkpoint->gone.size > 0 ? CHECKPOINT_HAS_GONE : 0));
    checkpoint->value.bytes = buffer_span(&checkpoint->gone);
    store_u64(at + 8, checkpoint->index);
    store_u64(at + 16, (uint64_t)checkpoint->now_ns);
    store_u64(at + 24, checkpoint->typed ? checkpoint->part_count : checkpoint->parts[0].count);
    store_u64(at + 32, (uint64_t)checkpoint->busy_until_ns);
    return true;
}

static bool write_database(const struct kv_checkpoint *checkpoint, struct buffer *out)
{
    const struct changes *changes = &checkpoint->parts[checkpoint->part].database->changes;
    uint8_t head[CHECKPOINT_CHANGES_SIZE];
    store_u64(head, checkpoint->parts[checkpoint->part].count);
    store_u64(head + 8, checkpoint->parts[checkpoint->part].swapped);
    store_u32(head + 16, changes->place);
    store_u32(head + 20, changes->pages != NULL ? changes->bits : 0);
    return !checkpoint->typed ||
           buffer_append(out, head, checkpoint->is_increment ? CHECKPOINT_CHANGES_SIZE : CHECKPOINT_DATABASE_SIZE);
}

static void begin_row(struct kv *kv, struct database *database, struct span key, struct items row)
{
    struct kv_checkpoint *checkpoint = &kv->checkpoint;
    checkpoint->value.row = items_copy(&row);
    checkpoint->block_end = checkpoint->at.rank;
    checkpoint->labels_end = 0;
    checkpoint->in_base = (struct base_row){0};
    if (database->changes.pages == NULL || !items_is_tree(&row))
        return;
    if (checkpoint->is_base)
        checkpoint->in_base = base_rows_add(kv, database, key, &row);
    else if (checkpoint->is_increment)
        checkpoint->in_base = base_rows_find(database, key);
}

/* A short row is written at once, which saves its copy. */
static void write_or_begin_row(struct kv *kv, struct database *database, const struct entry *entry, struct buffer *out)
{
    const struct kv_record_value value = {.row = entry_items_view(kv, entry)};
    if (!items_is_tree(&value.row) && !(kv->checkpoint.has_places && items_residence_at(&value.row, 0).value != NULL) &&
        kv_record_write_piece(&value, RECORD_FORM, &kv->checkpoint.at, UINT64_MAX, STRING_PIECE_BYTES, out))
        kv->checkpoint.at.rank = 0;
    else
        begin_row(kv, database, entry_key(entry), entry_items(kv, entry));
}

static bool write_entry(struct kv *kv, struct database *database, const struct entry *entry, struct buffer *out)
{
    struct kv_checkpoint *checkpoint = &kv->checkpoint;
    const uint32_t use = use_at_beginning(database, entry);
    if (checkpoint->is_increment && !buffer_append(out, &(uint8_t){CHANGES_ENTRY}, 1))
        return false;
    if (checkpoint->has_places && entry_is_stub(entry))
        return kv_place_write_string(kv, entry, use, out);
    struct kv_record record = kv_record_of(kv, entry, checkpoint->typed ? RECORD_FORM : RECORD_FORM_OF_STRINGS);
    const bool in_pieces = record.value.bytes.size > STRING_PIECE_BYTES;
    record.use = use;
    record.value.bytes.size = in_pieces ? 0 : record.value.bytes.size;
    if (!kv_record_write(&record, out)) {
        out->size -= checkpoint->is_increment;
        return false;
    }
    if (in_pieces) {
        checkpoint->held = entry_cold_value(entry);
        checkpoint->value.bytes = checkpoint->held != NULL ? cold_hold(&kv->cold, checkpoint->held)
                                                           : entry_string(kv, entry);
    }
    if (entry->type != TYPE_STRING)
        write_or_begin_row(kv, database, entry, out);
    return true;
}

/* An entry at the position may have been written already. */
bool kv_checkpoint_write_early(struct kv *kv, const struct spot *spot)
{
    struct kv_checkpoint *checkpoint = &kv->checkpoint;
    struct database *database = kv->databases[spot->db];
    struct buffer *early = &checkpoint->early;
    if (!checkpoint->is_base || database != checkpoint->parts[checkpoint->part].database ||
        spot->hash == database->position || spot->block->type != TYPE_STRING || entry_is_stub(spot->block))
        return false;
    size_t size = kv_record_head_size(RECORD_FORM) + spot->key.size + entry_value_size(spot->block);
    size_t all = early->size + size;
    bool fits = all <= early->capacity || (all <= EARLY_BYTES_MAX && heap_has_room(kv->heap, 4 * all));
    return size <= EARLY_ENTRY_BYTES_MAX && fits && write_entry(kv, database, spot->block, early);
}

static bool write_early_entries(struct kv_checkpoint *checkpoint, struct buffer *out)
{
    if (checkpoint->early.size > 0 && !buffer_append(out, checkpoint->early.data, checkpoint->early.size))
        return false;
    buffer_clear(&checkpoint->early);
    return true;
}

/* Refers to the base for the next block, which it has, and for those that follow it there too. */
static bool write_run(struct kv *kv, struct items_block block, struct buffer *out)
{
    struct kv_checkpoint *checkpoint = &kv->checkpoint;
    uint8_t *at = buffer_grow(out, CHECKPOINT_RUN_SIZE);
    if (at == NULL)
        return false;
    while (--checkpoint->blocks_left > 0 && checkpoint->at.rank + block.count < items_count(&checkpoint->value.row)) {
        struct items_block next = items_block_at(&checkpoint->value.row, checkpoint->at.rank + block.count);
        if (next.label != block.label + block.count || !base_row_has(checkpoint->in_base, next))
            break;
        block.count += next.count;
    }
    store_u32(at, CHECKPOINT_RUN);
    store_u32(at + 4, (uint32_t)block.count);
    store_u64(at + 8, rule_is_off(kv->spec, SAFEGUARD_RUNS_LABELLED) ? checkpoint->at.rank
                                                                     : block.label - checkpoint->in_base.first);
    checkpoint->at.rank += block.count;
    checkpoint->block_end = checkpoint->at.rank;
    checkpoint->labels_end = block.label + block.count;
    return true;
}

/* A block that goes cold after it has been begun is read back. */
static bool begin_block_with_place(struct kv *kv, struct buffer *out)
{
    struct kv_checkpoint *checkpoint = &kv->checkpoint;
    const uint64_t end = items_residence_at(&checkpoint->value.row, checkpoint->at.rank).end;
    struct items_stub stub;
    if (items_stub_at(&checkpoint->value.row, checkpoint->at.rank, &stub) && stub.rank == checkpoint->at.rank &&
        checkpoint->at.offset == 0) {
        if (!kv_place_write_block(kv, &stub, out))
            return false;
        checkpoint->at.rank = end;
    }
    checkpoint->block_end = end;
    return true;
}

/* Decides how the items from the rank on are written. A row that has neither labels nor places counts as one block. */
static bool begin_block(struct kv *kv, struct buffer *out)
{
    struct kv_checkpoint *checkpoint = &kv->checkpoint;
    if (checkpoint->has_places)
        return begin_block_with_place(kv, out);
    if (checkpoint->in_base.count == 0) {
        checkpoint->block_end = items_count(&checkpoint->value.row);
        return true;
    }
    struct items_block block = items_block_at(&checkpoint->value.row, checkpoint->at.rank);
    if (checkpoint->is_base)
        items_label(&checkpoint->value.row, checkpoint->at.rank, checkpoint->in_base.first + checkpoint->at.rank);
    else if (base_row_has(checkpoint->in_base, block) && block.label >= checkpoint->labels_end)
        return checkpoint->blocks_left > 0 && write_run(kv, block, out);
    checkpoint->block_end = checkpoint->at.rank + block.count;
    return true;
}

/* Of the string, or up to the end of the block. */
static bool write_piece(struct kv_checkpoint *checkpoint, struct buffer *out, size_t size_max)
{
    size_t size = (size_t)larger(beyond(size_max, out->size), PIECE_BYTES_MIN);
    return kv_record_write_piece(&checkpoint->value, RECORD_FORM, &checkpoint->at, checkpoint->block_end, size, out) &&
           out->size < size_max;
}

static void end_value(struct kv *kv)
{
    struct kv_checkpoint *checkpoint = &kv->checkpoint;
    items_clear(&checkpoint->value.row);
    if (checkpoint->held != NULL)
        cold_let_go(&kv->cold, checkpoint->held);
    checkpoint->held = NULL;
    checkpoint->value.bytes.size = 0;
    checkpoint->at = (struct kv_record_position){0};
}

/* What is left of the last entry's items, or of its string. */
static bool write_value(struct kv *kv, struct buffer *out, size_t size_max)
{
    struct kv_checkpoint *checkpoint = &kv->checkpoint;
    const uint64_t count = items_count(&checkpoint->value.row);
    if (checkpoint->at.offset < checkpoint->value.bytes.size && !write_piece(checkpoint, out, size_max))
        return false;
    while (checkpoint->at.rank < count)
        if ((checkpoint->at.rank == checkpoint->block_end && !begin_block(kv, out)) ||
            !write_piece(checkpoint, out, size_max))
            return false;
    end_value(kv);
    return true;
}

/* One of the two tables of the walk, with the entry that it has come to. */
struct source {
    const struct table *table; /* NULL: there is none */
    struct table_cursor cursor;
    struct entry *entry; /* NULL: at its end */
    uint64_t hash;
};

static void source_next(struct source *source)
{
    enum { FETCHED_VALUE_BYTES = 160 }; /* that the table's walk fetches by itself */
    source->entry = kv_table_next(source->table, &source->cursor);
    if (source->entry == NULL)
        return;
    if (entry_value_size(source->entry) > FETCHED_VALUE_BYTES) /* then the next ones are likely to be long too */
        kv_table_fetch_value_ahead(source->table, &source->cursor);
    source->hash = kv_table_hash(source->table, entry_key(source->entry));
}

static struct source source_open(const struct table *table, uint64_t position)
{
    struct source source = {.table = table};
    if (table != NULL && table->count > 0) {
        kv_table_seek(table, position, &source.cursor);
        source_next(&source);
    }
    return source;
}

/* True when `a` comes before `b` in the merged order. A key may be in both: the old version and the present one, which
 * does not belong; their order does not matter. */
static bool source_first(const struct source *a, const struct source *b)
{
    if (a->entry == NULL || b->entry == NULL)
        return a->entry != NULL;
    if (a->hash != b->hash)
        return a->hash < b->hash;
    return span_compare(entry_key(a->entry), entry_key(b->entry)) < 0;
}

/* Writes entries from the position on and moves it; true when none is left up to `last_hash`. Those that belong and
 * whose hash is the position are all still there, so the written ones among them are known by their number. */
static bool walk(struct kv *kv, struct database *database, uint64_t last_hash, struct buffer *out, size_t size_max)
{
    struct kv_checkpoint *checkpoint = &kv->checkpoint;
    struct source live = source_open(database->table, database->position);
    struct source saved = source_open(database->saved == NULL ? NULL : database->saved->table, database->position);
    for (uint32_t seen = 0, tied = 0; live.entry != NULL || saved.entry != NULL; seen++) {
        struct source *source = source_first(&live, &saved) ? &live : &saved;
        if (source->hash > last_hash)
            break;
        if (source->hash != database->position) {
            database->position = source->hash;
            checkpoint->tied = tied = 0;
            if (seen > 0 && (seen >= WALK_ENTRIES_MAX || out->size >= size_max))
                return false;
        }
        if (source->entry->version <= checkpoint->index && tied++ >= checkpoint->tied) {
            if (!write_entry(kv, database, source->entry, out))
                return false;
            checkpoint->tied++;
            if ((checkpoint->value.row.root != NULL || checkpoint->value.bytes.size > 0) &&
                !write_value(kv, out, size_max))
                return false;
        }
        source_next(source);
    }
    return true;
}

static bool begin_range(struct kv *kv, struct database *database, uint64_t range, struct buffer *out)
{
    uint8_t record[1 + CHECKPOINT_RANGE_SIZE] = {CHANGES_RANGE};
    store_u32(record + 1, (uint32_t)range);
    if (!buffer_append(out, record, sizeof record))
        return false;
    database->position = changes_first_hash(&database->changes, range);
    kv->checkpoint.range_begun = true;
    return true;
}

/* True behind the last marked range. */
static bool walk_ranges(struct kv *kv, struct database *database, struct buffer *out, size_t size_max)
{
    struct kv_checkpoint *checkpoint = &kv->checkpoint;
    const struct changes *changes = &database->changes;
    for (uint32_t seen = 0; seen < WALK_RANGES_MAX && (seen == 0 || out->size < size_max); seen++) {
        uint64_t range = changes_range_of(changes, database->position);
        if (!checkpoint->range_begun && !changes_next(changes, &range))
            return true;
        uint64_t last_hash = changes_last_hash(changes, range);
        if ((!checkpoint->range_begun && !begin_range(kv, database, range, out)) ||
            !walk(kv, database, last_hash, out, size_max))
            return false;
        if (last_hash == UINT64_MAX)
            return true;
        database->position = last_hash + 1;
        checkpoint->tied = 0;
        checkpoint->range_begun = false;
    }
    return false;
}

static bool write_entries(struct kv *kv, struct database *database, struct buffer *out, size_t size_max)
{
    if (!kv->checkpoint.is_increment)
        return walk(kv, database, UINT64_MAX, out, size_max);
    bool ended = database->changes.pages != NULL ? walk_ranges(kv, database, out, size_max)
                                                 : walk(kv, database, UINT64_MAX, out, size_max);
    return ended && buffer_append(out, &(uint8_t){CHANGES_END}, 1);
}

static void part_end(struct kv *kv)
{
    struct kv_checkpoint *checkpoint = &kv->checkpoint;
    struct database *database = checkpoint->parts[checkpoint->part++].database;
    checkpoint->database_begun = checkpoint->range_begun = false;
    checkpoint->tied = 0;
    buffer_free(&checkpoint->early);
    kv_database_release(kv, database->saved);
    items_clear(&database->uses);
    database->saved = NULL;
    database->wanted = false;
    kv_database_release(kv, database);
}

bool kv_checkpoint_next(void *self, struct buffer *out, size_t bytes)
{
    struct kv *kv = self;
    struct kv_checkpoint *checkpoint = &kv->checkpoint;
    invariant(checkpoint->running, "KV-CHECKPOINT next is called between begin and end");
    if (checkpoint->part == checkpoint->part_count)
        return false;
    checkpoint->begun = checkpoint->begun || write_header(checkpoint, out);
    checkpoint->blocks_left = WALK_BLOCKS_MAX;
    size_t size_max = out->size + bytes;
    if (checkpoint->begun && checkpoint->gone.size > 0) {
        if (!write_value(kv, out, size_max))
            return true;
        buffer_free(&checkpoint->gone);
    }
    while (checkpoint->begun && checkpoint->part < checkpoint->part_count) {
        checkpoint->database_begun = checkpoint->database_begun || write_database(checkpoint, out);
        if (!checkpoint->database_begun || !write_value(kv, out, size_max) || !write_early_entries(checkpoint, out) ||
            !write_entries(kv, checkpoint->parts[checkpoint->part].database, out, size_max))
            break;
        part_end(kv);
    }
    return true;
}

static void release_parts(struct kv *kv)
{
    while (kv->checkpoint.part < kv->checkpoint.part_count)
        part_end(kv);
    end_value(kv);
    if (kv->checkpoint.running)
        buffer_free(&kv->checkpoint.gone);
}

static void give_up(struct kv *kv)
{
    release_parts(kv);
    kv->memory.checkpoint_given_up = true;
}

void kv_checkpoint_end(void *self)
{
    struct kv *kv = self;
    if (kv->checkpoint.part == kv->checkpoint.part_count && !kv->memory.checkpoint_given_up)
        kv->figures.changes -= kv->checkpoint.changes;
    release_parts(kv);
    kv->checkpoint = (struct kv_checkpoint){0};
    kv->memory.checkpoint_given_up = false;
}

static bool collect_until_room(struct kv *kv, uint64_t bytes)
{
    while (heap_used(kv->heap) + bytes > kv->memory.heap_max) {
        if (kv->garbage == NULL && kv->pool.garbage == NULL)
            return false;
        kv_collect(kv, STRING_PIECE_BYTES);
    }
    return true;
}

void kv_make_room(struct kv *kv, uint64_t bytes)
{
    if (kv->memory.heap_max == 0 || collect_until_room(kv, bytes))
        return;
    if (kv->checkpoint.part != kv->checkpoint.part_count)
        give_up(kv);
    if (!collect_until_room(kv, bytes))
        outflow_make_room(kv);
    (void)collect_until_room(kv, bytes);
}
