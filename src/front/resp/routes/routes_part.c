/* Where the front calls the part `routes` (core/part.h). */
#include "front/resp/routes/routes.h"
#include "front/resp/routes/routes_state.h"

/* While there are routes, each turn finds out which of them are to run here. */
static bool is_idle(const struct front *front)
{
    return routes_of(front)->version == 0 && routes_of(front)->runners == NULL && routes_of(front)->link == NULL;
}

static bool attends_op(const struct command_spec *spec)
{
    return spec->op == OP_ROUTE_SET || spec->op == OP_ROUTE_DEL;
}

const struct front_part routes_front_part = {
    .name = "routes",
    .front_size = sizeof(struct running_routes),
    .free = routes_free,
    .turn[PHASE_ENDS] = routes_turn,
    .next_ns = routes_next_ns,
    .is_idle = is_idle,
    .gate[GATE_ROUTE] = routes_take_change,
    .attends_op = attends_op,
    .flags_of = routes_flags,
};
