/* Which prefixes gain by a shard of their own, and how many shards a cluster gains by. */
#include "placement/placement_prefixes.h"
#include "placement/placement_testing.h"

static void a_queue_fits_unless_it_is_most_of_much_data(void **)
{
    found(3, 1, 1);
    shard(3);
    fill(&groups[1], 60 * MIB);
    assert_int_equal(placement_fit_of_spread(&cluster, 60 * MIB, 0, 1), PLACEMENT_FITS);
    fill(&groups[1], 300 * MIB);
    assert_int_equal(placement_fit_of_spread(&cluster, 100 * MIB, 0, 1), PLACEMENT_FITS);
    assert_int_equal(placement_fit_of_spread(&cluster, 200 * MIB, 0, 1), PLACEMENT_TOO_LARGE);
    nodes[2].capacity_bytes = 600 * MIB;
    assert_int_equal(placement_fit_of_spread(&cluster, 100 * MIB, 0, 1), PLACEMENT_TOO_LARGE);
}

static void a_few_joint_uses_do_not_gather_many_commands(void **)
{
    found(3, 1, 1);
    shard(3);
    assert_int_equal(placement_fit_of_spread(&cluster, MIB, 1000, 1), PLACEMENT_FITS);
    assert_int_equal(placement_fit_of_spread(&cluster, MIB, 50000, 10), PLACEMENT_TOO_BUSY);
    assert_int_equal(placement_fit_of_spread(&cluster, MIB, 50000, 1000), PLACEMENT_FITS);
    groups[1].load = 50000;
    assert_int_equal(placement_fit_of_kept(&cluster, &groups[1], 10), PLACEMENT_TOO_BUSY);
    assert_int_equal(placement_fit_of_kept(&cluster, &groups[1], 1000), PLACEMENT_FITS);
}

static uint64_t any_magnitude(struct random *random, uint64_t bits)
{
    return random_below(random, UINT64_C(1) << random_below(random, bits));
}

static void what_is_gathered_stays_if_it_grows_to_twice_as_much(void **)
{
    struct random random;
    uint32_t gathered = 0;
    random_seed(&random, test_seed("placement_prefixes_test"));
    found(3, 1, 1);
    shard(2);
    for (int round = 0; round < 10 * ROUNDS; round++) {
        uint64_t bytes = any_magnitude(&random, 34), commands = any_magnitude(&random, 20);
        uint64_t uses = any_magnitude(&random, 14);
        nodes[round % 3].capacity_bytes = any_magnitude(&random, 36);
        cluster.goals.split_load = any_magnitude(&random, 18);
        groups[2].bytes = bytes + any_magnitude(&random, 36);
        groups[1].bytes = 0;
        if (placement_fit_of_spread(&cluster, bytes, commands, uses) != PLACEMENT_FITS)
            continue;
        gathered++;
        groups[1].bytes = 2 * bytes;
        groups[1].load = 2 * (commands + uses);
        assert_int_equal(placement_fit_of_kept(&cluster, &groups[1], uses), PLACEMENT_FITS);
    }
    assert_true(gathered > ROUNDS);
}

static void each_node_gets_as_many_shards_as_the_data_needs(void **)
{
    found(1, 1, 1);
    assert_int_equal(placement_useful_shards(&cluster), 1);
    found(5, 1, 1);
    assert_int_equal(placement_useful_shards(&cluster), 5);
    nodes[4].draining = true;
    groups[0].bytes = UINT64_C(9) << 30;
    assert_int_equal(placement_useful_shards(&cluster), 12);
    found(3, 1, 1);
    shard(7);
    assert_int_equal(placement_next(&cluster, heap, steps), 0);
    assert_int_equal(placement_useful_shards(&cluster), 7);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_queue_fits_unless_it_is_most_of_much_data),
        cmocka_unit_test(a_few_joint_uses_do_not_gather_many_commands),
        cmocka_unit_test(what_is_gathered_stays_if_it_grows_to_twice_as_much),
        cmocka_unit_test(each_node_gets_as_many_shards_as_the_data_needs),
    };
    heap = heap_create_system(64 << 20);
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    heap_destroy_system(heap);
    return failed;
}
