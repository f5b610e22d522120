/* Commands on keys whatever their value: delete, count, rename, move, copy; and on databases. */
#include "service/kv/call/kv_call.h"
#include "service/kv/limits/kv_meter.h"
#include "service/kv/route/kv_route.h"
#include "service/kv/shard/kv_shard.h"
#include "service/kv/tx/tx.h"

void kv_del(struct kv_call *call)
{
    int64_t deleted = 0;
    for (uint32_t i = 0; i < call->argc; i++) {
        struct span key = kv_call_next(call);
        struct spot spot = call->kv->tx.workspace != NULL ? tx_step_find_to_delete(call, key) : kv_call_find(call, key);
        if (spot.entry == NULL)
            continue;
        if (!kv_call_delete(call, &spot))
            return;
        deleted++;
    }
    kv_call_count(call, deleted);
}

void kv_unlink(struct kv_call *call)
{
    kv_del(call);
}

void kv_exists(struct kv_call *call)
{
    int64_t found = 0;
    for (uint32_t i = 0; i < call->argc; i++)
        found += kv_call_look(call).entry != NULL;
    kv_call_count(call, found);
}

void kv_touch(struct kv_call *call)
{
    kv_exists(call);
}

void kv_type(struct kv_call *call)
{
    const struct entry *entry = kv_call_look(call).entry;
    (void)reply_simple(call->reply, entry == NULL ? "none" : kv_type_name((enum kv_type)entry->type));
}

void kv_dbsize(struct kv_call *call)
{
    if (!kv_shard_refuses_database(call))
        kv_call_count(call, (int64_t)kv_shard_count_shown(call, call->db).keys);
}

/* Gives `to` the value and the deadline of `from`. */
static const char *copy(struct kv_call *call, const struct spot *from, struct spot *to)
{
    const char *error = NULL;
    if (from->entry->type == TYPE_STREAM) {
        const struct items stream = entry_items(call->kv, from->entry);
        error = kv_route_stream_error(call->kv, to->key, &stream);
    }
    return error != NULL ? error
                         : kv_store_assign(call->kv, to, from->entry, entry_deadline_ms(from->entry), call->bytes_max);
}

/* Moves the value and the deadline of one key to another, which differs from it. */
static const char *move(struct kv_call *call, struct spot *from, struct spot to)
{
    enum { ROOM_MIN = 64 << 10 };
    /* Deleting the old name needs memory while a checkpoint runs, so it is made sure of beforehand. */
    if (!kv_store_has_room(call->kv, heap_size_of(from->entry) + to.key.size + ROOM_MIN))
        return KV_ERROR_MEMORY;
    const char *error = copy(call, from, &to);
    if (error != NULL)
        return error;
    kv_notify(call->kv, from, NOTIFY_GENERIC, from->db == to.db ? "rename_from" : "move_from");
    kv_notify(call->kv, &to, NOTIFY_GENERIC, from->db == to.db ? "rename_to" : "move_to");
    return kv_store_drop(call->kv, from);
}

static void rename_key(struct kv_call *call, bool only_new)
{
    struct spot from = kv_call_find(call, kv_call_next(call));
    struct spot to = kv_call_find(call, kv_call_next(call));
    if (from.entry == NULL)
        kv_call_error(call, KV_ERROR_NO_KEY);
    else if (only_new && to.entry != NULL)
        kv_call_count(call, 0);
    else if (!span_equal(from.key, to.key) && kv_call_failed(call, move(call, &from, to)))
        return;
    else if (only_new)
        kv_call_count(call, 1);
    else
        kv_call_ok(call);
}

void kv_rename(struct kv_call *call)
{
    rename_key(call, false);
}

void kv_renamenx(struct kv_call *call)
{
    rename_key(call, true);
}

static const char SAME_KEY[] = "ERR source and destination objects are the same";

/* `error` is the answer to what is no number. */
static bool database_read(struct kv_call *call, const char *error, uint32_t *out)
{
    int64_t number;
    if (!kv_call_between(call, kv_call_next(call), INT32_MIN, INT32_MAX, error, &number))
        return false;
    *out = (uint32_t)number;
    return true;
}

static bool database_exists(struct kv_call *call, uint32_t db)
{
    return db < KV_DATABASES || !kv_call_failed(call, "ERR DB index is out of range");
}

void kv_move(struct kv_call *call)
{
    struct spot from = kv_call_find(call, kv_call_next(call));
    uint32_t db;
    if (!database_read(call, NULL, &db) || !database_exists(call, db))
        return;
    struct spot to = kv_find(call->kv, db, from.key);
    if (db == call->db)
        kv_call_error(call, SAME_KEY);
    else if (from.entry == NULL || to.entry != NULL)
        kv_call_count(call, 0);
    else if (!kv_call_failed(call, move(call, &from, to)))
        kv_call_count(call, 1);
}

void kv_copy(struct kv_call *call)
{
    struct spot from = kv_call_find(call, kv_call_next(call));
    struct span to_key = kv_call_next(call);
    uint32_t db = call->db;
    bool replace = false;
    while (kv_call_more(call)) {
        struct span word = kv_call_next(call);
        if (kv_argument_is(word, "REPLACE")) {
            replace = true;
        } else if (!kv_argument_is(word, "DB") || !kv_call_more(call)) {
            kv_call_error(call, KV_ERROR_SYNTAX);
            return;
        } else if (!database_read(call, NULL, &db) || !database_exists(call, db)) {
            return;
        }
    }
    struct spot to = kv_find(call->kv, db, to_key);
    if (db == call->db && span_equal(from.key, to.key)) {
        kv_call_error(call, SAME_KEY);
    } else if (from.entry == NULL || (to.entry != NULL && !replace)) {
        kv_call_count(call, 0);
    } else if (!kv_meter_allows(call->kv, call->kv->bytes, kv_store_charge(call->kv, from.entry), 0)) {
        kv_call_error(call, KV_ERROR_MEMORY); /* the copy of a row takes memory later, as either is changed */
    } else if (!kv_call_failed(call, copy(call, &from, &to))) {
        kv_notify(call->kv, &to, NOTIFY_GENERIC, "copy_to");
        kv_call_count(call, 1);
    }
}

void kv_swapdb(struct kv_call *call)
{
    uint32_t one, other;
    if (kv_shard_refuses_database(call) || !database_read(call, "ERR invalid first DB index", &one) ||
        !database_read(call, "ERR invalid second DB index", &other) || !database_exists(call, one) ||
        !database_exists(call, other))
        return;
    if (one != other)
        kv_database_swap(call->kv, one, other);
    if (call->kv->shard.sheds)
        kv_shard_shed_anew(call->kv);
    kv_call_ok(call);
}

/* ASYNC and SYNC are the same here: the keys are gone at once, their memory follows in pieces. */
static void flush(struct kv_call *call, uint32_t first, uint32_t count)
{
    if (kv_shard_refuses_database(call))
        return;
    struct span how = kv_call_next(call);
    if (call->argc > 1 || (call->argc == 1 && !kv_argument_is(how, "ASYNC") && !kv_argument_is(how, "SYNC"))) {
        kv_call_error(call, KV_ERROR_SYNTAX);
        return;
    }
    for (uint32_t db = first; db < first + count; db++)
        if (kv_call_failed(call, kv_database_flush(call->kv, db) ? NULL : KV_ERROR_MEMORY))
            return;
    kv_call_ok(call);
}

void kv_flushall(struct kv_call *call)
{
    flush(call, 0, KV_DATABASES);
}

void kv_flushdb(struct kv_call *call)
{
    flush(call, call->db, 1);
}
