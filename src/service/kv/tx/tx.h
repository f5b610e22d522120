/* Transactions that stay open or span groups: two-phase commit between replicated groups, under strict two-phase
 * locking (Gray and Lamport, "Consensus on Transaction Commit", TODS 2006; Corbett et al., "Spanner", OSDI
 * 2012, 4.2.1).
 *
 * A transaction has a *part* in each of its groups. A front (front/resp/tx/) sends *steps*: a step locks keys, by name,
 * and runs commands on private copies, of which it keeps the changed ones as *drafts*. Databases only ever hold what is
 * committed. One group is the *home*. When all others are prepared, one step there commits its part and notes a
 * *letter* to each: that entry of its log is the decision. The front then tells the others, but nobody depends on it:
 * the home sends its letters until they are confirmed, and a prepared part whose lease is over asks the home. There, no
 * letter means abort, and a *fence* sees to it that no decision comes later (presumed abort).
 *
 * Who writes a locked key waits. Who reads one waits only if it has a draft that may be committed elsewhere by now.
 *
 *     tx_gate.c       who must wait
 *     tx_defer.c      deferring
 *     tx_detain.c     commands that wait
 *     tx_step.c       a step
 *     tx_workspace.c  the private copies; values that travel
 *     tx_draft.c      drafts; children
 *     tx_blind.c      steps that only set keys, and need neither
 *     tx_deletion.c   a part that only deletes many keys
 *     tx_exclusive.c  a part that holds its whole group; commands for all groups
 *     tx_part.c       parts and their locks
 *     tx_mail.c       letters; leases
 *     tx_settle.c     ending all of them for a new cluster
 *     tx_history.c    what a recovery notes of them
 *     tx_report.c     for people */
#ifndef LOCKSTEP_SERVICE_KV_TX_H
#define LOCKSTEP_SERVICE_KV_TX_H

#include "service/directory/directory_keys.h"
#include "service/kv/call/kv_call.h"

/* Leases and the patience of who waits are looked after at the multiples of this. */
enum { TX_SWEEP_MS = 250 };

static inline int64_t tx_next_sweep_ns(const struct kv *kv)
{
    return (kv->now_ms / TX_SWEEP_MS + 1) * TX_SWEEP_MS * NS_PER_MS;
}

static inline bool tx_concerns(const struct kv *kv, uint16_t op)
{
    return kv->tx.gated || op == OP_RESUME || (op >= OP_TRANSACTIONS_FIRST && op < OP_WRAPPERS_FIRST);
}

/* In the place of kv_execute_delivered, for a command that it concerns. */
void tx_execute(struct kv_call *call, const struct command *command);
/* Defers a delivered command whose answer did not fit its room (kv_room.h), and with it those that follow it. */
void tx_defer_for_room(struct kv_call *call, const struct command *command);
/* Answers a command that is hindered and has changed nothing, so that its front hands it in again. */
void tx_defer(struct kv_call *call);
/* The command has been answered with another kind of deferral: defers the updates that follow it. */
void tx_defer_followers(struct kv_call *call);
/* At the end of an update, while `busy`. */
void tx_after_update(struct kv *kv);
void tx_hear(struct kv *kv, const struct news *news);
/* Fills kv.tx from the state. */
void tx_load(struct kv *kv);
bool tx_holds_prefix(const struct kv *kv, struct span prefix);
bool tx_holds_key(const struct kv *kv, struct span key);
/* For eviction: aborts the transaction that holds the key, if any. False: it is prepared. */
bool tx_frees_key(struct kv *kv, struct span key);

/* Aborts the transactions that hold a key for which `test` returns true. False: some of those are prepared. */
bool tx_frees_keys(struct kv *kv, key_test *test, void *context);

/* Must a command of a script wait? Then the script is to be undone. */
bool tx_stops_script(struct kv *kv, const struct command *command);
/* Must a waiter's command? Then all waiters are stirred when keys are released. */
bool tx_stops_waiter(struct kv *kv, const struct command *command);

/* While a step runs: a command needs that key of another group. False: the front cannot lend it, or no step runs. */
bool tx_step_wants(struct kv *kv, uint32_t db, struct span key);
/* While a step runs: kv_call_find for a key that the caller then deletes. A string may come without its bytes, so that
 * a full group needs no room for a copy of it. */
struct spot tx_step_find_to_delete(struct kv_call *call, struct span key);
/* Has the step borrowed that key from another group? */
bool tx_is_guest(const struct kv *kv, struct span key);

#endif
