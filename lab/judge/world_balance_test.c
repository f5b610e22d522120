/* The balancer of a simulated cluster with six nodes in three zones. Its clients, and what they must see, are those of
 * shards_testing.h. The operator only asks for six shards, and admits nodes.
 *
 * A run has several *stages*. Each begins with an event, and ends when the cluster has the shape that it should have:
 *
 *     SHAPE     the balancer gives it that shape, and then takes no step for some seconds
 *     OUTAGE    without one zone, all shards take writes again before any copy is replaced
 *     PATIENCE  and no copy is replaced before `dead-after-ms`
 *
 * During the outage a move to one of the lost nodes is requested, which the balancer must give up.
 *
 * `world_balance_test FIRST LAST` runs those seeds. */
#define SITES_MAX 6

#include "base/panic.h"
#include "lab/judge/shards_testing.h"
#include "node/balance/balance_rules.h"
#include "node/node_balance.h"

enum { NODES = 6, ZONES = 3, COPIES = 3, SHARDS = 6, NO_ZONE = ZONES };
static const int64_t DEAD_AFTER_NS = 12 * NS_PER_S, REST_NS = 3 * NS_PER_S, FAULTS_NS = 4 * NS_PER_S,
                     STAGE_NS = 90 * NS_PER_S;
static const uint64_t UNHEARD_COOKIE = (uint64_t)(NODE_DOORS_MAX - 1) << NODE_DOOR_SHIFT;

static struct {
    uint32_t stage;
    int64_t began_ns;
    uint32_t faults;         /* of the last stage */
    uint32_t admitted;       /* nodes up to this one are to be */
    uint32_t lost_zone;      /* or NO_ZONE */
    bool crashes_balancer;   /* when it next moves a copy */
    bool has_requested_move; /* to the lost zone */
    const char *command;     /* that the operator sends until it succeeds; NULL: it has */
    int64_t ask_ns;          /* when it does so again */
    uint64_t versions;       /* the sum over all rosters, */
    int64_t changed_ns;      /* since then */
    uint32_t copies_in_zone; /* when it was lost */
} run;

/* Of all runs. */
static uint64_t balancers_crashed;

static uint32_t zone_of(uint32_t id)
{
    return (id - 1) / (NODES / ZONES);
}

/* ---- the cluster's shape, as a node sees it ---- */

static uint32_t members_in_zone(const struct node *node, uint32_t group, uint32_t zone)
{
    struct roster roster;
    uint32_t count = 0;
    for (uint32_t id = 1; id <= NODES && node_roster(node, group, &roster); id++)
        count += (zone == NO_ZONE || zone_of(id) == zone) && roster_has(&roster, id, SEAT_MEMBER);
    return count;
}

static uint32_t copies_in_zone(const struct node *node, uint32_t zone)
{
    const struct directory *directory = node_directory(node);
    uint32_t count = 0;
    for (uint32_t i = 0; i < directory->count; i++)
        count += members_in_zone(node, directory->groups[i].number, zone);
    return count;
}

static bool any_is_planned(const struct node *node)
{
    struct roster roster;
    for (uint32_t group = 0; group < node_directory(node)->next_number; group++)
        if (node_roster(node, group, &roster) && roster_list(&roster, SEAT_PLANNED, NULL) > 0)
            return true;
    return false;
}

static bool has_all_copies(const struct node *node)
{
    const struct directory *directory = node_directory(node);
    if (directory->count != SHARDS)
        return UNSETTLED("SHAPE there are %u shards", directory->count);
    for (const struct directory_group *at = directory->groups; at < directory->groups + directory->count; at++)
        if (at->shard.standing != SHARD_LISTED || members_in_zone(node, at->number, NO_ZONE) != COPIES)
            return UNSETTLED("SHAPE %s does not have three copies", at->name);
    return !any_is_planned(node) || UNSETTLED("SHAPE a move does not end");
}

static bool can_lose_any_zone(const struct node *node)
{
    if (rule_is_off(node_spec(node, 0), BALANCE_ZONES_IGNORED)) /* the outage is to show that */
        return has_all_copies(node);
    for (uint32_t group = 0; group < node_directory(node)->next_number; group++)
        for (uint32_t zone = 0; zone < ZONES && members_in_zone(node, group, NO_ZONE) > 0; zone++)
            if (2 * members_in_zone(node, group, zone) >= members_in_zone(node, group, NO_ZONE))
                return UNSETTLED("SHAPE group %u has no quorum without zone %u", group, zone);
    return has_all_copies(node);
}

/* An even share is three copies and one leadership. */
static bool is_even(const struct node *node)
{
    const struct directory *directory = node_directory(node);
    struct roster roster;
    for (uint32_t id = 1; id <= NODES; id++) {
        uint32_t copies = 0, led = 0;
        for (uint32_t i = 0; i < directory->count && node_roster(node, directory->groups[i].number, &roster); i++) {
            copies += roster_has(&roster, id, SEAT_MEMBER);
            led += node_group_leader(node, directory->groups[i].number) == id;
        }
        if (copies < 2 || copies > 4 || led > 2)
            return UNSETTLED("SHAPE node %u has %u copies, and leads %u", id, copies, led);
    }
    return can_lose_any_zone(node);
}

static bool has_goal(const struct node *node, enum goal_kind kind)
{
    struct goal_entry goal;
    for (uint64_t place = 0; node_goal_at(node, place, &goal); place++)
        if (goal.kind == kind)
            return true;
    return false;
}

static bool has_replaced_the_zone(const struct node *node)
{
    if (has_goal(node, GOAL_MOVE) || !has_goal(node, GOAL_FAILURE))
        return UNSETTLED("SHAPE the move to a lost node is not given up");
    if (copies_in_zone(node, run.lost_zone) + members_in_zone(node, 0, run.lost_zone) > 0)
        return UNSETTLED("SHAPE a dead node keeps a copy or a vote");
    return has_all_copies(node);
}

/* ---- the stages ---- */

static void ask_for_shards(struct world *world, const struct node *node)
{
    (void)world, (void)node;
    run.admitted = NODES - 1;
    run.command = "SHARD.SET dead-after-ms 12000\nSHARD.SPLIT INTO 6\n";
}

static void add_node(struct world *world, const struct node *node)
{
    (void)world, (void)node;
    run.admitted = NODES;
    run.crashes_balancer = true;
}

/* FLUSHDB succeeds only if every shard takes it. */
static void lose_zone(struct world *world, const struct node *node)
{
    run.lost_zone = (uint32_t)(world->options.seed / 2 % ZONES);
    run.copies_in_zone = copies_in_zone(node, run.lost_zone);
    run.command = "SELECT 4\nFLUSHDB\nSELECT 0\n";
    run.ask_ns = world->now_ns + 100 * NS_PER_MS;
    for (uint32_t id = 1; id <= NODES; id++)
        if (zone_of(id) == run.lost_zone)
            world_do(world, &(struct plan_item){.kind = PLAN_CRASH, .node = id, .duration_ns = PLAN_FOREVER});
}

static void bring_zone_back(struct world *world, const struct node *node)
{
    (void)node;
    run.lost_zone = NO_ZONE;
    world_undo(world, PLAN_CRASH, 0);
}

static void begin_faults(struct world *world, const struct node *node)
{
    (void)node;
    world_begin_faults(world, run.faults, FAULTS_NS);
}

static const struct stage {
    void (*begin)(struct world *world, const struct node *node);
    bool (*has_shape)(const struct node *node);
} stages[] = {{ask_for_shards, can_lose_any_zone},
              {add_node, is_even},
              {lose_zone, has_replaced_the_zone},
              {bring_zone_back, is_even},
              {begin_faults, is_even}};
enum { LAST_STAGE = sizeof stages / sizeof stages[0] - 1 };

/* ---- runs ---- */

/* NULL: nobody leads `default`. */
static struct process *balancer(struct world *world)
{
    uint32_t id = world_orderer(world);
    return id != 0 ? &world->processes[id - 1] : NULL;
}

static void admit(struct process *process)
{
    struct roster roster;
    char why[NODE_WHY_SIZE];
    if (!node_roster(process->node, 0, &roster) || roster.highest >= run.admitted)
        return;
    (void)node_admit(process->node, &(struct seat){.node = roster.highest + 1, .flags = SEAT_FOLLOWS}, UNHEARD_COOKIE,
                     why);
    process_wake(process, process->world->now_ns);
}

static bool is_at_rest_in_shape(struct world *world, const struct node *node)
{
    uint64_t versions = 0;
    for (uint32_t group = 0; group < node_directory(node)->next_number; group++)
        versions += node_roster_version(node, group);
    bool has_shape = stages[run.stage].has_shape(node);
    if (versions != run.versions || !has_shape || (run.stage == LAST_STAGE && !world->healed))
        run.changed_ns = world->now_ns;
    run.versions = versions;
    return has_shape && (world->now_ns >= run.changed_ns + REST_NS || UNSETTLED("SHAPE the balancer does not rest"));
}

/* As SHARD.MOVE does at a node that has not heard of the outage yet. */
static void request_move_into_outage(struct process *process)
{
    struct node *node = process->node;
    struct buffer changes = {.heap = process->world->heap};
    uint8_t value[8 + 4 * COPIES];
    store_u64(value, node_cluster_number(node));
    for (uint32_t i = 0; i < COPIES; i++) /* both nodes of the lost zone, and the next one */
        store_u32(value + 8 + 4 * i, 1 + (run.lost_zone * (NODES / ZONES) + i) % NODES);
    const struct goal_entry goal = {GOAL_MOVE, node_directory(node)->groups[0].number, span_of(value, sizeof value)};
    assert_true(goal_append(&changes, goal) &&
                goals_command(node_request_begin(node, 0, false), buffer_span(&changes)));
    node_request_commit(node, 0, false, UNHEARD_COOKIE);
    process_wake(process, process->world->now_ns);
    run.has_requested_move = true;
}

/* A node's last report may be a second older than its crash. */
static void watch_outage(struct world *world, const struct node *node)
{
    bool is_early = world->now_ns < run.began_ns + DEAD_AFTER_NS - 2 * NS_PER_S;
    if (is_early && node != NULL && copies_in_zone(node, run.lost_zone) < run.copies_in_zone)
        world_fail(world, "PATIENCE", "a copy was replaced although its node is not dead yet");
    if (!is_early && run.command != NULL)
        world_fail(world, "OUTAGE", "a shard takes no writes without zone %u", run.lost_zone);
}

static void attend(struct world *world)
{
    static const char *const zones[ZONES] = {"east", "north", "west"};
    struct process *process = balancer(world);
    for (uint32_t place = 0; world->now_ns == 0 && place < NODES; place++)
        world->processes[place].options.zone = zones[zone_of(place + 1)];
    if (run.lost_zone != NO_ZONE)
        watch_outage(world, process != NULL ? process->node : NULL);
    if (world->healed)
        world_undo(world, PLAN_DISK_FULL, 0); /* the world knows for its first group alone which disk may stay full */
    if (world->now_ns > run.began_ns + STAGE_NS)
        world_violate_tagged(world, unsettled);
    if (process == NULL)
        return;
    admit(process);
    if (run.lost_zone != NO_ZONE && !run.has_requested_move && world->now_ns > run.began_ns + DEAD_AFTER_NS / 2)
        request_move_into_outage(process);
    if (run.crashes_balancer && any_is_planned(process->node)) {
        run.crashes_balancer = false;
        balancers_crashed++;
        world_do(world, &(struct plan_item){.kind = PLAN_CRASH, .node = process->id, .duration_ns = NS_PER_S});
    } else if (is_at_rest_in_shape(world, process->node) && run.stage == LAST_STAGE) {
        shards_end_if_settled(world, STAGE_NS);
    } else if (world->now_ns >= run.changed_ns + REST_NS && run.stage < LAST_STAGE) {
        run.began_ns = run.changed_ns = world->now_ns;
        stages[++run.stage].begin(world, process->node);
    }
}

static void hear_success(struct task *task, struct span reply)
{
    (void)reply;
    if (run.command != NULL && strcmp(task->text, run.command) == 0)
        run.command = NULL;
}

static void serve(struct world *world, struct line *line)
{
    const struct program *program = &clients.programs[line->site->process->place][line->number];
    shards_serve(world, line);
    if (run.command == NULL || run.ask_ns > world->now_ns || !line_is_open(line) || task_of(line)->hear != NULL ||
        program->answered < program->count)
        return;
    run.ask_ns = world->now_ns + NS_PER_S;
    *task_of(line) = (struct task){.line = line};
    task_say(task_of(line), hear_success, "%s", run.command);
}

static void tell_seed(const char *what, void *seed)
{
    unsigned long long number = *(unsigned long long *)seed;
    print_error("%s; again: world_balance_test %llu %llu\n", what, number, number);
}

/* Seeds alternate between Raft and Paxos, and between the zones that are lost. */
static struct world_result run_seed(unsigned long long seed, const char *rule_off)
{
    struct world_options options = sites_stormy(seed % 2 == 0 ? 0 : 2);
    sites.random = world_dice(seed, KEY_OUTSIDE, 1, 0);
    shards_clients_begin(3000);
    memset(&run, 0, sizeof run);
    run.lost_zone = NO_ZONE;
    run.ask_ns = 2 * NS_PER_S;
    run.faults = options.faults & ~(uint32_t)WORLD_AMNESIA;
    stages[0].begin(NULL, NULL);
    options.seed = seed;
    options.faults = 0;
    options.heal_at_ns = PLAN_FOREVER;
    options.time_ns = (LAST_STAGE + 2) * STAGE_NS;
    options.service = &kv_groups_service;
    options.groups_max = 2 * SHARDS;
    options.node_count = NODES;
    options.founders = COPIES;
    options.followers = true;
    options.rules_off[0] = rule_off;
    panic_hook_set(tell_seed, &seed);
    struct world_result result = sites_run(options, (struct sites_plot){.serve = serve, .attend = attend});
    panic_hook_set(NULL, NULL);
    deeds_judge(&result);
    return result;
}

static void the_cluster_gets_its_shape_and_comes_to_rest(void **state)
{
    uint32_t violations = 0;
    (void)state;
    for (unsigned long long seed = first_seed; seed <= last_seed; seed++)
        violations += sites_report("world_balance_test", seed, run_seed(seed, NULL));
    assert_int_equal(violations, 0);
    assert_int_equal(balancers_crashed, last_seed - first_seed + 1);
}

static void expect_need(const char *rule, const char *property)
{
    unsigned long long seed = 1;
    while (strcmp(run_seed(seed, rule).property, property) != 0)
        assert_true(seed++ < 12);
    print_message("%s: %s at seed %llu\n", rule, property, seed);
}

static void each_rule_is_needed(void **state)
{
    (void)state;
    expect_need(BALANCE_ZONES_IGNORED, "OUTAGE");
    expect_need(BALANCE_DEAD_AT_ONCE, "PATIENCE");
}

int main(int argc, char **argv)
{
    last_seed = 2;
    sites_take_seeds(argc, argv);
    if (argc == 3)
        cmocka_set_skip_filter("each_rule_is_needed");
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_cluster_gets_its_shape_and_comes_to_rest),
        cmocka_unit_test(each_rule_is_needed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
