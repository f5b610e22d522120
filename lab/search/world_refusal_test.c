/* Runs in which the disks of three members of five fill up again and again, while messages are lost, doubled and late.
 * So the leader refuses what a follower with room forwards, and that one misses a refusal and has to insist
 * (protocol/consensus/shared/intake.h). The history shows if a refused write takes effect.
 *
 * `world_refusal_test FIRST LAST` runs those seeds, under Raft and under Paxos. */
#include "lab/world/world_sites_testing.h"
#include "lab/search/campaign.h"
#include "lab/search/mutants.h"

enum { NODES = 5, PERIOD_MS = 3000, FULL_MS_MIN = 1000, FULL_MS_MAX = 2500, LOST_PERMILLE = 300, MORE_SEEDS_MAX = 20 };

static uint32_t insisted;

static void rings(void *context, struct world *world, uint64_t number)
{
    struct random dice = world_dice(world->options.seed, KEY_OUTSIDE, 1, number);
    uint32_t leader = world_orderer(world);
    (void)context;
    if (world->healed)
        return;
    for (uint32_t i = 1; i < NODES && leader != 0; i++) {
        struct plan_item item = {.kind = PLAN_DISK_FULL, .at_ns = world->now_ns, .draw = DISK_FULL_COPIES};
        if (i == 1)
            item = (struct plan_item){
                .kind = PLAN_OMIT_RECEIVE, .at_ns = world->now_ns, .amount = LOST_PERMILLE, .draw = random_u64(&dice)};
        item.node = 1 + (leader - 1 + i) % NODES;
        item.duration_ns = random_between(&dice, FULL_MS_MIN, FULL_MS_MAX) * NS_PER_MS;
        world_do(world, &item);
    }
    world_alarm(world, world->now_ns + PERIOD_MS * NS_PER_MS, number + 1);
}

static void on_effect(void *context, int64_t at_ns, uint32_t place, const struct group_spec *spec,
                      const struct effect *effect)
{
    (void)context, (void)at_ns, (void)place;
    insisted += effect->kind == EFFECT_SEND && effect->send.slot == 0 &&
                strcmp(spec->protocol->messages.types[effect->send.type].name, "INSIST") == 0;
}

/* Goes on behind the last seed until a follower has insisted. */
static void run_seeds(const char *protocol)
{
    struct world_options options;
    struct campaign_result result;
    uint32_t violations = 0;
    campaign_defaults(protocol_find(protocol), &options);
    options.node_count = NODES;
    options.time_ns = 20 * NS_PER_S;
    options.faults = WORLD_LOSS | WORLD_DUPLICATE | WORLD_REORDER;
    options.alarm.rings = rings;
    options.tracer.effect = on_effect;
    struct campaign_runner *runner = campaign_runner_create(&options);
    assert_non_null(runner);
    insisted = 0;
    for (options.seed = first_seed; options.seed <= last_seed || insisted == 0; options.seed++) {
        assert_true(options.seed < last_seed + MORE_SEEDS_MAX);
        campaign_runner_run(runner, &options, &result);
        violations += sites_report("world_refusal_test", options.seed, result.world);
    }
    campaign_runner_free(runner);
    print_message("followers insisted %u times\n", insisted);
    assert_int_equal(violations, 0);
}

static void raft_keeps_its_refusals(void **state)
{
    (void)state;
    run_seeds("raft");
}

static void paxos_keeps_its_refusals(void **state)
{
    (void)state;
    run_seeds("paxos");
}

int main(int argc, char **argv)
{
    last_seed = 4;
    sites_take_seeds(argc, argv);
    const struct CMUnitTest tests[] = {cmocka_unit_test(raft_keeps_its_refusals),
                                       cmocka_unit_test(paxos_keeps_its_refusals)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
