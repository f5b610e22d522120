/* Comparing replicas with members (copies.h). */
#include "lab/world/sites/copies.h"

#include "node/node_arrival.h"
#include "node/node_members.h"

enum { TREE_LEVELS = 2 }; /* each of which may delay a command by a round trip */

struct process *draw_member(struct world *world, uint32_t group)
{
    for (uint32_t i = 0, first = draw(world->node_count); i < world->node_count; i++) {
        struct process *process = &world->processes[(first + i) % world->node_count];
        if (process->up && node_hosts(process->node, group) && node_member(process->node, group) != NULL) {
            process_wake(process, world->now_ns);
            return process;
        }
    }
    return NULL;
}

static bool is_near(const struct node_group_status *own, const struct node_group_status *theirs, int64_t slack_ns)
{
    return own->state_index == theirs->state_index ||
           (slack_ns > 0 && theirs->state_time_ns - own->state_time_ns <= slack_ns);
}

/* A digest reads the whole state, and a run that waits for another replica asks about this one again and again. */
static void compare_once(struct process *at, struct node *member, uint32_t group, uint64_t index)
{
    struct compared_copy *last = &at->compared[group % COMPARED_COPIES];
    if (last->life == at->life && last->group == group && last->index == index)
        return;
    *last = (struct compared_copy){at->life, index, group};
    if (node_digest(at->node, group) != node_digest(member, group))
        world_fail(at->world, "COPY", "replica %u differs from the members of group %u", at->id, group);
}

static bool has_copy(struct process *at, struct node *member, uint32_t group, int64_t slack_ns)
{
    struct node_group_status own = {0}, theirs = {0};
    struct node_copy copy;
    if (node_arrival(at->node) == ARRIVAL_PENDING) /* it does not even know the level at which the state begins */
        return UNSETTLED("COPY replica %u has not joined the cluster", at->id);
    if (!node_group_status(member, group, &theirs) || !node_group_status(at->node, group, &own) || own.adopting ||
        !node_copy(at->node, group, &copy) || !is_near(&own, &theirs, slack_ns))
        return UNSETTLED("COPY replica %u is at index %llu of group %u, and a member at %llu", at->id,
                         (unsigned long long)own.state_index, group, (unsigned long long)theirs.state_index);
    if (own.state_index == theirs.state_index)
        compare_once(at, member, group, own.state_index);
    return (copy.lag_ns >= 0 && copy.lag_ns < 4 * NS_PER_S) ||
           UNSETTLED("TREE replica %u does not know that it is current in group %u", at->id, group);
}

/* Among the replicas that share the shards. */
static bool site_hosts(const struct world *world, const struct node *informed, const char *site, uint32_t group)
{
    for (const struct process *at = world->processes; at < world->processes + world->node_count; at++) {
        const struct replica *replica = node_replica(informed, at->id);
        if (replica != NULL && replica->shares && strcmp(replica->site, site) == 0 && at->up &&
            node_hosts(at->node, group))
            return true;
    }
    return false;
}

static bool group_is_copied(struct world *world, uint32_t group, const char *name, uint32_t first_replica,
                            int64_t slack_ns)
{
    struct process *member = draw_member(world, group);
    const struct directory_group *shard = directory_find_number(newest_directory(world), group);
    bool has_root[UINT8_MAX] = {0}; /* by the first letter of a site */
    if (member == NULL)
        return UNSETTLED("PROGRESS %s has no member", name);
    for (struct process *at = world->processes; at < world->processes + world->node_count; at++) {
        const struct replica *replica = node_replica(member->node, at->id);
        struct node_copy copy;
        if (at->id >= first_replica && replica == NULL)
            return UNSETTLED("PROGRESS node %u does not know replica %u", member->id, at->id);
        if (replica == NULL || replica->promoted)
            continue;
        bool is_shared = at->up && replica->shares && shard != NULL && directory_is_shard(shard);
        if (is_shared && !site_hosts(world, member->node, replica->site, group))
            return UNSETTLED("COPY no replica of site %s has %s", replica->site, name);
        if (!at->up || (!is_shared && node_hosts(at->node, group) != (group == 0 || replica_follows(replica, name))))
            return UNSETTLED("COPY replica %u is wrong about whether it follows %s", at->id, name);
        if (!node_hosts(at->node, group))
            continue;
        if (!has_copy(at, member->node, group, slack_ns) || !node_copy(at->node, group, &copy))
            return false;
        const struct replica *source = node_replica(member->node, copy.source);
        bool is_root = source == NULL || source->promoted || strcmp(source->site, replica->site) != 0;
        if (is_root && has_root[(uint8_t)replica->site[0]])
            return UNSETTLED("TREE site %s gets the commands of %s more than once", replica->site, name);
        has_root[(uint8_t)replica->site[0]] |= is_root;
    }
    return true;
}

static bool all_groups_are_copied(struct world *world, uint32_t first_replica, int64_t slack_ns)
{
    const struct directory *directory = newest_directory(world);
    if (directory == NULL)
        return UNSETTLED("PROGRESS all nodes are down");
    for (uint32_t i = 0; i < directory->count; i++)
        if (!group_is_copied(world, directory->groups[i].number, directory->groups[i].name, first_replica, slack_ns))
            return false;
    return group_is_copied(world, WORLD_GROUP, "default", first_replica, slack_ns);
}

bool all_are_copied(struct world *world, uint32_t first_replica)
{
    return all_groups_are_copied(world, first_replica, 0);
}

bool all_keep_up(struct world *world, uint32_t first_replica)
{
    return all_groups_are_copied(world, first_replica, TREE_LEVELS * world_round_trip_ns(world));
}
