/* Whether a shard would survive the failures that it was set up to survive (node_balance.h), as far as this node knows.
 * `lockstep doctor` judges zones and machines in the same way (tools/watch/findings_tolerance.c). */
#include <string.h>

#include "node/balance/balance_internal.h"

static bool has_set_copies(const struct node *node)
{
    struct goal_entry goal;
    for (uint64_t place = 0; node_goal_at(node, place, &goal) && goal.kind == GOAL_SETTING; place++)
        if (goal.number == BALANCE_COPIES)
            return true;
    return false;
}

struct shard_standard node_shard_standard(const struct node *node)
{
    struct shard_standard standard = {.copies = (uint32_t)node_balance_setting(node, BALANCE_COPIES)};
    uint32_t ids[BALANCE_NODES_MAX], count = balance_node_ids(node, ids), eligible = 0;
    const struct node_figures *first = NULL;
    for (uint32_t i = 0; i < count; i++) {
        const struct node_figures *figures = node_figures_of(node, ids[i]);
        if (node_is_replica(node, ids[i]))
            continue;
        eligible++;
        if (figures == NULL || (figures->machine == 0 && figures->zone[0] == '\0')) /* it has never reported */
            continue;
        first = first != NULL ? first : figures;
        standard.zones |= strcmp(figures->zone, first->zone) != 0;
        standard.machines |= figures->machine != first->machine;
    }
    standard.machines &= node->options->machine != node->options->boot; /* otherwise it was only detected */
    if (eligible < standard.copies && !has_set_copies(node))
        standard.copies = eligible;
    return standard;
}

/* The table is seconds old, and stands still while `default` has no leader. So a node's own connections count too,
 * where it keeps them open. */
static bool is_down(const struct node *node, uint32_t group, uint32_t id)
{
    const struct node_figures *figures = node_figures_of(node, id);
    struct cluster_node listed;
    if (figures != NULL && figures->health != PLACEMENT_UP)
        return true;
    bool can_tell = node_can(node)->see_progress && (node_hosts(node, group) || node->members[0]->orderer == 0);
    return can_tell && node_cluster_node(node, id, &listed) && !listed.up;
}

/* Would the loss of that member's zone or machine leave no majority? */
static bool is_crowded(const struct node *node, const struct shard_standard *standard, const uint32_t *members,
                       uint32_t count, uint32_t id)
{
    const struct node_figures *own = node_figures_of(node, id);
    uint32_t in_zone = 0, on_machine = 0;
    for (uint32_t i = 0; own != NULL && i < count; i++) {
        const struct node_figures *other = node_figures_of(node, members[i]);
        in_zone += standard->zones && other != NULL && own->zone[0] != '\0' && strcmp(other->zone, own->zone) == 0;
        on_machine += standard->machines && other != NULL && own->machine != 0 && other->machine == own->machine;
    }
    return 2 * in_zone >= count || 2 * on_machine >= count;
}

bool node_shard_is_degraded(const struct node *node, const struct shard_standard *standard, uint32_t group)
{
    const struct group_figures *figures = node_group_figures(node, group);
    struct roster roster;
    uint32_t members[ROSTER_MEMBERS_MAX];
    if (!node_roster(node, group, &roster))
        return false;
    uint32_t count = roster_list(&roster, SEAT_MEMBER, members);
    for (uint32_t i = 0; i < count; i++)
        if (is_down(node, group, members[i]) ||
            (roster.k > 0 && is_crowded(node, standard, members, count, members[i])))
            return true;
    return count < standard->copies || (figures != NULL && figures->lags);
}
