/* Conditions on the value of a string, as SET and DELEX take them: IFEQ and IFNE compare the value, and IFDEQ and IFDNE
 * compare its digest, which is the 64-bit XXH3 hash in 16 hexadecimal digits. */
#ifndef LOCKSTEP_SERVICE_KV_CONDITION_H
#define LOCKSTEP_SERVICE_KV_CONDITION_H

#include "service/kv/call/kv_call.h"

/* Those from CONDITION_IFEQ on compare a value. */
enum kv_condition {
    CONDITION_NONE,
    CONDITION_NX,
    CONDITION_XX,
    CONDITION_IFEQ,
    CONDITION_IFNE,
    CONDITION_IFDEQ,
    CONDITION_IFDNE,
};

/* The comparison that a word names at the group's level, or CONDITION_NONE. */
enum kv_condition kv_comparison_named(const struct kv_call *call, struct span word);

/* Checks that the key can be compared with `expected`. Returns false after it has answered with an error. */
bool kv_comparison_check(struct kv_call *call, enum kv_condition condition, const struct spot *spot,
                         struct span expected);

/* Compares a key that has passed that check. A key that does not exist differs from everything. */
bool kv_comparison_holds(const struct kv_call *call, enum kv_condition condition, const struct spot *spot,
                         struct span expected);

#endif
