/* One or two more nodes join as followers or learners of `default`, and serve clients like all others. */
#include "lab/mix/feature.h"

static void configure(struct mix *mix)
{
    mix->followers = 1 + mix_setting(mix, FEATURE_followers, MIX_FOLLOWERS_MAX);
    mix->joins_plainly = mix_setting(mix, FEATURE_followers, 3) == 0;
}

static void act(struct mix *mix)
{
    mix_admit(mix, MIX_FOUNDERS + 1, MIX_FOUNDERS + mix->followers, NULL);
}

static bool has_occurred(const struct mix *mix)
{
    return !mix->world->healed && mix->world->processes[MIX_FOUNDERS].up;
}

static bool has_settled(struct mix *mix)
{
    for (uint32_t place = MIX_FOUNDERS; place < MIX_FOUNDERS + mix->followers; place++) {
        const struct process *process = &mix->world->processes[place];
        struct cluster_node listed;
        if (!process->up || !node_cluster_node(process->node, process->id, &listed))
            return UNSETTLED("PROGRESS node %u has not joined", place + 1);
    }
    return true;
}

const struct feature followers_feature = {.name = "followers",
                                          .evidence = "a node joined before the faults ended",
                                          .percent = 45,
                                          .configure = configure,
                                          .lasts = true,
                                          .act = act,
                                          .has_occurred = has_occurred,
                                          .has_settled = has_settled};
