/* Where the front calls the part `block` (core/part.h). */
#include "front/resp/block/block_state.h"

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

static bool attends_op(const struct command_spec *spec)
{
    return (spec->flags & CMD_BLOCKING) != 0;
}

static enum front_outcome divert(struct front_call *call)
{
    return attends_op(call->spec) && front_may_block(call, call->group) ? hurry_or_block(call) : FRONT_PASSED;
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
    .attends_op = attends_op,
    .gate[GATE_DIVERT] = divert,
    .attempted = hurry_attempted,
    .lifts_barrier = hurry_lifts_barrier,
};
