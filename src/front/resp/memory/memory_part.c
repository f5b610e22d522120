/* Where the front calls the part `memory` (core/part.h). */
#include "front/resp/core/front_wrapper.h"
#include "front/resp/memory/front_memory.h"
#include "front/resp/memory/memory_state.h"
#include "front/resp/routes/routes.h"

static void free_state(struct front *front)
{
    heap_free(front->heap, claims_of(front)->list);
}

/* This part never sleeps: even without maxmemory, any write may use up the memory that a group is allowed. */
static void turn(struct front *front)
{
    front_look_at_memory(front);
    growth_turn(front);
}

static bool needs_memory(const struct front_call *call)
{
    const struct transaction *transaction = call->connection->transaction;
    return front_grows(call) || (call->spec->op == OP_EXEC && transaction != NULL && transaction->grows);
}

static enum front_outcome admit(struct front_call *call)
{
    front_choose_memory(call);
    if ((call->front->memory_flags & KV_FLAG_FULL) == 0 || !needs_memory(call) || routes_drain(call->connection))
        return FRONT_PASSED;
    (void)reply_error(&call->front->value, FRONT_ERROR_MAXMEMORY);
    return front_refuse_value(call);
}

static bool attends_all(const struct front *front)
{
    return memory_state_of(front)->full || memory_state_of(front)->varies || front->options.memory_bytes_max != 0;
}

static enum front_outcome resume(struct front_call *call)
{
    front_choose_memory(call);
    return FRONT_PASSED;
}

static enum front_outcome weigh(struct front_call *call)
{
    bool goes = call->front->options.memory_bytes_max == 0 || growth_admit(call, call->group, call->size);
    return goes ? FRONT_PASSED : FRONT_STALL;
}

const struct front_part memory_front_part = {
    .name = "memory",
    .front_size = sizeof(struct memory_state),
    .connection_size = sizeof(struct growth),
    .free = free_state,
    .turn[PHASE_LOOKS] = turn,
    .gate[GATE_ADMIT] = admit,
    .attends_all = attends_all,
    .gate[GATE_RESUME] = resume,
    .gate[GATE_SUBMIT] = weigh,
};
