/* Excerpts: how a long queue is lent to another group, at a cost that does not grow with the queue. Fronts do
 * this only below LEVEL_RECORDS, and stored logs have it. Since then all values travel as loans (tx_loan.h).
 *
 * An *excerpt* is a queue that has only some of the messages (kv_queue_excerpt). At first it has none, which is enough
 * for QUEUE.PUT. If a command at the host needs more, the host says so by a *wish*, and the front repeats the
 * transaction. The owner has the key locked from lending to return. So it can then make the same excerpt once more, and
 * put the changed one in its place.
 *
 *   wish   = u64 depth, u64 ids of messages with leases. It is the value of a key that a host wants, or that is lent
 *   label  = i64 EXCERPT_MARK, and as an argument the wish that was granted. It stands before an excerpt in a parcel
 *
 * A command that is not known to work on an excerpt wishes for the whole queue. */
#ifndef LOCKSTEP_SERVICE_KV_TX_EXCERPT_H
#define LOCKSTEP_SERVICE_KV_TX_EXCERPT_H

#include "service/kv/tx/tx_internal.h"

/* ---- at the owner ---- */

/* Appends the queue's excerpt as a value of a parcel, by the wishes in the step's `parcel`. It appends nothing if the
 * whole queue is needed. False: there is no memory. */
bool excerpt_lend(struct kv *kv, struct span parcel, const struct spot *queue, struct buffer *out);
/* In the place of kv_dump_restore, for an excerpt that comes back. */
const char *excerpt_take_back(struct kv_call *call, struct span key, struct span wish, struct span payload,
                              int64_t deadline_ms);

/* Takes the label from a value of a parcel, and returns its wish. Empty: it has none. */
struct span excerpt_take_label(struct span *value);

/* ---- at the host ---- */

struct excerpts {
    struct items borrowed; /* database (1), key  ->  struct borrowed */
    struct buffer *wanted; /* a parcel, to which wishes are added */
    bool suit;             /* the present command works on an excerpt */
    bool missed;           /* something was wished for, so what the commands have done means nothing */
    bool failed;           /* there was no room for a wish */
};

/* The wish must stay valid until the step ends. */
void excerpts_add(struct excerpts *excerpts, uint32_t db, struct span key, struct span wish);
/* Before each command. False: it has been answered, and is not to be executed. */
bool excerpts_admit(struct excerpts *excerpts, struct kv_call *call);
/* Whenever a command has looked for a key. */
void excerpts_note_use(struct excerpts *excerpts, struct kv *kv, const struct spot *spot);
/* Appends the label if that key is an excerpt. False: there is no memory. */
bool excerpts_label(const struct excerpts *excerpts, const struct spot *spot, struct buffer *out);

#endif
