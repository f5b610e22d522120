/* Clusters with read replicas. The clients and the properties are those of shards_testing.h and copies.h, and:
 *
 *     VOTE  no replica gets a seat in any group, whatever the operator and the balancer try
 *     REST  replicas let an idle group rest
 *     COST  thirty replicas cost the leader at most twice what one does, and their reads take no place in the log
 *     SITE  a switch of sites that begins in the storm ends, and the former voters are replicas then
 *
 * Clusters alternate between shards, which split and move in the storm, and groups with prefixes. Every third
 * one switches sites. Every fifth is a cache in which only one replica has a maxmemory, a tiny one, and no key may be
 * evicted. `world_replicas_test FIRST LAST` runs those seeds. */
#define SITES_MAX 34

#include "base/panic.h"
#include "front/resp/settings/cluster_settings.h"
#include "lab/world/sites/copies.h"
#include "lab/judge/shards_testing.h"
#include "node/memory/memory_rules.h"
#include "node/node_transfers.h"
#include "node/succession/succession_rules.h"

enum { FOUNDERS = 3, VOTERS = 4 /* one of them is spare */, STORM_NODES = 9, SHARDS_MAX = 6, COST_WRITES = 300 };
static const int64_t GROWTH_NS = 60 * NS_PER_S, FAULTS_NS = 6 * NS_PER_S, PATIENCE_NS = 60 * NS_PER_S;
static const uint64_t UNHEARD_COOKIE = (uint64_t)(NODE_DOORS_MAX - 1) << NODE_DOOR_SHIFT;

static struct {
    unsigned long long seed;
    enum { JOINING, FOUNDING, SETTLING, SERVING } phase;
    bool sharded, switches, is_cache, is_calm;
    uint32_t faults;
    int64_t again_ns, amnesia_ns;
    uint32_t asked, answered; /* in a calm run */
    uint64_t bytes, messages, index;
} run;

static struct {
    uint64_t faults, adoptions, successions, refusals, rests, switches;
} totals;

static struct replica replica_of(uint32_t id)
{
    struct replica replica = {id, .site = "east"};
    if (!run.is_calm && id == STORM_NODES - 1)
        strcpy(replica.site, "west");
    if (run.sharded && id == STORM_NODES)
        strcpy(replica.groups, "shard-1,shard-3*");
    return replica;
}

static void expect_no_vote(struct world *world, const struct process *process)
{
    const struct directory *directory = node_directory(process->node);
    struct roster roster;
    for (uint32_t i = 0; i <= directory->count; i++)
        if (node_roster(process->node, i > 0 ? directory->groups[i - 1].number : WORLD_GROUP, &roster) &&
            roster.seats[roster.seat_count - 1].node > (run.switches ? VOTERS + FOUNDERS : VOTERS))
            world_fail(world, "VOTE", "replica %u has a seat", roster.seats[roster.seat_count - 1].node);
}

/* ---- growth ---- */

static bool all_have_joined(struct world *world)
{
    struct process *voter = draw_member(world, WORLD_GROUP);
    struct cluster_node listed;
    char why[NODE_WHY_SIZE];
    for (uint32_t id = 1; id <= world->node_count; id++) {
        const struct replica replica = replica_of(id);
        if (voter == NULL || node_cluster_node(voter->node, id, &listed))
            continue;
        (void)node_admit_replica(voter->node, &(struct seat){.node = id, .flags = SEAT_FOLLOWS},
                                 id > VOTERS ? &replica : NULL, UNHEARD_COOKIE, why);
        return false;
    }
    for (uint32_t id = 1; id <= world->node_count; id++)
        if (voter == NULL || !node_cluster_node(voter->node, id, &listed) || !listed.up || !listed.ready)
            return false;
    return true;
}

static void split(struct process *process, uint32_t slot)
{
    char why[NODE_WHY_SIZE];
    (void)node_transfer_split(process->node, directory_slot_owner(node_directory(process->node), slot), slot,
                              UNHEARD_COOKIE, why);
}

static bool has_its_groups(struct world *world)
{
    struct process *voter = draw_member(world, WORLD_GROUP);
    const struct directory *directory = node_directory(voter->node);
    struct line *line = sites.list[0].lines;
    if (run.is_calm || directory->count == 2)
        return directory->transfer_count == 0;
    if (run.sharded && directory->transfer_count == 0)
        split(voter, directory->count * SLOT_COUNT / 2);
    if (!run.sharded && (line_connects(line) || line_is_open(line)))
        line_say(line, "GROUP.CREATE g%u PROTOCOL %s PREFIX {%c}\n", directory->count,
                 directory->count == 0 ? "raft" : "paxos", 'b' + directory->count);
    return false;
}

static bool groups_rest(const struct world *world)
{
    const struct directory *directory = newest_directory(world);
    struct node_group_status status;
    for (uint32_t i = 0; i < directory->count; i++)
        for (const struct process *at = world->processes; at < world->processes + FOUNDERS; at++)
            if (node_group_status(at->node, directory->groups[i].number, &status) && !status.rests)
                return UNSETTLED("REST node %u does not let %s rest", at->id, directory->groups[i].name);
    totals.rests += directory->count;
    return true;
}

static void ignore_limit(void *context, uint64_t bytes)
{
    (void)context, (void)bytes;
}

static bool drop_note(void *context, struct span note)
{
    (void)context, (void)note;
    return true;
}

static void drop_sentence(void *context, bool warns, const char *sentence)
{
    (void)context, (void)warns, (void)sentence;
}

/* As the options of a founder do. */
static void make_cache(struct front *front)
{
    const struct settings_setup setup = {.host = {.limit = ignore_limit, .keep = drop_note, .log = drop_sentence},
                                         .past = PAST_FOUNDER};
    assert_true(front_set(front, &(struct front_setting){"maxmemory-policy", "allkeys-random"}, NULL, 0));
    assert_true(cluster_settings_begin(front, &setup));
}

static void begin_storm(struct world *world)
{
    sites.random = world_dice(run.seed, KEY_OUTSIDE, 1, 0);
    line_close(sites.list[0].lines);
    sites.list[0].lines->received.size = 0;
    shards_clients_begin(400u << draw(2));
    if (!run.sharded) { /* the rest is promised over shards alone */
        clients.read_across = false;
        tasks.kinds = 1u << TASK_ONCE | 1u << TASK_SLEEP;
    }
    clients.may_lack_memory = run.is_cache; /* that replica refuses writes while it has no key that could be evicted */
    if (run.is_cache)
        make_cache(sites.list[0].front);
    run.amnesia_ns = world->now_ns + draw(4000) * NS_PER_MS;
    world_begin_faults(world, run.faults, FAULTS_NS);
}

static void grow(struct world *world)
{
    if (world->now_ns > GROWTH_NS)
        world_violate_tagged(world, run.phase == SETTLING ? unsettled : "GROWTH the cluster does not come to its size");
    if (run.phase == JOINING && all_have_joined(world))
        run.phase = FOUNDING;
    if (run.phase == JOINING || run.again_ns > world->now_ns)
        return;
    run.again_ns = world->now_ns + 200 * NS_PER_MS + 2 * world_round_trip_ns(world);
    if (run.phase == FOUNDING && has_its_groups(world))
        run.phase = SETTLING;
    if (run.phase != SETTLING || !all_are_copied(world, VOTERS + 1) || !(run.sharded || groups_rest(world)))
        return;
    run.phase = SERVING;
    if (!run.is_calm)
        begin_storm(world);
}

/* ---- the storm ---- */

/* Sometimes it names a replica, which must be refused. */
static void move(struct world *world, uint32_t group)
{
    struct process *process = draw_member(world, group);
    struct member_plan plan = {.group = group, .k = 1, .stay = group == WORLD_GROUP};
    char why[NODE_WHY_SIZE];
    for (uint32_t id = 1, left_out = 1 + draw(VOTERS); id <= VOTERS; id++)
        if (id != left_out)
            plan.members[plan.member_count++] = id;
    if (draw(4) == 0)
        plan.members[plan.member_count - 1] = VOTERS + 1 + draw(STORM_NODES - VOTERS);
    /* Without shards a node serves only the groups that it hosts, so there the members stay and the leader changes. */
    if (!run.sharded && group != WORLD_GROUP)
        plan = (struct member_plan){group, {1, 2, 3}, FOUNDERS, .k = 1, .first = 1 + draw(FOUNDERS)};
    if (process != NULL && !node_plan(process->node, &plan, UNHEARD_COOKIE, why))
        totals.refusals += strstr(why, "is a replica") != NULL;
}

static void strike_replica(struct world *world)
{
    static const enum fault_process faults[] = {FAULT_CRASH, FAULT_CRASH, FAULT_OMISSION, FAULT_PAUSE, FAULT_SLOW};
    struct process *process = &world->processes[VOTERS + draw(STORM_NODES - VOTERS)];
    if (run.amnesia_ns != 0 && world->now_ns >= run.amnesia_ns) {
        faults_strike_disk_of(world, process->place);
        run.amnesia_ns = process->amnesiac ? 0 : run.amnesia_ns;
    } else {
        (void)faults_strike_node(world, faults[draw(sizeof faults / sizeof faults[0])], process->place,
                                 faults_outage(world));
    }
}

/* The steps of a switch, as `lockstep site switch` takes them. Each returns true once it shows. */
static bool has_role(struct node *voter, uint32_t id)
{
    const struct replica *recorded = node_replica(voter, id);
    struct replica wanted = id > VOTERS ? replica_of(id) : (struct replica){id, .site = "main"};
    char why[NODE_WHY_SIZE];
    wanted.promoted = id > VOTERS;
    if (recorded != NULL && recorded->promoted == wanted.promoted)
        return true;
    (void)node_admit_replica(voter, &(struct seat){.node = id}, &wanted, UNHEARD_COOKIE, why);
    return false;
}

static bool is_at_standby(struct world *world, uint32_t group)
{
    const struct member_plan plan = {group, {VOTERS + 1, VOTERS + 2, VOTERS + 3}, FOUNDERS, .k = 1, .stay = group == 0};
    struct process *member = draw_member(world, group);
    struct roster roster;
    char why[NODE_WHY_SIZE];
    if (member == NULL || !node_roster(member->node, group, &roster))
        return false;
    if (roster.seats[0].node > VOTERS)
        return true;
    if (roster_list(&roster, SEAT_PLANNED, NULL) == 0)
        (void)node_plan(member->node, &plan, UNHEARD_COOKIE, why);
    return false;
}

static bool has_switched(struct world *world)
{
    struct process *voter = draw_member(world, WORLD_GROUP);
    for (uint32_t id = VOTERS + FOUNDERS; id > 0; id--)
        if (voter == NULL || !has_role(voter->node, id))
            return UNSETTLED("SITE node %u does not get its role", id);
    const struct directory *directory = newest_directory(world);
    bool done = is_at_standby(world, WORLD_GROUP);
    for (uint32_t i = 0; i < directory->count; i++)
        done &= is_at_standby(world, directory->groups[i].number);
    return done || UNSETTLED("SITE a group stays at the former site");
}

static void storm(struct world *world)
{
    struct process *process = &world->processes[draw(STORM_NODES)];
    if (!process->up)
        return;
    const struct directory *directory = node_directory(process->node);
    uint32_t place = draw(directory->count + 1);
    expect_no_vote(world, process);
    if (run.sharded && directory->count < SHARDS_MAX && draw(30) == 0) {
        split(process, slot_of_key(key_name(clients.keys[draw(clients.slot_count)])));
        process_wake(process, world->now_ns);
    }
    if (run.switches && draw(4) == 0)
        (void)has_switched(world);
    if (!run.switches && draw(20) == 0)
        move(world, place > 0 ? directory->groups[place - 1].number : WORLD_GROUP);
    if (draw(20) == 0)
        strike_replica(world);
}

static void add_to_totals(const struct world *world)
{
    const struct directory *directory = newest_directory(world);
    const struct node *last = world->processes[VOTERS].node;
    struct roster roster;
    totals.faults += world->acts.struck;
    totals.switches += run.switches;
    for (const struct process *at = world->processes + VOTERS; at < world->processes + world->node_count; at++)
        totals.adoptions += node_counters(at->node)->adoptions;
    for (uint32_t i = 0; i < directory->count; i++)
        totals.successions += node_roster(last, directory->groups[i].number, &roster) && roster.former_count > 0;
}

static void calm_down(struct world *world)
{
    world_undo(world, PLAN_DISK_FULL, 0); /* the world knows for its first group alone which disk may stay full */
    if (run.again_ns > world->now_ns)
        return;
    run.again_ns = world->now_ns + 200 * NS_PER_MS;
    bool answered = is_over(world) ? all_are_answered(world) : UNSETTLED("PROGRESS nothing commits over several slots");
    if ((!run.switches || has_switched(world)) && answered && all_are_copied(world, VOTERS + 1)) {
        if (run.sharded)
            shards_end_if_settled(world, PATIENCE_NS);
        else
            world_stop(world);
    }
    if (world->stopped)
        add_to_totals(world);
    else if (world->now_ns > world->heal_at_ns + PATIENCE_NS)
        world_violate_tagged(world, unsettled);
}

/* ---- the cost ---- */

/* One client writes at the leader, and then one reads at the last replica. */
static void measure(struct world *world)
{
    struct process *leader = &world->processes[world_orderer(world) - 1];
    const struct node_counters *counters = node_counters(leader->node);
    struct line *line = sites.list[run.answered < COST_WRITES ? leader->place : world->node_count - 1].lines;
    struct node_group_status status;
    char reply[SITE_ANSWER_SIZE];
    assert_true(node_group_status(leader->node, WORLD_GROUP, &status));
    if (line_connects(line) && run.asked == 0) {
        run.bytes = counters->bytes_out;
        run.messages = counters->messages_in + counters->messages_out;
    }
    for (; line_hear(line, reply); run.answered++)
        assert_string_equal(reply, run.answered < COST_WRITES ? "+OK\r\n" : ":100\r\n");
    if (run.answered == COST_WRITES && run.index == 0) {
        run.bytes = counters->bytes_out - run.bytes;
        run.messages = counters->messages_in + counters->messages_out - run.messages;
        run.index = status.state_index;
    } else if (run.answered == COST_WRITES + 20) {
        assert_int_equal(status.state_index, run.index);
        world_stop(world);
    } else if (run.answered == run.asked && ++run.asked <= COST_WRITES) {
        line_say(line, "SET key%u %0100u\n", run.asked, run.asked);
    } else if (run.answered >= COST_WRITES && connection_unanswered(line->connection) == 0) {
        line_say(line, "STRLEN key%u\n", COST_WRITES);
    }
    process_wake(line->site->process, world->now_ns);
}

/* ---- runs ---- */

static void attend(struct world *world)
{
    if (run.phase != SERVING)
        grow(world);
    else if (run.is_calm)
        measure(world);
    else if (!world->healed)
        storm(world);
    else
        calm_down(world);
}

static void serve(struct world *world, struct line *line)
{
    bool hosts_all = run.sharded || line->site->process->id != VOTERS;
    if (run.phase == SERVING && !run.is_calm && hosts_all)
        shards_serve(world, line);
}

static void equip(struct site *site, struct front_options *options)
{
    if (run.is_cache && site->process->id == STORM_NODES - 1)
        options->memory_bytes_max = 1;
}

static void tell_seed(const char *what, void *context)
{
    (void)context;
    print_error("%s; again: world_replicas_test %llu %llu\n", what, run.seed, run.seed);
}

static struct world_result run_cluster(unsigned long long seed, uint32_t node_count, bool is_calm, const char *rule_off)
{
    struct world_options options = sites_stormy(seed / 2 % 2 == 0 ? 0 : 2);
    memset(&run, 0, sizeof run);
    run.seed = options.seed = seed;
    run.is_calm = options.calm = is_calm;
    run.sharded = !is_calm && seed % 2 == 0;
    run.switches = !is_calm && seed % 3 == 0;
    run.is_cache = !is_calm && seed % 5 == 2;
    run.faults = options.faults & ~(uint32_t)WORLD_AMNESIA;
    options.faults = 0;
    options.heal_at_ns = PLAN_FOREVER;
    options.time_ns = GROWTH_NS + FAULTS_NS + 2 * PATIENCE_NS;
    options.service = &kv_groups_service;
    options.groups_max = 2 * SHARDS_MAX;
    options.node_count = node_count;
    options.founders = FOUNDERS;
    options.followers = true;
    options.k = 2;
    options.rules_off[0] = rule_off;
    panic_hook_set(tell_seed, NULL);
    struct world_result result = sites_run(
        options,
        (struct sites_plot){
            .serve = serve, .attend = attend, .equip = equip, .is_alone = true, .whole = is_calm, .brisk = is_calm});
    panic_hook_set(NULL, NULL);
    if (run.phase == SERVING && !is_calm)
        deeds_judge(&result);
    return result;
}

static void histories_are_strictly_serializable(void **state)
{
    uint32_t violations = 0;
    (void)state;
    for (unsigned long long seed = first_seed; seed <= last_seed; seed++)
        violations += sites_report("world_replicas_test", seed, run_cluster(seed, STORM_NODES, false, NULL));
    print_message(
        "%llu transactions, %llu at a node without a vote; %llu faults, %llu checkpoints fetched, %llu groups "
        "reconfigured, %llu at rest; %llu plans with a replica refused; %llu switches\n",
        (unsigned long long)sights[SIGHT_COMMITTED], (unsigned long long)seen[SEEN_FOLLOWER],
        (unsigned long long)totals.faults, (unsigned long long)totals.adoptions, (unsigned long long)totals.successions,
        (unsigned long long)totals.rests, (unsigned long long)totals.refusals, (unsigned long long)totals.switches);
    assert_int_equal(violations, 0);
    assert_true(first_seed == last_seed || (seen[SEEN_FOLLOWER] > 0 && totals.successions > 0 && totals.rests > 0));
}

static void reads_without_the_leaders_index_are_found(void **state)
{
    struct world_result result = {0};
    (void)state;
    for (unsigned long long seed = 1; seed < 20 && !result.violated; seed += 2)
        result = run_cluster(seed, STORM_NODES, false, REPLICA_READS_OWN_STATE);
    assert_true(strcmp(result.property, "SERIAL") == 0 || strcmp(result.property, "PIPELINE") == 0);
}

static void a_replica_that_evicts_is_found(void **state)
{
    (void)state;
    struct world_result result = run_cluster(2, STORM_NODES, false, REPLICA_EVICTS);
    assert_true(strcmp(result.property, "SERIAL") == 0 || strcmp(result.property, "COVER") == 0 ||
                strcmp(result.property, "ATOMIC") == 0);
}

static void thirty_cost_the_leader_at_most_twice_what_one_does(void **state)
{
    (void)state;
    sites_expect_sound("world_replicas_test", 1, run_cluster(1, VOTERS + 1, true, NULL));
    uint64_t bytes = run.bytes, messages = run.messages;
    sites_expect_sound("world_replicas_test", 1, run_cluster(1, VOTERS + 30, true, NULL));
    print_message(
        "%d writes cost the leader %llu bytes and %llu messages with one replica, and %llu and %llu with 30\n",
        COST_WRITES, (unsigned long long)bytes, (unsigned long long)messages, (unsigned long long)run.bytes,
        (unsigned long long)run.messages);
    assert_true(run.index > 0 && run.bytes <= 2 * bytes && run.messages <= 2 * messages);
}

static void without_the_tree_the_voters_feed_all(void **state)
{
    (void)state;
    assert_string_equal(run_cluster(1, VOTERS + 2, true, REPLICA_FED_BY_VOTERS).property, "TREE");
}

int main(int argc, char **argv)
{
    sites_take_seeds(argc, argv);
    if (argc > 1)
        cmocka_set_test_filter(argc == 2 ? argv[1] : "histories_*");
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(histories_are_strictly_serializable),
        cmocka_unit_test(reads_without_the_leaders_index_are_found),
        cmocka_unit_test(a_replica_that_evicts_is_found),
        cmocka_unit_test(thirty_cost_the_leader_at_most_twice_what_one_does),
        cmocka_unit_test(without_the_tree_the_voters_feed_all),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
