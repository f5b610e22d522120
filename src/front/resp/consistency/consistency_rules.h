/* The rules of consistency levels that the laboratory can switch off (contract/rules.h).
 * Each comment says what happens without the rule. */
#ifndef LOCKSTEP_FRONT_CONSISTENCY_CONSISTENCY_RULES_H
#define LOCKSTEP_FRONT_CONSISTENCY_CONSISTENCY_RULES_H

#include "contract/rules.h"

/* A session reads a copy that has not reached the session's index. */
#define CONSISTENCY_INDEX_UNCHECKED "consistency:index-unchecked"
/* A session reads at a node that does not know all groups which the session has used. */
#define CONSISTENCY_DIRECTORY_UNCHECKED "consistency:directory-unchecked"
/* A session that has used a new shard reads a copy of its parent from before the split. */
#define CONSISTENCY_SPLIT_UNCHECKED "consistency:split-unchecked"
/* A session reads a copy of a shard that has not finished the transfers which the directory has listed for it. */
#define CONSISTENCY_TRANSFER_UNCHECKED "consistency:transfer-unchecked"
/* A transaction over several groups adds none of them to the session. */
#define CONSISTENCY_TRANSACTION_UNNOTED "consistency:transaction-unnoted"
/* A copy that was confirmed once serves bounded reads however long ago that was. */
#define CONSISTENCY_AGE_UNCHECKED "consistency:age-unchecked"
/* The age of a copy counts from the arrival of its confirmation, not from the question. */
#define CONSISTENCY_AGE_FROM_ANSWER "consistency:age-from-answer"

#define CONSISTENCY_RULES                                                                                              \
    CONSISTENCY_INDEX_UNCHECKED, CONSISTENCY_DIRECTORY_UNCHECKED, CONSISTENCY_SPLIT_UNCHECKED,                         \
        CONSISTENCY_TRANSACTION_UNNOTED, CONSISTENCY_AGE_UNCHECKED, CONSISTENCY_AGE_FROM_ANSWER,                       \
        CONSISTENCY_TRANSFER_UNCHECKED

#endif
