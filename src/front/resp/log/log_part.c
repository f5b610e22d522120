/* Where the front calls the part `log` (core/part.h). */
#include "front/resp/log/log_state.h"

/* No reply has claimed what a script has done, so its client no longer waits. */
static void turn(struct front *front)
{
    audit_claim(front, NULL, NULL);
}

static bool is_idle(const struct front *front)
{
    return audit_of(front)->scripted == 0;
}

/* No part that may refuse a command comes after this one. */
static enum front_outcome admit(struct front_call *call)
{
    audit_describe(call);
    return FRONT_PASSED;
}

static enum front_outcome route(struct front_call *call)
{
    return audit_would_overtake(call) ? front_stall(call->connection, STALL_BARRIER) : FRONT_PASSED;
}

const struct front_part log_front_part = {
    .name = "log",
    .front_size = sizeof(struct audit),
    .turn[PHASE_LOOKS] = turn,
    .is_idle = is_idle,
    .on_connection[CONNECTION_FREED] = audit_forget,
    .admit = admit,
    .route = route,
};
