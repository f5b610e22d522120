/* Where the front calls the part `info` (core/part.h). */
#include "front/resp/info/front_node_memory.h"
#include "front/resp/info/info_state.h"

static bool init(struct front *front)
{
    front_stats_init(front);
    front_commandlog_init(front);
    return true;
}

static void free_state(struct front *front)
{
    front_commandlog_free(front);
    front_histograms_free(front);
    heap_free(front->heap, info_of(front)->probes.list);
}

static void turn(struct front *front)
{
    front_rates_turn(front);
    front_latency_turn(front);
}

/* With a threshold, each turn looks at how long the last write of the log took. */
static bool is_idle(const struct front *front)
{
    return front->latency.threshold_ms == 0;
}

static enum front_outcome route(struct front_call *call)
{
    return front_takes_node_memory(call) ? front_node_memory(call) : FRONT_PASSED;
}

const struct front_part info_front_part = {
    .name = "info",
    .front_size = sizeof(struct info_state),
    .init = init,
    .free = free_state,
    .turn[PHASE_LOOKS] = turn,
    .is_idle = is_idle,
    .look_ns = front_rates_due_ns,
    .gate[GATE_ROUTE] = route,
};
