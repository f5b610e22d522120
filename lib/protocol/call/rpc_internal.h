/* What the files of rpc.h share.
 *
 *   rpc.c          lives, ticks, and which message goes where
 *   rpc_caller.c   a call from locating to its end
 *   rpc_callee.c   the table of slots, and executions
 *   rpc_orphans.c  the callee's part of the four strategies
 *   rpc_records.c  restart and checkpoint */
#ifndef LOCKSTEP_PROTOCOL_CALL_RPC_INTERNAL_H
#define LOCKSTEP_PROTOCOL_CALL_RPC_INTERNAL_H

#include "lib/protocol/call/rpc.h"

/* The fields that name a call, of any structure that has them. */
#define RPC_ABOUT(of) ((struct rpc_about){(of)->life, (of)->number, (of)->slot})

static inline bool rpc_lacks(const struct rpc *self, enum rpc_ablation rule)
{
    return (self->options.ablations >> rule & 1) != 0;
}

static inline uint64_t rpc_everybody(const struct rpc *self)
{
    return UINT64_MAX >> (RPC_MEMBERS_MAX - self->options.member_count);
}

static inline void rpc_send(struct rpc *self, uint32_t to, enum rpc_message type, const void *body)
{
    self->door.send(self->door.context, to, type, body, false);
}

/* Does the callee remember it, so that a copy of the request is not executed? */
static inline bool rpc_is_filtered(const struct rpc_request *request)
{
    return request->semantics == RPC_AT_MOST_ONCE || request->semantics == RPC_EXACTLY_ONCE;
}

/* May it be sent to a life that knows nothing of it? */
static inline bool rpc_is_reissued(const struct rpc_request *request)
{
    return request->semantics == RPC_AT_LEAST_ONCE || request->semantics == RPC_EXACTLY_ONCE;
}

static inline bool rpc_is_promised(const struct rpc_request *request)
{
    return request->semantics == RPC_EXACTLY_ONCE && request->mode == RPC_ASYNCHRONOUS;
}

/* ---- rpc.c ---- */

/* NULL: no member. */
struct rpc_peer *rpc_peer(const struct rpc *self, uint32_t node);
bool rpc_makes_sense(const struct rpc *self, const struct rpc_request *request);
/* A block with both, one behind the other. False: no room. */
bool rpc_keep(struct rpc *self, struct span first, struct span second, struct span *out);
void rpc_drop(struct rpc *self, struct span *kept);

/* ---- rpc_caller.c ---- */

void rpc_caller_start(struct rpc *self);
/* Any answer about a call. */
void rpc_caller_hear(struct rpc *self, uint32_t from, enum rpc_message type, struct rpc_about about,
                     struct span result);
void rpc_caller_turn(struct rpc *self);
void rpc_caller_tick(struct rpc *self);

/* ---- rpc_callee.c ---- */

void rpc_on_locate(struct rpc *self, uint32_t from, const struct rpc_locate *locate);
void rpc_on_request(struct rpc *self, const struct rpc_request *request);
void rpc_on_poll(struct rpc *self, uint32_t from, const struct rpc_probe *poll);
void rpc_callee_turn(struct rpc *self);
/* NULL: no such caller or slot, or no room. */
struct rpc_entry *rpc_entry(struct rpc *self, uint32_t caller, uint32_t slot);
void rpc_entry_set(struct rpc *self, struct rpc_entry *entry, struct rpc_about about, enum rpc_kept kept);
/* Is that call the slot's last, or over? */
bool rpc_entry_covers(const struct rpc_entry *entry, struct rpc_about about);
/* Notes it as accepted and running. NULL: no room. */
struct rpc_execution *rpc_admit(struct rpc *self, const struct rpc_request *request);
struct rpc_execution *rpc_execution_of(const struct rpc *self, uint32_t caller, struct rpc_about about);
void rpc_dismiss(struct rpc *self, struct rpc_execution *execution);
void rpc_abort(struct rpc *self, struct rpc_execution *execution);

/* ---- rpc_orphans.c ---- */

void rpc_on_kill(struct rpc *self, uint32_t from, const struct rpc_probe *kill);
void rpc_on_claim(struct rpc *self, const struct rpc_seek *claim);
/* That node has a later life than any that was heard. */
void rpc_on_epoch(struct rpc *self, uint32_t node);
void rpc_orphans_tick(struct rpc *self);
bool rpc_has_quantum(const struct rpc_execution *execution);

#endif
