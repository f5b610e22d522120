/* The key-value service: its table of functions, and how a delivery becomes a command.
 *
 * Every op of the table of commands whose kind is UPDATE or READ has a function kv_<name>; two more ops, EXEC and
 * WATCH, come from the front in forms of their own (kv_exec.c). Whatever a delivery holds, it was written by some
 * client or peer: each thing about it that can be wrong is answered with an error, the same on every member.
 *
 * After every update a bounded part of the housekeeping is done: expired keys are deleted and discarded memory is
 * freed. So the cost of a delivery is that of its command plus a constant. */
#include "service/kv/kv.h"

#include "service/kv/call/kv_answer.h"
#include "service/kv/kv_import.h"
#include "service/kv/kv_probe.h"
#include "service/kv/kv_reclaim.h"
#include "service/kv/kv_watchers.h"
#include "service/kv/limits/kv_bound.h"
#include "service/kv/call/kv_call.h"
#include "service/kv/limits/kv_maxmemory.h"
#include "service/kv/limits/kv_meter.h"
#include "service/kv/kv_plain.h"
#include "service/kv/kv_rules.h"
#include "service/kv/listen/kv_listen.h"
#include "service/kv/lock/kv_lock.h"
#include "service/kv/script/script_rows.h"
#include "service/kv/shard/kv_shard.h"
#include "service/kv/shard/kv_shard_rules.h"
#include "service/kv/transfer/transfer.h"
#include "service/kv/tx/tx.h"
#include "service/kv/wait/kv_wait.h"
#include "service/kv/limits/kv_evict.h"
#include "service/kv/kv_futile.h"
#include "service/users/kv_users.h"

enum { COLLECT_BYTES = 32 << 10 }; /* of discarded memory freed with each update, and twice its own size */

static const uint64_t FIRST_HEAP_BYTES = UINT64_C(16) << 30;

/* A short command can name a large value any number of times. */
enum { ANSWER_BYTES_MAX = 1 << 30 };

#define KV_FUNCTION_UPDATE(name) kv_##name
#define KV_FUNCTION_READ(name) kv_##name
#define KV_FUNCTION_FRONT(name) NULL
static const kv_function functions[] = {
#define COMMAND(id, name, op, kind, ...) [op] = KV_FUNCTION_##kind(name),
#define SUBCOMMAND(...)
#define DOTTED(...)
#define SERVED(id, name, upper, lower, op, kind, ...) [op] = KV_FUNCTION_##kind(name),
#define NESTED(container, id, parent, name, op, kind, ...) [op] = KV_FUNCTION_##kind(parent##_##name),
#define INTERNAL(id, name, op, kind, arity) [op] = KV_FUNCTION_##kind(name),
#include "service/commands.def"
#undef COMMAND
#undef SUBCOMMAND
#undef DOTTED
};

static bool is_agreed(const struct kv_call *call, uint16_t op)
{
    if (op >= OP_REDIS_8_10_FIRST)
        return kv_has_redis_8_10(call->kv);
    if (op >= OP_SHARDS_FIRST)
        return call->kv->level == 0 || call->kv->level >= (op >= OP_RESERVES_FIRST ? LEVEL_RESERVES : LEVEL_SHARDS);
    if (op >= OP_REDIS_8_FIRST)
        return kv_has_redis_8(call->kv);
    if (op >= OP_TRANSACTIONS_FIRST)
        return op == OP_TX_ONCE || op == OP_ONCE_ACK_FOR || op == OP_ONCE_KNOWS ? call->bounded : call->transacts;
    return op >= OP_TOPICS_FIRST ? call->topical : op >= OP_OPERATED_FIRST ? call->operated : call->typed;
}

void kv_knows_redis_8(struct kv_call *call)
{
    kv_call_ok(call);
}

/* The function of an op, and its line of the table. */
static kv_function function_of_op(struct kv_call *call, uint16_t op)
{
    call->spec = command_of_service(op);
    if (call->spec == NULL || op >= sizeof functions / sizeof functions[0] ||
        (op >= OP_TYPES_FIRST && !is_agreed(call, op)))
        return NULL;
    if (call->nested)
        return functions[op];
    return op == OP_EXEC ? kv_exec : op == OP_WATCH ? kv_watch : functions[op];
}

static kv_function function_of(struct kv_call *call)
{
    const struct command *command = call->command;
    kv_function function = function_of_op(call, command->op);
    /* A node may read its own copy while that replays level 1, which would answer from database 0. */
    if (function == NULL || (call->read && !call->typed && (command->flags & KV_FLAG_DATABASE) != 0)) {
        kv_call_error(call, KV_ERROR_UNKNOWN);
        return NULL;
    }
    if (call->read && (call->spec->kind == COMMAND_UPDATE || function == kv_exec) && !kv_is_futile(call)) {
        (void)kv_call_failed(call, "ERR a command that writes was delivered as a read");
        return NULL;
    }
    if (function != kv_exec && !command_arity_suits(call->spec, (uint64_t)command->argc + 1)) {
        kv_call_error_arity(call);
        return NULL;
    }
    return function;
}

static const struct store_hooks HOOKS = {kv_tell_watchers, kv_meter_allows, kv_make_room, kv_checkpoint_write_early};

static void *kv_create(struct heap *heap, const struct group_spec *spec)
{
    struct kv *kv = heap_alloc_zero(heap, sizeof *kv);
    if (kv == NULL)
        return NULL;
    kv->hooks = &HOOKS;
    kv->function_of = function_of;
    kv->heap = heap;
    kv->spec = spec;
    kv->pool = (struct item_pool){.heap = heap, .cold = &kv->cold};
    kv_cool_init(kv);
    buffer_init(&kv->read_keys, heap);
    buffer_init(&kv->notices, heap);
    if ((kv->vacancy = kv_table_vacancy(heap)) == NULL)
        return NULL;
    for (uint32_t db = 0; db < KV_ALL_DATABASES; db++)
        if ((kv->databases[db] = kv_database_create(kv)) == NULL)
            return NULL; /* the rest goes with the heap */
    kv_shard_load(kv);
    kv_settings_load(kv);
    kv_wait_load(kv);
    kv_leases_load(kv);
    /* Three eighths of the heap: blocks may be three eighths larger than what they hold, and as much again may be kept
     * as old versions for a checkpoint. */
    uint64_t heap_bytes = spec->tuning.service_heap_bytes != 0 ? spec->tuning.service_heap_bytes : heap_size(heap);
    uint64_t limit = spec->tuning.service_bytes_max;
    kv->admitted_max = heap_bytes / 8 * 3;
    kv->answer_max = heap_bytes < ANSWER_BYTES_MAX ? heap_bytes : ANSWER_BYTES_MAX;
    /* The first release gives every member that much, and its members must be agreed with. */
    kv->bytes_max = (heap_bytes < FIRST_HEAP_BYTES ? heap_bytes : FIRST_HEAP_BYTES) / 8 * 3;
    if (limit != 0 && limit < kv->bytes_max)
        kv->bytes_max = limit;
    kv->option_bytes_max = kv->bytes_max;
    kv_bound_load(kv);
    return kv;
}

static bool is_typed(const struct delivery *delivery)
{
    return delivery->level == 0 || delivery->level >= LEVEL_TYPES;
}

/* Index and time of an update. Time never falls. */
static void advance(struct kv *kv, const struct delivery *delivery)
{
    kv->index = delivery->index;
    kv->typed = is_typed(delivery);
    kv->tx.released = false;
    kv->tx.sweeps = kv->tx.busy && delivery->time_ns >= tx_next_sweep_ns(kv);
    if (delivery->time_ns > kv->now_ns) {
        kv->now_ns = delivery->time_ns;
        kv->now_ms = kv->now_ns / NS_PER_MS;
    }
    transfer_advance(kv);
    if (kv->lease_due_ns <= kv->now_ns)
        kv_leases_expire(kv);
    kv->gone.listens = true;
}

/* The time of the tick that is wanted: when the first key expires, or the time of a waiter or lease is over. */
static int64_t tick_wanted_ns(const struct kv *kv)
{
    int64_t due_ms = kv->timed != 0 ? kv_reclaim_due_ms(kv) : KV_NEVER;
    int64_t due_ns = kv->lease_due_ns < kv->waiting.due_ns ? kv->lease_due_ns : kv->waiting.due_ns;
    if (kv->tx.busy && tx_next_sweep_ns(kv) < due_ns)
        due_ns = tx_next_sweep_ns(kv);
    if (due_ms > due_ns / NS_PER_MS)
        return due_ns;
    return due_ms <= kv->now_ms ? kv->now_ns : due_ms * NS_PER_MS;
}

static void finish_update(struct kv *kv, uint64_t command_size)
{
    kv->telling.phase = AFTER_COMMAND;
    if (kv->timed != 0)
        kv_reclaim(kv);
    /* The last waiter may have left after its key or database was stirred, which no checkpoint would record. */
    bool is_stirred = kv->waiting.stirred.root != NULL || kv->waiting.stirred_databases != 0;
    if ((kv->waiting.count > 0 || is_stirred) && kv->voice != NULL)
        kv_wait_serve(kv);
    if (kv->tx.busy)
        tx_after_update(kv);
    if (kv->garbage != NULL || kv->pool.garbage != NULL)
        kv_collect(kv, COLLECT_BYTES + 2 * command_size);
    kv->gone.listens = false;
}

static void prepare_answers(struct kv *kv, uint32_t level, const struct service_out *out)
{
    kv->level = level;
    kv->answer.rooms_count = (level == 0 || level >= LEVEL_BOUNDS) && !rule_is_off(kv->spec, SAFEGUARD_ANSWER_ROOM);
    kv->answer.bytes_left = out->built_max != 0 ? out->built_max : SIZE_MAX / 2;
}

static void kv_hear(void *self, const struct news *news, struct service_out *out)
{
    struct kv *kv = self;
    kv->asked_here = kv->shard.serves_read = false;
    kv->log = out->log;
    kv->tally = out->tally;
    prepare_answers(kv, news->level, out);
    kv_notices_begin(kv, out);
    kv->voice = out->voice;
    advance(kv, &(struct delivery){.index = news->index, .time_ns = news->time_ns});
    kv_wait_hear(kv, news);
    kv_leases_hear(kv, news);
    tx_hear(kv, news);
    if (news->kind == NEWS_LEFT)
        kv_listen_left(kv, &news->left);
    finish_update(kv, 0);
    kv_notices_end(kv, out);
    out->tick_at_ns = tick_wanted_ns(kv);
}

static void defer_followers(struct kv_call *call)
{
    if (!rule_is_off(call->kv->spec, SHARD_REFUSAL_OVERTAKEN))
        tx_defer_followers(call);
}

/* Any command, through all that may refuse, defer, meter or watch it. */
static void execute_any(struct kv *kv, const struct delivery *delivery, struct buffer *reply)
{
    struct kv_call call = {
        .kv = kv,
        .reply = reply,
        .read = delivery->read,
        .admitted = delivery->admitted,
        .typed = is_typed(delivery),
        .operated = delivery->level == 0 || delivery->level >= LEVEL_OPERATED,
        .topical = delivery->level == 0 || delivery->level >= LEVEL_TOPICS,
        .transacts = delivery->level == 0 || delivery->level >= LEVEL_TRANSACTIONS,
        .bounded = delivery->level == 0 || delivery->level >= LEVEL_BOUNDS,
        .time_ms = delivery->time_ns > kv->now_ns ? delivery->time_ns / NS_PER_MS : kv->now_ms,
        .random = delivery->read ? delivery->random : delivery->index,
        .reply_max = is_typed(delivery) ? reply->size + kv->answer_max : SIZE_MAX,
    };
    kv_answer_begin(&call, !delivery->unawaited);
    if (delivery->command.op == OP_TICK)
        kv_call_null(&call);
    else if (kv_shard_checks_keys(kv) && kv_shard_refuses(&call, &delivery->command))
        defer_followers(&call);
    else if (kv_maxmemory_defers(&call, &delivery->command))
        tx_defer(&call);
    else if (tx_concerns(kv, delivery->command.op))
        tx_execute(&call, &delivery->command);
    else
        kv_execute_delivered(&call, &delivery->command);
    if (kv->tx.hindrance.kind != HINDERED_NOT)
        tx_defer(&call);
    if (kv->answer.needed != 0)
        tx_defer_for_room(&call, &delivery->command);
    kv_answer_end(&call);
}

static void kv_deliver(void *self, const struct delivery *delivery, struct service_out *out)
{
    struct kv *kv = self;
    kv->asked_here = delivery->asked_here;
    kv->log = out->log;
    kv->tally = out->tally;
    kv->audit.origin = delivery->origin;
    kv_notices_begin(kv, out);
    kv->voice = out->voice;
    if (kv->foreseen.entries < kv->foreseen.count)
        kv_fetch_foreseen(kv, kv->foreseen.step);
    if (kv->cold.body_bytes != 0)
        kv_hold_let_go(kv);
    kv->shard.serves_read = delivery->read;
    if (!delivery->read)
        advance(kv, delivery);
    prepare_answers(kv, delivery->level, out);
    if (!kv_plain_execute(kv, delivery, out->reply))
        execute_any(kv, delivery, out->reply);
    if (!delivery->read)
        finish_update(kv, delivery->command.whole.size);
    kv_notices_end(kv, out);
    out->tick_at_ns = tick_wanted_ns(kv);
    out->reports = kv->read_count > 0 || script_audit_is_due(&kv->audit);
    out->departed = kv->audit.departed;
    out->needs_voice = kv->tx.busy;
    if (kv->lease_due_ns != SERVICE_NO_TICK && !delivery->read) /* leases end with their nodes */
        out->needs_voice |= kv->voice != NULL || kv_leases_need_view(kv);
}

/* The voice is for waiters, and for the letters of transactions, whose commands are refused inside another. Any
 * command may need the door of cold values, if only to release an expired one. */
static bool kv_keeps_quiet(const void *self, const struct command *command)
{
    const struct kv *kv = self;
    return kv->waiting.count == 0 && !kv->tx.busy && !tx_concerns(kv, command->op) && command->op != OP_SPLIT_NOW &&
           kv->memory.cache.places == 0;
}

static uint64_t digest_bytes(const struct kv *kv, uint64_t digest, struct span bytes)
{
    return hash_mix(digest, hash_keyed(kv->spec->hash_key, bytes.data, bytes.size));
}

static uint64_t digest_entry(struct kv *kv, uint64_t digest, const struct entry *entry)
{
    digest = digest_bytes(kv, digest, entry_key(entry));
    digest = hash_mix(digest, entry->version);
    digest = hash_mix(digest, (uint64_t)entry_deadline_ms(entry));
    if (kv->typed)
        digest = hash_mix(digest, (uint64_t)entry->use << 16 | (uint64_t)entry->type << 8 | entry->encoding);
    if (entry_is_stub(entry))
        return hash_mix(digest, entry_cold_value(entry)->hash);
    if (entry->type == TYPE_STRING)
        return digest_bytes(kv, digest, entry_string(kv, entry));
    const struct items row = entry_items_view(kv, entry);
    return items_digest(&row, kv->spec->hash_key, digest);
}

/* The digest covers everything that the future depends on: each entry, in the order of its table, and the time. */
static uint64_t kv_state_digest(void *self)
{
    struct kv *kv = self;
    uint64_t digest = (uint64_t)kv->now_ns + 3 * (uint64_t)kv->meter.busy_until_ns + kv_gone_digest(kv);
    for (uint32_t db = 0; db < (kv->typed ? KV_ALL_DATABASES : 1); db++) {
        const struct table *table = kv->databases[db]->table;
        digest = hash_mix(digest + kv->swapped[db], table->count);
        if (table->count == 0)
            continue;
        struct table_cursor cursor;
        kv_table_seek(table, 0, &cursor);
        for (struct entry *entry; (entry = kv_table_next(table, &cursor)) != NULL;)
            digest = digest_entry(kv, digest, entry);
    }
    return digest;
}

static uint64_t kv_bytes_used(const void *self)
{
    return kv_bytes(self);
}

static void kv_figures(const void *self, struct service_figures *out)
{
    const struct kv *kv = self;
    *out = kv->figures;
    out->discarded = kv->pool.discarded;
    out->scripts = kv_script_count(kv);
    out->hidden_by = kv->shard.others.hidden_by;
    out->import = kv_import_state(kv);
    kv_wait_count_keys(kv, out);
    for (uint32_t db = 0; db < KV_DATABASES; db++)
        out->databases[db] = kv_shard_count_keys(kv, db);
}

static struct service_commands kv_executed(const void *self)
{
    return ((const struct kv *)self)->figures.commands;
}

static struct service_memory *kv_memory(void *self)
{
    return &((struct kv *)self)->memory;
}

/* True: there is more to do. A state that only waits to drop all its keys needs no index. */
static bool index_slots(struct kv *kv)
{
    const struct kv_shard *shard = &kv->shard;
    bool wanted = shard->has_range ? shard->first_slot < shard->end_slot || !shard->sheds
                                   : kv->slot_indexing == SLOTS_BEING_INDEXED;
    return wanted && !kv->restore.running && !kv_slots_build_some(kv);
}

static bool kv_tidy(void *self)
{
    struct kv *kv = self;
    kv_collect(kv, 4 * COLLECT_BYTES);
    return kv->garbage != NULL || kv->pool.garbage != NULL || index_slots(kv) || kv_compact(kv) ||
           (kv->memory.cache.door != NULL && kv_cool(kv));
}

const struct service kv_service = {
    .name = "kv",
    .needs_order = ORDER_TOTAL,
    .needs_atomic = true,
    .needs_durable = false,
    .create = kv_create,
    .deliver = kv_deliver,
    .foresee = kv_foresee,
    .probe = kv_probe,
    .keeps_quiet = kv_keeps_quiet,
    .hear = kv_hear,
    .speaks_on_demand = true,
    .checkpoint_begin = kv_checkpoint_begin,
    .checkpoint_next = kv_checkpoint_next,
    .checkpoint_end = kv_checkpoint_end,
    .checkpoint_begin_base = kv_checkpoint_begin_base,
    .checkpoint_begin_increment = kv_checkpoint_begin_increment,
    .unchanged_bytes = kv_unchanged_bytes,
    .restore_begin = kv_restore_begin,
    .restore_next = kv_restore_next,
    .restore_end = kv_restore_end,
    .digest = kv_state_digest,
    .slice = kv_slice,
    .bytes_used = kv_bytes_used,
    .item_count = kv_item_count,
    .figures = kv_figures,
    .executed = kv_executed,
    .users_version = kv_users_version,
    .tidy = kv_tidy,
    .evicts = kv_evicts,
    .upkeep = script_audit_upkeep,
    .memory = kv_memory,
    .grant = kv_grant_propose,
};
