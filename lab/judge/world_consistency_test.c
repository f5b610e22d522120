/* Clients at all four consistency levels, under all faults. They wander from node to node with their tokens, while
 * shards split, merge and move, or the members change and connections are handed over. Some clusters have a gateway, or
 * a follower and a read replica. What must hold is listed in lab/world/sites/key_acts.h.
 *
 * `world_consistency_test FIRST LAST` runs those seeds. */
#include "base/panic.h"
#include "lab/world/sites/reshaping.h"
#include "lab/world/sites/wanderers.h"
#include "lab/world/world_sites_testing.h"
#include "node/node_shards.h"
#include "service/directory/kv_groups.h"

enum { SHARDS_MAX = 6, COPIES = 3 };
static const int64_t FAULTS_NS = 6 * NS_PER_S, CALM_NS = 3 * NS_PER_S, PATIENCE_NS = 40 * NS_PER_S;
static const uint64_t UNHEARD_COOKIE = (uint64_t)(NODE_DOORS_MAX - 1) << NODE_DOOR_SHIFT;

enum cluster_kind { SHARDS, SUCCESSIONS, GATEWAY, REPLICA, CLUSTER_KINDS };

struct variation {
    enum cluster_kind kind;
    bool lags; /* the only faults are nodes that hear nothing or hear late */
};

static struct {
    struct variation variation;
    int64_t amnesia_ns; /* 0: none, or no more */
    bool converged;
} run;

/* Of all runs. */
static struct {
    uint64_t shards, transfers, successions;
} seen;

static uint32_t draw(uint32_t count)
{
    return (uint32_t)random_below(&sites.random, count);
}

/* ---- the operator, and more faults ---- */

static void split_or_move(struct world *world, struct node *node)
{
    const struct directory *directory = node_directory(node);
    const char *key = wanderers_key(draw(TAGS));
    uint32_t slot = slot_of_key(span_string(key));
    const struct directory_group *owner = directory_find_number(directory, directory_slot_owner(directory, slot));
    char why[NODE_WHY_SIZE];
    if (owner == NULL || draw(4) > 0) {
        reshape(node, &(struct reshaping){.shards_max = SHARDS_MAX - 2, .node_count = world->member_count, .key = key},
                UNHEARD_COOKIE);
    } else if (world->member_count > COPIES) {
        struct member_plan plan = {.group = owner->number, .k = 1};
        for (uint32_t id = 1; id <= world->member_count; id++)
            if (draw(world->member_count - id + 1) < COPIES - plan.member_count)
                plan.members[plan.member_count++] = id;
        (void)node_plan(node, &plan, UNHEARD_COOKIE, why);
    }
}

static void make_lag(struct world *world, const struct process *process)
{
    struct plan_item item = {.kind = PLAN_OMIT_RECEIVE,
                             .at_ns = world->now_ns,
                             .duration_ns = (200 + draw(600)) * NS_PER_MS,
                             .node = process->id,
                             .amount = 1000};
    if (draw(2) == 0) {
        item.kind = PLAN_SLOW_LINK;
        item.node = 1 + (process->id + draw(world->member_count - 1)) % world->member_count;
        item.other = process->id;
        item.amount = 300 * NS_PER_MS;
    }
    if (world_faulty(world) == 0 && process->id != world_orderer(world))
        world_do(world, &item);
}

/* The world's operator admits followers. The last of them becomes a replica. */
static void make_replica(const struct world *world, struct node *node)
{
    const struct replica replica = {.node = world->node_count, .site = "far"};
    struct cluster_node listed;
    char why[NODE_WHY_SIZE];
    if (node_cluster_node(node, replica.node - 1, &listed) && node_replica(node, replica.node) == NULL)
        (void)node_admit_replica(node, &(struct seat){.node = replica.node, .flags = SEAT_FOLLOWS}, &replica,
                                 UNHEARD_COOKIE, why);
}

static void disturb(struct world *world, struct process *process)
{
    if (run.variation.kind == REPLICA && draw(10) == 0)
        make_replica(world, process->node);
    if (run.variation.kind == SHARDS && draw(10) == 0)
        split_or_move(world, process->node);
    if (draw(run.variation.lags ? 30 : 150) == 0)
        make_lag(world, process);
    /* The world bounds the loss of disks for its first group alone. So with shards there is one at most. */
    if (run.amnesia_ns != 0 && world->now_ns >= run.amnesia_ns && faults_may_strike(world, process->place) &&
        whole_without(process)) {
        run.amnesia_ns = 0;
        world_do(world, &(struct plan_item){.kind = PLAN_AMNESIA, .node = process->id, .duration_ns = 100 * NS_PER_MS});
    }
}

static void see_the_end(struct world *world)
{
    struct world_result why;
    world_undo(world, PLAN_DISK_FULL, 0); /* the world knows for its first group alone which disk may stay full */
    run.converged = wanderers_have_converged(world, &why);
    if (run.converged)
        world_stop(world);
    else if (world->now_ns > world->heal_at_ns + PATIENCE_NS)
        world_violate(world, "EVENTUAL", why.sentence);
}

static void attend(struct world *world)
{
    struct process *process = &world->processes[draw(world->member_count)];
    wanderers_attend(world);
    if (world->healed)
        see_the_end(world);
    else if (process->up)
        disturb(world, process);
    if (run.converged && process->up) {
        seen.shards += node_directory(process->node)->count;
        seen.transfers += node_directory(process->node)->latest_transfer != 0;
    }
}

/* ---- runs ---- */

static void tell_seed(const char *what, void *seed)
{
    unsigned long long number = *(unsigned long long *)seed;
    print_error("%s; again: world_consistency_test %llu %llu\n", what, number, number);
}

static void begin_run(struct variation variation, uint64_t seed)
{
    memset(&run, 0, sizeof run);
    run.variation = variation;
    wanderers_begin((struct wanderers_plot){.line_count = SITE_LINES, .think_ms = variation.lags ? 60 : 300});
    if (variation.kind == SHARDS && !variation.lags && seed % 5 == 0)
        run.amnesia_ns = (int64_t)(1 + seed / 5 % 4) * NS_PER_S;
}

/* Shards and replicas run Raft and Paxos, and the others PBFT too. */
static struct world_result run_seed(unsigned long long seed, struct variation variation)
{
    uint64_t turn = seed / CLUSTER_KINDS;
    bool has_directory = variation.kind == SHARDS || variation.kind == REPLICA;
    struct world_options options = sites_stormy(has_directory ? 2 * turn : 1 + turn % 3);
    begin_run(variation, seed);
    options.seed = seed;
    options.faults &= variation.lags ? 0 : variation.kind == SHARDS ? ~(uint32_t)WORLD_AMNESIA : UINT32_MAX;
    options.calm = variation.lags;
    options.heal_at_ns = variation.lags ? CALM_NS : FAULTS_NS;
    options.time_ns = FAULTS_NS + 2 * PATIENCE_NS;
    options.gateways = variation.kind == GATEWAY;
    options.followers = variation.kind == REPLICA;
    options.founders = options.followers ? COPIES : 0;
    if (has_directory) {
        options.service = &kv_groups_service;
        options.groups_max = SHARDS_MAX + 2;
        options.node_count = options.followers ? SITES_MAX : 3 + (uint32_t)(turn / 2 % 3);
    }
    panic_hook_set(tell_seed, &seed);
    struct world_result result = sites_run(options,
                                           (struct sites_plot){.serve = wanderers_serve,
                                                               .attend = attend,
                                                               .restarts = !variation.lags && seed / 3 % 2 == 0,
                                                               .successions = variation.kind == SUCCESSIONS,
                                                               .brisk = variation.lags,
                                                               .is_alone = true});
    panic_hook_set(NULL, NULL);
    assert_true(result.violated || run.converged);
    seen.successions += sites.instance;
    key_acts_judge(&result, (struct pretence){0}, variation.kind == SHARDS);
    return result;
}

static bool has_seeds; /* from the command line */

static void each_level_keeps_its_promise(void **state)
{
    static const char *const names[] = {"", "linearizable", "session", "bounded", "eventual"};
    uint32_t violations = 0;
    (void)state;
    for (unsigned long long seed = first_seed; seed <= last_seed; seed++)
        violations += sites_report("world_consistency_test", seed,
                                   run_seed(seed, (struct variation){.kind = seed % CLUSTER_KINDS}));
    for (uint32_t kind = CONSISTENCY_LINEARIZABLE; kind <= CONSISTENCY_EVENTUAL; kind++)
        print_message("%9llu GETs at the level %s, %llu of them answered at once\n",
                      (unsigned long long)wanderers_seen.reads[kind], names[kind],
                      (unsigned long long)wanderers_seen.local[kind]);
    print_message("%9llu of all were at read replicas\n", (unsigned long long)wanderers_seen.at_replicas);
    print_message("%9llu tokens were taken over, and %llu connections; %llu shards; %llu successions\n",
                  (unsigned long long)wanderers_seen.tokens, (unsigned long long)lines_taken,
                  (unsigned long long)seen.shards, (unsigned long long)seen.successions);
    print_message("%9llu searches for a sequential order, %llu of them without a verdict\n",
                  (unsigned long long)order_searches.count, (unsigned long long)order_searches.undecided);
    assert_int_equal(violations, 0);
    assert_true(2 * order_searches.undecided < order_searches.count);
    assert_true(has_seeds || (wanderers_seen.local[CONSISTENCY_SESSION] > 0 &&
                              wanderers_seen.local[CONSISTENCY_BOUNDED] > 0 && lines_taken > 0 && seen.shards > 0 &&
                              seen.transfers > 0 && seen.successions > 0 && wanderers_seen.at_replicas > 0));
}

/* The checkers tell the levels apart: the reads of each break the promise of the one before it. */
static void each_level_allows_a_history_that_the_one_before_forbids(void **state)
{
    static const struct {
        struct pretence pretence;
        const char *property;
    } cases[] = {{{CONSISTENCY_SESSION, {CONSISTENCY_LINEARIZABLE, 0}}, "LINEARIZABLE"},
                 {{CONSISTENCY_BOUNDED, {CONSISTENCY_SESSION, 0}}, "SESSION"},
                 {{CONSISTENCY_EVENTUAL, {CONSISTENCY_BOUNDED, 150}}, "BOUNDED"}};
    uint32_t found = 0;
    (void)state;
    for (unsigned long long seed = 1; found != 7; seed++) {
        assert_true(seed < 100);
        sites_expect_sound("with lags", seed, run_seed(seed, (struct variation){.kind = SHARDS, .lags = true}));
        for (uint32_t i = 0; i < 3; i++) {
            struct world_result result = {0};
            key_acts_judge(&result, cases[i].pretence, true);
            if ((found >> i & 1) != 0 || strcmp(result.property, cases[i].property) != 0)
                continue;
            print_message("%s at seed %llu: %s\n", result.property, seed, result.sentence);
            found |= 1u << i;
        }
    }
}

int main(int argc, char **argv)
{
    last_seed = 16;
    sites_take_seeds(argc, argv);
    has_seeds = argc == 3;
    if (has_seeds)
        cmocka_set_test_filter("each_level_keeps_its_promise");
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_level_keeps_its_promise),
        cmocka_unit_test(each_level_allows_a_history_that_the_one_before_forbids),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
