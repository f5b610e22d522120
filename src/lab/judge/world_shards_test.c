/* Shards that split and move, under all faults, with the clients of world_transactions_test.c. Their keys have three
 * hash tags. Most splits give one of those slots to the heir, so the keys change their shard again and again.
 *
 *     SERIAL    what the clients saw is strictly serializable, and what failed has had no effect
 *     PIPELINE  also with each pipeline in its order
 *     ANSWER    each request gets an answer of its kind
 *     PROGRESS  once all has healed, everybody is answered, each split ends, and each shard drops the others' keys
 *     LEFT      no part of a transaction, letter or waiter is left
 *     SLOTS     then each shard owns the slots that the directory lists for it
 *     DIGEST    and its members are equal
 *
 * `world_shards_test FIRST LAST` runs those seeds. */
#include "base/panic.h"
#include "lab/judge/tx_clients_testing.h"
#include "node/node_shards.h"
#include "node/shard/shard_rules.h"
#include "service/directory/kv_groups.h"
#include "service/kv/kv_state.h"
#include "service/kv/shard/kv_shard_rules.h"

enum { SHARDS_MAX = 7 };
static const int64_t FAULTS_NS = 7 * NS_PER_S, PATIENCE_NS = 30 * NS_PER_S; /* from then on */
static const uint64_t UNHEARD_COOKIE = (uint64_t)(NODE_DOORS_MAX - 1) << NODE_DOOR_SHIFT;

static struct {
    int64_t think_ms;
    uint32_t aim_one_in;
    int64_t amnesia_ns; /* 0: none, or no more */
} run;

/* Of all runs. */
static uint64_t shards_born, shards_moved;

/* ---- the operator, and more faults ---- */

static struct process *any_process(struct world *world)
{
    struct process *process = &world->processes[draw(world->member_count)];
    return process->up ? process : NULL;
}

static void split(struct node *node)
{
    const struct directory *directory = node_directory(node);
    uint32_t slot = slot_of_key(key_name(draw(GROUPS)));
    const struct directory_group *parent = directory_find_number(directory, directory_slot_owner(directory, slot));
    char why[NODE_WHY_SIZE];
    if (parent == NULL)
        (void)node_shard_split(node, 0, 0, UNHEARD_COOKIE, why);
    else if (directory->count < SHARDS_MAX)
        (void)node_shard_split(node, parent->number, slot - draw(slot - parent->shard.first_slot + 1) / 2,
                               UNHEARD_COOKIE, why);
}

static void move(struct world *world, struct node *node)
{
    const struct directory *directory = node_directory(node);
    struct member_plan plan = {.group = directory_slot_owner(directory, slot_of_key(key_name(draw(GROUPS)))), .k = 1};
    uint32_t left_out = 1 + draw(world->member_count);
    char why[NODE_WHY_SIZE];
    for (uint32_t id = 1; id <= world->member_count; id++)
        if (id != left_out)
            plan.members[plan.member_count++] = id;
    if (plan.group != 0)
        (void)node_plan(node, &plan, UNHEARD_COOKIE, why);
}

/* Has the node a parent that is divided, and whose heir may still need it? */
static bool is_dividing(const struct node *node)
{
    uint32_t group;
    for (uint32_t place = 0; node_group_number(node, place, &group); place++)
        if (node_shard(node, group) != NULL && node_shard(node, group)->split.phase == SPLIT_DIVIDED)
            return true;
    return false;
}

static void strike(struct world *world, const struct process *process)
{
    static const enum plan_kind kinds[] = {PLAN_CRASH, PLAN_PAUSE, PLAN_OMIT_SEND};
    if (!faults_may_strike(world, process->place))
        return;
    /* The world bounds the loss of disks for its first group alone. So there is one at most. */
    if (run.amnesia_ns != 0 && world->now_ns >= run.amnesia_ns && draw(world->node_count) == 0 &&
        whole_without(process)) {
        run.amnesia_ns = 0;
        world_do(world, &(struct plan_item){.kind = PLAN_AMNESIA, .node = process->id, .duration_ns = 100 * NS_PER_MS});
    } else if (is_dividing(process->node) && draw(run.aim_one_in) == 0) {
        enum plan_kind kind = kinds[draw(3)];
        world_do(world, &(struct plan_item){.kind = kind,
                                            .at_ns = world->now_ns,
                                            .duration_ns = (10 + draw(1500)) * NS_PER_MS,
                                            .node = process->id,
                                            .amount = kind == PLAN_OMIT_SEND ? 1000 : 0,
                                            .draw = faults_crash_draw(world)});
    }
}

/* ---- the end ---- */

static char unsettled[200];

#define UNSETTLED(...) (snprintf(unsettled, sizeof unsettled, __VA_ARGS__), false)

static bool all_are_answered(const struct world *world)
{
    for (uint32_t place = 0; place < world->node_count; place++) {
        for (uint32_t number = 0; number < SITE_LINES && !process_is_shunned(&world->processes[place]); number++) {
            const struct program *program = &clients.programs[place][number];
            if (program->answered < program->count && line_is_open(&sites.list[place].lines[number]))
                return UNSETTLED("PROGRESS node %u does not answer \"%.30s\"", place + 1,
                                 program->requests[program->answered].text);
        }
    }
    return true;
}

static bool is_at_rest(struct world *world, const struct process *process, const struct directory_group *group)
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
static struct node *settled_member(struct world *world, const struct directory_group *group)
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
static const struct directory *newest_directory(const struct world *world)
{
    const struct directory *newest = NULL;
    for (const struct process *at = world->processes; at < world->processes + world->member_count; at++)
        if (at->up && (newest == NULL || node_directory(at->node)->version > newest->version))
            newest = node_directory(at->node);
    return newest;
}

static bool all_shards_are_settled(struct world *world, const struct directory *directory)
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

static void read_key(struct world *world, const struct directory *directory, uint32_t key)
{
    struct buffer command = {.heap = world->heap}, value = {.heap = world->heap};
    const struct span words[] = {key_name(key), span_string("0"), span_string("-1")};
    uint32_t group = directory_slot_owner(directory, slot_of_key(words[0]));
    struct node *node = settled_member(world, directory_find_number(directory, group));
    struct deed *deed = deed_create(NULL);
    deed->touches[deed->count++].key = key;
    assert_true(access_compose(&command, key_is_list(key) ? OP_LRANGE : OP_GET, words, key_is_list(key) ? 3 : 1));
    assert_true(node_read_local(node, group, buffer_span(&command), &value));
    assert_false(await_is_deferred(buffer_span(&value)));
    assert_true(touch_hear(deed->touches, buffer_span(&value)));
    deed_invoke(deed, world->now_ns);
    deed_end(deed, RECORD_OK, world->now_ns);
    buffer_free(&command);
    buffer_free(&value);
}

static bool is_over(const struct world *world)
{
    return world->healed && clients.spanning_ns > world->heal_at_ns + NS_PER_S / 2;
}

static void end(struct world *world, const struct directory *directory)
{
    struct roster roster;
    for (uint32_t slot = 0; slot < clients.slot_count; slot++)
        for (uint32_t key = clients.first_keys[slot]; key <= clients.keys[slot]; key += SLOTS_MAX)
            read_key(world, directory, key);
    shards_born += directory->count;
    for (const struct directory_group *at = directory->groups; at < directory->groups + directory->count; at++)
        shards_moved += node_roster(settled_member(world, at), at->number, &roster) &&
                        roster_list(&roster, SEAT_MEMBER, NULL) < world->member_count;
    world_stop(world);
}

/* ---- runs ---- */

static void attend(struct world *world)
{
    const struct directory *directory = newest_directory(world);
    struct process *process = any_process(world);
    bool splits = !world->healed || (directory != NULL && directory->count == 0);
    if (process != NULL && splits && draw(12) == 0)
        split(process->node);
    if (process != NULL && !world->healed && world->member_count > 3 && draw(25) == 0)
        move(world, process->node);
    for (struct process *at = world->processes; !world->healed && at < world->processes + world->member_count; at++)
        if (at->up)
            strike(world, at);
    if (!world->healed)
        return;
    world_undo(world, PLAN_DISK_FULL, 0); /* the world knows for its first group alone which disk may stay full */
    bool answered = is_over(world) ? all_are_answered(world) : UNSETTLED("PROGRESS nothing commits over several slots");
    if (answered && all_shards_are_settled(world, directory))
        end(world, directory);
    else if (world->now_ns > world->heal_at_ns + PATIENCE_NS)
        world_violate_tagged(world, unsettled);
}

static void serve(struct world *world, struct line *line)
{
    struct process *process = line->site->process;
    struct program *program = &clients.programs[process->place][line->number];
    program->may_wait = !process_is_gateway(process);
    program_hear(program, line);
    if (line_connects(line))
        program_begin(program);
    if (!line_is_open(line))
        return;
    if (program->answered == program->count && program->next_ns <= world->now_ns && !is_over(world) &&
        !process_is_shunned(process)) {
        program->next_ns = world->now_ns + draw((uint32_t)run.think_ms) * NS_PER_MS;
        program_draw(program);
    }
    program_send(program, line, world->now_ns);
}

static void tell_seed(const char *what, void *seed)
{
    unsigned long long number = *(unsigned long long *)seed;
    print_error("%s; again: world_shards_test %llu %llu\n", what, number, number);
}

/* Seeds alternate between Raft and Paxos, and between three nodes and four, on which shards move. */
static struct world_result run_seed(unsigned long long seed, const char *rule_off)
{
    struct world_options options = sites_stormy(seed % 2 == 0 ? 0 : 2);
    sites.random = world_dice(seed, KEY_OUTSIDE, 1, 0);
    clients_begin();
    prefixes[0] = "{a}", prefixes[1] = "{b}", prefixes[2] = "{c}";
    clients.read_across = true;
    clients.slot_count = 2u * GROUPS << draw(2);
    run.think_ms = 100 << draw(3);
    run.aim_one_in = 2u << draw(4);
    run.amnesia_ns = draw(4) == 0 ? NS_PER_S + draw(5000) * NS_PER_MS : 0;
    options.seed = seed;
    options.faults &= ~(uint32_t)WORLD_AMNESIA;
    options.heal_at_ns = FAULTS_NS;
    options.time_ns = FAULTS_NS + 2 * PATIENCE_NS;
    options.service = &kv_groups_service;
    options.groups_max = SHARDS_MAX + GROUPS;
    options.node_count = 3 + seed / 2 % 2;
    options.rules_off[0] = rule_off;
    panic_hook_set(tell_seed, &seed);
    struct world_result result = sites_run(options, (struct sites_plot){.serve = serve, .attend = attend});
    panic_hook_set(NULL, NULL);
    deeds_judge(&result);
    return result;
}

static void histories_are_strictly_serializable(void **state)
{
    uint32_t violations = 0;
    (void)state;
    for (unsigned long long seed = first_seed; seed <= last_seed; seed++)
        violations += sites_report("world_shards_test", seed, run_seed(seed, NULL));
    print_message("%llu shards born, %llu with moved members; %llu transactions committed, %llu over several slots\n",
                  (unsigned long long)shards_born, (unsigned long long)shards_moved,
                  (unsigned long long)sights[SIGHT_COMMITTED], (unsigned long long)sights[SIGHT_SPANNING]);
    assert_int_equal(violations, 0);
    if (last_seed - first_seed >= 15)
        assert_true(shards_born > 2 * (last_seed - first_seed) && shards_moved > 0);
}

static void each_rule_is_needed(void **state)
{
    static const char *const rules[] = {SHARD_OWNER_UNCHECKED, SHARD_PREPARED_IGNORED,
                                        SHARD_SESSIONS_INHERITED};
    (void)state;
    for (size_t i = 0; i < sizeof rules / sizeof rules[0]; i++) {
        unsigned long long seed = 1;
        struct world_result result;
        while (result = run_seed(seed, rules[i]), !result.violated)
            assert_true(seed++ < 100);
        print_message("%s: %s at seed %llu\n", rules[i], result.property, seed);
    }
}

int main(int argc, char **argv)
{
    last_seed = 16;
    sites_take_seeds(argc, argv);
    if (argc == 3)
        cmocka_set_test_filter("histories_*");
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(histories_are_strictly_serializable),
        cmocka_unit_test(each_rule_is_needed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
