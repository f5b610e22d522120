/* Remote calls in the laboratory: rpc.h as a protocol, with a small program at every member.
 *
 * A client says `CALL to procedure semantics [how]` to a member, which makes the call and answers with its outcome.
 *
 *   to         a node; `any`; or `ref`, the reference that this member holds
 *   semantics  maybe, at-least-once, at-most-once, exactly-once
 *   how        one-way, asynchronous; or for a deferred call extermination, reincarnation, gentle, expiration
 *
 *   add          adds 1 to the callee's total, which is on its disk, and returns that
 *   work         takes a lock, and does the same after REMOTE_CALL_WORK_TICKS
 *   hold         takes a lock and never returns; its caller gives up after REMOTE_CALL_HOLD_TICKS
 *   relay        calls `work` at the next member, at most once and in the same way, and returns when that does
 *   print-first  notes "prints", which no crash takes back, and returns a tick later
 *   print-last   returns, and notes "prints" a tick later
 *   refer        returns a reference to its callee, which the caller holds from then on
 *   take         its callee holds the caller's reference from then on
 *
 * After `CLAIM` a member says that it owns every computation whose owner is sought, until it crashes. A tick is
 * tuning.heartbeat_ns. The explorer's request b is a call to the next member with the semantics b % 4 (enum
 * rpc_semantics): `add` for b < 4, the same asynchronous for b < 8, and then `hold` with each strategy in turn. */
#ifndef LOCKSTEP_PROTOCOL_CALL_REMOTE_CALL_H
#define LOCKSTEP_PROTOCOL_CALL_REMOTE_CALL_H

#include "contract/lesson_ops.h"
#include "contract/protocol.h"
#include "lib/protocol/call/rpc.h"

enum {
    REMOTE_CALL_QUANTUM_TICKS = 6,
    REMOTE_CALL_PATIENCE_TICKS = 10,
    REMOTE_CALL_WORK_TICKS = 24,
    REMOTE_CALL_HOLD_TICKS = 100,
    REMOTE_CALL_SLOTS = 8,
    REMOTE_CALL_JOBS = 32,
    REMOTE_CALL_LEDGER = 64, /* changes of calls that are exactly once, which the program remembers */
    REMOTE_CALL_CHECKPOINT_RECORDS = 12,
    REMOTE_CALL_DEEDS = 4 * (REMOTE_CALL_SLOTS + REMOTE_CALL_JOBS),
};

extern const struct protocol remote_call_protocol;

/* ---- what the laboratory looks at ---- */

/* A call, in whatever state its caller and callee are. */
struct remote_call_id {
    uint64_t number;
    uint64_t caller; /* a digest of its node and life */
};

struct remote_call_id remote_call_id_of(const struct rpc_request *request);

enum remote_call_deed_kind {
    DEED_BEGINS,      /* to execute it */
    DEED_BEGINS_ONCE, /* the same, of a call that is at most once; `value` tells executions apart */
    DEED_APPLIES,     /* its change, which is to be applied exactly once */
    DEED_KILLS,       /* `value` is the callee */
    DEED_EXPIRES,     /* the same, at the end of a quantum */
    DEED_RETURNS,     /* at the caller: with a result, or accepted */
    DEED_RELIES,      /* accepted, and exactly once */
    DEED_MISSES,      /* it cannot be located */
    DEED_COUNTS,  /* `number` is a total that was returned, `caller` whose it is, and `value` a digest of the call */
    DEED_RESUMES, /* at a start: `number` is the total, `caller` whose it is */
    DEED_KINDS,
};

struct remote_call_deed {
    enum remote_call_deed_kind kind;
    struct remote_call_id id;
    uint64_t value;
};

/* What the program did for the last event, and in the turns behind that. */
const struct remote_call_deed *remote_call_deeds(const void *self, uint32_t *count);
const struct rpc *remote_call_rpc(const void *self);
bool remote_call_claims(const void *self);

#endif
