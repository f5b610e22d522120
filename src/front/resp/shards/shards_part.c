/* Where the front calls the part `shards` (core/part.h). */
#include "front/resp/shards/all_shards.h"
#include "front/resp/shards/shards.h"
#include "front/resp/shards/shards_state.h"

static enum front_outcome route(struct front_call *call)
{
    if (shard_script_may_be_missing(call))
        return shard_script_spread(call, call->front->dispatch);
    return !front_multi_collects(call) && shard_figures_are_wanted(call) ? shard_figures(call) : FRONT_PASSED;
}

static bool attends_op(const struct command_spec *spec)
{
    return spec->op == OP_EVALSHA || spec->op == OP_EVALSHA_RO;
}

/* These commands get OK from the group although a rival came first. */
static const char *objection(struct front *front, uint16_t op)
{
    bool has_condition = op == OP_SHARD_SPLIT || op == OP_SHARD_MERGE || op == OP_SHARD_TOGETHER ||
                         op == OP_SHARD_APART;
    return has_condition ? shard_objection(front) : NULL;
}

const struct front_part shards_front_part = {
    .name = "shards",
    .front_size = sizeof(struct shards_state),
    .gate[GATE_ROUTE] = route,
    .attends_op = attends_op,
    .objection = objection,
};
