/* A step of a transaction (TX_STEP in tx_words.h): it does all that it is to, or nothing. */
#include "service/kv/kv_exec.h"
#include "service/kv/shard/kv_shard.h"
#include "service/kv/transfer/transfer.h"
#include "service/kv/tx/tx_ablation.h"
#include "service/kv/tx/tx_driven.h"
#include "service/kv/tx/tx_loan.h"

#define OTHER_ENDS                                                                                                     \
    "its node was given up, a key of it was evicted, or TX.RESOLVE ended it; nothing of it has taken effect"
static const char ended[] = TX_ERROR_ENDED ": its lease is over, a shard of it was split, " OTHER_ENDS;
/* Below LEVEL_SHARDS, members of an older build must give the same reply. */
static const char ended_before_shards[] = TX_ERROR_ENDED ": its lease is over, " OTHER_ENDS;
static const char closed[] = "ABORTED a group of the transaction is being dropped; nothing of it has taken effect";
static const char unprepared[] = "ABORTED an outside participant has not prepared the transaction, or could not "
                                 "commit it (see the nodes' logs); nothing of it has taken effect";

/* ---- keys that are known beforehand ---- */

/* The directory lags for as long as a transfer lasts, so the error tells the front how far that has come. */
static void refuse_stray(struct kv_call *call)
{
    const struct kv_transfer *transfer = &call->kv->shard.transfer;
    char error[sizeof TX_ERROR_STRAYS + 64];
    struct text text = text_begin(error, sizeof error);
    text_add(&text, TX_ERROR_STRAYS);
    if (transfer->number != 0) {
        text_add(&text, TX_STRAYS_IN_TRANSFER);
        text_add_u64(&text, transfer->number);
        text_add(&text, " is at slot ");
        text_add_u64(&text, transfer_edge(transfer));
    }
    kv_call_error(call, error);
}

static bool may_take(struct kv_call *call, const struct tx_step *step, struct span key)
{
    bool strays = kv_key_is_claimed(call->kv, key) || !kv_shard_owns(&call->kv->shard, key);
    if (strays)
        refuse_stray(call);
    return !strays && !gate_is_taken(call->kv, key, step->head.id);
}

static bool may_take_keys_of(struct kv_call *call, const struct tx_step *step, struct command command)
{
    while (command_unwrap(&command, &command))
        ;
    const struct command_spec *spec = command_by_op(command.op);
    if (spec == NULL)
        return true;
    struct command_keys keys = command_keys_of(spec, &command);
    for (struct span key; command_keys_next(&keys, &key);)
        if (!may_take(call, step, key))
            return false;
    return true;
}

/* The workspace would notice locks too, but later: one that waits for a busy key is looked at often. */
static bool may_take_all(struct kv_call *call, const struct tx_step *step)
{
    struct span rest = step->watched, key;
    struct tx_parcelled item;
    struct command command;
    for (uint64_t version; kv_watched_next(&rest, &version, &key);)
        if (!may_take(call, step, key))
            return false;
    if ((step->head.flags & TX_HOST) != 0)
        return true;
    for (rest = step->parcel; tx_parcel_next(&rest, &item);)
        if (!may_take(call, step, item.key))
            return false;
    for (rest = step->commands; argument_next(&rest, &key) && command_next(&key, &command);)
        if (!may_take_keys_of(call, step, command))
            return false;
    return true;
}

/* ---- its part ---- */

/* Sets the hindrance. */
static bool must_wait_to_begin(struct kv *kv, const struct tx_head *head)
{
    if (kv->tx.exclusive.held)
        kv->tx.hindrance = (struct tx_hindrance){HINDERED_KEY, kv->tx.exclusive.holder};
    else if (kv->tx.parts > 0 && (head->flags & TX_EXCLUSIVE) != 0)
        kv->tx.hindrance = (struct tx_hindrance){.kind = HINDERED_ANY};
    else if (kv->tx.parts > 0 && kv->tx.wholes > 0)
        kv->tx.hindrance = (struct tx_hindrance){.kind = HINDERED_BEHIND};
    else
        return false;
    return true;
}

/* A part that holds the whole group is one of a transaction over all groups, so its front must know those that have
 * taken keys from this one. And what this group has yet to inherit must not undo the transaction's changes. */
static bool is_held_too_early(const struct kv *kv, const struct tx_head *head)
{
    uint32_t newest = kv->shard.others.newest;
    return (head->flags & TX_EXCLUSIVE) != 0 && (head->end_slot & TX_KNOWS_TRANSFERS) != 0 && kv_has_one_keyspace(kv) &&
           ((newest > kv->shard.transfer.number && !tx_knows_transfer(head->end_slot, newest)) ||
            kv_awaits_inheritance(kv));
}

/* False after an answered error, or with a hindrance. */
static bool find_or_begin(struct kv_call *call, const struct tx_step *step, struct tx_part *out)
{
    struct kv *kv = call->kv;
    const struct tx_head *head = &step->head;
    bool at_home = head->home == kv->shard.group;
    if (part_find(kv, head->id, out))
        return !kv_call_failed(call, out->state == TX_PREPARED || out->home != head->home ? TX_ERROR_MALFORMED : NULL);
    if ((head->flags & TX_FIRST) == 0 || (at_home && mail_is_fenced(kv, head->id)))
        return !kv_call_failed(call, kv->level != 0 && kv->level < LEVEL_SHARDS ? ended_before_shards : ended);
    if (kv->shard.others.take_all || is_held_too_early(kv, head))
        return !kv_call_failed(call, TX_ERROR_STRAYS);
    if (mail_is_closed(kv))
        return !kv_call_failed(call, closed);
    if (kv_shard_is_closed(kv) || transfer_refuses_part(kv, (head->flags & TX_EXCLUSIVE) != 0, head->end_slot))
        return !kv_call_failed(call, TX_ERROR_STRAYS);
    if (must_wait_to_begin(kv, head))
        return false;
    *out = (struct tx_part){.id = head->id,
                            .home = head->home,
                            .in_view = kv->voice != NULL && kv->voice->watches(kv->voice->context, head->id.node),
                            .awaits_view = kv->voice == NULL && call->bounded,
                            .guarded = (head->flags & TX_GUARDED) != 0,
                            .seniority = head->seniority,
                            .began_ms = kv->now_ms};
    driven_begin_part(step, out);
    return true;
}

static struct item_key queue_key(void)
{
    return tx_name_key(span_string("queue"));
}

/* False with a hindrance. */
static bool has_its_turn(struct kv *kv, const struct tx_head *head)
{
    struct span last;
    struct tx_part before;
    if ((head->flags & TX_QUEUES) == 0 || !kv_row_get(kv, TX_MARKS, queue_key(), &last) ||
        !part_find(kv, tx_id_load(last.data), &before) || tx_id_equal(before.id, head->id))
        return true;
    kv->tx.hindrance = (struct tx_hindrance){HINDERED_KEY, before.id};
    return false;
}

static bool enlist(struct tx_part *part, struct span others)
{
    for (const uint8_t *other; (other = span_take(&others, 4)) != NULL;) {
        uint32_t number = load_u32(other), place = 0;
        while (place < part->outsider_count && part->outsiders[place] != number)
            place++;
        if ((number & SPEECH_CONNECTOR) == 0 || place < part->outsider_count)
            continue;
        if (place == TX_OUTSIDERS_MAX || part->state != TX_OPEN)
            return false;
        part->outsiders[part->outsider_count++] = number;
    }
    return true;
}

/* Only a step commits, so its front always knows the outcome, unless it loses an answer. */
static bool has_votes(struct kv_call *call, struct tx_part *part)
{
    struct kv *kv = call->kv;
    if (part->no != 0)
        return !kv_call_failed(call, unprepared);
    if (part->yes == (1u << part->outsider_count) - 1)
        return true;
    if (part->state == TX_OPEN) {
        part->state = TX_VOTING;
        part_store(kv, part);
        for (uint32_t i = 0; i < part->outsider_count; i++)
            mail_write(kv, part->outsiders[i], (struct tx_letter){part->id, TX_VOTE});
    }
    kv->tx.hindrance = (struct tx_hindrance){HINDERED_OUTSIDER, part->id};
    return false;
}

static void decide(struct kv *kv, const struct tx_part *part, const struct tx_step *step)
{
    invariant(part->home == kv->shard.group && part->no == 0, "KV-TX only the home decides, and not against a vote");
    struct span others = step->others;
    for (const uint8_t *other; (other = span_take(&others, 4)) != NULL;) {
        if ((load_u32(other) & SPEECH_CONNECTOR) != 0 || rule_is_off(kv->spec, TX_DECISION_NOT_KEPT))
            continue;
        mail_write(kv, load_u32(other), (struct tx_letter){part->id, TX_COMMIT});
        history_note_decision(kv, step, load_u32(other));
    }
    if (part->blind)
        return; /* it has just been executed, and was never stored */
    if (kv->tx.exclusive.held || part_find(kv, part->id, &(struct tx_part){0}))
        part_end(kv, part, true);
    else
        drafts_end(kv, part->id, true);
}

/* A part is exclusive from its first step on, and then has no children. */
static bool suits_exclusion(const struct kv *kv, const struct tx_head *head)
{
    bool holds = kv->tx.exclusive.held && tx_id_equal(kv->tx.exclusive.holder, head->id);
    if ((head->flags & TX_EXCLUSIVE) == 0)
        return !holds;
    return head->epoch == 0 && head->undo_from == 0 && (holds || !part_find(kv, head->id, &(struct tx_part){0}));
}

static bool is_sound(const struct kv_call *call, const struct tx_step *step)
{
    bool at_home = step->head.home == call->kv->shard.group;
    bool unlimited = call->kv->level == 0 || call->kv->level >= LEVEL_SHARDS;
    size_t groups_max = unlimited ? DIRECTORY_GROUPS_MAX : TX_GROUPS_MAX;
    uint32_t of_shards = TX_MAY_KEEP | TX_KEEPS | TX_EXCLUSIVE | TX_GUARDED | TX_MAY_WANT;
    uint32_t wrong = (at_home ? TX_PREPARE : TX_DECIDE) | (unlimited ? 0 : of_shards);
    if (step->manner != 0 && call->kv->level != 0 && call->kv->level < LEVEL_DRIVEN_SCRIPTS)
        return false;
    return !call->nested && (step->head.flags & wrong) == 0 && suits_exclusion(call->kv, &step->head) &&
           step->others.size <= 4 * (at_home ? groups_max + TX_OUTSIDERS_MAX : 0) &&
           kv_exec_is_whole(step->watched, step->commands);
}

static bool run_commands(struct kv_call *call, const struct tx_step *step, struct tx_part *part)
{
    bool done;
    if (part->outsider_count == 0 && blind_suits(call, step))
        done = blind_run(call, step, part);
    else if (part->outsider_count == 0 && deletion_suits(call, step))
        done = deletion_run(call, step, part);
    else if (stash_suits(step))
        done = stash_run(call, step, part);
    else if ((step->head.flags & TX_EXCLUSIVE) != 0 && exclusive_previews(call->kv, step))
        done = exclusive_run(call, step, part);
    else
        return workspace_run(call, step, part);
    if (done)
        monitor_tell_step(call->kv, step);
    return done;
}

static bool run(struct kv_call *call, const struct tx_step *step, struct tx_part *part)
{
    bool done = step->manner != 0 ? driven_run(call, step, part, run_commands) : run_commands(call, step, part);
    if (done && (step->head.flags & TX_EXCLUSIVE) != 0)
        exclusive_take(call->kv, part->id);
    return done;
}

void kv_tx_step(struct kv_call *call)
{
    struct kv *kv = call->kv;
    struct tx_step step;
    struct tx_part part;
    if (kv_call_failed(call, step_open(call->command, &step) && is_sound(call, &step) ? NULL : TX_ERROR_MALFORMED) ||
        !find_or_begin(call, &step, &part) || !has_its_turn(kv, &step.head) || !may_take_all(call, &step) ||
        kv_call_failed(call, enlist(&part, step.others) ? NULL : TX_ERROR_MALFORMED))
        return;
    if (!kv_watched_are_unchanged(kv, step.watched)) {
        kv_call_null(call);
        return;
    }
    if (step.head.lease_ms > 0)
        part.due_ms = kv->now_ms + step.head.lease_ms;
    if (step.head.undo_from > 0 && (step.head.flags & TX_FIRST) == 0) {
        drafts_undo(kv, &part, step.head.undo_from);
        part_store(kv, &part);
    }
    if (((step.head.flags & TX_DECIDE) != 0 && !has_votes(call, &part)) || !run(call, &step, &part))
        return;
    if ((step.head.flags & TX_DECIDE) != 0) {
        decide(kv, &part, &step);
        return;
    }
    struct span key;
    for (uint64_t version; kv_watched_next(&step.watched, &version, &key);)
        part_lock(kv, &part, key);
    part.state = (step.head.flags & TX_PREPARE) != 0 ? TX_PREPARED : part.state;
    part_store(kv, &part);
    if ((step.head.flags & TX_FIRST) != 0)
        driven_keep_part(kv, &part);
    if ((step.head.flags & TX_QUEUES) != 0)
        kv_row_put(kv, TX_MARKS, queue_key(), span_of(tx_key(part.id).head, TX_ID_SIZE));
}
