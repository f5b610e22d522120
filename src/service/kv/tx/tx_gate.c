/* Who must wait for a transaction (tx.h). A command that must is deferred: its front hands it in again under TX_AWAIT,
 * with its connection, so that it can be held (tx_detain.c). */
#include "service/kv/call/kv_answer.h"
#include "service/kv/kv_exec.h"
#include "service/kv/shard/kv_shard.h"
#include "service/kv/tx/tx_ablation.h"
#include "service/kv/tx/tx_driven.h"
#include "service/kv/tx/tx_internal.h"

bool gate_is_taken(struct kv *kv, struct span key, struct tx_id self)
{
    struct tx_id holder;
    if (!part_holder(kv, key, &holder) || tx_id_equal(holder, self))
        return false;
    kv->tx.hindrance = (struct tx_hindrance){HINDERED_KEY, holder};
    return true;
}

/* Until a part is prepared, a reader comes before it in the serial order. But not one who would miss a key or
 * field that has expired, and that the commit may bring back. */
static bool stops_reader(struct kv *kv, uint32_t db, struct span key)
{
    struct tx_id holder;
    struct draft draft = {.outdated_ms = KV_NEVER};
    struct tx_part part;
    if (!part_holder(kv, key, &holder) || !part_find(kv, holder, &part) || rule_is_off(kv->spec, TX_READERS_PASS))
        return false;
    bool changes = part.blind || draft_find(kv, holder, db, key, &draft) || exclusive_changes(kv, db);
    if ((!changes || (!part_hides(&part) && kv->now_ms < draft.outdated_ms)) && !driven_outlives(kv, &part, db, key))
        return false;
    kv->tx.hindrance = (struct tx_hindrance){HINDERED_KEY, holder};
    return true;
}

/* SORT names keys by patterns. */
static bool reads_any_key(const struct command *command)
{
    struct span rest = command->arguments, word;
    if (command->op != OP_SORT && command->op != OP_SORT_RO)
        return false;
    while (argument_next(&rest, &word))
        if (kv_argument_is(word, "BY") || kv_argument_is(word, "GET"))
            return true;
    return false;
}

/* A change of functions or settings may have been answered before this group hears of the commit. Any read of a key can
 * depend on a setting, since a miss may be notified. */
static bool depends_on_postponed(struct kv *kv, const struct command_spec *spec)
{
    if (kv->tx.hiding == 0 || !exclusive_has_postponed(kv))
        return false;
    return spec->op == OP_FCALL || spec->op == OP_FCALL_RO || spec->op == OP_ROUTE_CONVERT ||
           (command_has_keys(spec) && exclusive_changes_settings(kv));
}

static bool stops_one(struct kv *kv, struct command command)
{
    while (command_unwrap(&command, &command) || kv_shard_unwrap(&command, &command))
        ;
    const struct command_spec *spec = command_of_service(command.op);
    if (spec == NULL || spec->group == GROUP_LOCKS)
        return false;
    if (kv->tx.exclusive.held && (exclusive_postpones(command.op) || depends_on_postponed(kv, spec)))
        return gate_is_taken(kv, (struct span){0}, (struct tx_id){0});
    bool whole = (spec->key_flags & KEYS_OF_ALL_GROUPS) != 0;
    bool writes = spec->kind == COMMAND_UPDATE && (spec->flags & CMD_READONLY) == 0;
    if ((whole && writes) || (kv->tx.hiding > 0 && (whole || reads_any_key(&command)))) {
        kv->tx.hindrance = (struct tx_hindrance){.kind = HINDERED_ANY};
        return true;
    }
    struct command_keys keys = command_keys_of(spec, &command);
    for (struct span key; command_keys_next(&keys, &key);)
        if (writes ? gate_is_taken(kv, key, (struct tx_id){0})
                   : stops_reader(kv, command.flags & KV_FLAG_DATABASE, key))
            return true;
    return false;
}

static bool stops_exec(struct kv *kv, const struct command *exec)
{
    struct span rest = exec->arguments, watched = {0}, bytes;
    struct command command;
    (void)argument_next(&rest, &watched);
    for (uint64_t version; kv_watched_next(&watched, &version, &bytes);)
        if (stops_reader(kv, kv_watched_database(version), bytes))
            return true;
    while (argument_next(&rest, &bytes) && command_open(bytes, &command))
        if (stops_one(kv, command))
            return true;
    return false;
}

bool gate_attempt(struct kv_call *call, const struct command *command)
{
    struct kv *kv = call->kv;
    struct command meant = *command;
    size_t begin = kv_answer_position(call);
    while (command_unwrap(&meant, &meant))
        ;
    kv->tx.hindrance.kind = HINDERED_NOT;
    kv->tx.may_stop = meant.op != OP_EXEC;
    if (kv->tx.parts == 0 || !(meant.op == OP_EXEC ? stops_exec(kv, &meant) : stops_one(kv, meant)))
        kv_execute_delivered(call, command);
    kv->tx.may_stop = false;
    if (tx_is_hindered(kv)) {
        kv_answer_cut(call, begin);
        kv->answer.needed = 0;
    }
    return tx_is_hindered(kv);
}

/* What EXEC has executed before the script cannot be taken back, so there the script alone fails. */
bool tx_stops_script(struct kv *kv, const struct command *command)
{
    if (kv->tx.workspace != NULL)
        return tx_is_hindered(kv);
    bool stops = stops_one(kv, *command);
    if (!kv->tx.may_stop)
        kv->tx.hindrance.kind = HINDERED_NOT;
    return stops;
}

bool tx_stops_waiter(struct kv *kv, const struct command *command)
{
    bool stops = stops_one(kv, *command);
    kv->tx.hindrance.kind = HINDERED_NOT;
    if (stops)
        kv_row_put(kv, TX_MARKS, tx_name_key(span_string("stalled")), (struct span){0});
    return stops;
}

/* ---- a delivered command ---- */

static bool would_overtake(const struct kv_call *call, const struct command *command, struct item_key origin)
{
    struct span value;
    return !call->read && (command->flags & KV_FLAG_FOLLOWS) != 0 &&
           kv_row_get(call->kv, TX_DEFERRING, origin, &value) && !rule_is_off(call->kv->spec, TX_FOLLOWERS_PASS);
}

void tx_execute(struct kv_call *call, const struct command *command)
{
    struct kv *kv = call->kv;
    struct item_key origin = tx_number_key(kv->audit.origin, 4);
    if (!call->transacts) {
        kv_execute_delivered(call, command);
    } else if (command->op == OP_RESUME && !call->read) {
        (void)kv_row_remove(kv, TX_DEFERRING, origin);
        tx_count(kv);
        kv_call_ok(call);
    } else if (command->op == OP_TX_AWAIT && !call->read) {
        detain_or_execute(call, command);
    } else if (would_overtake(call, command, origin) || gate_attempt(call, command)) {
        tx_defer(call);
    }
    kv->tx.hindrance.kind = HINDERED_NOT;
}
