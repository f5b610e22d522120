/* An operator keeps choosing other voters for `default`, and the last such change must complete. */
#include "lab/mix/feature.h"

static void act(struct mix *mix)
{
    struct process *voter = !mix->world->healed && mix_is_due(800) ? draw_member(mix->world, WORLD_GROUP) : NULL;
    uint32_t voters[MIX_FOUNDERS + MIX_FOLLOWERS_MAX];
    char why[NODE_WHY_SIZE];
    if (voter == NULL)
        return;
    uint32_t count = MIX_FOUNDERS + (draw(3) == 0 ? draw(mix->followers + 1) : 0);
    mix_draw_voters(mix, count, voters);
    (void)node_plan_voters(voter->node, voters, count, MIX_UNHEARD, why);
}

static bool has_joined_and_votes(const struct process *process)
{
    struct roster roster;
    return process->id > MIX_FOUNDERS && node_roster(process->node, WORLD_GROUP, &roster) &&
           roster_has(&roster, process->id, SEAT_MEMBER);
}

static bool has_occurred(const struct mix *mix)
{
    return mix_any_node(mix, has_joined_and_votes);
}

static bool knows_a_plan(const struct process *process)
{
    struct roster roster;
    return node_roster(process->node, WORLD_GROUP, &roster) && roster_list(&roster, SEAT_PLANNED, NULL) > 0;
}

static bool has_settled(struct mix *mix)
{
    return !mix_any_node(mix, knows_a_plan) || UNSETTLED("PROGRESS default does not get the voters that were planned");
}

const struct feature members_feature = {.name = "members",
                                        .evidence = "a node that had joined became a voter",
                                        .percent = 60,
                                        .needs = FEATURE_BIT(followers),
                                        .lasts = true,
                                        .act = act,
                                        .has_occurred = has_occurred,
                                        .has_settled = has_settled};
