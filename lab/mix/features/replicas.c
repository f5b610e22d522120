/* One or two read replicas of one site join and serve clients. They must end as lab/world/sites/copies.h says. */
#include "lab/mix/feature.h"

static uint32_t first_replica(const struct mix *mix)
{
    return mix->world->node_count - mix->replicas + 1;
}

static void configure(struct mix *mix)
{
    mix->replicas = 1 + mix_setting(mix, FEATURE_replicas, MIX_REPLICAS_MAX);
}

static void act(struct mix *mix)
{
    mix_admit(mix, first_replica(mix), mix->world->node_count, &(struct replica){.site = "east"});
}

static bool is_fed(const struct process *process)
{
    struct node_copy copy;
    return node_is_replica(process->node, process->id) && node_copy(process->node, WORLD_GROUP, &copy) &&
           copy.lag_ns >= 0;
}

static bool has_occurred(const struct mix *mix)
{
    return !mix->world->healed && mix_any_node(mix, is_fed);
}

static bool has_settled(struct mix *mix)
{
    return !is_over(mix->world) || all_keep_up(mix->world, first_replica(mix));
}

/* A subscriber that connects again writes to the log, and each write is followed by markers in all groups. */
static bool has_converged(struct mix *mix)
{
    sites.keeps_lines = true;
    return all_are_copied(mix->world, first_replica(mix));
}

const struct feature replicas_feature = {.name = "replicas",
                                         .evidence = "a replica was current before the faults ended",
                                         .percent = 25,
                                         .configure = configure,
                                         .lasts = true,
                                         .act = act,
                                         .has_occurred = has_occurred,
                                         .has_settled = has_settled,
                                         .has_converged = has_converged};
