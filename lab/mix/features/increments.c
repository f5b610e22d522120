/* The nodes write incremental checkpoints, as real ones do only when they have much data. */
#include "lab/mix/feature.h"

static void configure(struct mix *mix)
{
    mix->options.increments = true;
}

static bool has_written_one(const struct process *process)
{
    return node_counters(process->node)->increments > 0;
}

static bool has_occurred(const struct mix *mix)
{
    return mix_any_node(mix, has_written_one);
}

const struct feature increments_feature = {.name = "increments",
                                           .evidence = "a node wrote an incremental checkpoint",
                                           .percent = 40,
                                           .lasts = true,
                                           .configure = configure,
                                           .has_occurred = has_occurred};
