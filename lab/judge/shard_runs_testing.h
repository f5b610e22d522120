/* The runs of world_shards_test.c and world_transfers_test.c: shards that change and move under all faults, with the
 * clients of shards_testing.h. Each of the two has its own way to change the shards. */
#ifndef LOCKSTEP_LAB_JUDGE_SHARD_RUNS_TESTING_H
#define LOCKSTEP_LAB_JUDGE_SHARD_RUNS_TESTING_H

#include "base/panic.h"
#include "lab/judge/shards_testing.h"

enum { SHARDS_MAX = 7, COPIES = 3, SEEDS_FOR_ALL_SIGHTS = 100 };
static const int64_t FAULTS_NS = 7 * NS_PER_S, CALM_NS = 4 * NS_PER_S, PATIENCE_NS = 30 * NS_PER_S; /* from then on */
static const uint64_t UNHEARD_COOKIE = (uint64_t)(NODE_DOORS_MAX - 1) << NODE_DOOR_SHIFT;

/* How a run differs from those of the campaign. */
struct variation {
    const char *rule_off;
    const char *properties; /* of which one then breaks */
    uint32_t only;          /* not 0: the world is calm, and busy clients do only these tasks, or only transactions */
    int64_t stall_ns;       /* 0, or when all disks stall for longer than the request timeout */
    bool uneven;            /* not calm: leaders differ and links are slow, so shards are read at different times */
    bool leases;            /* leaders serve reads under leases */
    bool scrubs;            /* the members compare their data all the time (lab/world/world_scrub.h) */
    bool skews;             /* the nodes' clocks are seconds apart */
    bool lingers;           /* all disks often stall just when a slice has been closed */
    bool undeclared;        /* scripts use keys of any shard that they have not declared */
};
#define ONLY(kind) (1u << TASK_##kind)
enum { ONLY_TRANSACTIONS = 1 << TASK_KINDS, ONLY_TASKS = ONLY_TRANSACTIONS - 1 };

struct campaign {
    const char *program;
    void (*change)(struct world *world, struct node *node); /* asks that node for one change of the shards */
    void (*serve)(struct world *world, struct line *line);
    /* These may be NULL. */
    bool (*is_target)(const struct node *node); /* of more faults */
    void (*begin)(const struct variation *variation);
    void (*attend)(struct world *world);
};

static const struct campaign *campaign;

static struct {
    uint32_t change_one_in, aim_one_in;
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

static void hit(struct world *world, const struct process *process)
{
    static const enum plan_kind kinds[] = {PLAN_CRASH, PLAN_PAUSE, PLAN_OMIT_SEND, PLAN_OMIT_RECEIVE};
    enum plan_kind kind = kinds[draw(4)];
    world_do(world, &(struct plan_item){.kind = kind,
                                        .at_ns = world->now_ns,
                                        .duration_ns = (10 + draw(kind == PLAN_OMIT_RECEIVE ? 3000 : 1500)) * NS_PER_MS,
                                        .node = process->id,
                                        .amount = kind == PLAN_CRASH || kind == PLAN_PAUSE ? 0 : 1000,
                                        .draw = faults_crash_draw(world)});
}

static void strike(struct world *world, const struct process *process)
{
    if (!faults_may_strike(world, process->place))
        return;
    /* The world bounds the loss of disks for its first group alone. So there is one at most. */
    if (run.amnesia_ns != 0 && world->now_ns >= run.amnesia_ns && draw(world->node_count) == 0 &&
        whole_without(process)) {
        run.amnesia_ns = 0;
        world_do(world, &(struct plan_item){.kind = PLAN_AMNESIA, .node = process->id, .duration_ns = 100 * NS_PER_MS});
    } else if (campaign->is_target != NULL && campaign->is_target(process->node) && draw(run.aim_one_in) == 0) {
        hit(world, process);
    }
}

static void stall_all_disks(struct world *world, int64_t duration_ns)
{
    for (uint32_t id = 1; id <= world->member_count; id++)
        world_do(world, &(struct plan_item){
                            .kind = PLAN_DISK_STALL, .at_ns = world->now_ns, .duration_ns = duration_ns, .node = id});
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
    bool changes = !world->healed || (directory != NULL && directory->count == 0);
    if (process != NULL && changes && draw(run.change_one_in) == 0)
        campaign->change(world, process->node);
    if (process != NULL && !world->healed && (world->member_count > COPIES || run.uneven) &&
        draw(run.uneven ? 8 : 25) == 0)
        move(world, process->node);
    for (struct process *at = world->processes; !world->healed && at < world->processes + world->member_count; at++)
        if (at->up && !world->options.calm)
            strike(world, at);
    if (run.uneven && process != NULL && !world->healed && draw(8) == 0)
        slow_a_link(world, process);
    if (run.stall_ns != 0 && world->now_ns >= run.stall_ns) {
        run.stall_ns = 0;
        stall_all_disks(world, 2500 * NS_PER_MS);
    }
    if (campaign->attend != NULL)
        campaign->attend(world);
    if (world->healed)
        shards_end_if_settled(world, PATIENCE_NS);
}

static void tell_seed(const char *what, void *seed)
{
    unsigned long long number = *(unsigned long long *)seed;
    print_error("%s; again: %s %llu %llu\n", what, campaign->program, number, number);
}

/* Seeds alternate between Raft and Paxos, and between three, four and five nodes. */
static struct world_result run_seed(unsigned long long seed, const struct variation *variation)
{
    struct world_options options = sites_stormy(seed % 2 == 0 ? 0 : 2);
    sites.random = world_dice(seed, KEY_OUTSIDE, 1, 0);
    bool brisk = variation->only == ONLY_TASKS; /* else tasks of many steps would queue for seconds */
    shards_clients_begin(brisk ? 150 : variation->only != 0 ? 60 : 100u << draw(3));
    clients.undeclared = variation->undeclared;
    tasks.may_time_out = variation->lingers;
    if (variation->only != 0) {
        tasks.kinds = variation->only & ONLY_TASKS;
        tasks.one_in = 1;
    }
    run.change_one_in = 8u << draw(3);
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
    if (campaign->begin != NULL)
        campaign->begin(variation);
    panic_hook_set(tell_seed, &seed);
    struct world_result result =
        sites_run(options, (struct sites_plot){.serve = campaign->serve, .attend = attend, .brisk = brisk});
    panic_hook_set(NULL, NULL);
    deeds_judge(&result);
    return result;
}

static bool breaks(struct world_result result, const char *properties)
{
    return result.violated && strstr(properties, result.property) != NULL;
}

/* The run that breaks without the rule is sound with it. In about one calm run of fifteen with driven scripts, keys
 * move so often that a request times out behind them, whatever the rules. Such a seed shows nothing, and is passed
 * over. */
static void expect_rule_needed(const struct variation *variation)
{
    struct variation sound = *variation;
    sound.rule_off = NULL;
    for (unsigned long long seed = 1;; seed++) {
        assert_true(seed <= 100);
        struct world_result broken = run_seed(seed, variation);
        if (!breaks(broken, variation->properties))
            continue;
        struct world_result result = run_seed(seed, &sound);
        if (variation->undeclared && breaks(broken, "CALM") && breaks(result, "CALM"))
            continue;
        print_message("%s: %s at seed %llu\n", variation->rule_off, broken.property, seed);
        sites_expect_sound(campaign->program, seed, result);
        return;
    }
}

#endif
