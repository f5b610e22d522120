/* Clusters with followers and shards, whose nodes connect on demand. The clients and the properties are those of
 * shards_testing.h, and beside them:
 *
 *     GROWTH  the cluster comes to its size: all nodes join, and its shards are split and spread over them
 *     ROSTER  once all has healed, each node comes to know the members of each shard, and that each node is up
 *     LINKS   in an idle cluster the leader of `default` is not connected with all nodes
 *     HEALTH  and yet its balancer knows which of them are up
 *
 * A cluster first grows without faults. Then comes the *storm*: the clients and all faults, while an operator splits
 * and moves the shards that they use, changes the voters of `default`, and admits the last node.
 *
 * `world_followers_test FIRST LAST` runs those seeds, and `world_followers_test FIRST LAST 100 1000` does so with 100
 * nodes and 1,000 shards. Growing such a *large* cluster takes longer than its storm, so ten seeds share one: the
 * process forks for each of them. Its nodes are slow, so that each of their turns has many inputs. */
#define SITES_MAX WORLD_NODES_MAX

#include <sys/wait.h>
#include <unistd.h>

#include "base/panic.h"
#include "lab/judge/shards_testing.h"
#include "node/node_balance.h"
#include "node/node_links.h"
#include "node/node_transfers.h"

enum { COPIES = 3, SITES_WANTED = 9, HOSTED_SPARE = 60, SPLITS_MAX = 40, SEEDS_A_LARGE_CLUSTER = 10 };
enum { LARGE_DISK_BYTES = 64 << 20 };
enum { GROWING_SLOWER = 5000, STORMING_SLOWER = 1250 }; /* a turn takes 20 ms and 5 ms */
static const int64_t GROWTH_NS = 600 * NS_PER_S, FAULTS_NS = 7 * NS_PER_S, PATIENCE_NS = 60 * NS_PER_S;
static const uint64_t UNHEARD_COOKIE = (uint64_t)(NODE_DOORS_MAX - 1) << NODE_DOOR_SHIFT;

static uint32_t node_count = 9, shard_count = 18;

static struct {
    unsigned long long seed, last_seed; /* of the storms */
    enum { JOINING, SPLITTING, SPREADING, STORMING } phase;
    int64_t again_ns;   /* when the operator looks again */
    uint32_t faults;    /* of the storm */
    uint32_t stride;    /* after this round of splits, a shard has the slots of so many of the final ones */
    uint32_t spread;    /* shards up to this number have been moved to their nodes */
    int64_t amnesia_ns; /* 0: none, or no more */
    bool is_forked;
    bool idles; /* instead of a storm */
    uint32_t idle_step;
    struct site *guest; /* of an idle cluster: its node does not host the shard */
} run;

static uint32_t violations;
static uint64_t faults_struck;

static bool is_large(void)
{
    return node_count > 2 * ROSTER_MEMBERS_MAX;
}

/* ---- the operator ---- */

/* NULL: no member is up that knows a leader. */
static struct process *any_member(struct world *world, uint32_t group)
{
    for (uint32_t i = 0, first = draw(node_count); i < node_count; i++) {
        struct process *process = &world->processes[(first + i) % node_count];
        if (process->up && node_hosts(process->node, group) && node_member(process->node, group) != NULL) {
            process_wake(process, world->now_ns);
            return process;
        }
    }
    return NULL;
}

static void set_balancer(struct world *world, bool automatic)
{
    struct process *voter = any_member(world, WORLD_GROUP);
    struct buffer list = {.heap = world->heap};
    uint8_t value[8];
    store_u64(value, automatic);
    assert_true(goal_append(&list, (struct goal_entry){GOAL_SETTING, BALANCE_AUTOMATIC, span_of(value, sizeof value)}));
    assert_true(goals_command(node_request_begin(voter->node, WORLD_GROUP, false), buffer_span(&list)));
    node_request_commit(voter->node, WORLD_GROUP, false, UNHEARD_COOKIE);
    buffer_free(&list);
}

/* Admits the next node. False: it has admitted so many. */
static bool admit_up_to(struct world *world, uint32_t count)
{
    struct process *voter = any_member(world, WORLD_GROUP);
    struct roster roster;
    char why[NODE_WHY_SIZE];
    if (voter == NULL || !node_roster(voter->node, WORLD_GROUP, &roster))
        return true;
    if (roster.highest < count)
        (void)node_admit(voter->node, &(struct seat){.node = roster.highest + 1, .flags = SEAT_FOLLOWS}, UNHEARD_COOKIE,
                         why);
    return roster.highest < count;
}

static void split(struct process *process, uint32_t parent, uint32_t slot)
{
    char why[NODE_WHY_SIZE];
    (void)node_transfer_split(process->node, parent, slot, UNHEARD_COOKIE, why);
    process_wake(process, process->world->now_ns);
}

/* To any nodes that the dice choose. True: it is there, and the others have left. */
static bool move(struct world *world, uint32_t group, struct random *dice, uint32_t nodes)
{
    struct process *process = any_member(world, group);
    struct member_plan plan = {.group = group, .k = COPIES / 2, .member_count = COPIES};
    struct placement_members members = {0};
    struct roster roster;
    char why[NODE_WHY_SIZE];
    if (process == NULL || !node_roster(process->node, group, &roster))
        return false;
    while (members.count < COPIES)
        placement_add(&members, 1 + (uint32_t)random_below(dice, nodes));
    memcpy(plan.members, members.nodes, sizeof plan.members);
    bool is_there = true;
    for (uint32_t i = 0; i < COPIES; i++)
        is_there &= roster_has(&roster, plan.members[i], SEAT_MEMBER);
    if (!is_there && roster_list(&roster, SEAT_PLANNED, NULL) == 0)
        (void)node_plan(process->node, &plan, UNHEARD_COOKIE, why);
    return is_there && roster.seat_count == COPIES;
}

/* ---- growth ---- */

static bool all_have_joined(struct world *world)
{
    struct cluster_node listed;
    if (admit_up_to(world, node_count - 1))
        return false;
    struct node *voter = any_member(world, WORLD_GROUP)->node;
    for (uint32_t id = 1; id < node_count; id++)
        if (!node_cluster_node(voter, id, &listed) || !listed.up || !listed.ready)
            return false;
    return true;
}

/* Shard i of n, by their slots, is to begin at this one. */
static uint32_t border(uint32_t i, uint32_t n)
{
    return i * SLOT_COUNT / n;
}

/* Each round halves the shards. */
static bool round_has_split(struct world *world)
{
    struct process *voter = any_member(world, WORLD_GROUP);
    const struct directory *directory = node_directory(voter->node);
    bool done = true;
    for (uint32_t i = 0; i < shard_count; i += run.stride) {
        uint32_t slot = border(i, shard_count), owner = directory_slot_owner(directory, slot);
        if (owner != 0 && directory_find_number(directory, owner)->shard.first_slot == slot &&
            directory_transfer_of(directory, owner) == NULL)
            continue;
        done = false;
        if (directory_transfer_of(directory, owner) == NULL)
            split(voter, owner, slot);
    }
    return done;
}

/* Once each node has several shards, further heirs stay with their parents. */
static bool heirs_are_spread(struct world *world)
{
    const struct directory *directory = newest_directory(world);
    bool done = true;
    if (directory->count > COPIES * node_count)
        return true;
    for (const struct directory_group *at = directory->groups; at < directory->groups + directory->count; at++) {
        struct random dice = world_dice(world->options.seed, KEY_OUTSIDE, 2, at->number);
        done &= at->number <= run.spread || move(world, at->number, &dice, node_count - 1);
    }
    if (done)
        run.spread = directory->next_number - 1;
    return done;
}

static void slow_down(struct world *world, uint32_t factor)
{
    for (uint32_t place = 0; is_large() && place < node_count; place++)
        world->processes[place].slow_factor = factor;
}

/* Returns in a process of its own for each seed, and false when all of those have ended. */
static bool fork_for_each_seed(void)
{
    for (int status; run.seed <= run.last_seed; run.seed++) {
        fflush(NULL);
        pid_t child = fork();
        if (child == 0)
            return run.is_forked = true;
        assert_true(child > 0 && waitpid(child, &status, 0) == child);
        violations += status != 0;
    }
    return false;
}

static void begin_storm(struct world *world)
{
    run.phase = STORMING;
    run.again_ns = world->now_ns + 10 * NS_PER_S * run.idles;
    if (run.idles)
        return;
    world->options.seed = run.seed;
    sites.random = world_dice(run.seed, KEY_OUTSIDE, 1, 0);
    shards_clients_begin(800u << draw(2));
    clients.spreads = true;
    if (is_large()) { /* a command for all shards costs as much as a thousand others */
        clients.whole_one_in = shard_count;
        tasks.kinds &= ~(1u << TASK_SCAN | 1u << TASK_FLUSH);
    }
    run.amnesia_ns = draw(2) == 0 ? world->now_ns + draw(5000) * NS_PER_MS : 0;
    slow_down(world, STORMING_SLOWER);
    set_balancer(world, !is_large()); /* it would give most shards other leaders, which takes too long */
    world_begin_faults(world, run.faults, FAULTS_NS);
}

static void grow(struct world *world)
{
    /* The small disks of some worlds have no room for the directory of so many shards. */
    for (uint32_t place = 0; is_large() && run.phase == JOINING && place < node_count; place++)
        world->processes[place].disk.capacity_bytes = LARGE_DISK_BYTES;
    if (world->now_ns > GROWTH_NS)
        world_fail(world, "GROWTH", "the cluster has stopped at %u shards", newest_directory(world)->count);
    if (run.phase == JOINING && all_have_joined(world)) {
        set_balancer(world, false);
        slow_down(world, GROWING_SLOWER);
        run.phase = SPLITTING;
    }
    if (run.phase == JOINING || run.again_ns > world->now_ns)
        return;
    run.again_ns = world->now_ns + 200 * NS_PER_MS + 2 * world_round_trip_ns(world);
    if (run.phase == SPLITTING && round_has_split(world))
        run.phase = SPREADING;
    if (run.phase != SPREADING || !heirs_are_spread(world))
        return;
    run.phase = SPLITTING;
    if ((run.stride /= 2) > 0)
        return;
    if (!is_large() || fork_for_each_seed())
        begin_storm(world);
    else
        world_stop(world);
}

/* ---- the storm ---- */

static uint32_t slot_in_use(void)
{
    return slot_of_key(key_name(clients.keys[draw(clients.slot_count)]));
}

static void split_one_in_use(struct process *process)
{
    const struct directory *directory = node_directory(process->node);
    uint32_t slot = slot_in_use();
    const struct directory_group *parent = directory_find_number(directory, directory_slot_owner(directory, slot));
    if (parent != NULL && directory->count < shard_count + SPLITS_MAX)
        split(process, parent->number, slot - draw(slot - parent->shard.first_slot + 1) / 2);
}

/* The world's own faults seldom meet a shard that is in use, if there are many. */
static void strike(struct world *world, uint32_t group)
{
    static const enum fault_process faults[] = {FAULT_CRASH, FAULT_CRASH,     FAULT_OMISSION, FAULT_PAUSE,
                                                FAULT_SLOW,  FAULT_BANDWIDTH, FAULT_DISK};
    struct process *process = any_member(world, group);
    if (process == NULL)
        return;
    /* The world bounds the loss of disks for its first group alone. So there is one at most. */
    if (run.amnesia_ns != 0 && world->now_ns >= run.amnesia_ns) {
        faults_strike_disk_of(world, process->place);
        run.amnesia_ns = process->amnesiac ? 0 : run.amnesia_ns;
    } else {
        (void)faults_strike_node(world, faults[draw(sizeof faults / sizeof faults[0])], process->place,
                                 faults_outage(world));
    }
}

static void storm(struct world *world)
{
    struct process *process = &world->processes[draw(node_count)];
    if (!process->up)
        return;
    uint32_t group = directory_slot_owner(node_directory(process->node), slot_in_use());
    if (group != 0 && draw(10) == 0)
        split_one_in_use(process);
    if (group != 0 && draw(10) == 0)
        (void)move(world, group, &sites.random, node_count);
    if (group != 0 && draw(10) == 0)
        strike(world, group);
}

/* ---- the end ---- */

static bool all_know_the_rosters(struct world *world, const struct directory *directory)
{
    for (const struct process *at = world->processes; at < world->processes + node_count; at++) {
        struct cluster_node listed;
        if (!at->up)
            return UNSETTLED("PROGRESS node %u has not started", at->id);
        for (uint32_t id = 1; id <= node_count; id++)
            if (!node_cluster_node(at->node, id, &listed) || !listed.up)
                return UNSETTLED("ROSTER node %u does not know that node %u is up", at->id, id);
        for (const struct directory_group *group = directory->groups; group < directory->groups + directory->count;
             group++)
            if (node_roster_version(at->node, group->number) !=
                node_roster_version(world->processes[0].node, group->number))
                return UNSETTLED("ROSTER nodes 1 and %u disagree about the members of %s", at->id, group->name);
    }
    return true;
}

static void calm_down(struct world *world)
{
    world_undo(world, PLAN_DISK_FULL, 0); /* the world knows for its first group alone which disk may stay full */
    if (run.again_ns > world->now_ns)
        return;
    run.again_ns = world->now_ns + 200 * NS_PER_MS;
    if (admit_up_to(world, node_count))
        snprintf(unsettled, sizeof unsettled, "PROGRESS the last node is not admitted");
    else if (node_balance_setting(world->processes[0].node, BALANCE_AUTOMATIC) != 0)
        set_balancer(world, false);
    else if (all_know_the_rosters(world, newest_directory(world)))
        shards_end_if_settled(world, PATIENCE_NS);
    if (!world->stopped && world->now_ns > world->heal_at_ns + PATIENCE_NS)
        world_violate_tagged(world, unsettled);
    if (world->stopped)
        faults_struck += world->acts.struck;
}

/* ---- an idle cluster ---- */

static void expect_only_down(struct world *world, uint32_t down)
{
    const struct node *leader = world->processes[world_orderer(world) - 1].node;
    for (uint32_t id = 1; id < node_count; id++)
        if ((node_figures_of(leader, id)->health != PLACEMENT_UP) != (id == down))
            world_fail(world, "HEALTH", "the balancer is wrong about whether node %u is up", id);
}

static void crash(struct world *world, uint32_t id, int64_t duration_ns)
{
    world_do(world, &(struct plan_item){.kind = PLAN_CRASH, .node = id, .duration_ns = duration_ns});
}

/* A client waits in the only shard, its node restarts at once, and the shard must forget the client. */
static void restart_guest(struct world *world)
{
    uint32_t shard = newest_directory(world)->groups[0].number;
    struct node *member = any_member(world, shard)->node;
    if (run.idle_step == 0) {
        for (run.guest = sites.list + COPIES;
             run.guest->process == NULL || node_hosts(run.guest->process->node, shard);)
            run.guest++;
        assert_true(line_connects(run.guest->lines));
        line_say(run.guest->lines, "BLPOP jobs 0\n");
    } else if (kv_groups_keyspace(&kv_groups_service, node_service(member, shard))->waiting.count !=
               (run.idle_step == 1)) {
        world_fail(world, "LEFT", "the shard is wrong about whether a client waits");
    } else if (run.idle_step == 1) {
        crash(world, run.guest->process->id, NS_PER_MS);
    }
}

/* The leader of `default` is not connected with all nodes, and its balancer still knows which are up. */
static void idle(struct world *world)
{
    for (uint32_t id = 1; run.idle_step == 2 && run.guest->process->up && id < node_count; id++)
        node_peer_need(run.guest->process->node, id); /* as if it shared other shards with them */
    if (run.again_ns > world->now_ns)
        return;
    run.again_ns = world->now_ns + 7 * NS_PER_S;
    uint32_t leader = world_orderer(world), links = place_set_count(world->processes[leader - 1].connected);
    expect_only_down(world, run.idle_step == 1 ? node_count - 1 : 0);
    if (run.idle_step == 0 && links > 3 * node_count / 4)
        world_fail(world, "LINKS", "the leader of default keeps %u connections", links);
    restart_guest(world);
    if (run.idle_step == 0) {
        crash(world, node_count - 1, 8 * NS_PER_S);
        crash(world, leader, NS_PER_MS);
    }
    if (run.idle_step++ == 2)
        world_stop(world);
}

/* ---- runs ---- */

static void attend(struct world *world)
{
    if (run.phase != STORMING)
        grow(world);
    else if (run.idles)
        idle(world);
    else if (!world->healed)
        storm(world);
    else
        calm_down(world);
}

static void serve(struct world *world, struct line *line)
{
    if (run.phase == STORMING && !run.idles)
        shards_serve(world, line);
}

static void tell_seed(const char *what, void *context)
{
    (void)context;
    print_error("%s; again: world_followers_test %llu %llu %u %u\n", what, run.seed, run.seed, node_count, shard_count);
}

static void report(struct world_result result)
{
    char what[sizeof result.property + sizeof result.sentence];
    snprintf(what, sizeof what, "%s %s", result.property, result.sentence);
    if (result.violated)
        tell_seed(what, NULL);
    violations += result.violated;
    if (!run.is_forked)
        return;
    print_message("seed %llu: %llu shards, %llu faults, %llu transactions committed\n", run.seed,
                  (unsigned long long)seen[SEEN_BORN], (unsigned long long)faults_struck,
                  (unsigned long long)sights[SIGHT_COMMITTED]);
    fflush(NULL);
    _exit(result.violated);
}

/* Clusters alternate between Raft and Paxos. */
static void run_cluster(unsigned long long number, unsigned long long first, unsigned long long last, bool idles)
{
    struct world_options options = sites_stormy(number % 2 == 0 ? 0 : 2);
    memset(&run, 0, sizeof run);
    run.seed = first;
    run.last_seed = last;
    run.idles = idles;
    for (run.stride = 1; run.stride < shard_count;)
        run.stride *= 2;
    run.faults = options.faults & ~(uint32_t)WORLD_AMNESIA;
    options.seed = number;
    options.faults = 0;
    options.heal_at_ns = PLAN_FOREVER;
    options.time_ns = GROWTH_NS + FAULTS_NS + 2 * PATIENCE_NS;
    options.service = &kv_groups_service;
    options.groups_max = 3 * COPIES * shard_count / node_count + HOSTED_SPARE;
    options.node_count = node_count;
    options.founders = COPIES;
    options.followers = true;
    options.calm = idles;
    options.k = 1 + node_count / 8;
    const struct sites_plot plot = {
        .serve = serve, .attend = attend, .is_alone = true, .gap = (node_count - 1) / SITES_WANTED};
    panic_hook_set(tell_seed, NULL);
    struct world_result result = sites_run(options, plot);
    panic_hook_set(NULL, NULL);
    if (run.phase == STORMING && !run.idles)
        deeds_judge(&result);
    report(result);
}

static void histories_are_strictly_serializable(void **state)
{
    uint32_t shared = is_large() ? SEEDS_A_LARGE_CLUSTER : 1;
    (void)state;
    for (unsigned long long seed = first_seed, last; seed <= last_seed; seed = last + 1) {
        unsigned long long number = (seed + shared - 1) / shared;
        last = number * shared < last_seed ? number * shared : last_seed;
        run_cluster(number, seed, last, false);
    }
    assert_int_equal(violations, 0);
    if (is_large())
        return;
    print_message("%9llu faults of nodes, links and disks\n", (unsigned long long)faults_struck);
    (void)shards_tell_sights();
    assert_true(seen[SEEN_FOLLOWER] > 0 && seen[SEEN_REMOTE] > 0);
}

static void an_idle_leader_is_not_connected_with_all(void **state)
{
    (void)state;
    node_count = 24;
    shard_count = 1;
    violations = 0;
    run_cluster(2, 2, 2, true);
    assert_int_equal(violations, 0);
}

int main(int argc, char **argv)
{
    last_seed = 2;
    if (argc == 5) {
        node_count = (uint32_t)strtoul(argv[3], NULL, 10);
        shard_count = (uint32_t)strtoul(argv[4], NULL, 10);
    }
    if (node_count <= COPIES + 1 || node_count > WORLD_NODES_MAX || shard_count == 0 ||
        shard_count + SPLITS_MAX > DIRECTORY_GROUPS_MAX) {
        print_error("give %d to %d nodes, and 1 to %d shards\n", COPIES + 2, WORLD_NODES_MAX,
                    DIRECTORY_GROUPS_MAX - SPLITS_MAX);
        return 2;
    }
    sites_take_seeds(argc == 5 ? 3 : argc, argv);
    if (argc > 1)
        cmocka_set_test_filter(argc == 2 ? argv[1] : "histories_*");
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(histories_are_strictly_serializable),
        cmocka_unit_test(an_idle_leader_is_not_connected_with_all),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
