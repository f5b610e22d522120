/* The giver's steps (transfer.h). */
#include "service/kv/lock/kv_lock.h"
#include "service/kv/transfer/transfer_internal.h"
#include "service/kv/tx/tx.h"
#include "service/kv/wait/kv_wait.h"

void kv_transfer_give(struct kv_call *call)
{
    transfer_take_up(call, TRANSFER_GIVES);
}

/* `count` is the attempt of which the sender knows that the receiver has adopted it. */
void kv_transfer_open(struct kv_call *call)
{
    struct kv_transfer *transfer = &call->kv->shard.transfer;
    struct transfer_words words;
    if (!transfer_read_as(call, TRANSFER_GIVES, &words, &(struct span){0}))
        return;
    bool is_due = words.attempt == transfer->attempt + 1 && transfer_is_next_slice(transfer, &words) &&
                  !transfer->has_leftovers && (transfer->phase != SLICE_DECIDED || words.count == transfer->decided);
    if (kv_call_failed(call, is_due ? NULL : TRANSFER_ERROR_OUTDATED))
        return;
    transfer->attempt = words.attempt;
    transfer->phase = SLICE_COPYING;
    transfer->slice_first = (uint32_t)words.first_slot;
    transfer->slice_end = (uint32_t)words.end_slot;
    transfer_store(call->kv);
    kv_call_count(call, 0);
}

static bool is_in_slice(void *transfer, struct span key)
{
    return transfer_slice_has(transfer, key, slot_of_key(key));
}

/* False: a prepared transaction still holds a key of the slice. */
static bool free_slice(struct kv *kv)
{
    return tx_frees_keys(kv, is_in_slice, &kv->shard.transfer) || rule_is_off(kv->spec, TRANSFER_PREPARED_IGNORED);
}

/* It is repeated while it waits for a transaction. With `bytes` it says that the sender makes progress, and keeps the
 * slice closed for longer. */
void kv_transfer_close(struct kv_call *call)
{
    struct kv *kv = call->kv;
    struct kv_transfer *transfer = &kv->shard.transfer;
    struct transfer_words words;
    if (!transfer_read_as(call, TRANSFER_GIVES, &words, &(struct span){0}))
        return;
    bool is_due = words.attempt == transfer->attempt &&
                  (transfer->phase == SLICE_COPYING || transfer->phase == SLICE_CLOSED);
    if (kv_call_failed(call, !is_due ? TRANSFER_ERROR_OUTDATED : kv->tx.exclusive.held ? TRANSFER_ERROR_HELD : NULL))
        return;
    bool closes = transfer->phase == SLICE_COPYING;
    if (closes || words.bytes != 0) {
        uint64_t travel_ms = words.time_ns / NS_PER_MS;
        transfer->phase = SLICE_CLOSED;
        transfer->until_ms = kv->now_ms + SLICE_PATIENCE_MS + (int64_t)travel_ms;
        transfer_store(kv);
    }
    if (closes && kv->waiting.count > 0 && !rule_is_off(kv->spec, TRANSFER_WAITERS_KEPT))
        kv_wait_hand_back(kv);
    if (free_slice(kv))
        kv_call_count(call, 0);
    else
        transfer_answer_again(call);
}

/* `generation` is the receiver's. */
void kv_transfer_decide(struct kv_call *call)
{
    struct kv *kv = call->kv;
    struct kv_transfer *transfer = &kv->shard.transfer;
    struct transfer_words words;
    if (!transfer_read_as(call, TRANSFER_GIVES, &words, &(struct span){0}))
        return;
    bool is_lapsed = transfer->phase == SLICE_NONE && rule_is_off(kv->spec, TRANSFER_ATTEMPT_UNCHECKED);
    bool is_due = words.attempt == transfer->attempt && (transfer->phase == SLICE_CLOSED || is_lapsed);
    if (kv_call_failed(call, is_due && free_slice(kv) ? NULL : TRANSFER_ERROR_OUTDATED))
        return;
    uint64_t own = kv->shard.generation;
    transfer_pass_slice(kv, (own > words.generation ? own : words.generation) + 1);
    transfer->phase = SLICE_DECIDED;
    if (!rule_is_off(kv->spec, TRANSFER_CACHES_KEPT))
        kv_notice_slots(kv, transfer->slice_first, transfer->slice_end);
    transfer->time_ns = kv->now_ns;
    transfer->token = kv_token_last(kv);
    transfer->sweeps = true;
    leftovers_begin(transfer);
    transfer_store(kv);
    kv_call_count(call, 0);
}

void kv_transfer_shed(struct kv_call *call)
{
    if (!transfer_read_as(call, TRANSFER_GIVES, &(struct transfer_words){0}, &(struct span){0}))
        return;
    (void)leftovers_drop_some(call->kv);
    transfer_store(call->kv);
    kv_call_count(call, 0);
}
