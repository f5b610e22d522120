/* The nodes scrub without pause until the clients have stopped, and each alarm is false (lab/world/world_scrub.h). */
#include "lab/mix/feature.h"
#include "node/node_scrub.h"

static void configure(struct mix *mix)
{
    mix->options.scrub = SCRUB_SOUND;
}

/* A pass that is under way ends soon, since it goes on with slices of the default size. */
static void switch_off(struct node_options *options)
{
    options->scrub_interval_ns = 0;
    options->scrub_slice_bytes = 0;
}

/* Scrubbing puts commands into the logs, so distant members would never be level while it goes on. A node that was
 * started with a wrong list of members runs with a copy of its options (lab/world/world_slip.h). */
static void act(struct mix *mix)
{
    for (uint32_t place = 0; place < mix->world->node_count && is_over(mix->world); place++) {
        switch_off(&mix->world->processes[place].options);
        switch_off(&mix->world->processes[place].slip.options);
    }
}

static bool has_compared(const struct process *process)
{
    return node_scrub_status(process->node).counters.compared_groups > 0;
}

static bool has_occurred(const struct mix *mix)
{
    return mix_any_node(mix, has_compared);
}

const struct feature scrub_feature = {.name = "scrub",
                                      .evidence = "the members of a group compared their data",
                                      .percent = 20,
                                      .lasts = true,
                                      .configure = configure,
                                      .act = act,
                                      .has_occurred = has_occurred};
