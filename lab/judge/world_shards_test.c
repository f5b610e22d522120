/* Shards that split by a copy, and move, under all faults. The clients' keys have three
 * hash tags. Most splits give one of those slots to the heir, so the keys change their shard again and again.
 * What must hold is listed in shards_testing.h.
 *
 * `world_shards_test FIRST LAST` runs those seeds. */
#include "front/resp/shards/shards_rules.h"
#include "lab/judge/shard_runs_testing.h"
#include "node/shard/shard_rules.h"
#include "service/kv/shard/kv_shard_rules.h"
#include "testing/copy_split_testing.h"

static void split(struct world *world, struct node *node)
{
    const struct directory *directory = node_directory(node);
    uint32_t slot = slot_of_key(key_name(draw(GROUPS)));
    const struct directory_group *parent = directory_find_number(directory, directory_slot_owner(directory, slot));
    (void)world;
    if (parent == NULL)
        (void)copy_split(node, 0, 0, UNHEARD_COOKIE);
    else if (directory->count < SHARDS_MAX)
        (void)copy_split(node, parent->number, slot - draw(slot - parent->shard.first_slot + 1) / 2, UNHEARD_COOKIE);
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
    for (const struct variation *at = variations; at < variations + sizeof variations / sizeof *at; at++)
        expect_rule_needed(at);
}

int main(int argc, char **argv)
{
    static const struct campaign splits = {"world_shards_test", split, shards_serve, .is_target = is_dividing};
    campaign = &splits;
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
