/* Shards that split and move, under all faults, with the clients of world_transactions_test.c. Their keys have three
 * hash tags. Most splits give one of those slots to the heir, so the keys change their shard again and again.
 * What must hold is listed in shards_testing.h.
 *
 * `world_shards_test FIRST LAST` runs those seeds. */
#include "base/panic.h"
#include "front/resp/shards/shards_rules.h"
#include "lab/judge/shards_testing.h"
#include "node/shard/shard_rules.h"
#include "service/directory/kv_groups.h"
#include "service/kv/shard/kv_shard_rules.h"

enum { SHARDS_MAX = 7, COPIES = 3, SEEDS_FOR_ALL_SIGHTS = 100 };
static const int64_t FAULTS_NS = 7 * NS_PER_S, CALM_NS = 4 * NS_PER_S, PATIENCE_NS = 30 * NS_PER_S; /* from then on */
static const uint64_t UNHEARD_COOKIE = (uint64_t)(NODE_DOORS_MAX - 1) << NODE_DOOR_SHIFT;

static struct {
    uint32_t split_one_in, aim_one_in;
    int64_t amnesia_ns, stall_ns; /* 0: none, or no more */
    bool uneven;
} run;

static bool has_seeds; /* from the command line */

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

/* Moves a shard, or the votes in `default`. */
static void move(struct world *world, struct node *node)
{
    const struct directory *directory = node_directory(node);
    struct member_plan plan = {.group = directory_slot_owner(directory, slot_of_key(key_name(draw(GROUPS)))), .k = 1};
    char why[NODE_WHY_SIZE];
    for (uint32_t id = 1; id <= world->member_count; id++)
        if (draw(world->member_count - id + 1) < COPIES - plan.member_count)
            plan.members[plan.member_count++] = id;
    plan.first = run.uneven ? plan.members[draw(COPIES)] : 0;
    if (plan.group != 0 && draw(5) == 0)
        (void)node_plan_voters(node, plan.members, plan.member_count, UNHEARD_COOKIE, why);
    else if (plan.group != 0)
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
    static const enum plan_kind kinds[] = {PLAN_CRASH, PLAN_PAUSE, PLAN_OMIT_SEND, PLAN_OMIT_RECEIVE};
    if (!faults_may_strike(world, process->place))
        return;
    /* The world bounds the loss of disks for its first group alone. So there is one at most. */
    if (run.amnesia_ns != 0 && world->now_ns >= run.amnesia_ns && draw(world->node_count) == 0 &&
        whole_without(process)) {
        run.amnesia_ns = 0;
        world_do(world, &(struct plan_item){.kind = PLAN_AMNESIA, .node = process->id, .duration_ns = 100 * NS_PER_MS});
    } else if (is_dividing(process->node) && draw(run.aim_one_in) == 0) {
        enum plan_kind kind = kinds[draw(4)];
        world_do(world,
                 &(struct plan_item){.kind = kind,
                                     .at_ns = world->now_ns,
                                     .duration_ns = (10 + draw(kind == PLAN_OMIT_RECEIVE ? 3000 : 1500)) * NS_PER_MS,
                                     .node = process->id,
                                     .amount = kind == PLAN_CRASH || kind == PLAN_PAUSE ? 0 : 1000,
                                     .draw = faults_crash_draw(world)});
    }
}

static void stall_all_disks(struct world *world)
{
    run.stall_ns = 0;
    for (uint32_t id = 1; id <= world->member_count; id++)
        world_do(world,
                 &(struct plan_item){
                     .kind = PLAN_DISK_STALL, .at_ns = world->now_ns, .duration_ns = 2500 * NS_PER_MS, .node = id});
}

static void slow_a_link(struct world *world, const struct process *process)
{
    world_do(world,
             &(struct plan_item){.kind = PLAN_SLOW_LINK,
                                 .at_ns = world->now_ns,
                                 .duration_ns = 300 * NS_PER_MS,
                                 .node = process->id,
                                 .other = 1 + (process->id + draw(world->member_count - 1)) % world->member_count,
                                 .amount = 200 * NS_PER_MS});
}

/* ---- runs ---- */

static void attend(struct world *world)
{
    const struct directory *directory = newest_directory(world);
    struct process *process = any_process(world);
    bool splits = !world->healed || (directory != NULL && directory->count == 0);
    if (process != NULL && splits && draw(run.split_one_in) == 0)
        split(process->node);
    if (process != NULL && !world->healed && (world->member_count > COPIES || run.uneven) &&
        draw(run.uneven ? 8 : 25) == 0)
        move(world, process->node);
    for (struct process *at = world->processes; !world->healed && at < world->processes + world->member_count; at++)
        if (at->up && !world->options.calm)
            strike(world, at);
    if (run.uneven && process != NULL && !world->healed && draw(8) == 0)
        slow_a_link(world, process);
    if (run.stall_ns != 0 && world->now_ns >= run.stall_ns)
        stall_all_disks(world);
    if (world->healed)
        shards_end_if_settled(world, PATIENCE_NS);
}

static void tell_seed(const char *what, void *seed)
{
    unsigned long long number = *(unsigned long long *)seed;
    print_error("%s; again: world_shards_test %llu %llu\n", what, number, number);
}

/* How a run differs from those of the campaign. */
struct variation {
    const char *rule_off;
    const char *properties; /* of which one then breaks */
    uint32_t only;          /* not 0: the world is calm, and busy clients do only these tasks, or only transactions */
    int64_t stall_ns;       /* 0, or when all disks stall for longer than the request timeout */
    bool uneven;            /* not calm: leaders differ and links are slow, so shards are read at different times */
    bool leases;            /* leaders serve reads under leases */
    bool scrubs;            /* the members compare their data all the time (lab/world/world_scrub.h) */
};
#define ONLY(kind) (1u << TASK_##kind)
enum { ONLY_TRANSACTIONS = 1 << TASK_KINDS, ONLY_TASKS = ONLY_TRANSACTIONS - 1 };

/* Seeds alternate between Raft and Paxos, and between three, four and five nodes. */
static struct world_result run_seed(unsigned long long seed, const struct variation *variation)
{
    struct world_options options = sites_stormy(seed % 2 == 0 ? 0 : 2);
    sites.random = world_dice(seed, KEY_OUTSIDE, 1, 0);
    bool brisk = variation->only == ONLY_TASKS; /* else tasks of many steps would queue for seconds */
    shards_clients_begin(brisk ? 150 : variation->only != 0 ? 60 : 100u << draw(3));
    if (variation->only != 0) {
        tasks.kinds = variation->only & ONLY_TASKS;
        tasks.one_in = 1;
    }
    run.split_one_in = 8u << draw(3);
    run.aim_one_in = 2u << draw(4);
    run.amnesia_ns = draw(4) == 0 ? NS_PER_S + draw(5000) * NS_PER_MS : 0;
    run.stall_ns = variation->stall_ns;
    run.uneven = variation->uneven;
    options.seed = seed;
    options.scrub = variation->scrubs ? SCRUB_SOUND : SCRUB_NEVER;
    if (variation->leases)
        strcpy(options.settings, "lease=400");
    options.calm = variation->only != 0 && !variation->uneven;
    options.faults &= variation->only != 0 ? 0 : ~(uint32_t)WORLD_AMNESIA;
    options.heal_at_ns = options.calm ? CALM_NS : FAULTS_NS;
    options.time_ns = FAULTS_NS + 2 * PATIENCE_NS;
    options.service = &kv_groups_service;
    options.groups_max = SHARDS_MAX + GROUPS;
    options.node_count = 3 + (uint32_t)(seed / 2 % 3);
    options.rules_off[0] = variation->rule_off;
    panic_hook_set(tell_seed, &seed);
    struct world_result result =
        sites_run(options, (struct sites_plot){.serve = shards_serve, .attend = attend, .brisk = brisk});
    panic_hook_set(NULL, NULL);
    deeds_judge(&result);
    return result;
}

static void histories_are_strictly_serializable(void **state)
{
    uint32_t violations = 0;
    (void)state;
    for (unsigned long long seed = first_seed; seed <= last_seed; seed++)
        violations += sites_report("world_shards_test", seed, run_seed(seed, &(struct variation){0}));
    if (!has_seeds) /* a full disk refuses a request that its node has sent before by another way */
        violations += sites_report("world_shards_test", 1288, run_seed(1288, &(struct variation){0}));
    for (unsigned long long seed = first_seed; seed <= last_seed; seed++)
        if (seed % 16 == 5 || seed % 16 == 8) /* the drawn faults alone seldom lead to INDETERMINATE */
            violations += sites_report("world_shards_test", seed,
                                       run_seed(seed, &(struct variation){.stall_ns = 3 * NS_PER_S}));
    bool all_has_happened = shards_tell_sights();
    assert_int_equal(violations, 0);
    /* A few seeds that were chosen by hand may miss a situation by chance. */
    assert_true(all_has_happened || (has_seeds && last_seed - first_seed + 1 < SEEDS_FOR_ALL_SIGHTS));
}

/* For one seed in eight. */
static void scrubbing_raises_no_false_alarm(void **state)
{
    uint32_t violations = 0;
    (void)state;
    for (unsigned long long seed = first_seed; seed <= last_seed; seed++)
        if (seed % 16 == 2 || seed % 16 == 7)
            violations += sites_report("world_shards_test", seed, run_seed(seed, &(struct variation){.scrubs = true}));
    assert_int_equal(violations, 0);
}

/* For one seed in eight. The simulator also checks each shard's leases (LEASE-1). */
static void leases_survive_splits_and_moves(void **state)
{
    uint32_t violations = 0;
    (void)state;
    for (unsigned long long seed = first_seed; seed <= last_seed; seed++)
        if (seed % 16 == 3 || seed % 16 == 6)
            violations += sites_report("world_shards_test", seed, run_seed(seed, &(struct variation){.leases = true}));
    assert_int_equal(violations, 0);
}

static bool calm_run_fails(unsigned long long seed)
{
    return sites_report("world_shards_test", seed, run_seed(seed, &(struct variation){.only = ONLY_TASKS}));
}

/* For one seed in eight. With seed 41 a split moves a key while it is lent. With seed 297 one moves a lock between two
 * stages of its GUARD, while a FLUSHDB takes all shards. With seeds 10 and 11 a learner loses its seat while its
 * requests are on their way. With seeds 260 and 329 a split wakes a client at a node without a copy, and that node
 * reads from the parent before its next entry. */
static void without_faults_splits_and_moves_cause_no_error(void **state)
{
    uint32_t violations = 0;
    (void)state;
    if (!has_seeds)
        violations = (uint32_t)calm_run_fails(10) + calm_run_fails(11) + calm_run_fails(41) + calm_run_fails(297) +
                     calm_run_fails(260) + calm_run_fails(329);
    for (unsigned long long seed = first_seed; has_seeds && seed <= last_seed; seed++)
        violations += (seed % 16 == 4 || seed % 16 == 9) && calm_run_fails(seed);
    assert_int_equal(violations, 0);
}

/* The run that breaks without a rule is sound with it. */
static void each_rule_is_needed(void **state)
{
    static const struct variation variations[] = {
        {SHARD_OWNER_UNCHECKED, "SERIAL", .only = ONLY_TRANSACTIONS},
        {SHARD_PREPARED_IGNORED, "ATOMIC", .only = ONLY(BUNDLE)},
        {SHARD_SESSIONS_INHERITED, "SERIAL ANSWER REPLY PROGRESS", .only = ONLY_TRANSACTIONS},
        {SHARD_WAITERS_KEPT, "PROGRESS", .only = ONLY(SLEEP)},
        {SHARD_ONCE_FORGOTTEN, "ONCE", .only = ONLY(ONCE)},
        {SHARD_SLOTS_UNCHECKED, "COVER", .only = ONLY(SCAN)},
        {SHARD_FIRST_ATTEMPT_WAITS, "CALM", .only = ONLY(BUNDLE)},
        {SHARD_STEP_REROUTED, "SERIAL", .only = ONLY_TRANSACTIONS},
        {SHARD_BATCH_UNORDERED, "PIPELINE", .only = ONLY_TRANSACTIONS},
        {SHARD_READ_UNCHECKED, "SERIAL PIPELINE", .only = ONLY_TRANSACTIONS, .uneven = true},
        {SHARD_UNANSWERED_REROUTED, "SERIAL", .only = ONLY_TRANSACTIONS, .stall_ns = NS_PER_S},
    };
    (void)state;
    for (const struct variation *at = variations; at < variations + sizeof variations / sizeof *at; at++) {
        unsigned long long seed = 1;
        struct world_result result;
        while (result = run_seed(seed, at), !result.violated || strstr(at->properties, result.property) == NULL)
            assert_true(seed++ < 100);
        print_message("%s: %s at seed %llu\n", at->rule_off, result.property, seed);
        sites_expect_sound(
            "world_shards_test", seed,
            run_seed(seed, &(struct variation){.only = at->only, .stall_ns = at->stall_ns, .uneven = at->uneven}));
    }
}

int main(int argc, char **argv)
{
    last_seed = 16;
    sites_take_seeds(argc, argv);
    has_seeds = argc == 3;
    if (has_seeds)
        cmocka_set_skip_filter("each_rule_is_needed");
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(histories_are_strictly_serializable),
        cmocka_unit_test(without_faults_splits_and_moves_cause_no_error),
        cmocka_unit_test(scrubbing_raises_no_false_alarm),
        cmocka_unit_test(leases_survive_splits_and_moves),
        cmocka_unit_test(each_rule_is_needed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
