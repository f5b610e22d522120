/* The rules of transactions (tx.h) that the laboratory can switch off (contract/rules.h). Only runs that have
 * transactions over several groups can miss them: `lockstep sim --workload transactions`, `lockstep explore`
 * (lab/search/story_transaction.c) and tests. */
#ifndef LOCKSTEP_SERVICE_KV_TX_ABLATION_H
#define LOCKSTEP_SERVICE_KV_TX_ABLATION_H

#include "contract/rules.h"

#define TX_DECISION_NOT_KEPT "tx:decision-not-kept" /* the home commits and notes no letters */
#define TX_NO_FENCE "tx:no-fence"                   /* it says abort, and takes a decision that comes later */
#define TX_READERS_PASS "tx:readers-pass"           /* they do not wait for a prepared key */
#define TX_FOLLOWERS_PASS "tx:followers-pass"       /* what is behind a deferred command is executed */

/* Of driven scripts (tx_driven.h), which need shards. */
#define SCRIPT_READS_UNLOCKED "script:reads-not-locked" /* a call locks only the keys that it changes */
#define SCRIPT_CALLS_WAIT "script:calls-wait"           /* it waits for keys, although it takes them in any order */
#define DRIVEN_RULES SCRIPT_READS_UNLOCKED, SCRIPT_CALLS_WAIT

/* Those that the workload can miss. */
#define TX_RULES TX_DECISION_NOT_KEPT, TX_NO_FENCE, TX_READERS_PASS

#endif
