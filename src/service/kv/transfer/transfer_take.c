/* The receiver's steps (transfer.h). */
#include "base/crc32c.h"
#include "base/panic.h"
#include "service/kv/limits/kv_bound.h"
#include "service/kv/lock/kv_lock.h"
#include "service/kv/transfer/transfer_internal.h"

static const char no_room[] = "OOM the nodes of the receiving shard have no room for more keys";

void kv_transfer_take(struct kv_call *call)
{
    transfer_take_up(call, TRANSFER_TAKES);
}

/* ---- memory ---- */

/* A disk has room for far more than is granted, so it lends as much as any slice can take. */
static bool fits_disk(const struct kv *kv, uint64_t bytes)
{
    return kv->memory.disk == 0 || kv->bytes + bytes <= kv->memory.disk + kv->memory.share;
}

/* What arrives is in memory at first. A node that hosts both shards may be full. It gets a slice's memory back only
 * after the decision, so the receiver may pass its bound by a little. That comes out of the memory which a node grants
 * to no group. */
static bool fits(const struct kv *kv, uint64_t bytes)
{
    const struct service_memory *memory = &kv->memory;
    return bytes <= kv->admitted_max && kv->bytes + bytes <= kv->admitted_max && fits_disk(kv, bytes) &&
           (memory->share == 0 ||
            kv_bytes_in_memory(kv) + bytes <= memory->bound + memory->share / TRANSFER_LOAN_PARTS);
}

/* Asks the nodes for a bound with room for so many bytes more. False: they have refused that just now. */
static bool ask_for(struct kv *kv, uint64_t bytes)
{
    uint64_t needed = kv_bytes_in_memory(kv) + bytes;
    return bytes <= kv->admitted_max && kv->memory.share != 0 && fits_disk(kv, bytes) &&
           (needed <= kv->memory.bound || kv_bound_may_grow(kv, needed, false));
}

/* ---- staging ---- */

/* The giver has opened a later attempt, so it can never decide the one that is staged. */
void kv_transfer_reserve(struct kv_call *call)
{
    struct kv *kv = call->kv;
    struct kv_transfer *transfer = &kv->shard.transfer;
    struct transfer_words words;
    if (!transfer_read_as(call, TRANSFER_TAKES, &words, &(struct span){0}))
        return;
    bool is_due = words.attempt > transfer->attempt && transfer_is_next_slice(transfer, &words);
    if (kv_call_failed(call, is_due ? NULL : TRANSFER_ERROR_OUTDATED))
        return;
    if (transfer->phase != SLICE_NONE)
        leftovers_begin(transfer);
    transfer->phase = SLICE_NONE;
    transfer->has_leftovers &= !rule_is_off(kv->spec, TRANSFER_LEFTOVERS_KEPT);
    bool is_clean = leftovers_drop_some(kv), may_grow = ask_for(kv, words.bytes);
    if (!is_clean || kv->tx.exclusive.held || (may_grow && !fits(kv, words.bytes))) {
        transfer_answer_again(call);
    } else if (!kv_call_failed(call, fits(kv, words.bytes) ? NULL : no_room)) {
        transfer->attempt = words.attempt;
        transfer->phase = SLICE_STAGING;
        transfer->slice_first = (uint32_t)words.first_slot;
        transfer->slice_end = (uint32_t)words.end_slot;
        transfer->pieces = transfer->digest = 0;
        kv_row_clear(kv, TRANSFER_VALUE);
        kv_row_clear(kv, TRANSFER_REST);
        kv_call_count(call, 0);
    }
    transfer_store(kv);
}

static void keep_fragment(struct kv *kv, struct span fragment)
{
    struct kv_value rest = kv_value_own(kv, TRANSFER_REST);
    items_insert(kv_value_edit(&rest), items_count(&rest.items), NULL, fragment);
    kv_value_done(&rest, NULL);
}

/* A large string or item is in memory twice for a moment, as it is when a client writes it. */
static const char *stage_fragments(struct kv *kv, struct span last)
{
    const struct items rest = kv_row_items(kv, TRANSFER_REST);
    struct items_cursor cursor = items_from(&rest, 0);
    struct buffer whole = {.heap = kv->heap};
    kv_make_room(kv, items_bytes(&rest) + last.size);
    invariant(buffer_reserve(&whole, items_bytes(&rest) + last.size),
              "KV-TRANSFER the heap has the room that the limit of the data leaves");
    for (struct item item; items_next(&cursor, &item);)
        (void)buffer_append(&whole, item.value.data, item.value.size);
    (void)buffer_append(&whole, last.data, last.size);
    kv_row_clear(kv, TRANSFER_REST);
    kv_collect(kv, UINT64_MAX);
    const char *error = stage_frames(kv, buffer_span(&whole));
    buffer_free(&whole);
    return error;
}

/* `count` is the number of earlier pieces, and `verb` is 1 for a fragment. Clients go on writing during an attempt, so
 * what was reserved may be gone. */
void kv_transfer_piece(struct kv_call *call)
{
    struct kv *kv = call->kv;
    struct kv_transfer *transfer = &kv->shard.transfer;
    struct transfer_words words;
    struct span piece;
    if (!transfer_read_as(call, TRANSFER_TAKES, &words, &piece))
        return;
    bool is_due = words.attempt == transfer->attempt && transfer->phase == SLICE_STAGING &&
                  words.count == transfer->pieces;
    if (kv_call_failed(call, is_due ? NULL : TRANSFER_ERROR_OUTDATED))
        return;
    struct quiet quiet = quiet_begin(kv);
    const char *error = fits(kv, piece.size) ? NULL : no_room;
    (void)ask_for(kv, piece.size);
    if (error == NULL && words.verb != 0)
        keep_fragment(kv, piece);
    else if (error == NULL)
        error = (kv_row_count(kv, TRANSFER_REST) > 0 ? stage_fragments : stage_frames)(kv, piece);
    transfer->pieces++;
    transfer->digest = crc32c((uint32_t)transfer->digest, piece.data, piece.size);
    transfer->until_ms = kv->now_ms + SLICE_PATIENCE_MS;
    if (error != NULL)
        transfer_interrupt(kv);
    transfer_store(kv);
    quiet_end(kv, quiet);
    if (!kv_call_failed(call, error))
        kv_call_count(call, 0);
}

/* Answers with the shard's generation. */
void kv_transfer_seal(struct kv_call *call)
{
    struct kv *kv = call->kv;
    struct kv_transfer *transfer = &kv->shard.transfer;
    struct transfer_words words;
    if (!transfer_read_as(call, TRANSFER_TAKES, &words, &(struct span){0}))
        return;
    bool is_whole = words.attempt == transfer->attempt && transfer->phase == SLICE_STAGING && transfer->founded &&
                    words.count == transfer->pieces && words.digest == transfer->digest;
    if (kv_call_failed(call, is_whole ? NULL : TRANSFER_ERROR_OUTDATED))
        return;
    transfer->phase = SLICE_SEALED;
    transfer->until_ms = kv->now_ms + SLICE_PATIENCE_MS;
    transfer_store(kv);
    kv_call_count(call, (int64_t)kv->shard.generation);
}

/* ---- adopting ---- */

static void catch_up(struct kv *kv, const struct transfer_words *words)
{
    if ((int64_t)words->time_ns > kv->now_ns) {
        kv->now_ns = (int64_t)words->time_ns;
        kv->now_ms = kv->now_ns / NS_PER_MS;
    }
    kv_token_raise(kv, words->token);
}

/* A receiver ends before its giver only by a repair, which has given it the slots of every decision. */
void kv_transfer_adopt(struct kv_call *call)
{
    struct kv *kv = call->kv;
    struct kv_transfer *transfer = &kv->shard.transfer;
    struct transfer_words words;
    if (!transfer_read(call, &words, &(struct span){0}))
        return;
    bool is_receiver = words.number == transfer->number && transfer->role != TRANSFER_GIVES;
    if (kv_call_failed(call, is_receiver ? NULL : TRANSFER_ERROR_OUTDATED))
        return;
    if (transfer->role == TRANSFER_TAKES && words.attempt > transfer->decided) {
        bool is_sealed = words.attempt == transfer->attempt && transfer->phase == SLICE_SEALED;
        if (kv_call_failed(call, is_sealed ? NULL : "ERR the receiving shard has lost the slice that it had sealed"))
            return;
        if (!rule_is_off(kv->spec, TRANSFER_TIME_FORGOTTEN))
            catch_up(kv, &words);
        transfer_pass_slice(kv, words.generation);
        kv_notice_slots(kv, transfer->slice_first, transfer->slice_end);
        transfer->phase = SLICE_NONE;
        kv->removals.any = kv->index; /* a key that is absent here may have come and gone at the giver */
        kv_gone_note_slots(kv, transfer->slice_first, transfer->slice_end);
        kv_row_clear(kv, TRANSFER_STAGED);
        transfer_store(kv);
    }
    kv_call_count(call, 0);
}
