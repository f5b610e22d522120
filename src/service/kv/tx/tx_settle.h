/* Ends all transactions of a state that is to begin a new cluster, while no group runs.
 *
 * Their fronts are gone, and their ids name nodes and starts that the new cluster may use again. A prepared part cannot
 * ask its home later, either: after `recover` the home may be empty, or missing. So the decisions of all groups are
 * collected, and each part is committed if its transaction is among them, and aborted if not. */
#ifndef LOCKSTEP_SERVICE_KV_TX_SETTLE_H
#define LOCKSTEP_SERVICE_KV_TX_SETTLE_H

#include "base/buffer.h"

struct kv;

/* How the parts that were prepared have ended. */
struct tx_settled {
    uint64_t committed, aborted;
};

/* Appends the ids of the transactions that this group has committed as their home, and that another group may still
 * hold prepared. Returns false when memory is lacking. */
bool tx_list_commits(struct kv *kv, struct buffer *ids);
/* Whether a prepared part has a home with a higher number than this group's. */
bool tx_awaits_younger_home(struct kv *kv);
/* Ends every part, and forgets the letters, fences and commands that wait. `commits` are the ids from all homes. */
struct tx_settled tx_settle(struct kv *kv, struct span commits);

/* For a repaired shard, which may have lost some steps of its parts: aborts those that are not prepared. */
void tx_abort_open_parts(struct kv *kv);

/* For a split: aborts all transactions that have a part here. */
void tx_abort_parts(struct kv *kv);

#endif
