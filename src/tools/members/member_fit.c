/* Growing and shrinking without a person who chooses (member_fit.h). */
#include "tools/members/member_fit.h"

#include <stdio.h>
#include <string.h>

#include "access/broker_link.h"
#include "access/service_group.h"
#include "admin/addresses.h"
#include "host/real/clock.h"
#include "node/node_members.h"
#include "placement/placement.h"
#include "tools/shards/shard_client.h"

static bool is_leaving(const struct census *census, uint32_t node)
{
    return node_set_has(&census_group(census, 0)->leaving, node);
}

/* ---- invite ---- */

static uint32_t node_at(const struct census *census, const char *address)
{
    const struct member_view *view = census_witness(census, 0);
    for (const struct listed_node *node = view->nodes; node < view->nodes + view->node_count; node++)
        if (strcmp(node->seat.address, address) == 0 && !is_leaving(census, node->seat.node))
            return node->seat.node;
    return 0;
}

bool member_invite(struct pursuit *pursuit, const char *address)
{
    struct census *census = &pursuit->census;
    for (int64_t begun_ns = clock_monotone_ns(); node_at(census, address) == 0; (void)census_take(census)) {
        char number[16];
        snprintf(number, sizeof number, "%u", census_witness(census, 0)->next);
        enum asked asked = census_command(census, census_group(census, 0),
                                          (const char *const[]){"MEMBER.ADMIT", number, address, NULL});
        if (asked == ASKED_REFUSED ||
            (asked == ASKED_AGAIN && clock_monotone_ns() - begun_ns > CENSUS_PATIENCE_S * NS_PER_S))
            return pursuit_fail(pursuit, "cannot invite a node at %s: %s", address, census->why);
        census_pause();
    }
    uint32_t node = node_at(census, address);
    printf("node %u has the peer address %s; it starts with --join and --id %u\n", node, address, node);
    return true;
}

/* ---- fit ---- */

static bool stays(const struct census *census, const struct node_set *go, const struct listed_node *node)
{
    return !listed_node_is_replica(node) && !node_set_has(go, node->seat.node) && !is_leaving(census, node->seat.node);
}

/* `default` is changed last, so a repeated command finds the same groups. The cluster's own groups count even if the
 * balancer has chosen other voters since they were made. */
static bool grows_with_cluster(const struct census *census, const struct listed_group *group)
{
    return node_set_without(&census_group(census, 0)->members, &group->members).count == 0 ||
           strcmp(group->name, NAMES_GROUP) == 0 || strcmp(group->name, BROKER_GROUP) == 0;
}

static uint32_t size_for(const struct pursuit *pursuit, const struct node_set *go, const struct listed_group *group)
{
    const struct census *census = &pursuit->census;
    const struct member_view *view = census_witness(census, 0);
    uint32_t staying = 0, kept = node_set_without(&group->members, go).count, size = group->members.count;
    for (const struct listed_node *node = view->nodes; node < view->nodes + view->node_count; node++)
        staying += stays(census, go, node);
    if (grows_with_cluster(census, group))
        size = census_has_shards(census) ? PLACEMENT_VOTERS_MAX : ROSTER_MEMBERS_MAX;
    size = size < staying ? size : staying;
    return size > kept ? size : kept;
}

/* The oldest nodes, and those that are up before the others. */
static struct node_set newcomers(const struct census *census, const struct node_set *go, const struct node_set *kept,
                                 uint32_t size)
{
    const struct member_view *view = census_witness(census, 0);
    struct node_set come = {0};
    for (int up = 1; up >= 0; up--)
        for (const struct listed_node *node = view->nodes; node < view->nodes + view->node_count; node++)
            if (kept->count + come.count < size && node->connected == (up == 1) && stays(census, go, node) &&
                !node_set_has(kept, node->seat.node))
                node_set_add(&come, node->seat.node);
    return come;
}

void member_fit_group(struct pursuit *pursuit, const struct node_set *go, const struct listed_group *group)
{
    if (group->shard || !listed_group_can_change(group))
        return;
    const struct census *census = &pursuit->census;
    const struct node_set kept = node_set_without(&group->members, go);
    uint32_t size = size_for(pursuit, go, group);
    uint32_t masked = size > 0 ? (size - 1) / (listed_group_masks_lies(group) ? 3 : 2) : 0;
    bool is_first = group->number == 0, loses = kept.count < group->members.count;
    /* The balancer may have chosen fewer voters than k asks for, because those survive the loss of a zone. */
    if (is_first && !loses && group->asked_k == masked && census_has_shards(census))
        return;
    struct goal goal = {group->number, newcomers(census, go, &kept, size), *go,
                        .k = is_first || group->k > masked ? masked : PLAN_K_KEPT};
    if (is_first || loses || goal.come.count > 0 || node_set_without(&group->planned, go).count < group->planned.count)
        pursuit->goals[pursuit->goal_count++] = goal;
}

bool member_fit_undrain(struct pursuit *pursuit, const struct node_set *go)
{
    const struct shard_client client = {"member", addresses_of_process(), .timeout_ns = pursuit->timeout_ns};
    json_t *status = shard_ask(&client, (const char *const[]){"SHARD.STATUS", NULL});
    bool done = status != NULL;
    FOR_EACH (each, figure_list(status, .nodes)) {
        const struct listed_node *node = member_view_node(census_witness(&pursuit->census, 0), figure_id(each, .node));
        if (!done || figure_integer(each, .draining) == 0 || node == NULL || !stays(&pursuit->census, go, node))
            continue;
        char number[16];
        snprintf(number, sizeof number, "%u", node->seat.node);
        done = shard_tell(&client, (const char *const[]){"SHARD.DRAIN", number, "UNDO", NULL});
        if (done)
            printf("node %s may have shards again\n", number);
    }
    json_decref(status);
    return done;
}
