/* Where the front calls the part `block` (core/part.h). */
#include "front/resp/block/block_state.h"
#include "front/resp/tx/span_wait.h"

static bool init(struct front *front)
{
    front->door.tied = front_tied;
    lookouts_init(front);
    return true;
}

static bool is_idle(const struct front *front)
{
    return list_is_empty(&lookouts_of(front)->due);
}

const struct front_part block_front_part = {
    .name = "block",
    .front_size = sizeof(struct lookouts),
    .connection_size = sizeof(struct block_client),
    .init = init,
    .free = lookouts_free,
    .turn[PHASE_ENDS] = lookouts_turn, /* so a lookout's question follows this turn's pops in the log */
    .next_ns = lookouts_next_ns,
    .is_idle = is_idle,
    .on_connection[CONNECTION_FREED] = span_wait_free,
};
