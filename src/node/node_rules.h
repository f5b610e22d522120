/* The rules of a node's kernel that the laboratory can switch off (contract/rules.h).
 * Each comment says what happens without the rule. */
#ifndef LOCKSTEP_NODE_NODE_RULES_H
#define LOCKSTEP_NODE_NODE_RULES_H

#include "contract/rules.h"

/* STORED is reported before the disk says so. */
#define ABLATION_ACK_BEFORE_SYNC "node:ack-before-sync"
/* The session table is left out of checkpoints. */
#define ABLATION_SESSIONS_NOT_KEPT "node:sessions-not-kept"
/* No checkpoint is asked for when the disk is full, or the log long. */
#define ABLATION_LOG_NOT_CUT "node:log-not-cut"
/* The group's time is that of whoever orders. */
#define ABLATION_OWN_CLOCK "node:own-clock"
/* A damaged last write always counts as one that was cut. */
#define ABLATION_DAMAGED_END_CUT "node:damaged-end-cut"
/* A connection that may have missed a push stays open. */
#define ABLATION_MISSED_PUSH_IGNORED "speech:missed-push-ignored"
/* Requests that have failed stay in their batch, and are submitted with one that waits through the outage. */
#define ABLATION_FAILED_KEPT "node:failed-requests-kept"
/* Expensive commands do not make a checkpoint due. */
#define SAFEGUARD_WORK_CHECKPOINT "work:all-replayed"
/* Writes are committed however far the log is ahead of a checkpoint. */
#define SAFEGUARD_BACK_PRESSURE "work:log-outruns-checkpoint"
/* A node dies in the same entry at each start. */
#define SAFEGUARD_LAST_RESORT "crash:entry-tried-for-ever"
/* Each group repeats its view change as if it were alone. */
#define SAFEGUARD_REPEATS_PACED "pbft:repeats-unpaced"
/* Each group carries thousands of numbers into a view change. */
#define SAFEGUARD_WINDOWS_BOUNDED "pbft:windows-unbounded"
/* Hundreds of view changes together get the time of one. */
#define SAFEGUARD_WAVE_PATIENCE "pbft:wave-times-out"

#define KERNEL_RULES                                                                                                   \
    ABLATION_ACK_BEFORE_SYNC, ABLATION_SESSIONS_NOT_KEPT, ABLATION_LOG_NOT_CUT, ABLATION_OWN_CLOCK,                    \
        ABLATION_DAMAGED_END_CUT, ABLATION_MISSED_PUSH_IGNORED, SAFEGUARD_WORK_CHECKPOINT, SAFEGUARD_LAST_RESORT,      \
        SAFEGUARD_REPEATS_PACED, SAFEGUARD_WINDOWS_BOUNDED, SAFEGUARD_WAVE_PATIENCE, ABLATION_FAILED_KEPT,             \
        SAFEGUARD_BACK_PRESSURE

#endif
