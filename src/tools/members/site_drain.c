/* Waiting for a drained replica (site_drain.h). */
#include "tools/members/site_drain.h"

#include <string.h>

#include "host/real/clock.h"

static bool is_sharer(const struct listed_node *node)
{
    return listed_node_is_replica(node) && node->replica.shares;
}

static bool has_copy(const struct member_view *view, uint32_t group)
{
    const struct listed_group *listed = member_view_group(view, group);
    return listed != NULL && listed->leader != 0;
}

static bool could_go_elsewhere(const struct census *census, const struct member_view *own, const char *site,
                               const struct node_set *leaving, uint32_t group)
{
    for (const struct listed_node *at = own->nodes; at < own->nodes + own->node_count; at++) {
        const struct member_view *view = census_view_of(census, at->seat.node);
        if (view != NULL && !node_set_has(leaving, view->node) && is_sharer(at) &&
            strcmp(at->replica.site, site) == 0 && !has_copy(view, group))
            return true;
    }
    return false;
}

static uint32_t shards_left(const struct census *census, uint32_t node, const struct node_set *leaving)
{
    const struct member_view *own = census_view_of(census, node);
    const struct listed_node *listed = own != NULL ? member_view_node(own, node) : NULL;
    uint32_t left = 0;
    for (uint32_t i = 0; listed != NULL && is_sharer(listed) && i < own->group_count; i++)
        left += own->groups[i].shard && own->groups[i].leader != 0 &&
                could_go_elsewhere(census, own, listed->replica.site, leaving, own->groups[i].number);
    return left;
}

uint32_t site_await_drain(struct census *census, uint32_t node, const struct node_set *leaving, int64_t patience_ns)
{
    uint32_t left, fewest = UINT32_MAX;
    int64_t until_ns = 0;
    while ((left = shards_left(census, node, leaving)) > 0) {
        if (left < fewest) {
            fewest = left;
            until_ns = clock_monotone_ns() + patience_ns;
        }
        if (clock_monotone_ns() > until_ns)
            break;
        census_pause();
        (void)census_take(census);
    }
    return left;
}
