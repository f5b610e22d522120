/* Three distant nodes share seven shards, so one of them must lead more than the others. A shard has no leader for a
 * round trip after each transfer. The balancer must not take that for a reason to transfer another.
 *
 * `world_balance_distance_test FIRST LAST` runs those seeds. */
#include "lab/world/world_distance.h"
#include "lab/judge/shards_testing.h"
#include "node/node_balance.h"
#include "node/node_transfers.h"

enum { NODES = 3, SHARDS = 7, TRANSFERS = 12 };
static const int64_t REST_NS = 5 * NS_PER_S, PATIENCE_NS = 45 * NS_PER_S; /* for growth, and for the rest */
static const uint64_t UNHEARD_COOKIE = (uint64_t)(NODE_DOORS_MAX - 1) << NODE_DOOR_SHIFT;

static struct {
    uint64_t versions;  /* the sum over all rosters, */
    int64_t changed_ns; /* since then */
    int64_t grown_ns;   /* when it had all shards; 0: not yet */
    int64_t act_ns;     /* when the operator acts next */
    uint32_t transfers; /* that it has asked for */
} run;

static void spread(struct world *world)
{
    distance_spread(world, &sites.random);
    distance_widen(&world->tuning, 32 << 10);
    for (struct process *at = world->processes; at < world->processes + NODES; at++) {
        at->disk.capacity_bytes = 64 << 20;
        at->spec.tuning = world->tuning;
    }
}

/* Side by side, since a transfer between distant nodes takes seconds. */
static void halve_shards(struct process *process)
{
    enum { WIDTH = SLOT_COUNT / SHARDS };
    const struct directory *directory = node_directory(process->node);
    char why[NODE_WHY_SIZE];
    if (directory->count == 0)
        (void)node_transfer_split(process->node, 0, 0, UNHEARD_COOKIE, why);
    for (uint32_t i = 0; i < directory->count; i++) {
        const struct directory_group *group = &directory->groups[i];
        uint32_t pieces = (group->shard.end_slot - group->shard.first_slot) / WIDTH;
        if (pieces > 1)
            (void)node_transfer_split(process->node, group->number, group->shard.first_slot + pieces / 2 * WIDTH,
                                      UNHEARD_COOKIE, why);
    }
    process_wake(process, process->world->now_ns);
    run.act_ns = process->world->now_ns + NS_PER_S / 2;
}

/* At odd moments, so that the balancer's own transfers overlap. */
static void disturb_leaders(struct process *process)
{
    const struct member_plan plan = {.group = node_directory(process->node)->groups[draw(SHARDS)].number,
                                     .members = {1, 2, 3},
                                     .member_count = NODES,
                                     .k = PLAN_K_KEPT,
                                     .first = 1 + draw(NODES)};
    char why[NODE_WHY_SIZE];
    run.transfers += node_plan(process->node, &plan, UNHEARD_COOKIE, why);
    process_wake(process, process->world->now_ns);
    run.act_ns = process->world->now_ns + draw(700) * NS_PER_MS;
}

static void attend(struct world *world)
{
    if (world->now_ns == 0)
        spread(world);
    if (!world->processes->up)
        return;
    const struct node *node = world->processes->node;
    uint32_t count = node_directory(node)->count;
    uint64_t versions = 0;
    for (uint32_t group = 0; group < node_directory(node)->next_number; group++)
        versions += node_roster_version(node, group);
    if (versions != run.versions || run.transfers < TRANSFERS)
        run.changed_ns = world->now_ns;
    run.versions = versions;
    bool grows = count < SHARDS || node_directory(node)->transfer_count > 0;
    if (!grows && run.grown_ns == 0)
        run.grown_ns = world->now_ns;
    if (grows && world->now_ns >= run.act_ns)
        halve_shards(world->processes);
    else if (run.transfers < TRANSFERS && world->now_ns >= run.act_ns)
        disturb_leaders(world->processes);
    if (world->now_ns > run.changed_ns + REST_NS)
        world_stop(world);
    else if (world->now_ns > run.grown_ns + PATIENCE_NS)
        world_fail(world, "SHAPE", "the balancer does not rest with %u shards", count);
}

static void stay_silent(struct world *world, struct line *line)
{
    (void)world, (void)line;
}

static struct world_result run_seed(unsigned long long seed)
{
    struct world_options options = sites_stormy(seed % 2 == 0 ? 0 : 2);
    sites.random = world_dice(seed, KEY_OUTSIDE, 1, 0);
    memset(&run, 0, sizeof run);
    options.seed = seed;
    options.faults = 0;
    options.heal_at_ns = PLAN_FOREVER;
    options.time_ns = 3 * PATIENCE_NS;
    options.service = &kv_groups_service;
    options.groups_max = 2 * SHARDS;
    options.node_count = NODES;
    return sites_run(options, (struct sites_plot){.serve = stay_silent, .attend = attend});
}

static void the_leaders_come_to_rest(void **state)
{
    uint32_t violations = 0;
    (void)state;
    for (unsigned long long seed = first_seed; seed <= last_seed; seed++)
        violations += sites_report("world_balance_distance_test", seed, run_seed(seed));
    assert_int_equal(violations, 0);
}

int main(int argc, char **argv)
{
    last_seed = 32;
    sites_take_seeds(argc, argv);
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_leaders_come_to_rest)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
