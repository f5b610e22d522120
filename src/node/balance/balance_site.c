/* Placing the shards on the replicas of a site that share them (struct replica).
 *
 * A goal for each shard lists the replicas, of all sites, that are to hold it:
 *
 *     u64 number of the cluster, then a u32 for each replica
 *
 * At each site the running replica with the lowest id keeps these goals. It describes its site as a cluster of its own,
 * and takes the moves that placement_next chooses. Every replica fetches the shards for which it is listed. It gives
 * another one up when the listed replicas have it, and the site's point no longer needs its copy. */
#include "node/backup/standby_site.h"
#include "node/balance/balance_internal.h"
#include "node/memory_margin.h"
#include "node/succession/succession.h"
#include "service/directory/directory_shards.h"

enum {
    LISTED_MAX = 61,   /* that fit into a goal */
    STEADY_MS = 1000,  /* for which the site's nodes must have been the same */
    CURRENT_MS = 5000, /* a copy of `default` that is older may have goals that are out of date */
    /* The site holds fewer copies when they would take more of its memory than the first figure, and another one when
     * they would stay below the second. */
    KEPT_PERCENT = 90,
    ADDED_PERCENT = 80,
};

/* ---- goals ---- */

/* Goes through the goals once, for shards in ascending order. */
struct goal_walk {
    const struct node *node;
    uint64_t place;
};

/* The ids in the goal of that shard. */
static struct span listed_for(struct goal_walk *walk, uint32_t group)
{
    struct goal_entry goal;
    for (; node_goal_at(walk->node, walk->place, &goal) && goal.kind <= GOAL_SITE_COPIES; walk->place++) {
        if (goal.kind < GOAL_SITE_COPIES || goal.number < group)
            continue;
        const uint8_t *cluster = goal.number == group ? span_take(&goal.value, 8) : NULL;
        return cluster != NULL && load_u64(cluster) == node_cluster_number(walk->node) ? goal.value : (struct span){0};
    }
    return (struct span){0};
}

static struct placement_members at_own_site(const struct node *node, struct span listed)
{
    struct placement_members own = {0};
    for (const uint8_t *id; (id = span_take(&listed, 4)) != NULL;)
        if (node_is_at_own_site(node, load_u32(id)))
            placement_add(&own, load_u32(id));
    return own;
}

/* Appends the goal if it changes. The replicas of other sites stay in it. */
static bool change_goal(const struct node *node, uint32_t group, struct span listed,
                        const struct placement_members *wanted, struct buffer *changes)
{
    const struct placement_members present = at_own_site(node, listed);
    uint8_t value[8 + 4 * LISTED_MAX];
    size_t size = 8;
    bool differs = !placement_same(&present, wanted);
    store_u64(value, node_cluster_number(node));
    for (const uint8_t *id; size < sizeof value && (id = span_take(&listed, 4)) != NULL;) {
        const struct replica *replica = node_replica(node, load_u32(id));
        bool shares = replica != NULL && replica->shares;
        differs |= !shares;
        if (shares && !node_is_at_own_site(node, replica->node)) {
            store_u32(value + size, replica->node);
            size += 4;
        }
    }
    for (uint32_t i = 0; i < wanted->count && size < sizeof value; i++, size += 4)
        store_u32(value + size, wanted->nodes[i]);
    return !differs || goal_append(changes, (struct goal_entry){GOAL_SITE_COPIES, group, span_of(value, size)});
}

static bool delete_goals_of_dropped(const struct node *node, struct buffer *changes)
{
    struct goal_entry goal;
    bool good = true;
    for (uint64_t place = 0; node_goal_at(node, place, &goal); place++)
        if (goal.kind == GOAL_SITE_COPIES && goal.number < node->directory.next_number &&
            directory_find_number(&node->directory, goal.number) == NULL)
            good &= goal_append(changes, (struct goal_entry){GOAL_SITE_COPIES, goal.number, {0}});
    return good;
}

/* ---- at every replica ---- */

/* Replicas that are down do not count, but one must be up. */
static bool have_caught_up(const struct node *node, const struct placement_members *holders, uint32_t group)
{
    uint32_t heard = 0, current = 0;
    for (uint32_t i = 0; i < holders->count; i++) {
        heard += node_site_hears(node, holders->nodes[i]);
        current += node_site_copy(node, holders->nodes[i], group) == SITE_COPY_CURRENT;
    }
    return heard > 0 && current == heard;
}

static void follow_goals(struct node *node)
{
    const struct directory *directory = &node->directory;
    struct goal_walk walk = {node, 0};
    for (const struct directory_group *at = directory->groups; at < directory->groups + directory->count; at++) {
        if (at->shard.standing != SHARD_LISTED)
            continue;
        const struct placement_members wanted = at_own_site(node, listed_for(&walk, at->number));
        struct member *member = node_member_of(node, at->number);
        bool is_wanted = placement_has(&wanted, node->options->id);
        if (is_wanted)
            node_share_take(node, at->number);
        if (member == NULL || !member_follows(member))
            continue;
        bool leaves = !is_wanted && have_caught_up(node, &wanted, at->number) &&
                      directory_reserved_heir(directory, at->number) == NULL;
        if (member_standby_leaves(member, leaves))
            member_share_give_up(member);
    }
}

/* ---- the site as a cluster ---- */

static bool has_seat_at(const struct placement_cluster *site, const struct placement_members *members)
{
    for (uint32_t i = 0; i < members->count; i++)
        if (placement_node_of(site, members->nodes[i]) != NULL)
            return true;
    return false;
}

/* Keeps the nodes of the site. False: another of them is to plan, or one that is up has not reported. */
static bool describe_nodes(struct node *node, struct placement_cluster *site)
{
    struct balance *balance = balance_of(node);
    uint32_t count = 0;
    uint64_t digest = 0;
    bool plans = true;
    for (uint32_t i = 0; i < site->node_count; i++) {
        struct placement_node at = site->nodes[i];
        if (!node_is_at_own_site(node, at.id))
            continue;
        bool is_heard = node_site_hears(node, at.id);
        plans &= is_heard ? at.id >= node->options->id : at.health != PLACEMENT_UP;
        digest = digest * ROSTER_NODES_MAX + at.id;
        at.is_replica = false;
        at.draining = node_is_drained(node, at.id);
        at.capacity_bytes = node_site_capacity(node, at.id);
        at.resident_bytes_max = memory_for_copies(memory_that_holds(at.resident_bytes_max));
        at.used_bytes = 0;
        site->nodes[count++] = at;
    }
    site->node_count = count;
    if (digest != balance->site_digest)
        balance->site_steady_ns = node->now_ns + STEADY_MS * NS_PER_MS;
    balance->site_digest = digest;
    return plans && balance->site_steady_ns <= node->now_ns;
}

/* A shard for which no replica is listed stays where it is. A change is pending until the listed replicas have caught
 * up and the others have given their copies up. Nobody waits for that while the shard is down. */
static struct placement_group describe_shard(const struct node *node, const struct placement_cluster *site,
                                             const struct placement_group *real, struct placement_members wanted)
{
    struct placement_group shard = {.number = real->number,
                                    .kind = PLACEMENT_SHARD,
                                    .first_slot = site->group_count,
                                    .end_slot = site->group_count + 1,
                                    .leader = node->options->id,
                                    .coolable_parts = real->coolable_parts,
                                    .bytes = real->bytes};
    struct placement_members unlisted = {0};
    for (const struct placement_node *at = site->nodes; at < site->nodes + site->node_count; at++)
        if (!placement_has(&wanted, at->id) && node_site_copy(node, at->id, real->number) != SITE_COPY_NONE)
            placement_add(&unlisted, at->id);
    if (wanted.count == 0 || real->leader == 0) {
        shard.members = wanted.count > 0 ? wanted : unlisted;
        return shard;
    }
    shard.members = unlisted;
    for (const uint32_t *id = wanted.nodes; id < wanted.nodes + wanted.count; id++)
        if (node_site_hears(node, *id) ? node_site_copy(node, *id, real->number) == SITE_COPY_CURRENT
                                       : unlisted.count == 0)
            placement_add(&shard.members, *id);
    if (!placement_same(&shard.members, &wanted))
        shard.planned = wanted;
    return shard;
}

/* Keeps the shards. False: some are still at the site's nodes as voters, as during a switch of sites. */
static bool describe_shards(const struct node *node, struct placement_cluster *site)
{
    struct goal_walk walk = {node, 0};
    uint32_t count = site->group_count;
    site->group_count = 0;
    for (uint32_t i = 0; i < count; i++) {
        const struct placement_group real = site->groups[i];
        bool is_shard = real.number != 0 && directory_is_shard(directory_find_number(&node->directory, real.number));
        if (is_shard && has_seat_at(site, &real.members))
            return false;
        struct placement_group shard = {0};
        if (is_shard)
            shard = describe_shard(node, site, &real, at_own_site(node, listed_for(&walk, real.number)));
        for (struct placement_node *at = site->nodes; at < site->nodes + site->node_count; at++)
            if (!is_shard || placement_has(&shard.members, at->id))
                at->used_bytes += real.bytes;
        if (is_shard)
            site->groups[site->group_count++] = shard;
    }
    return true;
}

static const struct placement_members *wanted_for(const struct placement_group *shard)
{
    return shard->planned.count > 0 ? &shard->planned : &shard->members;
}

/* As many as the main site has, if they fit. Otherwise the third copies of some shards would take the room that others
 * need for their first. */
static uint32_t copies_that_fit(const struct placement_cluster *site, uint32_t copies)
{
    uint64_t capacity = 0, bytes = 0;
    uint32_t present = 0;
    for (const struct placement_node *at = site->nodes; at < site->nodes + site->node_count; at++) {
        if (at->health == PLACEMENT_UP && at->capacity_bytes == 0)
            return copies;
        capacity += at->health != PLACEMENT_DEAD && !at->draining ? at->capacity_bytes : 0;
    }
    for (const struct placement_group *at = site->groups; at < site->groups + site->group_count; at++) {
        bytes += at->bytes;
        present = wanted_for(at)->count > present ? wanted_for(at)->count : present;
    }
    while (copies > 1 && copies * bytes > capacity / 100 * (copies <= present ? KEPT_PERCENT : ADDED_PERCENT))
        copies--;
    return copies;
}

/* ---- at the replica that plans ---- */

/* Shards that the site lacks come first: as long as one of them can be placed, the others seem to have no leader. */
static int choose_steps(struct node *node, struct placement_cluster *site, struct placement_step *steps)
{
    for (struct placement_group *at = site->groups; at < site->groups + site->group_count; at++)
        at->leader = wanted_for(at)->count == 0 ? node->options->id : 0;
    int count = placement_next(site, node->heap, steps);
    for (int i = 0; i < count; i++)
        if (steps[i].action == PLACEMENT_MOVE)
            return count;
    for (struct placement_group *at = site->groups; at < site->groups + site->group_count; at++)
        at->leader = at->members.count > 0 ? at->members.nodes[0] : node->options->id;
    return placement_next(site, node->heap, steps);
}

static void take_steps(struct node *node, struct placement_cluster *site, struct placement_step *steps)
{
    struct buffer changes = {.heap = node->heap};
    struct goal_walk walk = {node, 0};
    site->goals = (struct placement_goals){.automatic = true,
                                           .copies = copies_that_fit(site, site->goals.copies),
                                           .moves_max = site->goals.moves_max,
                                           .groups_max = site->goals.groups_max};
    for (int i = 0, count = choose_steps(node, site, steps); i < count; i++) {
        if (steps[i].action == PLACEMENT_MOVE)
            placement_group_of(site, steps[i].group)->planned = steps[i].members;
        else if (steps[i].action == PLACEMENT_CANCEL)
            placement_group_of(site, steps[i].group)->planned.count = 0;
    }
    bool good = delete_goals_of_dropped(node, &changes);
    for (const struct placement_group *at = site->groups; at < site->groups + site->group_count; at++)
        good &= change_goal(node, at->number, listed_for(&walk, at->number), wanted_for(at), &changes);
    if (good)
        balance_change_goals(node, buffer_span(&changes));
    buffer_free(&changes);
}

static void plan(struct node *node)
{
    struct placement_cluster site;
    struct placement_step *steps = NULL;
    if (node_describe_cluster(node, node->heap, &site) && describe_nodes(node, &site) && describe_shards(node, &site) &&
        site.group_count > 0 && (steps = heap_alloc(node->heap, site.group_count * sizeof *steps)) != NULL)
        take_steps(node, &site, steps);
    heap_free(node->heap, steps);
    heap_free(node->heap, site.groups);
    heap_free(node->heap, site.nodes);
}

void balance_site_turn(struct node *node)
{
    struct node_copy first;
    if (!node_shares_shards(node) || !node_copy(node, 0, &first) || first.lag_ns < 0 ||
        first.lag_ns > CURRENT_MS * NS_PER_MS || node->members[0]->adopting.phase != ADOPT_NONE)
        return;
    follow_goals(node);
    if (node_figures_are_whole(node))
        plan(node);
}
