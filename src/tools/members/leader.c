/* lockstep leader transfer: a succession with the same members, of which another orders first. */
#include <string.h>

#include "tools/cli.h"
#include "tools/members/goal.h"
#include "node/node_members.h"

/* The next member behind the leader that is up and votes; 0: there is none. */
static uint32_t heir_of(const struct census *census, const struct listed_group *group)
{
    uint32_t heir = 0;
    for (uint32_t i = 0; i < group->members.count; i++) {
        const struct member_view *view = census_view_of(census, group->members.nodes[i]);
        const struct listed_group *own = view != NULL ? member_view_group(view, group->number) : NULL;
        if (own == NULL || !own->voter || view->node == group->leader)
            continue;
        if (view->node > group->leader)
            return view->node;
        heir = heir != 0 ? heir : view->node;
    }
    return heir;
}

static bool set_goals(struct pursuit *pursuit, uint32_t node)
{
    const struct listed_group *group, *first = pursuit_group(pursuit, 0);
    if (node != 0 && pursuit->group != NULL && !node_set_has(&first->members, node))
        return pursuit_fail(pursuit, "node %u is no member of group %s", node, first->name);
    if (node == 0 && heir_of(&pursuit->census, first) == 0)
        return pursuit_fail(pursuit, "group %s has no other member that is up", first->name);
    for (uint32_t i = 0; (group = pursuit_group(pursuit, i)) != NULL; i++) {
        uint32_t heir = node != 0 ? node : group->leader == first->leader ? heir_of(&pursuit->census, group) : 0;
        if (node_set_has(&group->members, heir) && (i == 0 || listed_group_can_change(group)))
            pursuit->goals[pursuit->goal_count++] = (struct goal){group->number, .k = PLAN_K_KEPT, .leader = heir};
    }
    if (node != 0 && pursuit->goal_count == 0)
        return pursuit_fail(pursuit, "node %u is no member of any group whose leader can be chosen", node);
    if (node != 0 && !census_is_up(&pursuit->census, node))
        return pursuit_fail(pursuit, "node %u is down; name another, or none", node);
    return true;
}

static int leader(int argc, char **argv)
{
    struct pursuit *pursuit = pursuit_make(&cli_leader);
    int count = pursuit_read(pursuit, &cli_leader, argc, argv);
    if (count < 1 || count > 2 || strcmp(argv[1], "transfer") != 0)
        subcommand_refuse(&cli_leader, "it takes `transfer`, and a node's number or none");
    uint32_t node = count == 2 ? pursuit_node(pursuit, argv[2]) : 0;
    return pursuit_begin(pursuit) && set_goals(pursuit, node) && pursuit_check(pursuit) && pursuit_run(pursuit)
               ? CLI_OK
               : CLI_FAILED;
}

const struct subcommand cli_leader = {
    "leader",
    "let another node lead",
    leader,
    .argument = "transfer [NODE]",
    .options = pursuit_options,
    .about =
        "Makes NODE the leader of all its groups, without an election. Without NODE, the leader of `default` (or of\n"
        "--group) hands each group that it leads to the next member that is up."};
