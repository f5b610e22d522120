/* Backward recovery by checkpoints: processes that send each other messages, and three ways to choose when they save
 * their states. Elnozahy, Alvisi, Wang and Johnson, "A survey of rollback-recovery protocols in message-passing
 * systems" (ACM Computing Surveys 2002), section 3, describes all three.
 *
 * Clients play the application: `SEND node` sends one message, and `CHECKPOINT` asks for a checkpoint. A process's
 * state is the number of its last message to and from each other process. Its *interval* k is what it does after its
 * checkpoint k-1. Each message names the interval in which it was sent, and each checkpoint records the highest
 * interval of each other process on which it depends.
 *
 * Rollback is the same in all three. A process that restarts goes back to its newest checkpoint, and tells the others
 * which intervals that undoes. A process that depends on one of them goes back to its newest checkpoint that does not,
 * and tells the others in turn. This stops at the *recovery line*, the latest states in which no message is received
 * but not sent. The literature gathers the dependencies in one place and computes that fixpoint there. Here it is
 * computed by messages, so that each step of the domino effect can be seen and nobody has to wait.
 *
 *   independent-checkpoints   CHECKPOINT saves this process's state, and nobody else hears of it. A process that has
 *                             CHECKPOINTS_SURVEY_FROM of them finds out which are garbage (checkpoints_garbage.c).
 *   coordinated-checkpoints   This process asks all to take a tentative checkpoint and to hold back their messages. If
 *                             all have, it stores that decision, and they make it permanent. Otherwise they discard it.
 *   restricted-checkpoints    The same, but it asks only the processes on which the new checkpoints depend: the senders
 *                             of what was received since the last permanent ones (Koo and Toueg, IEEE TSE 1987). In the
 *                             paper each process asks its own senders; here it names them to the coordinator.
 *
 * Invariants. RL-1: once a process has heard of another's rollbacks, it holds no message that the other has not sent.
 * RL-2: the recovery line is the latest consistent one. RL-4: no checkpoint is discarded that a rollback needs.
 * CC-1: no permanent checkpoint holds a message that its sender's newest checkpoint has not sent. CC-2: no process goes
 * back beyond its permanent checkpoint. CC-3: a process sends no message of the application while it has a tentative
 * checkpoint. INC-1: a restricted round has no needless member.
 *
 * Limits. The application's messages are datagrams: one that is lost, or is under way at a rollback of its sender, is
 * not sent again. An independent process that cannot reach all others takes no more than CHECKPOINTS_KEPT_MAX
 * checkpoints. A process that has lost its disk takes no further part. */
#ifndef LOCKSTEP_PROTOCOL_RECOVER_CHECKPOINTS_H
#define LOCKSTEP_PROTOCOL_RECOVER_CHECKPOINTS_H

#include "contract/lesson_ops.h"
#include "contract/protocol.h"

enum { CHECKPOINTS_MEMBERS_MAX = 8, CHECKPOINTS_KEPT_MAX = 32, CHECKPOINTS_SURVEY_FROM = 12 };

/* The numbers of the ablations: those of independent checkpoints, then those of the other two. */
enum {
    CHECKPOINTS_ROLLBACK_NOT_PASSED_ON,
    CHECKPOINTS_STALE_MESSAGE_TAKEN,
    CHECKPOINTS_BACK_TO_THE_START,
    CHECKPOINTS_ONLY_NEWEST_KEPT,
};
enum {
    CHECKPOINTS_SENDS_NOT_HELD,
    CHECKPOINTS_NO_ABORT, /* a checkpoint is permanent as soon as it is taken */
    CHECKPOINTS_DECISION_NOT_STORED,
    CHECKPOINTS_ROLLBACKS_NOT_COMPARED,
    CHECKPOINTS_ASK_RECEIVERS, /* restricted only: asks those that were sent to, in place of the senders */
};

extern const struct protocol independent_checkpoints_protocol, coordinated_checkpoints_protocol,
    restricted_checkpoints_protocol;

/* ---- what the laboratory looks at; arrays are by place ---- */

struct process_state {
    uint32_t number; /* of the checkpoint; in the present state, of the last one that was taken */
    uint32_t sent[CHECKPOINTS_MEMBERS_MAX], received[CHECKPOINTS_MEMBERS_MAX]; /* the highest number of a message */
    uint32_t depends[CHECKPOINTS_MEMBERS_MAX];                                 /* the highest interval; 0: none */
};

/* Valid until the member is stepped. */
struct checkpoints_view {
    const struct process_state *present, *newest;
    const struct process_state *permanent; /* NULL under independent checkpoints */
    const uint32_t *epochs;                /* how many rollbacks of each process it knows of, its own too */
    uint32_t kept;                         /* checkpoints */
};
struct checkpoints_view checkpoints_view(const void *self);

#endif
