/* Ends all transactions of a state that is to begin a new cluster, while no group runs.
 *
 * Their fronts are gone, and their ids name nodes and starts that the new cluster may use again. A prepared part cannot
 * ask its home later, either: after `recover` the home may be empty, or missing. So the decisions of all groups are
 * collected, and each part is committed if its transaction is among them, and aborted if not. */
#ifndef LOCKSTEP_SERVICE_KV_TX_SETTLE_H
#define LOCKSTEP_SERVICE_KV_TX_SETTLE_H

#include "base/buffer.h"

struct entry;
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

/* What a commit will make of a key. All is borrowed for the call. */
struct tx_write {
    uint32_t db;
    struct span key;
    enum { TX_WRITE_DELETES, TX_WRITE_ENTRY, TX_WRITE_STRING } kind;
    const struct entry *entry;
    struct span string;
    int64_t deadline_ms; /* of the string */
};
typedef void tx_write_visitor(void *context, const struct tx_write *write);
/* Tells, in their order, the writes that tx_settle would commit, and changes nothing. False: that is more than writes
 * to keys, such as a flush. */
bool tx_list_writes(struct kv *kv, struct span commits, tx_write_visitor *visit, void *context);

/* For a repaired shard, which may have lost some steps of its parts: aborts those that are not prepared. */
void tx_abort_open_parts(struct kv *kv);

/* For a split: aborts all transactions that have a part here. */
void tx_abort_parts(struct kv *kv);

#endif
