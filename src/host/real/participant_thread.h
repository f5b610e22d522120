/* The thread on which the module of one outside participant is called (lockstep_participant.h). It shares no memory
 * with its node, so that a call which never returns can be left behind. */
#ifndef LOCKSTEP_HOST_REAL_PARTICIPANT_THREAD_H
#define LOCKSTEP_HOST_REAL_PARTICIPANT_THREAD_H

#include <uv.h>

#include "front/resp/tx/outside.h"

struct participant_thread;

/* Opens the participant. `wake` is sent when a task is done. NULL: `call` says why. */
struct participant_thread *participant_thread_start(const struct lockstep_participant *functions, const char *settings,
                                                    uv_async_t *wake, struct lockstep_participant_call *call);
/* `wake` is not sent any more. A call that is under way is not waited for. */
void participant_thread_end(struct participant_thread *thread);

/* When it has no task. */
void participant_thread_give(struct participant_thread *thread, const struct outside_task *task);
/* The result, once; valid until the next task is given. NULL: there is none. */
const struct outside_result *participant_thread_take(struct participant_thread *thread);

#endif
