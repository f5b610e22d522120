/* The rules of a transfer that the laboratory can switch off (contract/rules.h).
 * Each comment says what happens without the rule. */
#ifndef LOCKSTEP_SERVICE_KV_TRANSFER_TRANSFER_RULES_H
#define LOCKSTEP_SERVICE_KV_TRANSFER_TRANSFER_RULES_H

#include "contract/rules.h"

/* Keys that change while their slice is being copied are not sent again. */
#define TRANSFER_CHANGES_LOST "transfer:changes-not-sent"
/* A closed slice goes on taking updates until the decision. */
#define TRANSFER_NOT_CLOSED "transfer:slice-not-closed"
/* The giver decides while a prepared transaction holds a key of the slice. */
#define TRANSFER_PREPARED_IGNORED "transfer:prepared-ignored"
/* The giver decides an attempt that it has given up. */
#define TRANSFER_ATTEMPT_UNCHECKED "transfer:attempt-not-checked"
/* The receiver keeps what an earlier attempt has staged. */
#define TRANSFER_LEFTOVERS_KEPT "transfer:leftovers-kept"
/* Clients that wait for a key of the slice go on waiting at the giver. */
#define TRANSFER_WAITERS_KEPT "transfer:waiters-kept"
/* The giver does not invalidate the keys of a slice in the caches of clients. */
#define TRANSFER_CACHES_KEPT "transfer:caches-not-invalidated"
/* Records of ONCE stay behind. */
#define TRANSFER_ONCE_FORGOTTEN "transfer:once-left-behind"
/* Locks stay behind. */
#define TRANSFER_LOCKS_FORGOTTEN "transfer:locks-forgotten"
/* The receiver's agreed time and fencing token may be lower than the giver's. */
#define TRANSFER_TIME_FORGOTTEN "transfer:time-left-behind"
/* A transaction may hold all shards while a slice has no owner. */
#define TRANSFER_HOLD_UNSETTLED "transfer:hold-not-settled"
/* An emptied shard is dropped although it still owes letters. */
#define TRANSFER_LETTERS_LOST "transfer:letters-not-awaited"

#define TRANSFER_RULES                                                                                                 \
    TRANSFER_CHANGES_LOST, TRANSFER_NOT_CLOSED, TRANSFER_PREPARED_IGNORED, TRANSFER_ATTEMPT_UNCHECKED,                 \
        TRANSFER_LEFTOVERS_KEPT, TRANSFER_WAITERS_KEPT, TRANSFER_ONCE_FORGOTTEN, TRANSFER_LOCKS_FORGOTTEN,             \
        TRANSFER_TIME_FORGOTTEN, TRANSFER_HOLD_UNSETTLED, TRANSFER_CACHES_KEPT, TRANSFER_LETTERS_LOST

#endif
