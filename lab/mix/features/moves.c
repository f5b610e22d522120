/* An operator moves shards and the other groups beside `default` to any three nodes, whatever is failing just then. */
#include "lab/mix/feature.h"

static void act(struct mix *mix)
{
    const struct directory *directory = newest_directory(mix->world);
    if (mix->world->healed || directory == NULL || !directory_is_sharded(directory) || !mix_is_due(500))
        return;
    struct member_plan plan = {.group = directory->groups[draw(directory->count)].number, .member_count = 3, .k = 1};
    struct process *member = draw_member(mix->world, plan.group);
    char why[NODE_WHY_SIZE];
    mix_draw_voters(mix, plan.member_count, plan.members);
    plan.first = draw(2) == 0 ? plan.members[draw(plan.member_count)] : 0;
    if (member != NULL && mix_has_room(mix))
        (void)node_plan(member->node, &plan, MIX_UNHEARD, why);
}

static bool has_got_a_group(const struct process *process)
{
    const struct directory *directory = node_directory(process->node);
    struct roster roster;
    for (uint32_t i = 0; i < directory->count; i++)
        if (!directory_has_member(&directory->groups[i], process->id) &&
            node_roster(process->node, directory->groups[i].number, &roster) &&
            roster_has(&roster, process->id, SEAT_MEMBER))
            return true;
    return false;
}

static bool has_occurred(const struct mix *mix)
{
    return mix_any_node(mix, has_got_a_group);
}

const struct feature moves_feature = {.name = "moves",
                                      .evidence = "a group got a member that it was not born with",
                                      .percent = 75,
                                      .needs = FEATURE_BIT(shards) | FEATURE_BIT(followers),
                                      .lasts = true,
                                      .act = act,
                                      .has_occurred = has_occurred};
