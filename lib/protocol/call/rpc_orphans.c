/* Orphans at their callee (rpc.h). Each request names its strategy.
 *
 *   extermination          the caller's next life names it in a KILL
 *   reincarnation          any message of a later life of its caller ends it
 *   gentle reincarnation   from then on it needs an owner who claims it in each quantum
 *   expiration             from the beginning it needs a poll in each quantum */
#include "lib/protocol/call/rpc_internal.h"

/* The request may still be on its way, so the slot is closed for it. That of a former life is refused anyway. */
void rpc_on_kill(struct rpc *self, uint32_t from, const struct rpc_probe *kill)
{
    struct rpc_about about = RPC_ABOUT(kill);
    struct rpc_execution *execution = rpc_execution_of(self, from, about);
    if (execution != NULL && execution->request.orphans != RPC_RUN_ON)
        rpc_abort(self, execution);
    if (kill->bound == self->life && kill->life == rpc_peer(self, from)->life) {
        struct rpc_entry *entry = rpc_entry(self, from, about.slot);
        if (entry == NULL)
            return;
        if (!rpc_entry_covers(entry, about))
            rpc_entry_set(self, entry, about, RPC_KEPT_ABORTED);
    }
    rpc_send(self, from, RPC_KILLED, &about);
}

static void seek(struct rpc *self, const struct rpc_execution *execution)
{
    if (!rpc_lacks(self, RPC_OWNER_NOT_SOUGHT))
        rpc_send(self, 0, RPC_SEEK, &(struct rpc_seek){self->life, execution->ticket, execution->request.owner});
}

void rpc_on_epoch(struct rpc *self, uint32_t node)
{
    for (struct rpc_execution *each = self->executions; each < self->executions + self->execution_count; each++) {
        bool concerned = each->request.caller == node || rpc_lacks(self, RPC_EPOCH_KILLS_ALL);
        if (!concerned || rpc_lacks(self, RPC_EPOCH_IGNORED))
            continue;
        if (each->request.orphans == RPC_REINCARNATION) {
            rpc_abort(self, each);
        } else if (each->request.orphans == RPC_GENTLE_REINCARNATION && !each->sought) {
            each->sought = true;
            seek(self, each);
        }
    }
}

void rpc_on_claim(struct rpc *self, const struct rpc_seek *claim)
{
    struct rpc_execution *execution = claim->life == self->life ? rpc_running(self, claim->ticket) : NULL;
    if (execution != NULL && execution->sought)
        execution->left_ns = execution->request.quantum_ns;
}

bool rpc_has_quantum(const struct rpc_execution *execution)
{
    return execution->sought || execution->request.orphans == RPC_EXPIRATION;
}

void rpc_orphans_tick(struct rpc *self)
{
    for (struct rpc_execution *each = self->executions; each < self->executions + self->execution_count; each++) {
        if (!rpc_has_quantum(each) || rpc_lacks(self, RPC_QUANTUM_NEVER_ENDS))
            continue;
        if (each->left_ns <= 0) {
            rpc_abort(self, each);
            continue;
        }
        each->left_ns -= self->options.tick_ns;
        if (each->sought)
            seek(self, each);
    }
}
