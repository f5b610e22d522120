/* Waiting for a healed cluster to come to rest (settling.h). */
#include "lab/world/sites/settling.h"

#include "base/panic.h"
#include "service/directory/directory_transfers.h"
#include "service/directory/kv_groups.h"
#include "service/kv/kv_state.h"

char unsettled[200];

bool all_are_answered(const struct world *world)
{
    for (uint32_t place = 0; place < world->node_count; place++) {
        for (uint32_t number = 0; number < SITE_LINES && !process_is_shunned(&world->processes[place]); number++) {
            const struct program *program = &clients.programs[place][number];
            const struct task *task = &tasks.list[place][number];
            const char *text = task->hear != NULL                   ? task->text
                               : program->answered < program->count ? program->requests[program->answered].text
                                                                    : NULL;
            if (text != NULL && line_is_open(&sites.list[place].lines[number]))
                return UNSETTLED("PROGRESS node %u does not answer \"%.30s\"", place + 1, text);
        }
    }
    return true;
}

static bool is_at_rest(struct world *world, const struct process *process, const struct directory_group *group)
{
    const struct kv_shard *shard = node_shard(process->node, group->number);
    if (shard != NULL && shard->transfer.role != TRANSFER_ENDED)
        return UNSETTLED("PROGRESS node %u has not finished a transfer in %s", process->id, group->name);
    if (!directory_is_shard(group))
        return true;
    if (shard == NULL || shard->group != group->number || shard->sheds || shard->split.phase == SPLIT_DIVIDED)
        return UNSETTLED("PROGRESS node %u has not finished a split of %s", process->id, group->name);
    const struct kv *kv = kv_groups_keyspace(&kv_groups_service, node_service(process->node, group->number));
    if (kv->tx.busy || kv->waiting.count > 0)
        return UNSETTLED("LEFT node %u keeps a %s in %s", process->id, kv->tx.busy ? "transaction" : "waiter",
                         group->name);
    if (shard->transfer.number < group->shard.transfer &&
        (shard->first_slot != group->shard.first_slot || shard->end_slot != group->shard.end_slot))
        return UNSETTLED("PROGRESS node %u is behind", process->id);
    if (shard->first_slot != group->shard.first_slot || shard->end_slot < group->shard.end_slot)
        world_fail(world, "SLOTS", "%s has other slots than the directory says", group->name);
    return shard->end_slot == group->shard.end_slot || UNSETTLED("PROGRESS node %u is behind", process->id);
}

static struct node *level_member(struct world *world, const struct directory_group *group, bool compares_states)
{
    struct node *first = NULL;
    uint64_t index = 0, digest = 0;
    for (struct process *at = world->processes; at < world->processes + world->member_count; at++) {
        struct node_group_status status;
        struct roster roster;
        if (process_is_shunned(at) ||
            (at->up && node_roster(at->node, group->number, &roster) && !roster_has(&roster, at->id, SEAT_MEMBER)))
            continue;
        bool level = (at->up && node_group_status(at->node, group->number, &status) && !status.adopting &&
                      (first == NULL || status.state_index == index)) ||
                     UNSETTLED("PROGRESS node %u is not level with the others in %s", at->id, group->name);
        if (!level || !is_at_rest(world, at, group))
            return NULL;
        uint64_t own = compares_states ? node_digest(at->node, group->number) : 0;
        if (first != NULL && own != digest)
            world_fail(world, "DIGEST", "nodes %u and %u differ in %s", node_id(first), at->id, group->name);
        first = at->node;
        index = status.state_index;
        digest = own;
    }
    return first;
}

struct node *settled_member(struct world *world, const struct directory_group *group)
{
    return level_member(world, group, true);
}

const struct directory *newest_directory(const struct world *world)
{
    const struct directory *newest = NULL;
    for (const struct process *at = world->processes; at < world->processes + world->member_count; at++)
        if (at->up && (newest == NULL || node_directory(at->node)->version > newest->version))
            newest = node_directory(at->node);
    return newest;
}

static const struct directory_group first_group = {.name = "default"};

static bool all_groups_are_settled(struct world *world, const struct directory *directory)
{
    if (directory->transfer_count > 0)
        return UNSETTLED("PROGRESS the transfer from group %u does not end", directory->transfers[0].giver);
    if (directory_may_own_slots(directory, 0) && settled_member(world, &first_group) == NULL)
        return false;
    for (const struct directory_group *at = directory->groups; at < directory->groups + directory->count; at++) {
        if (at->shard.standing == SHARD_RESERVED)
            return UNSETTLED("PROGRESS the split for %s does not end", at->name);
        if (directory_is_shard(at) && !directory_may_own_slots(directory, at->number))
            return UNSETTLED("PROGRESS the empty shard %s is not dropped", at->name);
        if (settled_member(world, at) == NULL)
            return false;
    }
    return true;
}

/* Executes a read of that key at a member of its group, and frees the command. The reply lives as long as the world.
 * The members' states were compared when the cluster settled. */
static struct span read_settled(struct world *world, struct span key, struct buffer *command)
{
    const struct directory *directory = newest_directory(world);
    struct buffer value = {.heap = world->heap};
    uint32_t group = directory_range_owner(directory, key);
    struct node *node = level_member(world, group != 0 ? directory_find_number(directory, group) : &first_group, false);
    bool read = command->size > 0 && node_read_local(node, group, buffer_span(command), &value);
    invariant(read && !await_is_deferred(buffer_span(&value)), "a member that has settled answers a read at once");
    buffer_free(command);
    return buffer_span(&value);
}

void touch_read_settled(struct world *world, struct touch *touch)
{
    struct buffer command = {.heap = world->heap};
    (void)key_compose_read(&command, touch->key);
    invariant(touch_hear(touch, read_settled(world, key_name(touch->key), &command)), "a key has a value of its type");
}

static void read_last(struct world *world, uint32_t key)
{
    struct deed *deed = deed_create(NULL);
    deed->touches[deed->count++].key = key;
    touch_read_settled(world, deed->touches);
    deed_invoke(deed, world->now_ns);
    deed_end(deed, RECORD_OK, world->now_ns);
}

static uint64_t jobs_left(struct world *world)
{
    uint64_t count = 0;
    for (uint32_t group = 0; group < GROUPS; group++) {
        struct buffer command = {.heap = world->heap};
        char key[32];
        snprintf(key, sizeof key, "%sjobs0", prefixes[group]);
        (void)access_compose(&command, OP_LLEN, (struct span[]){span_string(key)}, 1);
        count += number_in(read_settled(world, span_string(key), &command));
    }
    return count;
}

static bool has_moved(struct world *world, const struct directory_group *group)
{
    struct roster roster;
    uint32_t stayed = 0;
    invariant(node_roster(settled_member(world, group), group->number, &roster), "a member knows its roster");
    for (uint32_t i = 0; i < group->member_count; i++)
        stayed += roster_has(&roster, group->members[i], SEAT_MEMBER);
    return stayed < roster_list(&roster, SEAT_MEMBER, NULL);
}

bool is_over(const struct world *world)
{
    bool only_tasks = tasks.kinds != 0 && tasks.one_in == 1;
    return world->healed && (only_tasks ? world->now_ns : clients.spanning_ns) > world->heal_at_ns + NS_PER_S / 2;
}

bool cluster_has_settled(struct world *world)
{
    const struct directory *directory = newest_directory(world);
    if (!is_over(world) || directory == NULL)
        return UNSETTLED("PROGRESS nothing commits over several slots");
    return all_are_answered(world) && all_groups_are_settled(world, directory);
}

void end_settled_run(struct world *world)
{
    const struct directory *directory = newest_directory(world);
    for (uint32_t slot = 0; slot < clients.slot_count; slot++)
        for (uint32_t key = clients.first_keys[slot]; key <= clients.keys[slot]; key += SLOTS_MAX)
            read_last(world, key);
    tasks_expect_no_lost_job(world, jobs_left(world));
    seen[SEEN_BORN] += directory->count;
    for (const struct directory_group *at = directory->groups; at < directory->groups + directory->count; at++)
        seen[SEEN_MOVED] += has_moved(world, at);
    world_stop(world);
}

void shards_end_if_settled(struct world *world, int64_t patience_ns)
{
    const struct directory *directory = newest_directory(world);
    world_undo(world, PLAN_DISK_FULL, 0); /* the world knows for its first group alone which disk may stay full */
    bool sharded = (directory != NULL && directory_is_sharded(directory)) ||
                   UNSETTLED("PROGRESS the cluster gets no shard");
    if (sharded && cluster_has_settled(world))
        end_settled_run(world);
    else if (world->now_ns > world->heal_at_ns + patience_ns)
        world_violate_tagged(world, unsettled);
}
