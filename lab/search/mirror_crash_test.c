/* Nodes with a mirror in the simulator (lab/world/world_mirror.h). A cluster of one has nobody else to mend what its
 * mirror loses, so its clients' history shows every loss.
 *
 * usage: mirror_crash_test [STRIDE [SEEDS]]    the power fails at every STRIDE-th disk operation; 1 tries all */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/hash.h"
#include "base/time.h"
#include "lab/world/world_mirror.h"
#include "lab/search/campaign.h"
#include "lab/search/mutants.h"
#include "node/identity/identity_rules.h"
#include "protocol/registry.h"
#include "storage/mirror/mirror.h"

enum { STRIKES_MAX = 3, SEEDS_TO_FIND_MAX = 400 };

static uint64_t stride = 7, seeds = 12;

static struct world_options options_of(const char *protocol, uint32_t nodes)
{
    struct world_options options;
    campaign_defaults(protocol_find(protocol), &options);
    options.mirrored = true;
    options.node_count = nodes;
    options.time_ns = 20 * NS_PER_S;
    return options;
}

static void add_counts(struct world_mirror_counts *sum, struct world_mirror_counts more)
{
    sum->cuts += more.cuts;
    sum->refills += more.refills;
    sum->repaired_blocks += more.repaired_blocks;
    sum->lone_starts += more.lone_starts;
}

/* ---- the power fails at every step of a story ---- */

struct tale {
    const char *name;
    struct plan_item strikes[STRIKES_MAX]; /* up to one without a node */
};

#define STRIKE(what, ms, side, ...) {.kind = PLAN_##what, .at_ns = (ms)*NS_PER_MS, .node = 1, .number = side, __VA_ARGS__}
#define FOR_MS(ms) .duration_ns = (ms)*NS_PER_MS

static const struct tale tales[] = {
    {"the first start, the log and checkpoints", {STRIKE(CRASH, 1500, 0, FOR_MS(10), .draw = 2)}},
    {"each side fails, and comes back stale",
     {STRIKE(SIDE_FAIL, 600, 1, FOR_MS(500)), STRIKE(SIDE_FAIL, 1600, 2, FOR_MS(500))}},
    {"each side is replaced",
     {STRIKE(SIDE_FAIL, 600, 2, FOR_MS(300), .amount = 1), STRIKE(SIDE_FAIL, 1600, 1, FOR_MS(300), .amount = 1)}},
    {"the machine boots with the stale side alone",
     {STRIKE(SIDE_FAIL, 600, 1, FOR_MS(2000)), STRIKE(SIDE_FAIL, 1400, 2, FOR_MS(300))}},
    {"a start repairs what has decayed",
     {STRIKE(SIDE_ROT, 1200, 1, .amount = 8, .draw = 4), STRIKE(SIDE_ROT, 1200, 1, .amount = 8, .draw = 5),
      STRIKE(CRASH, 1201, 0, FOR_MS(10), .draw = 2)}},
};

struct telling {
    const struct tale *tale;
    uint64_t cut_at;     /* 0: the power does not fail */
    uint64_t operations; /* until the world heals */
};

enum { HEAL_MS = 2500 };

static void on_alarm(void *context, struct world *world, uint64_t number)
{
    struct telling *telling = context;
    if (number > 0) {
        telling->operations = world_mirror_counts(world, 0).operations;
        return;
    }
    world_alarm(world, HEAL_MS * NS_PER_MS - 1, 1);
    for (size_t i = 0; i < STRIKES_MAX && telling->tale->strikes[i].node != 0; i++)
        world_do(world, &telling->tale->strikes[i]);
    if (telling->cut_at > 0)
        world_do(world, &(struct plan_item){.kind = PLAN_POWER_CUT,
                                            .node = 1,
                                            .duration_ns = 10 * NS_PER_MS,
                                            .amount = (int64_t)telling->cut_at,
                                            .draw = hash_mix(telling->cut_at, stride)});
}

static void the_power_fails_at_every_step(void **state)
{
    (void)state;
    struct world_options options = options_of("raft", 1);
    struct telling telling;
    struct world_mirror_counts sum = {0};
    options.seed = 1;
    options.faults = 0;
    options.calm = true;
    options.checkpoint_log_bytes = 2048;
    options.time_ns = options.heal_at_ns = HEAL_MS * NS_PER_MS;
    options.alarm = (struct world_alarm){&telling, on_alarm};
    struct campaign_runner *runner = campaign_runner_create(&options);
    assert_non_null(runner);
    for (size_t i = 0; i < sizeof tales / sizeof tales[0]; i++) {
        uint64_t steps = 0, runs = 0, cuts = sum.cuts;
        for (uint64_t cut_at = 0; cut_at <= steps; cut_at += cut_at == 0 ? 1 + i % stride : stride, runs++) {
            struct campaign_result result;
            telling = (struct telling){.tale = &tales[i], .cut_at = cut_at};
            campaign_runner_run(runner, &options, &result);
            if (result.world.violated || result.undecided)
                fail_msg("%s, cut at %llu: %s: %s", tales[i].name, (unsigned long long)cut_at, result.world.property,
                         result.world.sentence);
            add_counts(&sum, world_mirror_counts(campaign_runner_world(runner), 0));
            steps = cut_at == 0 ? telling.operations : steps;
        }
        print_message("%s: %llu steps\n", tales[i].name, (unsigned long long)steps);
        assert_true(steps > 100);
        assert_int_equal(sum.cuts - cuts, runs - 1);
    }
    assert_true(sum.refills > sum.cuts && sum.repaired_blocks > 0 && sum.lone_starts > 0);
    campaign_runner_free(runner);
}

/* ---- stories of a cluster ---- */

static const struct cluster {
    const char *protocol;
    uint32_t nodes;
} clusters[] = {{"raft", 3}, {"paxos", 3}, {"pbft", 4}};

static struct world_mirror_counts tell(struct world_options options, const struct tale *tale,
                                       struct campaign_result *result)
{
    struct telling telling = {.tale = tale};
    options.seed = 1;
    options.faults = 0;
    options.calm = true;
    options.time_ns = options.heal_at_ns = HEAL_MS * NS_PER_MS;
    options.alarm = (struct world_alarm){&telling, on_alarm};
    struct campaign_runner *runner = campaign_runner_create(&options);
    assert_non_null(runner);
    campaign_runner_run(runner, &options, result);
    struct world_mirror_counts counts = world_mirror_counts(campaign_runner_world(runner), 0);
    campaign_runner_free(runner);
    return counts;
}

static void assert_sound(const struct cluster *cluster, const struct campaign_result *result)
{
    if (result->world.violated || result->undecided)
        fail_msg("%s: %s: %s", cluster->protocol, result->world.property, result->world.sentence);
}

static void a_side_that_says_alone_is_not_believed_after_the_other_has_gone_on(void **state)
{
    static const struct tale tale = {"the machine boots with each side alone in turn",
                                     {STRIKE(SIDE_FAIL, 600, 1, FOR_MS(2000)), STRIKE(SIDE_FAIL, 1000, 2, FOR_MS(2000)),
                                      STRIKE(SIDE_FAIL, 1800, 1, FOR_MS(2000))}};
    struct campaign_result result;
    (void)state;
    for (size_t i = 0; i < sizeof clusters / sizeof clusters[0]; i++) {
        assert_int_equal(tell(options_of(clusters[i].protocol, clusters[i].nodes), &tale, &result).overtaken_starts, 1);
        assert_sound(&clusters[i], &result);
    }
    struct world_options options = options_of("raft", 3);
    rules_add(options.rules_off, ABLATION_PAST_UNNOTICED);
    (void)tell(options, &tale, &result);
    assert_true(result.world.violated);
}

/* No node restarts, so nothing else reads the decayed blocks. Any report of a damaged file would violate SCRUB. */
static void scrubbing_repairs_a_side_from_the_other(void **state)
{
    static const struct tale tale = {
        "bits flip and sectors fail",
        {STRIKE(SIDE_ROT, 700, 1, .amount = 8, .draw = 4), STRIKE(SIDE_ROT, 700, 1, .amount = 8, .draw = 5)}};
    struct campaign_result result;
    (void)state;
    assert_int_equal(tell(options_of("raft", 3), &tale, &result).repaired_blocks, 0);
    for (size_t i = 0; i < sizeof clusters / sizeof clusters[0]; i++) {
        struct world_options options = options_of(clusters[i].protocol, clusters[i].nodes);
        options.scrub = SCRUB_SOUND;
        assert_true(tell(options, &tale, &result).repaired_blocks > 0);
        assert_sound(&clusters[i], &result);
    }
}

/* So many sectors fail that both copies of a side's note are among them. The next start of that node counts as a lost
 * disk, so the world must strike neither another node's side nor the partner. */
static void a_side_without_a_readable_note_is_not_relied_on(void **state)
{
    enum { MANY = 2000, SECTORS_FAIL = 5 };
    struct tale other_node = {"another node boots with one side",
                              {{.kind = PLAN_SIDE_ROT, .at_ns = 1200 * NS_PER_MS, .node = 2, .number = 1},
                               STRIKE(CRASH, 1201, 0, FOR_MS(10), .draw = 2),
                               STRIKE(SIDE_FAIL, 1202, 2, FOR_MS(500))}};
    static const struct tale partner = {"the partner is replaced",
                                        {STRIKE(SIDE_ROT, 1200, 1, .amount = MANY, .draw = SECTORS_FAIL),
                                         STRIKE(SIDE_FAIL, 1300, 2, FOR_MS(5), .amount = 1),
                                         STRIKE(CRASH, 1300, 0, FOR_MS(10), .draw = 2)}};
    struct world_options options = options_of("raft", 3);
    struct campaign_result result;
    (void)state;
    other_node.strikes[0].draw = SECTORS_FAIL;
    assert_int_equal(tell(options, &other_node, &result).lone_starts, 1); /* one bad sector spares nobody */
    other_node.strikes[0].amount = MANY;
    assert_int_equal(tell(options, &other_node, &result).lone_starts, 0);
    assert_sound(&clusters[0], &result);
    assert_int_equal(tell(options, &partner, &result).lone_starts, 1);
    assert_sound(&clusters[0], &result);
}

/* A write fails on side 2 and hangs on side 1. If the world failed it there too, the node would have to stop. */
static void one_write_does_not_fail_on_both_sides(void **state)
{
    static const struct tale tale = {"one side is to fail just after the other has recovered",
                                     {STRIKE(DISK_STALL, 600, 0, FOR_MS(500)), STRIKE(SIDE_FAIL, 600, 2, FOR_MS(300)),
                                      STRIKE(SIDE_FAIL, 1000, 1, FOR_MS(300))}};
    struct campaign_result result;
    (void)state;
    uint64_t refills = tell(options_of("raft", 1), &tale, &result).refills;
    assert_sound(&clusters[0], &result);
    assert_int_equal(refills, 2); /* at the first start, and after the failure of side 2 */
}

/* ---- drawn faults ---- */

/* Returns the first seed that breaks something, or 0. */
static uint64_t run_seeds(struct world_options options, uint64_t count, struct campaign_result *result,
                          struct world_mirror_counts *sum)
{
    struct campaign_runner *runner = campaign_runner_create(&options);
    assert_non_null(runner);
    for (options.seed = 1; options.seed <= count; options.seed++) {
        campaign_runner_run(runner, &options, result);
        if (result->world.violated)
            break;
        for (uint32_t place = 0; place < options.node_count; place++)
            add_counts(sum, world_mirror_counts(campaign_runner_world(runner), place));
    }
    campaign_runner_free(runner);
    return options.seed <= count ? options.seed : 0;
}

static void faults_of_either_disk_are_masked(void **state)
{
    (void)state;
    for (uint32_t nodes = 1; nodes <= 3; nodes += 2) {
        struct campaign_result result;
        struct world_mirror_counts sum = {0};
        uint64_t seed = run_seeds(options_of("raft", nodes), seeds, &result, &sum);
        if (seed != 0)
            fail_msg("lockstep sim raft --mirror yes --time 20s --nodes %u --seed %llu: %s: %s", nodes,
                     (unsigned long long)seed, result.world.property, result.world.sentence);
        assert_true(sum.cuts > 0 && sum.refills > nodes * seeds && sum.repaired_blocks > 0 && sum.lone_starts > 0);
    }
}

static void each_rule_is_needed(void **state)
{
    (void)state;
    static const char *const rules[] = {MIRROR_RULES};
    for (size_t i = 0; i < sizeof rules / sizeof rules[0]; i++) {
        struct world_options options = options_of("raft", 1);
        struct campaign_result result;
        struct world_mirror_counts sum = {0};
        if (strcmp(rules[i], SAFEGUARD_MIRROR_NOTE) == 0)
            continue; /* reads repair nearly all that a stale side lacks; mirror_start_test.c shows what they do not */
        options.client_count = 16; /* so that the node often writes where a refill is copying */
        rules_add(options.rules_off, rules[i]);
        uint64_t seed = run_seeds(options, SEEDS_TO_FIND_MAX, &result, &sum);
        if (seed == 0)
            fail_msg("nothing breaks with %s", rules[i]);
        print_message("%s: %s at seed %llu\n", rules[i], result.world.property, (unsigned long long)seed);
    }
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_power_fails_at_every_step),
        cmocka_unit_test(a_side_that_says_alone_is_not_believed_after_the_other_has_gone_on),
        cmocka_unit_test(scrubbing_repairs_a_side_from_the_other),
        cmocka_unit_test(a_side_without_a_readable_note_is_not_relied_on),
        cmocka_unit_test(one_write_does_not_fail_on_both_sides),
        cmocka_unit_test(faults_of_either_disk_are_masked),
        cmocka_unit_test(each_rule_is_needed),
    };
    if (argc > 1 && (stride = strtoull(argv[1], NULL, 10)) == 0)
        return 2;
    if (argc > 2)
        seeds = strtoull(argv[2], NULL, 10);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
