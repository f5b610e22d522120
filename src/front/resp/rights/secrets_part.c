/* Where the front calls the part `secrets` (core/part.h). */
#include "front/resp/rights/secrets.h"

static void turn(struct front *front)
{
    if (secrets_may_ask(front) && secrets_of(front)->is_pending)
        password_bring(front);
    secrets_keep(front);
}

/* All its work has a time. */
static bool is_idle(const struct front *front)
{
    (void)front;
    return true;
}

const struct front_part secrets_front_part = {
    .name = "secrets",
    .front_size = sizeof(struct secrets),
    .turn[PHASE_ASKS] = turn,
    .next_ns = secrets_next_ns,
    .is_idle = is_idle,
    .gate[GATE_ADMIT] = password_admit,
    .gate[GATE_ROUTE] = password_route,
};
