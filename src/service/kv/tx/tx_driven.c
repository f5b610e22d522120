/* Driven steps, and deferring the scripts that need them (tx_driven.h). One row belongs to the format of checkpoints:
 *
 *   tx times   a driven part's began_ms (8), id */
#include "service/kv/tx/tx_driven.h"

#include "service/kv/call/kv_answer.h"
#include "service/kv/kv_exec.h"
#include "service/kv/shard/kv_shard.h"
#include "service/kv/tx/tx_ablation.h"
#include "service/kv/tx/tx_internal.h"

static const char TIMES[] = "tx times";
static const char STRAYED[] = "TRYAGAIN the script needs keys of other shards; nothing was executed";
static const char OUTDATED[] = "DEADLOCK a key has expired while the script ran; nothing of it has taken effect";

/* ---- deferring ---- */

bool driven_may_take_script(const struct kv_call *call)
{
    const struct kv *kv = call->kv;
    bool is_one_of_several = kv_shard_checks_keys(kv) || (kv->shard.group != 0 && kv_has_one_keyspace(kv));
    return (kv->level == 0 || kv->level >= LEVEL_DRIVEN_SCRIPTS) && is_one_of_several && kv->meter.running &&
           kv->meter.end == METER_GOES_ON && call->spec->op != OP_ROUTE_CONVERT;
}

/* Like a command that finds its group busy, it is undone whole and leaves no record for ONCE. */
void driven_take_script(struct kv *kv)
{
    kv->meter.end = METER_LACKS_TIME;
    memcpy(kv->meter.error, STRAYED, sizeof STRAYED);
}

bool driven_defers(struct kv_call *call, const struct command *command)
{
    struct command meant = *command;
    struct span watched;
    if (strcmp(call->kv->meter.error, STRAYED) != 0)
        return false;
    (void)reply_append(call->reply, span_string(TX_SCRIPT_STRAYS));
    while (command_unwrap(&meant, &meant))
        ;
    if (meant.op == OP_EXEC && argument_next(&meant.arguments, &watched))
        kv_watched_append_versions(call->kv, watched, call->reply);
    if (command->op != OP_TX_STEP && command->op != OP_TX_ONCE)
        tx_defer_followers(call);
    return true;
}

void driven_refuse_late_script(struct kv_call *call)
{
    struct span answer = kv_answer_since(call, call->reply_begin);
    if (answer.data == NULL || !tx_script_strays(answer))
        return;
    kv_answer_cut(call, call->reply_begin);
    kv_call_error(call, STRAYED);
}

/* ---- time ---- */

bool driven_has_own_rules(const struct tx_step *step)
{
    return step->manner != 0 && (step->manner & TX_DRIVEN_OPEN) == 0;
}

static struct item_key time_key(const struct tx_part *part)
{
    struct item_key key = tx_number_key((uint64_t)part->began_ms, 8);
    item_key_add_id(&key, part->id);
    return key;
}

void driven_begin_part(const struct tx_step *step, struct tx_part *part)
{
    part->driven = driven_has_own_rules(step);
    if (part->driven && step->time_ms > 0 && step->time_ms < part->began_ms)
        part->began_ms = step->time_ms;
}

void driven_keep_part(struct kv *kv, const struct tx_part *part)
{
    if (part->driven)
        kv_row_put(kv, TIMES, time_key(part), (struct span){0});
}

void driven_end_part(struct kv *kv, const struct tx_part *part)
{
    if (part->driven)
        (void)kv_row_remove(kv, TIMES, time_key(part));
}

int64_t driven_oldest_ms(const struct kv *kv)
{
    struct item first;
    return kv->tx.parts > 0 && kv_row_from(kv, TIMES, (struct item_key){0}, &first)
               ? (int64_t)item_key_number(first.key, 0, 8)
               : KV_NEVER;
}

bool driven_outlives(const struct kv *kv, const struct tx_part *part, uint32_t db, struct span key)
{
    if (!part->driven)
        return false;
    struct spot spot = kv_store_find(kv, db, key);
    return spot.block != NULL && spot.entry == NULL && entry_deadline_ms(spot.block) > part->began_ms;
}

static bool has_expired_after(struct kv *kv, const struct spot *spot, int64_t time_ms)
{
    if (spot->entry == NULL)
        return kv_gone_expired_after(kv, spot, time_ms);
    if (spot->entry->type != TYPE_HASH)
        return false;
    struct items row = entry_items(kv, spot->entry);
    return kv_gone_expired_after(kv, spot, time_ms) ||
           kv_value_first_deadline_ms(&row, TYPE_HASH, (enum kv_encoding)spot->entry->encoding) <= kv->now_ms;
}

/* Until a key is locked, others may have seen that it has expired. So it must not come back at an earlier time. False:
 * it, or a field of it, may have expired since the step's time, so the step can neither see nor miss it. */
static bool drop_if_expired(struct kv *kv, const struct tx_step *step, uint32_t db, struct span key)
{
    struct spot spot = kv_store_find(kv, db, key);
    if ((spot.entry != NULL && spot.entry->type != TYPE_HASH) || !kv_shard_owns(&kv->shard, key) ||
        tx_holds_key(kv, key))
        return true;
    if (spot.entry == NULL)
        (void)kv_store_drop(kv, &spot);
    return step->time_ms == 0 || (kv->level != 0 && kv->level < LEVEL_DEADLINES) ||
           !has_expired_after(kv, &spot, step->time_ms);
}

static bool drop_expired_keys(struct kv *kv, const struct tx_step *step)
{
    bool is_timely = true;
    struct span rest = step->parcel, bytes;
    struct command command;
    for (struct tx_parcelled item; tx_parcel_next(&rest, &item);)
        is_timely &= drop_if_expired(kv, step, item.db, item.key);
    for (rest = step->commands; argument_next(&rest, &bytes) && command_open(bytes, &command);) {
        const struct command_spec *spec = command_by_op(command.op);
        if (spec == NULL)
            continue;
        struct command_keys keys = command_keys_of(spec, &command);
        for (struct span key; command_keys_next(&keys, &key);)
            is_timely &= drop_if_expired(kv, step, command.flags & KV_FLAG_DATABASE, key);
    }
    kv->change_counted = false;
    return is_timely;
}

/* ---- steps ---- */

unsigned driven_manner(const struct kv *kv)
{
    return kv->tx.workspace != NULL ? workspace_step(kv)->manner : kv->tx.previewed_manner;
}

void driven_begin_answer(struct kv_call *call, const struct tx_step *step)
{
    kv_call_array(call, step->count + ((step->manner & TX_DRIVEN_CALL) != 0 ? 2 : 1));
}

void driven_answer_work(struct kv_call *call, const struct tx_step *step, uint64_t steps)
{
    if ((step->manner & TX_DRIVEN_CALL) != 0)
        kv_call_count(call, (int64_t)steps);
}

static bool lock_only(struct kv_call *call, const struct tx_step *step, struct tx_part *part)
{
    enum { GROWTH = 32 }; /* from the bytes of a name in a parcel to the items of its lock */
    struct span rest = step->parcel;
    if (rest.size > 0 && !kv_call_room(call, GROWTH * rest.size))
        return false;
    for (struct tx_parcelled item; tx_parcel_next(&rest, &item);)
        part_lock(call->kv, part, item.key);
    kv_call_array(call, 1);
    kv_call_bulk(call, (struct span){0});
    return true;
}

bool driven_run(struct kv_call *call, const struct tx_step *step, struct tx_part *part,
                bool (*run)(struct kv_call *call, const struct tx_step *step, struct tx_part *part))
{
    struct kv *kv = call->kv;
    int64_t now_ms = kv->now_ms, printed_ms = call->time_ms;
    if (part->driven && kv_call_failed(call, drop_expired_keys(kv, step) ? NULL : OUTDATED))
        return false;
    if ((step->manner & TX_DRIVEN_LOCKS) != 0)
        return lock_only(call, step, part);
    if (part->driven && step->time_ms > 0 && step->time_ms < now_ms)
        kv->now_ms = call->time_ms = step->time_ms > part->began_ms ? step->time_ms : part->began_ms;
    bool done = run(call, step, part);
    kv->now_ms = now_ms;
    call->time_ms = printed_ms;
    return done;
}

/* A driven part is prepared only when its transaction needs no more keys, so waiting for it closes no circle. */
bool driven_yields(const struct kv *kv, const struct tx_step *step)
{
    struct tx_part holder;
    if ((step->manner & TX_DRIVEN_LOCKS) != 0 || (step->head.flags & TX_HOLDS) == 0 ||
        rule_is_off(kv->spec, SCRIPT_CALLS_WAIT))
        return false;
    if (kv->tx.hindrance.kind != HINDERED_KEY)
        return kv->tx.hindrance.kind == HINDERED_ANY || kv->tx.hindrance.kind == HINDERED_BEHIND;
    return !part_find(kv, kv->tx.hindrance.holder, &holder) || !holder.driven || holder.state != TX_PREPARED;
}

static bool waits_for_driven_parts(const struct kv *kv)
{
    struct tx_part holder;
    if (kv->tx.hindrance.kind == HINDERED_KEY)
        return part_find(kv, kv->tx.hindrance.holder, &holder) && holder.driven && holder.due_ms > kv->now_ms;
    return (kv->tx.hindrance.kind == HINDERED_ANY || kv->tx.hindrance.kind == HINDERED_BEHIND) &&
           kv_row_count(kv, TIMES) == kv->tx.parts && kv->tx.parts > kv->tx.prepared;
}

bool driven_is_queued(struct kv_call *call, const struct command *command)
{
    struct tx_step step;
    struct command meant = *command;
    while (command_unwrap(&meant, &meant))
        ;
    const struct command_spec *spec = command_of_service(meant.op);
    bool is_step = step_open(command, &step) && driven_has_own_rules(&step);
    bool is_script = spec != NULL && spec->group == GROUP_SCRIPTING && command_has_keys(spec) &&
                     spec->op != OP_ROUTE_CONVERT;
    if (!(is_step || is_script) || !waits_for_driven_parts(call->kv))
        return false;
    if (is_step)
        kv_call_error(call, TX_ERROR_QUEUED);
    else
        (void)reply_append(call->reply, span_string(TX_SCRIPT_STRAYS));
    return true;
}
