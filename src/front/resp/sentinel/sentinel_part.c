/* Where the front calls the part `sentinel` (core/part.h). */
#include "front/resp/sentinel/sentinel.h"
#include "front/resp/sentinel/sentinel_state.h"

static void turn(struct front *front)
{
    if (front->now_ns >= sentinel_of(front)->sentinel_ns)
        sentinel_turn(front);
}

static int64_t next_ns(const struct front *front)
{
    return sentinel_of(front)->sentinel != NULL ? sentinel_of(front)->sentinel_ns : INT64_MAX;
}

/* Sentinel's events may need no login, so this part comes before `rights`. */
static enum front_outcome admit(struct front_call *call)
{
    (void)front_login_missing(call->connection);
    return sentinel_takes(call) ? sentinel_subscription(call) : FRONT_PASSED;
}

static bool is_idle(const struct front *front)
{
    return front->now_ns < sentinel_of(front)->sentinel_ns;
}

static int64_t look_ns(const struct front *front)
{
    return sentinel_of(front)->sentinel_ns;
}

static bool attends_op(const struct command_spec *spec)
{
    return front_op_subscribes(spec->op);
}

const struct front_part sentinel_front_part = {
    .name = "sentinel",
    .front_size = sizeof(struct sentinel_state),
    .connection_size = sizeof(struct sentinel_client),
    .free = sentinel_free,
    .turn[PHASE_ASKS] = turn,
    .next_ns = next_ns,
    .is_idle = is_idle,
    .look_ns = look_ns,
    .gate[GATE_ADMIT] = admit,
    .attends_op = attends_op,
};
