/* Where the front calls the part `log` (core/part.h). */
#include "front/resp/log/audit.h"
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
    return audit_would_overtake(call) ? front_stall(call->connection, &for_answers) : FRONT_PASSED;
}

static bool attends_op(const struct command_spec *spec)
{
    return audit_covers(spec->op);
}

static bool attends_connection(const struct connection *connection)
{
    return audit_client_of(connection)->entries != NULL;
}

static bool hear_outcome(struct connection *connection, uint32_t sequence, const struct answer *answer)
{
    if (attends_connection(connection))
        audit_answered(connection, sequence, answer);
    return false;
}

const struct front_part log_front_part = {
    .name = "log",
    .front_size = sizeof(struct audit),
    .connection_size = sizeof(struct audit_client),
    .turn[PHASE_LOOKS] = turn,
    .is_idle = is_idle,
    .on_connection[CONNECTION_FREED] = audit_forget,
    .gate[GATE_ADMIT] = admit,
    .gate[GATE_ROUTE] = route,
    .attends_op = attends_op,
    .attends_connection = attends_connection,
    .attempted = audit_attempted,
    .hear[ANSWER_FINAL] = hear_outcome,
};
