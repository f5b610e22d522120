/* Finds the transactions that a recovery leaves committed in one group and missing in another.
 *
 * It compares the histories of the copies that were chosen (service/kv/tx/tx_history.h). A transaction is missing in a
 * group that has neither committed it nor holds it prepared. A history begins only at its copy's checkpoint, so for a
 * transaction without a clue the groups' clocks must tell whether it ended before that checkpoint or came after the
 * copy's end. Where they cannot, the transaction is reported as uncertain. */
#ifndef LOCKSTEP_NODE_BACKUP_PARTIAL_H
#define LOCKSTEP_NODE_BACKUP_PARTIAL_H

#include "service/directory/directory.h"
#include "service/kv/tx/tx_history.h"

/* The histories of all groups. It begins as zeros, with the heaps of its buffers set. */
struct histories {
    struct buffer clues, periods;
};

/* The time that the history of a group covers. */
struct history_period {
    uint32_t group;
    int64_t began_ms, ended_ms, moved_ms;
};

struct partial_transaction {
    struct tx_id id;
    enum {
        PARTIAL_MISSING,      /* it is committed in `groups`, and missing in `other` */
        PARTIAL_MAY_MISS,     /* the same, unless `other` committed it before its checkpoint */
        PARTIAL_HOME_UNKNOWN, /* it is aborted in `groups`; its home `other` may have committed it before its checkpoint
                               */
    } kind;
    uint32_t groups[DIRECTORY_GROUPS_MAX + 1], group_count, other;
    struct span key; /* the beginning of one of its keys; may be empty */
};

/* Returns false when memory is lacking. */
bool histories_add(struct histories *histories, uint32_t group, const struct tx_history *history);
/* That group's copy is known to lack no commit, however early its last one was. */
void histories_note_complete(struct histories *histories, uint32_t group);

/* Calls `found` for each transaction and each group that lacks it, in the order of their ids. `directory` is the last
 * of the former cluster. Returns the number of transactions. */
uint64_t histories_find_partial(struct histories *histories, const struct directory *directory,
                                void (*found)(void *context, const struct partial_transaction *partial), void *context);

/* True if the copy of one group ends before the history of another begins, or before that has given or taken keys.
 * Transactions between those two times may have left no clue. It gives the group that ends first, and that other. */
bool histories_have_gap(const struct histories *histories, struct history_period *early, struct history_period *late);

#endif
