/* Deleting what has expired: keys, and fields of hashes. Both are absent from their deadline on; here they go, a few
 * with each update, in an order that is a function of the state. */
#include "service/kv/call/kv_value.h"
#include "service/kv/kv_reclaim.h"
#include "service/kv/transfer/transfer.h"
#include "service/kv/tx/tx_driven.h"

enum {
    RECLAIM_KEYS = 20, /* of a database, deleted in one delivery */
    RECLAIM_FIELDS = 64,
};

/* A script that a front drives still sees what has expired since it began. */
static bool is_kept(const struct kv *kv, int64_t deadline_ms)
{
    return kv->tx.parts > 0 && deadline_ms > driven_oldest_ms(kv);
}

static int64_t keys_due_ms(const struct kv *kv, uint32_t db)
{
    const struct deadline *first = kv_deadlines_first(&kv->databases[db]->deadlines);
    if (first == NULL || is_kept(kv, first->at_ms))
        return KV_NEVER;
    return db == KV_OWN ? first->at_ms : transfer_reclaim_ms(kv, entry_key(first->entry), first->at_ms);
}

static void reclaim_keys(struct kv *kv, uint32_t db)
{
    for (int i = 0; i < RECLAIM_KEYS && keys_due_ms(kv, db) <= kv->now_ms; i++) {
        const struct deadline *first = kv_deadlines_first(&kv->databases[db]->deadlines);
        struct spot spot = {.key = entry_key(first->entry), .hash = first->hash, .block = first->entry, .db = db};
        if (kv_store_drop(kv, &spot) != NULL)
            return;
    }
}

static int64_t fields_due_ms(const struct kv *kv, uint32_t db)
{
    if (kv->databases[db]->due.root == NULL)
        return KV_NEVER;
    struct span first = items_at(&kv->databases[db]->due, 0).key;
    int64_t due_ms = (int64_t)item_key_number(first, 1, 8);
    return is_kept(kv, due_ms) ? KV_NEVER : transfer_reclaim_ms(kv, kv_key_name(first, SORTED_HEAD_SIZE), due_ms);
}

/* Erases expired fields of a hash while the budget lasts. */
static void reclaim_hash(struct kv *kv, const struct spot *spot, int *budget)
{
    struct kv_value hash = kv_value_at(kv, spot, TYPE_HASH);
    int64_t until_ms = is_kept(kv, kv->now_ms) ? driven_oldest_ms(kv) : kv->now_ms;
    for (int64_t due_ms;
         *budget > 0 && (due_ms = kv_value_first_deadline_ms(&hash.items, hash.type, hash.encoding)) <= until_ms;
         --*budget) {
        kv_gone_note_fields(kv, spot, due_ms);
        struct items *row = kv_value_edit(&hash);
        struct item_key named = kv_named_key(kv, kv_key_name(items_at(row, 0).key, SORTED_HEAD_SIZE));
        uint64_t rank;
        if (items_search(row, &named, &rank, NULL))
            items_erase(row, rank, 1);
        items_erase(row, 0, 1);
    }
    kv_value_done(&hash, "hexpired");
}

static void reclaim_fields(struct kv *kv, uint32_t db)
{
    for (int budget = RECLAIM_FIELDS; budget > 0 && fields_due_ms(kv, db) <= kv->now_ms; budget--) {
        struct items due = items_copy(&kv->databases[db]->due); /* the key is borrowed from it */
        struct spot spot = kv_store_find(kv, db, kv_key_name(items_at(&due, 0).key, SORTED_HEAD_SIZE));
        if (spot.entry != NULL)
            reclaim_hash(kv, &spot, &budget);
        else
            (void)kv_store_drop(kv, &spot);
        items_clear(&due);
    }
}

static uint32_t expiring_databases(const struct kv *kv)
{
    return kv_is_importing(kv) ? 0 : kv->timed;
}

void kv_reclaim(struct kv *kv)
{
    for (uint32_t timed = expiring_databases(kv); timed != 0; timed &= timed - 1) {
        uint32_t db = (uint32_t)__builtin_ctz(timed);
        struct database *database = kv->databases[db];
        reclaim_keys(kv, db);
        reclaim_fields(kv, db);
        kv_deadlines_trim(&database->deadlines);
        if (database->deadlines.count == 0 && database->due.root == NULL)
            kv->timed &= ~(1u << db);
    }
}

int64_t kv_reclaim_due_ms(const struct kv *kv)
{
    int64_t due_ms = KV_NEVER;
    for (uint32_t timed = expiring_databases(kv); timed != 0; timed &= timed - 1) {
        uint32_t db = (uint32_t)__builtin_ctz(timed);
        int64_t keys_ms = keys_due_ms(kv, db), fields_ms = fields_due_ms(kv, db);
        if (keys_ms < due_ms)
            due_ms = keys_ms;
        if (fields_ms < due_ms)
            due_ms = fields_ms;
    }
    return due_ms;
}
