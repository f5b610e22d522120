/* The transfer of a range of slots from one running shard, the *giver*, to another, the *receiver*. Splits, merges and
 * the gathering of a prefix are all made of it. It needs LEVEL_TRANSFERS.
 *
 * The directory lists a transfer (service/directory/directory_transfers.h), and the giver's leader drives it
 * (node/transfer/). The keys move in *slices* of a few megabytes. Each attempt to move one has a number, and a step of
 * an older attempt does nothing. So every step is safe if it comes twice or late, or from a former leader.
 *
 *     at the giver       at the receiver
 *     TRANSFER_GIVE      TRANSFER_TAKE      Once. Both note the transfer, when they have ended their previous one.
 *     TRANSFER_OPEN                         An attempt begins. Its slice still serves all commands.
 *                        TRANSFER_RESERVE   It drops what an earlier attempt has staged, and sees to the memory.
 *                        TRANSFER_PIECE     The keys are staged. They lie in the databases, but are hidden.
 *     TRANSFER_CLOSE                        Updates of the slice are refused, and its waiters are handed back. Open
 *                                           transactions that hold a key of it are aborted; prepared ones are awaited.
 *                        TRANSFER_PIECE     The keys that have changed since they were read; of a large value, only
 *                                           its changes.
 *                        TRANSFER_SEAL      It confirms the number of the pieces and their digest.
 *     TRANSFER_DECIDE                       The decision: from this entry on the giver refuses the keys.
 *                        TRANSFER_ADOPT     It owns the keys. Its time and fencing token become at least the giver's.
 *     TRANSFER_SHED                         It drops the keys, a bounded number at a time.
 *     TRANSFER_END       TRANSFER_END       Once. The giver ends first, and the directory next.
 *     TRANSFER_RETIRE                       An emptied shard confirms that no transaction needs it any more.
 *
 * So a key never has two owners, and for a moment it has none. The decision stays in the giver's state until the
 * receiver has adopted the slice, and any later leader repeats it. Before the decision, the giver may give an attempt
 * up at any time. It does so by itself when the slice has been closed for a second without progress.
 *
 * Each decision raises the *generation* of both shards above what either had. Of two states that claim a slot, such as
 * a running shard and an old backup, the one with the higher generation got it later.
 *
 * A transaction that holds a whole shard (tx/tx_exclusive.c) ends the attempt there, and no other gets far meanwhile.
 * It cannot begin at a receiver that has sealed a slice. So when it holds all shards, each key has exactly one owner.
 *
 *     transfer_state.c    the state in rows, and the words of the commands
 *     transfer_give.c     the giver's steps
 *     transfer_take.c     the receiver's steps
 *     transfer_end.c      dropping keys; the end
 *     transfer_outflow.c  reading a slice at the giver's leader
 *     transfer_patch.c    what has changed of a large value since it was read
 *     transfer_stage.c    storing its frames at the receiver */
#ifndef LOCKSTEP_SERVICE_KV_TRANSFER_TRANSFER_H
#define LOCKSTEP_SERVICE_KV_TRANSFER_TRANSFER_H

#include "service/kv/call/kv_call.h"

/* For kv_shard_load. */
void transfer_load(struct kv *kv);

/* Ends the present attempt, unless it is decided or may be. Call it when a whole database is about to change. */
void transfer_interrupt(struct kv *kv);

/* Before each update. */
static inline void transfer_advance(struct kv *kv)
{
    if (kv->shard.transfer.phase == SLICE_CLOSED && kv->shard.transfer.until_ms <= kv->now_ms)
        transfer_interrupt(kv);
}

/* A transaction that held the whole shard has committed. The next one is refused until a slice has moved, or for a
 * second. Otherwise a stream of them would end every attempt. */
void transfer_give_turn(struct kv *kv);

/* Is that stored key closed or staged? Then it must not be evicted. */
bool transfer_freezes(const struct kv *kv, struct span key);

/* When a key or field with that deadline may be reclaimed. One that is between two owners waits a little, so that only
 * its next owner notifies the expiry. */
static inline int64_t transfer_reclaim_ms(const struct kv *kv, struct span key, int64_t deadline_ms)
{
    const struct kv_transfer *transfer = &kv->shard.transfer;
    return transfer->until_ms > deadline_ms && transfer_freezes(kv, key) ? transfer->until_ms : deadline_ms;
}

/* Must a new part of a transaction try again later, or in another shard? An exclusive one must if its front does not
 * know all shards, and would leave some keys out. `known` is tx_head.end_slot. */
bool transfer_refuses_part(const struct kv *kv, bool is_exclusive, uint16_t known);

void outflow_note(struct kv *kv, const struct spot *spot);

/* From the store: a key has changed, or is about to go. */
static inline void transfer_note_change(struct kv *kv, const struct spot *spot)
{
    if (kv->outflow != NULL)
        outflow_note(kv, spot);
}

#endif
