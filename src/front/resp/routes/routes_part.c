/* Where the front calls the part `routes` (core/part.h). */
#include "front/resp/routes/routes.h"
#include "front/resp/routes/routes_state.h"

const struct front_part routes_front_part = {
    .name = "routes",
    .front_size = sizeof(struct running_routes),
    .free = routes_free,
    .turn[PHASE_ENDS] = routes_turn,
    .next_ns = routes_next_ns,
};
