/* Each node has two disks, with the faults and the checks of lab/world/world_mirror.h. */
#include "lab/world/world_mirror.h"
#include "lab/mix/feature.h"

static void configure(struct mix *mix)
{
    mix->options.mirrored = true;
}

static bool has_mended_a_side(const struct process *process)
{
    struct world_mirror_counts counts = world_mirror_counts(process->world, process->place);
    return counts.refills + counts.repaired_blocks > 0;
}

static bool has_occurred(const struct mix *mix)
{
    return mix_any_node(mix, has_mended_a_side);
}

const struct feature mirrors_feature = {.name = "mirrors",
                                        .evidence = "a side was refilled or repaired",
                                        .percent = 20,
                                        .configure = configure,
                                        .has_occurred = has_occurred};
