/* Databases as wholes. One that is flushed is put aside, and freed piece by piece once nobody uses it. */
#include "service/kv/store/kv_store_inside.h"

struct database *kv_database_create(struct kv *kv)
{
    struct database *database = heap_alloc(kv->heap, sizeof *database);
    struct table *table = database == NULL ? NULL : kv_table_create_vacant(kv->heap, kv->spec->hash_key, kv->vacancy);
    if (table == NULL) {
        heap_free(kv->heap, database);
        return NULL;
    }
    table->pool = &kv->pool;
    *database = (struct database){.table = table, .users = 1};
    database->due = database->queues = database->base_rows = database->uses = (struct items){.pool = &kv->pool};
    kv_deadlines_init(&database->deadlines, kv->heap);
    return database;
}

void kv_database_release(struct kv *kv, struct database *database)
{
    invariant(database == NULL || database->users > 0, "KV-STORE a database is released once by each user");
    if (database == NULL || --database->users > 0)
        return;
    items_clear(&database->due);
    items_clear(&database->queues);
    items_clear(&database->base_rows);
    changes_end(&database->changes, kv->heap);
    database->next = kv->garbage;
    kv->garbage = database;
    kv->pool.discarded++;
}

void kv_database_replace(struct kv *kv, uint32_t db, struct database *database)
{
    invariant(database->users > 0, "KV-STORE garbage does not come back");
    if (kv->undo.running)
        kv_undo_note_database(kv, db);
    kv_gone_note_database(kv, db);
    kv->bytes += database->bytes - kv->databases[db]->bytes;
    kv->memory.coolable_bytes += database->coolable - kv->databases[db]->coolable;
    kv_database_release(kv, kv->databases[db]);
    kv->databases[db] = database;
    kv->removals.any = kv->index;
    kv->timed |= 1u << db;
    kv->hooks->changed(kv, &(struct spot){.db = db}, STORE_REPLACED);
}

static void report_flushed(struct kv *kv, uint32_t db)
{
    kv_count_change(kv, db);
    kv->hooks->changed(kv, &(struct spot){.db = db}, STORE_FLUSHED);
}

bool kv_database_flush(struct kv *kv, uint32_t db)
{
    if (kv->databases[db]->table->count > 0) {
        struct database *empty = kv_database_create(kv);
        if (empty == NULL)
            return false;
        empty->slots.end = kv->databases[db]->slots.end;
        kv_database_replace(kv, db, empty);
    }
    report_flushed(kv, db);
    return true;
}

void kv_database_swap(struct kv *kv, uint32_t one, uint32_t other)
{
    invariant(one < KV_DATABASES && other < KV_DATABASES, "KV-STORE the service's own database keeps its place");
    struct database *first = kv->databases[one], *second = kv->databases[other];
    first->users++;
    second->users++;
    kv_database_replace(kv, one, second);
    kv_database_replace(kv, other, first);
    kv->swapped[one] = kv->swapped[other] = kv->index;
    report_flushed(kv, one);
    report_flushed(kv, other);
}

static void collect(struct kv *kv, uint64_t bytes)
{
    if (kv->pool.garbage != NULL)
        items_collect(&kv->pool, bytes);
    while (kv->garbage != NULL && bytes > 0) {
        struct database *database = kv->garbage;
        if (!kv_deadlines_free_some(&database->deadlines))
            return;
        if (!slot_index_free_some(&database->slots, kv->heap, &bytes) || !kv_table_free_some(database->table, &bytes))
            continue;
        kv->garbage = database->next;
        heap_free(kv->heap, database);
    }
}

void kv_collect(struct kv *kv, uint64_t bytes)
{
    uint64_t discarded = kv->pool.discarded; /* what they fall into does not count */
    if (kv->garbage != NULL || kv->pool.garbage != NULL)
        collect(kv, bytes);
    kv->pool.discarded = kv->garbage != NULL || kv->pool.garbage != NULL ? discarded : 0;
    kv->figures.freed += discarded - kv->pool.discarded;
}
