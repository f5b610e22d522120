/* Taking changes back. Before the store changes something it notes a step here; undoing does the opposite of each, last
 * first, through the store again. A row is kept by sharing it, and of a string that is patched only the bytes that
 * change: so a step costs what the change does. */
#include "base/panic.h"
#include "service/kv/store/kv_store_inside.h"

enum step_kind { WAS_ABSENT, WAS_WHOLE, WAS_TAKEN, WAS_PATCHED, WAS_DATABASE };

struct undo_step {
    struct undo_step *before;
    enum step_kind kind;
    uint32_t db;
    struct database *database; /* that had this number then */
    struct entry *old;         /* the key, with its value or the bytes under the patch */
    int64_t deadline_ms;
    uint64_t value_size, offset; /* of what is patched */
};

enum { STEP_CHARGE = 128, PATH_CHARGE = 4096 /* for the blocks that a change of a shared row copies */ };

/* Takes over `old`, whose value has `size` bytes. */
static struct undo_step *step_add_block(struct kv *kv, enum step_kind kind, const struct spot *spot, struct entry *old,
                                        size_t size)
{
    invariant(kv->undo.running, "KV-UNDO steps are noted between begin and end");
    struct undo_step *step = heap_alloc(kv->heap, sizeof *step);
    invariant(step != NULL, "KV-UNDO the heap has the room that the limit of the data leaves");
    *step = (struct undo_step){.before = kv->undo.last,
                               .kind = kind,
                               .db = spot->db,
                               .database = kv->databases[spot->db],
                               .old = old,
                               .deadline_ms = spot->block == NULL ? KV_NEVER : entry_deadline_ms(spot->block)};
    step->database->users++;
    kv->undo.last = step;
    kv->undo.bytes += STEP_CHARGE + spot->key.size + size;
    kv_work(kv, size / KV_BYTES_A_STEP);
    return step;
}

static struct undo_step *step_add(struct kv *kv, enum step_kind kind, const struct spot *spot, struct span bytes)
{
    struct entry *old = kv_store_block(kv, spot->key.size, bytes.size, KV_NEVER);
    invariant(old != NULL, "KV-UNDO the heap has the room that the limit of the data leaves");
    if (spot->key.size > 0)
        memcpy(old->bytes + entry_key_offset(old), spot->key.data, spot->key.size);
    if (bytes.size > 0)
        memcpy(entry_value_bytes(old), bytes.data, bytes.size);
    return step_add_block(kv, kind, spot, old, bytes.size);
}

/* It counts like a copy, since a member whose checkpoint wants the block makes one. */
void kv_undo_take(struct kv *kv, const struct spot *spot)
{
    step_add_block(kv, WAS_TAKEN, spot, spot->block, entry_value_size(spot->block));
}

void kv_undo_note(struct kv *kv, const struct spot *spot)
{
    if (spot->block != NULL && spot->block->noted)
        return;
    if (spot->block == NULL) {
        step_add(kv, WAS_ABSENT, spot, (struct span){0});
        return;
    }
    if (entry_is_stub(spot->block)) {
        struct entry *stub = kv_store_stub(kv, spot->key, entry_cold_value(spot->block), KV_NEVER);
        invariant(stub != NULL, "KV-UNDO the heap has the room that the limit of the data leaves");
        step_add_block(kv, WAS_WHOLE, spot, stub, entry_value_size(stub));
        return;
    }
    struct entry *old = step_add(kv, WAS_WHOLE, spot, entry_value(spot->block))->old;
    old->type = spot->block->type;
    old->encoding = spot->block->encoding;
    struct items row = entry_items(kv, spot->block);
    if (old->type == TYPE_STRING)
        return;
    entry_set_root(old, items_copy(&row).root);
    kv->undo.row_bytes += items_bytes(&row);
    kv->pool.usage.made += items_bytes(&row) < PATH_CHARGE ? items_bytes(&row) : PATH_CHARGE;
}

void kv_undo_note_patch(struct kv *kv, const struct spot *spot, uint64_t offset, uint64_t size)
{
    if (spot->entry->noted)
        return;
    size_t value_size = entry_value_size(spot->entry);
    offset = offset < value_size ? offset : value_size;
    size = size < value_size - offset ? size : value_size - offset;
    if (size == value_size) { /* costs the same, and spares all later steps */
        kv_undo_note(kv, spot);
        spot->entry->noted = true;
        return;
    }
    struct span bytes = size > 0 ? span_of(entry_string(kv, spot->entry).data + offset, size) : (struct span){0};
    struct undo_step *step = step_add(kv, WAS_PATCHED, spot, bytes);
    step->value_size = value_size;
    step->offset = offset;
}

void kv_undo_note_database(struct kv *kv, uint32_t db)
{
    enum { EMPTY_DATABASE_CHARGE = 5 << 10 };
    step_add(kv, WAS_DATABASE, &(struct spot){.db = db}, (struct span){0});
    kv->undo.bytes += EMPTY_DATABASE_CHARGE;
    kv->undo.row_bytes += kv->databases[db]->bytes;
}

/* The next change of that step's key makes a step again. */
static void forget_noted(const struct undo_step *step)
{
    const struct table *table = step->database->table;
    struct span key = entry_key(step->old);
    struct entry *entry = kv_table_find(table, kv_table_hash(table, key), key);
    if (entry != NULL)
        entry->noted = false;
}

void kv_store_undo_begin(struct kv *kv)
{
    enum { STEPS_A_KEY = 8 };
    struct kv_undo *undo = &kv->undo;
    invariant(undo->depth < UNDO_DEPTH_MAX, "KV-UNDO at most one inside another");
    for (const struct undo_step *step = undo->last; step != NULL; step = step->before) {
        forget_noted(step);
        kv_work(kv, STEPS_A_KEY);
    }
    undo->marks[undo->depth++] = undo->last;
    undo->running = true;
}

static const char *unpatch(struct kv *kv, struct spot *spot, const struct undo_step *step)
{
    struct span bytes = entry_value(step->old);
    const char *error = kv_store_set_deadline(kv, spot, step->deadline_ms, UINT64_MAX);
    if (error == NULL)
        error = kv_store_resize(kv, spot, step->value_size, step->offset, bytes.size, UINT64_MAX);
    if (error == NULL)
        memcpy(entry_value_bytes(spot->entry) + step->offset, bytes.data, bytes.size);
    return error;
}

static void take_back(struct kv *kv, const struct undo_step *step, store_finder *find)
{
    if (step->kind == WAS_DATABASE) {
        step->database->users++;
        kv_database_replace(kv, step->db, step->database);
        return;
    }
    struct spot spot = find(kv, step->db, entry_key(step->old));
    const char *error = step->kind == WAS_ABSENT  ? kv_store_drop(kv, &spot)
                        : step->kind == WAS_TAKEN ? kv_store_put_back(kv, &spot, step->old, step->deadline_ms)
                        : step->kind == WAS_WHOLE ? kv_store_assign(kv, &spot, step->old, step->deadline_ms, UINT64_MAX)
                                                  : unpatch(kv, &spot, step);
    invariant(error == NULL, "KV-UNDO there is room for what was there");
}

static void step_free(struct kv *kv, struct undo_step *step, bool undone)
{
    forget_noted(step);
    kv_database_release(kv, step->database);
    if (!undone || step->kind != WAS_TAKEN)
        entry_free(&kv->pool, step->old);
    heap_free(kv->heap, step);
}

void kv_store_undo_end(struct kv *kv, bool keep, store_finder *find)
{
    struct kv_undo *undo = &kv->undo;
    invariant(undo->depth > 0, "KV-UNDO each end has its begin");
    const struct undo_step *mark = undo->marks[--undo->depth];
    if (keep && undo->depth > 0)
        return; /* its steps now belong to the outer one */
    bool listens = kv->gone.listens;
    undo->running = kv->gone.listens = false;
    for (struct undo_step *step; (step = undo->last) != mark;) {
        undo->last = step->before;
        if (!keep)
            take_back(kv, step, find);
        step_free(kv, step, !keep);
    }
    kv->gone.listens = listens;
    undo->running = undo->depth > 0;
    if (!undo->running)
        undo->bytes = undo->row_bytes = 0;
}
