/* Where the front calls the part `shards` (core/part.h). */
#include "front/resp/shards/all_shards.h"
#include "front/resp/shards/shards_state.h"

static enum front_outcome route(struct front_call *call)
{
    if (shard_script_may_be_missing(call))
        return shard_script_spread(call, call->front->dispatch);
    return !front_multi_collects(call) && shard_figures_are_wanted(call) ? shard_figures(call) : FRONT_PASSED;
}

const struct front_part shards_front_part = {
    .name = "shards",
    .front_size = sizeof(struct shards_state),
    .route = route,
};
