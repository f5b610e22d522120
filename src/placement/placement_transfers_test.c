/* Splits by transfers, merges and prefixes, on the model of a cluster. */
#include "placement/placement_testing.h"

struct seen {
    uint64_t moved_bytes;
    int steps, splits, merges, refusals;
};

/* The borders that splits have made, and those that merges have removed. */
static struct placement_cuts made, removed;

static void see(void *context, const struct placement_group *group, const struct placement_step *step)
{
    struct seen *seen = context;
    assert_in_range(++seen->steps, 0, 5000);
    seen->refusals += step->action == PLACEMENT_REFUSE_MERGE || step->action == PLACEMENT_REFUSE_SPLIT;
    if (step->action != PLACEMENT_TRANSFER || step->of_prefix)
        return;
    assert_true(step->slot < step->end_slot && step->slot >= group->first_slot && step->end_slot <= group->end_slot);
    assert_true(step->slot == group->first_slot || step->end_slot == group->end_slot);
    seen->moved_bytes += group->bytes * (step->end_slot - step->slot) / placement_slots(group);
    seen->splits += step->receiver == 0;
    seen->merges += step->receiver != 0;
    if (step->receiver == 0)
        placement_cut(&made, step->slot);
    else
        placement_cut(&removed, placement_group_of(&cluster, step->receiver)->end_slot == step->slot ? step->slot
                                                                                                     : step->end_slot);
}

/* Also checks that each slot has one ordinary owner. */
static uint32_t shard_count(void)
{
    uint32_t count = 0, slots = 0;
    for (const struct placement_group *at = groups; at < groups + cluster.group_count; at++) {
        if (!placement_is_ordinary(at))
            continue;
        count++;
        slots += placement_slots(at);
        for (const struct placement_group *other = groups; other < at; other++)
            assert_true(!placement_is_ordinary(other) || other->end_slot <= at->first_slot ||
                        other->first_slot >= at->end_slot);
    }
    assert_int_equal(slots, count > 0 ? SLOT_COUNT : 0);
    return count;
}

static struct seen watch(void)
{
    struct seen seen = {0};
    assert_true(placement_settle(&cluster, heap, see, &seen) >= 0);
    (void)shard_count();
    return seen;
}

static void limit_nodes(uint64_t capacity_bytes)
{
    for (uint32_t i = 0; i < cluster.node_count; i++)
        nodes[i].capacity_bytes = capacity_bytes;
}

static void calm_down(void)
{
    cluster.goals.cuts = (struct placement_cuts){0};
    for (uint32_t i = 1; i < cluster.group_count; i++)
        groups[i].calm = true;
}

static void a_large_shard_whose_highest_slot_must_stay_gives_its_lower_half(void **state)
{
    (void)state;
    found(3, 1, 1);
    shard(1);
    fill(&groups[1], 3 * cluster.goals.split_bytes / 2);
    groups[1].top_stays = true;
    assert_int_equal(watch().splits, 1);
    assert_true(groups[1].first_slot == SLOT_COUNT / 2 && groups[1].end_slot == SLOT_COUNT);
}

static void a_first_split_goes_on_at_the_other_edge_until_it_is_halted(void **state)
{
    (void)state;
    found(3, 1, 1);
    (void)placement_divide(&cluster, 0, SLOT_COUNT, 4);
    fill(&groups[0], 1000 * MIB);
    groups[0].bottom_stays = true;
    assert_int_equal(placement_next(&cluster, heap, steps), 1);
    assert_true(steps[0].slot == SLOT_COUNT / 4 * 3 && steps[0].end_slot == SLOT_COUNT);
    placement_apply(&cluster, &steps[0]);
    cluster.goals.cuts = (struct placement_cuts){0};
    cluster.goals.halted = true;
    (void)settle();
    assert_int_equal(placement_slots(&groups[0]), SLOT_COUNT / 4 * 3);
}

static void a_full_cluster_spreads_over_new_nodes_and_moves_each_key_once(void **state)
{
    (void)state;
    found(3, 1, 1);
    add_nodes(3, 1, 1);
    limit_nodes(1000 * MIB);
    groups[0].bytes = 990 * MIB;
    for (uint32_t i = 0; i < 6; i++)
        nodes[i].used_bytes = 990 * MIB;
    assert_int_equal(watch().splits, 0); /* not unasked */
    (void)placement_divide(&cluster, 0, SLOT_COUNT, 6);
    struct seen seen = watch();
    assert_int_equal(seen.moved_bytes, 990 * MIB);
    assert_int_equal(shard_count(), 6);
    for (uint32_t i = 0; i < 6; i++)
        assert_in_range(nodes[i].used_bytes, 490 * MIB, 500 * MIB);
    (void)placement_divide(&cluster, 0, SLOT_COUNT, 24);
    assert_in_range(watch().moved_bytes / MIB, 740, 745); /* three quarters */
}

static void the_first_split_is_finished_although_it_is_no_longer_wanted(void **state)
{
    (void)state;
    found(3, 1, 1);
    fill(&groups[0], 100 * MIB);
    (void)placement_divide(&cluster, 0, SLOT_COUNT, 4);
    assert_int_equal(placement_next(&cluster, heap, steps), 1);
    placement_apply(&cluster, &steps[0]);
    cluster.goals.cuts = (struct placement_cuts){0};
    (void)watch();
    assert_int_equal(shard_count(), 2);
    assert_int_equal(groups[0].kind, PLACEMENT_VOTERS);
}

static void a_shard_that_fills_its_nodes_splits_onto_others(void **state)
{
    (void)state;
    found(3, 1, 1);
    shard(1);
    limit_nodes(64 * MIB);
    fill(&groups[1], 60 * MIB);
    assert_int_equal(watch().steps, 0);
    add_nodes(3, 1, 1);
    limit_nodes(64 * MIB);
    assert_int_equal(watch().splits, 1);
    for (uint32_t i = 0; i < 6; i++)
        assert_int_equal(nodes[i].used_bytes, 30 * MIB);
}

static void any_number_of_shards_merges_into_any_smaller_one(void **state)
{
    (void)state;
    for (uint32_t from = 1; from <= 24; from++) {
        for (uint32_t into = 1; into <= from; into++) {
            found(5, 1, 1);
            shard(from);
            for (uint32_t i = 1; i <= from; i++)
                fill(&groups[i], into % 2 * 10 * MIB);
            assert_int_equal(placement_unite(&cluster, into), from);
            struct seen seen = watch();
            assert_int_equal(shard_count(), into);
            assert_int_equal(seen.moved_bytes, (uint64_t)(into % 2 * (from - into)) * 10 * MIB);
            for (uint32_t i = 1; i <= into && from % into == 0; i++)
                assert_in_range(placement_slots(&groups[i]), SLOT_COUNT / into - 24, SLOT_COUNT / into + 24);
        }
    }
}

static void a_merge_goes_where_there_is_room_or_does_not_begin(void **state)
{
    (void)state;
    found(6, 1, 1);
    shard(4);
    cluster.goals.automatic = false;
    limit_nodes(100 * MIB);
    for (uint32_t i = 1; i <= 4; i++)
        fill(&groups[i], 30 * MIB);
    (void)placement_unite(&cluster, 1);
    struct seen seen = watch();
    assert_true(seen.refusals == 1 && seen.merges == 0);
    nodes[3].capacity_bytes = nodes[4].capacity_bytes = nodes[5].capacity_bytes = 200 * MIB;
    (void)watch();
    assert_int_equal(shard_count(), 1);
    assert_int_equal(nodes[3].used_bytes, 120 * MIB);
}

static void quiet_shards_merge_down_to_the_number_asked_for(void **state)
{
    (void)state;
    found(3, 1, 1);
    shard(2);
    cluster.goals.shards_min = 2;
    groups[1].load = 200000;
    assert_true(watch().splits > 0);
    calm_down();
    assert_int_equal(watch().splits, 0);
    for (uint32_t i = 1; i < cluster.group_count; i++)
        groups[i].load = groups[i].calm = 0;
    assert_int_equal(watch().merges, 0); /* they have not been quiet for long */
    calm_down();
    (void)watch();
    assert_int_equal(shard_count(), 2);
    assert_int_equal(placement_slots(&groups[1]), SLOT_COUNT / 2);
}

static void a_prefix_is_gathered_upwards_and_scattered_downwards(void **state)
{
    (void)state;
    found(4, 1, 1);
    shard(4);
    cluster.goals.automatic = false;
    cluster.goals.gathers = true;
    (void)placement_divide(&cluster, 0, SLOT_COUNT, 8); /* this has to wait */
    for (uint32_t i = 0; i < 4; i++) {
        assert_int_equal(placement_next(&cluster, heap, steps), 1);
        assert_true(steps[0].of_prefix && steps[0].slot == i * SLOT_COUNT / 4 && steps[0].receiver == (i > 0 ? 5 : 0));
        placement_apply(&cluster, &steps[0]);
    }
    fill(&groups[5], 3000ULL * MIB);
    cluster.goals.automatic = true;
    assert_int_equal(watch().splits, 4); /* and none of them splits the prefix */
    nodes[groups[5].members.nodes[0] - 1].health = PLACEMENT_DEAD;
    settle();
    for (uint32_t i = 0; i < 3; i++)
        assert_int_equal(nodes[groups[5].members.nodes[i] - 1].health, PLACEMENT_UP);
    groups[5].scatters = true;
    assert_true(placement_next(&cluster, heap, steps) >= 1);
    assert_true(steps[0].group == 5 && steps[0].slot == SLOT_COUNT / 8 * 7 && steps[0].end_slot == SLOT_COUNT);
    (void)watch();
    assert_int_equal(cluster.group_count, 1 + 8);
}

static void a_running_transfer_is_rescued_or_stopped(void **state)
{
    (void)state;
    found(3, 1, 1);
    shard(2);
    add_nodes(1, 1, 1);
    groups[1].transfer = groups[2].transfer =
        (struct placement_transfer){.number = 7, .giver = 2, .receiver = 1, .first_slot = 8192, .end_slot = SLOT_COUNT};
    placement_cut(&cluster.goals.cuts, 100);
    assert_int_equal(placement_next(&cluster, heap, steps), 0);
    nodes[2].draining = true;
    assert_true(placement_next(&cluster, heap, steps) >= 2);
    assert_true(steps[1].group == 1 && steps[1].action == PLACEMENT_MOVE);
    groups[2].transfer.cancelled = true;
    groups[2].leader = 0;
    assert_true(placement_next(&cluster, heap, steps) >= 1);
    assert_true(steps[0].group == 2 && steps[0].action == PLACEMENT_STOP);
}

static void found_at_random(struct random *random)
{
    found(3 + (uint32_t)random_below(random, 6), 1 + (uint32_t)random_below(random, 3), 1);
    shard(1 + (uint32_t)random_below(random, 30));
    add_nodes((uint32_t)random_below(random, 4), 3, 1);
    for (uint32_t i = 1; i < cluster.group_count; i++) {
        fill(&groups[i], random_below(random, UINT64_C(1) << (18 + random_below(random, 12))));
        groups[i].load = random_below(random, UINT64_C(1) << (4 + random_below(random, 14)));
    }
    for (uint32_t i = 0; i < cluster.node_count; i++)
        nodes[i].capacity_bytes = random_below(random, 8) * 200 * MIB;
    cluster.goals.shards_min = 1 + (uint32_t)random_below(random, cluster.group_count - 1);
    cluster.goals.split_bytes = (uint64_t)MIB << (5 + random_below(random, 7));
}

/* Even if all shards count as calm at once, and their sizes and loads swing by a factor of two. */
static void splits_and_merges_never_go_back_and_forth(void **state)
{
    (void)state;
    struct random random;
    int splits = 0, merges = 0;
    random_seed(&random, test_seed("placement_transfers_test"));
    for (int round = 0; round < ROUNDS / 3; round++) {
        found_at_random(&random);
        made = removed = (struct placement_cuts){0};
        for (uint32_t swing = 0; swing < 8; swing++) {
            for (uint32_t i = 1; i < cluster.group_count; i++) {
                fill(&groups[i], swing % 2 == 0 ? groups[i].bytes * 2 : groups[i].bytes / 2);
                groups[i].load = swing % 2 == 0 ? groups[i].load * 2 : groups[i].load / 2;
            }
            calm_down();
            struct seen seen = watch();
            splits += seen.splits;
            merges += seen.merges;
            assert_true(shard_count() >= cluster.goals.shards_min);
        }
        for (size_t i = 0; i < sizeof made.bits; i++)
            assert_int_equal(made.bits[i] & removed.bits[i], 0);
    }
    assert_true(splits > 0 && merges > 0);
}

/* A node settles the model to judge a request, so that must end whatever the cluster is like. */
static void any_request_is_fulfilled_or_refused(void **state)
{
    (void)state;
    struct random random;
    random_seed(&random, test_seed("placement_transfers_test"));
    for (int round = 0; round < ROUNDS; round++) {
        found_at_random(&random);
        uint32_t wanted = 1 + (uint32_t)random_below(&random, 40);
        calm_down();
        for (uint32_t i = 0; i < cluster.node_count; i++) {
            nodes[i].health = random_below(&random, 6) == 0 ? (enum placement_health)random_below(&random, 3)
                                                            : PLACEMENT_UP;
            nodes[i].disk_is_full = random_below(&random, 8) == 0;
        }
        cluster.goals.automatic = random_below(&random, 2) == 0;
        cluster.goals.gathers = random_below(&random, 4) == 0;
        cluster.goals.shards_min = wanted;
        if (placement_divide(&cluster, 0, SLOT_COUNT, wanted) > wanted)
            (void)placement_unite(&cluster, wanted);
        struct seen seen = watch();
        assert_true(shard_count() == wanted ||
                    (shard_count() > wanted && (cluster.goals.automatic || seen.refusals > 0)));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_large_shard_whose_highest_slot_must_stay_gives_its_lower_half),
        cmocka_unit_test(a_first_split_goes_on_at_the_other_edge_until_it_is_halted),
        cmocka_unit_test(a_full_cluster_spreads_over_new_nodes_and_moves_each_key_once),
        cmocka_unit_test(the_first_split_is_finished_although_it_is_no_longer_wanted),
        cmocka_unit_test(a_shard_that_fills_its_nodes_splits_onto_others),
        cmocka_unit_test(any_number_of_shards_merges_into_any_smaller_one),
        cmocka_unit_test(a_merge_goes_where_there_is_room_or_does_not_begin),
        cmocka_unit_test(quiet_shards_merge_down_to_the_number_asked_for),
        cmocka_unit_test(a_prefix_is_gathered_upwards_and_scattered_downwards),
        cmocka_unit_test(a_running_transfer_is_rescued_or_stopped),
        cmocka_unit_test(splits_and_merges_never_go_back_and_forth),
        cmocka_unit_test(any_request_is_fulfilled_or_refused),
    };
    heap = heap_create_system(64 << 20);
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    heap_destroy_system(heap);
    return failed;
}
