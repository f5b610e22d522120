/* Deferring a command, and with it the updates that follow it from the same node (tx.h). Shards and the meter defer
 * too. node/kernel/node_defer.c has the other half. */
#include "service/kv/call/kv_answer.h"
#include "service/kv/tx/tx_internal.h"

void tx_count(struct kv *kv)
{
    kv->tx.parts = kv_row_count(kv, TX_PARTS);
    invariant(kv->tx.prepared <= kv->tx.hiding && kv->tx.hiding <= kv->tx.parts,
              "KV-TX the prepared parts are among those that hide drafts, and those among all");
    kv->tx.gated = kv->tx.parts > 0 || kv_row_count(kv, TX_DEFERRING) > 0;
    kv_set_watcher(kv, WATCHER_TRANSACTIONS, kv->tx.gated);
    kv->tx.busy = kv->tx.parts > 0 || kv_row_count(kv, TX_LETTERS) > 0 || kv_row_count(kv, TX_DETAINED) > 0;
}

void tx_defer_for_room(struct kv_call *call, const struct command *command)
{
    if (!kv_answer_defer(call) || call->read || command->op == OP_TX_AWAIT)
        return; /* a front sends nothing behind TX_AWAIT */
    kv_row_put(call->kv, TX_DEFERRING, tx_number_key(call->kv->audit.origin, 4), (struct span){0});
    tx_count(call->kv);
}

void tx_defer_followers(struct kv_call *call)
{
    struct kv *kv = call->kv;
    if (!call->read)
        kv_row_put(kv, TX_DEFERRING, tx_number_key(kv->audit.origin, 4), (struct span){0});
    tx_count(kv);
}

void tx_defer(struct kv_call *call)
{
    (void)reply_append(call->reply, span_string(SERVICE_DEFERRED));
    tx_defer_followers(call);
    call->kv->tx.hindrance.kind = HINDERED_NOT;
}
