/* The rules of the node's part `repair` that the laboratory can switch off (contract/rules.h).
 * Each comment says what happens without the rule. */
#ifndef LOCKSTEP_NODE_REPAIR_REPAIR_RULES_H
#define LOCKSTEP_NODE_REPAIR_REPAIR_RULES_H

#include "contract/rules.h"

/* Old members that return while the repair is under way acknowledge writes, which it then discards. */
#define REPAIR_OLD_MEMBERS_HEARD "repair:old-members-heard"
/* The new instance follows the last one that is known, so old members that had got further replace it. */
#define REPAIR_NUMBERS_CLOSE "repair:numbers-go-on"
/* A repair that was planned before another one finished discards what the shard has acknowledged since. */
#define REPAIR_RIVAL_UNNOTICED "repair:rival-unnoticed"
/* The repair takes only what the copy knows to be committed, and loses acknowledged writes that it has. */
#define REPAIR_TAIL_DROPPED "repair:tail-dropped"
/* The shard's time goes on from its state, so a slow clock gives out lower fencing tokens than the lost members did. */
#define REPAIR_TIME_KEPT "repair:time-not-raised"
/* The shard numbers its calls as the lost members did, so other groups take them for repetitions. */
#define REPAIR_CALLS_RENUMBERED "repair:calls-numbered-again"
/* A transaction goes on although the shard has lost some of its steps, and commits without those. */
#define REPAIR_OPEN_PARTS_KEPT "repair:open-transactions-kept"
/* The shard keeps the slots and the transfer of its state, so a slot has two owners, or none. */
#define REPAIR_SLOTS_KEPT "repair:slots-not-settled"

#define REPAIR_RULES                                                                                                   \
    REPAIR_OLD_MEMBERS_HEARD, REPAIR_NUMBERS_CLOSE, REPAIR_RIVAL_UNNOTICED, REPAIR_TAIL_DROPPED, REPAIR_TIME_KEPT,     \
        REPAIR_CALLS_RENUMBERED, REPAIR_OPEN_PARTS_KEPT, REPAIR_SLOTS_KEPT

#endif
