/* At which node a route runs (route_runner.h).
 *
 * That is the leader of `default`, if it can use the route's groups. Every node can use a Raft or Paxos group. Only a
 * member can use another, so the route goes to the first leader of one of its groups that is a member of them all. Each
 * such member knows all these leaders and rosters, so the candidates agree without a message.
 *
 * If no leader is a member of them all, it goes to the lowest such member that is up. Two that do not reach each other
 * may then both run it. That is harmless unless its source is a channel, whose messages both would get, so such a route
 * stays with the lowest even while that is down. */
#include "access/broker_link.h"
#include "front/resp/routes/route_runner.h"
#include "node/node_balance.h"
#include "node/node_members.h"

/* Those other than `default`, which every node can use. They hold the two ends and the broker. */
struct used_groups {
    uint32_t count, numbers[3];
};

static void use(struct used_groups *used, const struct directory_group *group)
{
    if (group != NULL)
        used->numbers[used->count++] = group->number;
}

/* The key is `head` and then `name`. Only so much of it counts as a group's prefix can have. */
static void use_key(struct used_groups *used, const struct directory *directory, const char *head, struct span name)
{
    uint8_t key[DIRECTORY_PREFIX_SIZE_MAX];
    struct span first = span_string(head);
    size_t rest = name.size < sizeof key - first.size ? name.size : sizeof key - first.size;
    memcpy(key, first.data, first.size);
    memcpy(key + first.size, name.data, rest);
    use(used, directory_owner(directory, span_of(key, first.size + rest)));
}

static struct used_groups groups_of(const struct directory *directory, const struct route *route)
{
    struct used_groups used = {0};
    if (route->source.kind == ROUTE_QUEUE)
        use_key(&used, directory, "", route->source.name);
    else
        use_key(&used, directory, ROUTE_INBOX_PREFIX, route->name);
    if (route->target.kind == ROUTE_MQTT)
        use_key(&used, directory, ROUTE_OUTBOX_PREFIX, route->name);
    else if (route->target.kind != ROUTE_CHANNEL)
        use_key(&used, directory, "", route->target.name);
    if (route->source.kind == ROUTE_MQTT || route->target.kind == ROUTE_MQTT)
        use(&used, directory_find(directory, span_string(BROKER_GROUP)));
    return used;
}

static bool is_member_of_all(const struct front *front, const struct used_groups *used, uint32_t node)
{
    for (uint32_t i = 0; i < used->count; i++)
        if (!route_is_member(&front->access, used->numbers[i], node))
            return false;
    return true;
}

/* 0: there is none. */
static uint32_t lowest_member_of_all(const struct front *front, const struct used_groups *used, bool must_be_up)
{
    struct roster roster;
    struct cluster_node node;
    uint32_t members[ROSTER_MEMBERS_MAX];
    uint32_t count = node_roster(front->node, used->numbers[0], &roster) ? roster_list(&roster, SEAT_MEMBER, members)
                                                                         : 0;
    for (uint32_t i = 0; i < count; i++)
        if (is_member_of_all(front, used, members[i]) &&
            (!must_be_up || members[i] == node_id(front->node) ||
             (node_cluster_node(front->node, members[i], &node) && node.up)))
            return members[i];
    return 0;
}

static struct used_groups groups_needed(const struct front *front, const struct route *route)
{
    const struct directory *directory = node_directory(front->node);
    struct used_groups all = groups_of(directory, route), needed = {0};
    for (uint32_t i = 0; i < all.count; i++)
        if (!route_forwards(&front->access, all.numbers[i]))
            needed.numbers[needed.count++] = all.numbers[i];
    return needed;
}

bool route_runs_here(const struct front *front, const struct route *route, uint32_t leader)
{
    struct used_groups used = groups_needed(front, route);
    bool knows_leaders = true;
    for (uint32_t i = 0; i < used.count; i++)
        if (!node_hosts(front->node, used.numbers[i]))
            return false;
    for (uint32_t i = 0; !is_member_of_all(front, &used, leader); i++) {
        if (i == used.count)
            return knows_leaders &&
                   lowest_member_of_all(front, &used, route->source.kind != ROUTE_CHANNEL) == node_id(front->node);
        leader = node_group_leader(front->node, used.numbers[i]);
        knows_leaders &= leader != 0;
    }
    return leader == node_id(front->node);
}

bool route_has_place(const struct front *front, const struct route *route)
{
    struct used_groups used = groups_needed(front, route);
    return used.count == 0 || lowest_member_of_all(front, &used, false) != 0;
}
