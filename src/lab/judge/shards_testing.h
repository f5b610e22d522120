/* The clients of a simulated cluster with shards, and the end of its run. A test calls shards_clients_begin before the
 * run, gives shards_serve to its sites, calls shards_end_if_settled once the world has healed, and deeds_judge last.
 *
 *     SERIAL    what the clients saw is strictly serializable, and what failed has had no effect
 *     PIPELINE  also with each pipeline in its order
 *     ANSWER    each request gets an answer of its kind
 *     PROGRESS  once all has healed, everybody is answered, each split ends, and each shard drops the others' keys
 *     LEFT      no part of a transaction, letter or waiter is left
 *     SLOTS     then each shard owns the slots that the directory lists for it
 *     DIGEST    and its members are equal
 *
 * Half of what the clients do are the tasks of shard_tasks_testing.h, which lists more properties. */
#ifndef LOCKSTEP_LAB_JUDGE_SHARDS_TESTING_H
#define LOCKSTEP_LAB_JUDGE_SHARDS_TESTING_H

#include "front/tx/coordinator.h"
#include "lab/judge/shard_tasks_testing.h"
#include "service/directory/kv_groups.h"
#include "service/kv/kv_state.h"

/* ---- the end ---- */

static char unsettled[200];

#define UNSETTLED(...) (snprintf(unsettled, sizeof unsettled, __VA_ARGS__), false)

static inline bool all_are_answered(const struct world *world)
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

static inline bool is_at_rest(struct world *world, const struct process *process, const struct directory_group *group)
{
    const struct kv_shard *shard = node_shard(process->node, group->number);
    if (shard == NULL || shard->group != group->number || shard->sheds || shard->split.phase == SPLIT_DIVIDED)
        return UNSETTLED("PROGRESS node %u has not finished a split of %s", process->id, group->name);
    const struct kv *kv = kv_groups_keyspace(&kv_groups_service, node_service(process->node, group->number));
    if (kv->tx.busy || kv->waiting.count > 0)
        return UNSETTLED("LEFT node %u keeps a transaction or a waiter in %s", process->id, group->name);
    if (shard->first_slot != group->shard.first_slot || shard->end_slot < group->shard.end_slot)
        world_fail(world, "SLOTS", "%s has other slots than the directory says", group->name);
    return shard->end_slot == group->shard.end_slot || UNSETTLED("PROGRESS node %u is behind", process->id);
}

/* NULL: its members are not at rest and equal. */
static inline struct node *settled_member(struct world *world, const struct directory_group *group)
{
    struct node *first = NULL;
    uint64_t index = 0;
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
        if (first != NULL && node_digest(at->node, group->number) != node_digest(first, group->number))
            world_fail(world, "DIGEST", "nodes %u and %u differ in %s", node_id(first), at->id, group->name);
        first = at->node;
        index = status.state_index;
    }
    return first;
}

/* The newest that a node has. */
static inline const struct directory *newest_directory(const struct world *world)
{
    const struct directory *newest = NULL;
    for (const struct process *at = world->processes; at < world->processes + world->member_count; at++)
        if (at->up && (newest == NULL || node_directory(at->node)->version > newest->version))
            newest = node_directory(at->node);
    return newest;
}

static inline bool all_shards_are_settled(struct world *world, const struct directory *directory)
{
    if (directory == NULL || !directory_is_sharded(directory))
        return UNSETTLED("PROGRESS the cluster gets no shard");
    for (const struct directory_group *at = directory->groups; at < directory->groups + directory->count; at++) {
        if (at->shard.standing != SHARD_LISTED)
            return UNSETTLED("PROGRESS the split for %s does not end", at->name);
        if (settled_member(world, at) == NULL)
            return false;
    }
    return true;
}

/* Reads the key in the first of the words at a member of its shard. The reply lives as long as the world. */
static inline struct span read_settled(struct world *world, uint16_t op, const struct span *words, uint32_t count)
{
    const struct directory *directory = newest_directory(world);
    struct buffer command = {.heap = world->heap}, value = {.heap = world->heap};
    uint32_t group = directory_slot_owner(directory, slot_of_key(words[0]));
    struct node *node = settled_member(world, directory_find_number(directory, group));
    assert_true(access_compose(&command, op, words, count));
    assert_true(node_read_local(node, group, buffer_span(&command), &value));
    assert_false(await_is_deferred(buffer_span(&value)));
    return buffer_span(&value);
}

static inline void read_key(struct world *world, uint32_t key)
{
    const struct span words[] = {key_name(key), span_string("0"), span_string("-1")};
    struct deed *deed = deed_create(NULL);
    deed->touches[deed->count++].key = key;
    assert_true(touch_hear(deed->touches, key_is_list(key) ? read_settled(world, OP_LRANGE, words, 3)
                                                           : read_settled(world, OP_GET, words, 1)));
    deed_invoke(deed, world->now_ns);
    deed_end(deed, RECORD_OK, world->now_ns);
}

static inline uint64_t jobs_left(struct world *world)
{
    uint64_t count = 0;
    for (uint32_t group = 0; group < GROUPS; group++) {
        char key[32];
        snprintf(key, sizeof key, "%sjobs0", prefixes[group]);
        count += number_in(read_settled(world, OP_LLEN, (struct span[]){span_string(key)}, 1));
    }
    return count;
}

static inline bool has_moved(struct world *world, const struct directory_group *group)
{
    struct roster roster;
    uint32_t stayed = 0;
    assert_true(node_roster(settled_member(world, group), group->number, &roster));
    for (uint32_t i = 0; i < group->member_count; i++)
        stayed += roster_has(&roster, group->members[i], SEAT_MEMBER);
    return stayed < roster_list(&roster, SEAT_MEMBER, NULL);
}

static inline bool is_over(const struct world *world)
{
    bool only_tasks = tasks.kinds != 0 && tasks.one_in == 1;
    return world->healed && (only_tasks ? world->now_ns : clients.spanning_ns) > world->heal_at_ns + NS_PER_S / 2;
}

static inline void end(struct world *world, const struct directory *directory)
{
    for (uint32_t slot = 0; slot < clients.slot_count; slot++)
        for (uint32_t key = clients.first_keys[slot]; key <= clients.keys[slot]; key += SLOTS_MAX)
            read_key(world, key);
    tasks_expect_no_lost_job(world, jobs_left(world));
    seen[SEEN_BORN] += directory->count;
    for (const struct directory_group *at = directory->groups; at < directory->groups + directory->count; at++)
        seen[SEEN_MOVED] += has_moved(world, at);
    world_stop(world);
}

static inline void shards_end_if_settled(struct world *world, int64_t patience_ns)
{
    const struct directory *directory = newest_directory(world);
    world_undo(world, PLAN_DISK_FULL, 0); /* the world knows for its first group alone which disk may stay full */
    bool answered = is_over(world) ? all_are_answered(world) : UNSETTLED("PROGRESS nothing commits over several slots");
    if (answered && all_shards_are_settled(world, directory))
        end(world, directory);
    else if (world->now_ns > world->heal_at_ns + patience_ns)
        world_violate_tagged(world, unsettled);
}

/* ---- what has happened ---- */

/* The shard that has all keys of the deed, or UINT32_MAX if they are in several. */
static inline uint32_t shard_of_deed(const struct node *node, const struct deed *deed, bool *remote)
{
    uint32_t shard = 0;
    for (uint32_t i = 0; i < deed->count; i++) {
        uint32_t owner = directory_slot_owner(node_directory(node), slot_of_key(key_name(deed->touches[i].key)));
        shard = i == 0 || shard == owner ? owner : UINT32_MAX;
        *remote |= !node_hosts(node, owner);
    }
    return shard;
}

static inline void see_commit(const struct node *node, const struct program *program, const struct request *request)
{
    const struct deed *deed = request->deed;
    bool remote = false;
    uint32_t shard = shard_of_deed(node, deed, &remote);
    bool spans = shard == UINT32_MAX, is_multi = strcmp(request->text, "EXEC") == 0;
    seen[SEEN_REMOTE] += remote;
    seen[SEEN_FOLLOWER] += node_follows(node, node_id(node));
    seen[SEEN_MULTI] += spans && is_multi;
    seen[SEEN_WATCH] += spans && is_multi && deed->watches > 0;
    seen[SEEN_SCRIPT] += spans && strncmp(request->text, "EVAL", 4) == 0;
    seen[SEEN_OPEN] += spans && strcmp(request->text, "TX.COMMIT") == 0;
    seen[SEEN_PIPELINE] += program->pipelined && deed->before != NULL && deed->before->outcome == RECORD_OK &&
                           shard_of_deed(node, deed->before, &remote) != shard;
}

/* Prints what has happened in all runs. Returns false if something has not. */
static inline bool shards_tell_sights(void)
{
#define SHARD_SIGHT_TEXT(name, text) text,
    static const char *const texts[] = {SHARD_SIGHTS(SHARD_SIGHT_TEXT)};
    bool all = true;
    print_message("%9llu transactions committed\n", (unsigned long long)sights[SIGHT_COMMITTED]);
    for (uint32_t i = 0; i < SEEN_COUNT; i++) {
        print_message("%9llu %s\n", (unsigned long long)seen[i], texts[i]);
        all &= seen[i] > 0;
    }
    return all;
}

/* ---- the clients ---- */

static uint32_t think_ms_max;

/* Each client waits for up to `think_ms` between two programs or tasks. */
static inline void shards_clients_begin(uint32_t think_ms)
{
    clients_begin();
    prefixes[0] = "{a}", prefixes[1] = "{b}", prefixes[2] = "{c}";
    clients.read_across = true;
    clients.slot_count = 2u * GROUPS << draw(2);
    think_ms_max = think_ms;
    tasks_begin();
}

static inline void hear_program(struct program *program, struct line *line)
{
    const struct request *request = &program->requests[program->answered];
    program_hear(program, line);
    for (; request < &program->requests[program->answered]; request++) {
        if (request->last && request->deed->outcome == RECORD_OK)
            see_commit(line->site->process->node, program, request);
        seen[SEEN_UNKNOWN] += request->last && request->deed->outcome == RECORD_INFO &&
                              strcmp(request->text, "TX.ABORT") != 0;
    }
}

/* These clients are too few for most batches to conflict, so their fronts are sometimes made to act as if they did. */
static inline void draw_batch(struct line *line, struct program *program)
{
    if (line->connection != NULL && draw(16) == 0)
        line->connection->front->batches.queued_left = 4;
    program_draw_batch(program);
}

static inline void go_on(struct world *world, struct line *line, struct program *program)
{
    if (task_wakes_somebody(line) || program->next_ns > world->now_ns || is_over(world))
        return;
    program->next_ns = world->now_ns + draw(think_ms_max) * NS_PER_MS;
    if (tasks.kinds != 0 && draw(tasks.one_in) == 0)
        task_draw(line);
    else if (draw(3) == 0)
        draw_batch(line, program);
    else
        program_draw(program);
}

static inline void shards_serve(struct world *world, struct line *line)
{
    struct process *process = line->site->process;
    struct program *program = &clients.programs[process->place][line->number];
    const struct coordinator *coordinator = line->connection != NULL ? line->connection->coordinator : NULL;
    seen[SEEN_LOG_FREE] += coordinator != NULL && coordinator->reading.active && coordinator->reading.compares;
    seen[SEEN_BATCH] += coordinator != NULL && line->connection->stretch > 0;
    seen[SEEN_QUEUED] += coordinator != NULL && coordinator->queues;
    seen[SEEN_RIDER] += coordinator != NULL && line->connection->rider != NULL;
    if (task_goes_on(line))
        return;
    program->may_wait = !process_is_gateway(process);
    hear_program(program, line);
    if (line_connects(line))
        program_begin(program);
    if (!line_is_open(line))
        return;
    if (program->answered == program->count && !process_is_shunned(process))
        go_on(world, line, program);
    program_send(program, line, world->now_ns);
}

#endif
