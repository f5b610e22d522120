/* SHARD.LIST, SHARD.STATUS and the dry run (shards.h). They ask no group, so they work without a quorum. */
#include "base/compare.h"
#include "front/resp/core/front_text.h"
#include "front/resp/shards/shards.h"
#include "node/node_maxmemory.h"
#include "node/node_prefixes.h"
#include "node/node_totals.h"
#include "service/directory/directory_transfers.h"

static void put_number(struct buffer *out, const char *name, uint64_t number)
{
    (void)(reply_bulk(out, span_string(name)) && reply_integer(out, (int64_t)number));
}

static void put_text(struct buffer *out, const char *name, const char *text)
{
    (void)(reply_bulk(out, span_string(name)) && reply_bulk(out, span_string(text)));
}

static void put_members(struct buffer *out, const char *name, const struct placement_members *members)
{
    (void)(reply_bulk(out, span_string(name)) && reply_array(out, members->count));
    for (uint32_t i = 0; i < members->count; i++)
        (void)reply_integer(out, members->nodes[i]);
}

static void put_shard(struct front *front, const struct shard_standard *standard, const struct placement_group *group,
                      struct buffer *out)
{
    const struct shard_totals figures = node_shard_totals(front->node, group->number);
    uint32_t leader = node_group_leader(front->node, group->number);
    char text[PLACEMENT_TEXT_SIZE];
    bool moves = group->planned.count > 0 && !placement_same(&group->planned, &group->members);
    (void)reply_map(out, 14);
    put_text(out, "name", front_name_of_group(front, group->number));
    put_number(out, "group", group->number);
    put_number(out, "first_slot", group->first_slot);
    put_number(out, "last_slot", group->end_slot - 1);
    put_text(out, "state", shard_state(front->node, standard, group->number, moves));
    put_members(out, "members", &group->members);
    put_number(out, "leader", leader);
    put_number(out, "bytes", figures.bytes);
    put_number(out, "keys", figures.keys);
    put_number(out, "ops", figures.commands_per_s);
    put_members(out, "moving", moves ? &group->planned : &(struct placement_members){0});
    const struct key_prefix *prefix = &directory_shard_of(node_directory(front->node), group->number)->prefix;
    (void)(reply_bulk(out, span_string("prefix")) && reply_bulk(out, key_prefix_span(prefix)));
    put_text(out, "transfer", placement_describe_transfer(group, text) ? text : "");
    put_number(out, "automatic", !node_prefix_is_operators(front->node, prefix));
}

void shard_reply_list(struct front *front, const struct placement_cluster *cluster, struct buffer *out)
{
    uint32_t sorted[DIRECTORY_GROUPS_MAX + 1], listed = shards_in_order(node_directory(front->node), sorted), count = 0;
    for (uint32_t i = 0; i < listed; i++)
        if (placement_group_of(cluster, sorted[i]) != NULL)
            sorted[count++] = sorted[i];
    const struct shard_standard standard = node_shard_standard(front->node);
    (void)reply_array(out, count);
    for (uint32_t i = 0; i < count; i++)
        put_shard(front, &standard, placement_group_of(cluster, sorted[i]), out);
}

/* ---- steps, as sentences ---- */

struct sentences {
    struct front *front;
    struct buffer values;
    uint32_t count;
};

static void add_sentence(struct sentences *list, uint32_t group, struct span text)
{
    struct buffer *line = &list->front->text;
    buffer_clear(line);
    if (group == 0 || directory_find_number(node_directory(list->front->node), group) != NULL)
        front_print(line, "%s: ", front_name_of_group(list->front, group));
    else
        front_print(line, "shard-%u: ", group); /* an earlier step of the dry run makes it */
    front_print(line, "%.*s", (int)text.size, (const char *)text.data);
    list->count += reply_bulk(&list->values, buffer_span(line));
}

static void add_step(void *list, const struct placement_group *group, const struct placement_step *step)
{
    char text[PLACEMENT_TEXT_SIZE];
    add_sentence(list, group->number, span_string(placement_describe(group, step, text)));
}

static bool put_sentences(struct buffer *out, const char *name, struct sentences *list)
{
    bool good = (name == NULL || reply_bulk(out, span_string(name))) && reply_array(out, list->count) &&
                (list->count == 0 || reply_append(out, buffer_span(&list->values)));
    buffer_free(&list->values);
    return good;
}

bool shard_reply_steps(struct front *front, struct placement_cluster *cluster, struct buffer *out)
{
    struct sentences list = {front, {.heap = front->heap}, 0};
    bool good = placement_settle(cluster, front->heap, add_step, &list) >= 0;
    return put_sentences(out, NULL, &list) && good;
}

bool shard_reply_dry_run(struct front *front, struct placement_cluster *cluster, struct buffer *out)
{
    cluster->goals.thorough = true;
    for (uint32_t i = 0; i < cluster->group_count; i++)
        cluster->groups[i].pinned = false;
    return shard_reply_steps(front, cluster, out);
}

static void put_node(struct front *front, const struct placement_cluster *cluster, const struct placement_node *node,
                     struct buffer *out)
{
    const struct node_figures *figures = node_figures_of(front->node, node->id);
    uint32_t shards = 0, leads = 0;
    for (const struct placement_group *at = cluster->groups; at < cluster->groups + cluster->group_count; at++) {
        shards += at->kind == PLACEMENT_SHARD && placement_has(&at->members, node->id);
        leads += at->kind == PLACEMENT_SHARD && at->leader == node->id;
    }
    bool replica = node_is_replica(front->node, node->id); /* to the balancer it is draining for good */
    (void)reply_map(out, 10);
    put_number(out, "node", node->id);
    put_text(out, "state", placement_health_name(node->health));
    put_number(out, "draining", node->draining && (!replica || shards > 0));
    put_number(out, "replica", replica);
    put_number(out, "disk_full", node->disk_is_full);
    put_text(out, "zone", figures != NULL ? figures->zone : "");
    put_number(out, "shards", shards);
    put_number(out, "leads", leads);
    put_number(out, "bytes", node->used_bytes);
    put_number(out, "capacity", node->capacity_bytes);
}

/* Counts the requests that are not fulfilled. */
static uint32_t unfinished(const struct front *front, const struct placement_cluster *cluster)
{
    uint32_t count = cluster->goals.thorough;
    bool balances = node_directory(front->node)->sharded;
    struct goal_entry goal;
    for (uint64_t place = 0; node_goal_at(front->node, place, &goal); place++)
        count += goal.kind == GOAL_CUT || goal.kind == GOAL_JOIN || goal.kind == GOAL_SCATTER ||
                 (goal.kind == GOAL_GATHER && balances);
    for (const struct placement_group *at = cluster->groups; at < cluster->groups + cluster->group_count; at++)
        count += (uint32_t)(at->requested.count > 0 && at->planned.count == 0) +
                 (placement_is_ordinary(at) && placement_is_cut(&cluster->goals.joins, at->first_slot));
    return count + (balances && !node_figures_are_whole(front->node));
}

/* The most that a moving slot may take at the fullest node. Without shards the nodes report nothing, but each has all
 * the data. */
static void put_room(const struct front *front, const struct placement_cluster *cluster, struct buffer *out)
{
    uint64_t share = node_shares(front->node, 0).group_bytes, most = share + share / TRANSFER_LOAN_PARTS;
    const struct node_maxmemory limit = node_maxmemory(front->node);
    most += limit.logical_max - limit.keys_max; /* what is on disk, if the fullest node is like this one */
    uint64_t used = node_directory(front->node)->sharded ? 0 : node_data_bytes(front->node);
    for (const struct placement_node *at = cluster->nodes; at < cluster->nodes + cluster->node_count; at++)
        used = !at->is_replica && at->used_bytes > used ? at->used_bytes : used;
    put_number(out, "fullest_bytes", used);
    put_number(out, "slot_room", share == 0 || most > INT64_MAX ? INT64_MAX : most > used ? most - used : 0);
}

/* Before the first split, the nodes are taken to be like this one. That changes `cluster`. Pending splits count
 * as done. */
static uint32_t useful_shards(const struct front *front, struct placement_cluster *cluster)
{
    if (!node_directory(front->node)->sharded) {
        cluster->groups[0].bytes = node_data_bytes(front->node);
        for (uint32_t i = 0; i < cluster->node_count; i++)
            cluster->nodes[i].capacity_bytes = node_maxmemory(front->node).logical_max;
    }
    return (uint32_t)larger(placement_useful_shards(cluster), placement_divide(cluster, 0, SLOT_COUNT, 0));
}

static bool put_prefixes(struct front *front, struct buffer *out)
{
    struct sentences list = {front, {.heap = front->heap}, 0};
    struct prefix_note note;
    char text[PREFIX_TEXT_SIZE];
    for (uint64_t place = 0; node_next_prefix_note(front->node, &place, &note);)
        list.count += reply_bulk(&list.values, span_string(prefix_note_describe(&note, text)));
    return put_sentences(out, "prefixes", &list);
}

bool shard_reply_status(struct front *front, struct placement_cluster *cluster, struct buffer *out)
{
    struct sentences next = {front, {.heap = front->heap}, 0}, running = next, obstacles = next, failures = next;
    struct placement_step *steps = heap_alloc(front->heap, cluster->group_count * sizeof *steps);
    int count = steps != NULL ? placement_next(cluster, front->heap, steps) : -1;
    struct goal_entry goal;
    for (int i = 0; i < count; i++)
        add_step(steps[i].action == PLACEMENT_WAIT ? &obstacles : &next, placement_group_of(cluster, steps[i].group),
                 &steps[i]);
    heap_free(front->heap, steps);
    char text[PLACEMENT_TEXT_SIZE];
    for (int gives = 1; gives >= 0; gives--) /* a line of progress shows the first */
        for (const struct placement_group *at = cluster->groups; at < cluster->groups + cluster->group_count; at++)
            if (placement_gives(at) == gives && placement_describe_change(at, text))
                add_sentence(&running, at->number, span_string(text));
    for (uint64_t place = 0; node_goal_at(front->node, place, &goal); place++)
        if (goal.kind == GOAL_FAILURE)
            add_sentence(&failures, goal.number, goal.value);
    (void)reply_map(out, 19);
    put_number(out, "automatic", cluster->goals.automatic);
    for (const struct shard_setting *at = shard_settings; at->name != NULL; at++)
        put_number(out, at->name, node_balance_setting(front->node, at->setting));
    put_number(out, "pending", running.count + next.count + unfinished(front, cluster));
    put_room(front, cluster, out);
    bool good = put_sentences(out, "running", &running);
    good &= put_sentences(out, "next", &next);
    good &= put_sentences(out, "obstacles", &obstacles);
    good &= put_sentences(out, "failures", &failures);
    good &= put_prefixes(front, out);
    good &= reply_bulk(out, span_string("nodes")) && reply_array(out, cluster->node_count);
    for (uint32_t i = 0; i < cluster->node_count; i++)
        put_node(front, cluster, &cluster->nodes[i], out);
    put_number(out, "useful_shards", useful_shards(front, cluster));
    return good && count >= 0;
}
