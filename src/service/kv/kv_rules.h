/* The rules of the key-value service that the laboratory can switch off (contract/rules.h).
 * Each comment says what happens without the rule. */
#ifndef LOCKSTEP_SERVICE_KV_KV_RULES_H
#define LOCKSTEP_SERVICE_KV_KV_RULES_H

#include "contract/rules.h"

/* Members that have no client for an answer build it too. */
#define SAFEGUARD_ANSWER_AT_CLIENT "answers:built-everywhere"
/* A pop takes what its node has no room to send. */
#define SAFEGUARD_ANSWER_ROOM "answers:no-room"
/* The commands of a script or transaction cost a flat price. */
#define SAFEGUARD_WORK_COUNTED "work:not-counted"
/* Expensive commands are executed one right after the other. */
#define SAFEGUARD_WORK_PACED "work:back-to-back"
/* ONCE over several groups keeps no record. */
#define SAFEGUARD_TOKEN_AT_HOME "tx:token-not-recorded"
/* An incremental checkpoint leaves a deleted key in its base. */
#define SAFEGUARD_DELETIONS_MARKED "increment:deletion-forgotten"
/* An incremental checkpoint leaves the old value of a key in its base. */
#define SAFEGUARD_WRITES_MARKED "increment:overwrite-forgotten"
/* An incremental checkpoint takes the unchanged items of a large value to have their old ranks. */
#define SAFEGUARD_RUNS_LABELLED "increment:shift-forgotten"

#define KV_RULES                                                                                                       \
    SAFEGUARD_ANSWER_AT_CLIENT, SAFEGUARD_ANSWER_ROOM, SAFEGUARD_WORK_COUNTED, SAFEGUARD_WORK_PACED,                   \
        SAFEGUARD_TOKEN_AT_HOME, SAFEGUARD_DELETIONS_MARKED, SAFEGUARD_WRITES_MARKED, SAFEGUARD_RUNS_LABELLED

#endif
