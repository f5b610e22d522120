/* The placement of copies and leaders. Splits by transfers and merges are in placement_transfers_test.c. */
#include "placement/placement_testing.h"

/* Every group keeps a quorum without any one zone, and no shard has two copies on a machine. */
static void assert_safe(void)
{
    for (const struct placement_group *group = groups; group < groups + cluster.group_count; group++) {
        const struct placement_members *members = &group->members;
        assert_true(placement_has(members, group->leader));
        assert_in_range(members->count, 3, group == groups ? 7 : 3);
        for (uint32_t i = 0; i < members->count; i++) {
            const struct placement_node *node = &nodes[members->nodes[i] - 1];
            uint32_t elsewhere = 0, beside = 0;
            for (uint32_t j = 0; j < members->count; j++) {
                elsewhere += nodes[members->nodes[j] - 1].zone != node->zone;
                beside += j != i && nodes[members->nodes[j] - 1].machine == node->machine;
            }
            assert_true(2 * elsewhere > members->count);
            assert_true(group == groups || beside == 0);
        }
    }
}

static void a_new_cluster_gets_equal_shards_evenly_spread(void **state)
{
    (void)state;
    for (uint32_t per_machine = 1; per_machine <= 6; per_machine += 5) {
        found(6, 1, per_machine);
        shard(12);
        for (uint32_t i = 1; i <= 12; i++)
            assert_in_range(groups[i].end_slot - groups[i].first_slot, 1365, 1366);
        for (uint32_t id = 1; id <= 6; id++) {
            assert_int_equal(copies_on(id), 6);
            assert_int_equal(led_by(id), 2);
        }
    }
}

static void dividing_again_gives_exactly_that_many(void **state)
{
    (void)state;
    found(3, 1, 1);
    for (uint32_t count = 1; count <= 1000; count += 1 + count / 2) {
        shard(count);
        assert_int_equal(placement_divide(&cluster, 0, SLOT_COUNT, count), count);
        assert_int_equal(settle(), 0);
    }
}

static void copies_of_a_node_are_replaced_only_once_it_is_dead(void **state)
{
    (void)state;
    found(6, 3, 1);
    shard(12);
    nodes[3].health = PLACEMENT_DOWN;
    settle();
    assert_int_equal(copies_on(4), 6);
    nodes[3].health = PLACEMENT_DEAD;
    cluster.goals.automatic = false;
    assert_int_equal(settle(), 0);
    cluster.goals.automatic = true;
    assert_true(placement_next(&cluster, heap, steps) > 0);
    settle();
    assert_int_equal(copies_on(4), 0);
    assert_int_equal(copies_on(1), 12);
}

static void a_dead_machine_does_not_put_two_copies_on_another(void **state)
{
    (void)state;
    found(6, 3, 2);
    shard(4);
    nodes[4].health = nodes[5].health = PLACEMENT_DEAD;
    settle();
    assert_int_equal(copies_on(5) + copies_on(6), 4);
    int count = placement_next(&cluster, heap, steps);
    assert_true(count >= 4 && steps[count - 1].action == PLACEMENT_WAIT);
    nodes[4].machine = nodes[5].machine = 0; /* as after a restart of all the others */
    settle();
    assert_int_equal(copies_on(5) + copies_on(6), 4);
}

/* Without node 5, no five nodes would survive the loss of the first zone. */
static void default_keeps_its_voters_while_one_is_away(void **state)
{
    (void)state;
    found(5, 3, 1);
    shard(1);
    add_nodes(1, 1, 1);
    const struct placement_members voters = groups[0].members;
    assert_int_equal(voters.count, 5);
    nodes[4].health = PLACEMENT_DOWN;
    settle();
    assert_true(placement_same(&groups[0].members, &voters));
}

static uint32_t voters_after(uint32_t id, bool draining)
{
    nodes[id - 1].draining = draining;
    settle();
    return groups[0].members.count;
}

static void votes_return_after_a_drain(void **state)
{
    (void)state;
    for (int automatic = 0; automatic <= 1; automatic++) {
        found(5, 1, 1);
        shard(2);
        cluster.goals.asked_k = 2;
        cluster.goals.automatic = automatic;
        assert_int_equal(voters_after(5, true), 4);
        assert_int_equal(placement_next(&cluster, heap, steps), 1);
        assert_true(steps[0].action == PLACEMENT_WAIT && steps[0].reason == PLACEMENT_TOLERANCE);
        assert_int_equal(voters_after(4, true), 3);
        assert_int_equal(voters_after(5, false), 4);
        nodes[0].health = PLACEMENT_DOWN; /* the fifth vote is needed all the more */
        assert_int_equal(voters_after(4, false), 5);
    }
}

/* Zone 0 has three of the five nodes. */
static void votes_return_only_as_the_zones_allow(void **state)
{
    (void)state;
    found(5, 3, 1);
    nodes[4].zone = 0;
    cluster.goals.asked_k = 2;
    shard(2);
    assert_int_equal(groups[0].members.count, 3);
    nodes[1].health = PLACEMENT_DOWN;
    settle();
    assert_int_equal(groups[0].members.count, 3);
    nodes[1].health = PLACEMENT_UP;
    add_nodes(1, 3, 1);
    settle();
    assert_int_equal(groups[0].members.count, 5);
    assert_safe();
}

static void the_machine_of_a_replica_does_not_count(void **state)
{
    (void)state;
    found(4, 1, 2);
    shard(4);
    add_nodes(1, 1, 2);
    nodes[4].draining = nodes[4].is_replica = true;
    nodes[0].health = PLACEMENT_DEAD;
    settle();
    assert_int_equal(copies_on(1), 0);
}

static void a_drain_and_a_move_go_on_while_paused(void **state)
{
    (void)state;
    found(5, 1, 1);
    shard(10);
    cluster.goals.automatic = false;
    nodes[0].draining = true;
    settle();
    assert_int_equal(copies_on(1), 0);
    assert_false(placement_has(&groups[0].members, 1));
    add_nodes(1, 1, 1);
    groups[1].requested = (struct placement_members){3, {2, 3, 6}};
    assert_int_equal(settle(), 1);
    cluster.goals.automatic = true;
    settle();
    assert_true(placement_same(&groups[1].members, &(struct placement_members){3, {2, 3, 6}}));
}

/* The model pins a shard as its move ends. A real cluster must commit the pin first, and plans in the meantime. */
static void a_finished_move_is_not_undone_before_its_pin(void **state)
{
    (void)state;
    found(3, 1, 1);
    shard(4);
    add_nodes(1, 1, 1);
    for (uint32_t i = 1; i <= 4; i++)
        groups[i].requested = groups[i].members;
    assert_int_equal(placement_next(&cluster, heap, steps), 0);
}

static void a_move_to_a_node_that_is_down_is_given_up(void **state)
{
    (void)state;
    found(3, 1, 1);
    shard(1);
    add_nodes(1, 1, 1);
    nodes[3].health = PLACEMENT_DOWN;
    groups[1].planned = groups[1].requested = (struct placement_members){3, {1, 2, 4}};
    assert_int_equal(placement_next(&cluster, heap, steps), 1);
    assert_int_equal(steps[0].action, PLACEMENT_CANCEL);
    placement_apply(&cluster, &steps[0]);
    assert_int_equal(placement_next(&cluster, heap, steps), 1);
    assert_int_equal(steps[0].action, PLACEMENT_REFUSE_MOVE);
    assert_int_equal(steps[0].node, 4);
}

static void a_shard_splits_if_it_has_more_than_its_share_of_the_load(void **state)
{
    (void)state;
    found(3, 1, 1);
    shard(3);
    groups[1].load = groups[2].load = groups[3].load = 100000;
    assert_int_equal(settle(), 0); /* each node has its share already */
    groups[2].load = groups[3].load = 0;
    settle();
    assert_int_equal(cluster.group_count, 6); /* the larger half is split again */
}

static uint64_t most_led_load(void)
{
    uint64_t led[NODES_MAX + 1] = {0}, most = 0;
    for (uint32_t i = 1; i < cluster.group_count; i++)
        led[groups[i].leader] += groups[i].load;
    for (uint32_t id = 1; id <= cluster.node_count; id++)
        most = led[id] > most ? led[id] : most;
    return most;
}

static void a_busy_shard_splits_only_if_an_idler_node_can_lead_a_part(void **state)
{
    (void)state;
    found(3, 1, 1);
    shard(3);
    groups[1].load = 110000;
    groups[2].load = groups[3].load = 50000;
    assert_int_equal(settle(), 0);
    groups[3].load = 20000;
    settle();
    assert_int_equal(cluster.group_count, 1 + 4);
    assert_true(most_led_load() < 110000);
}

static void a_mistyped_capacity_splits_nothing(void **state)
{
    (void)state;
    found(3, 1, 1);
    shard(2);
    for (uint32_t i = 1; i <= 2; i++)
        fill(&groups[i], 400 * MIB);
    nodes[0].split_capacity_bytes = 2000 * MIB;
    nodes[0].capacity_bytes = 1000;
    settle();
    assert_int_equal(cluster.group_count, 1 + 2);
    nodes[0].split_capacity_bytes = 1500 * MIB; /* the shards must still split before the memory runs out */
    settle();
    assert_int_equal(cluster.group_count, 1 + 4);
    nodes[0].capacity_bytes = 700 * MIB; /* the node is merely full */
    settle();
    assert_int_equal(cluster.group_count, 1 + 8);
}

static void the_other_half_of_a_split_does_not_count(void **state)
{
    (void)state;
    found(3, 1, 1);
    shard(2);
    add_nodes(1, 1, 1);
    cluster.goals.split_bytes = 300 * MIB;
    for (uint32_t i = 1; i <= 2; i++) {
        fill(&groups[i], 400 * MIB);
        groups[i].sheds = true;
    }
    assert_int_equal(placement_next(&cluster, heap, steps), 0); /* neither is large */
    nodes[0].capacity_bytes = 900 * MIB;
    assert_int_equal(placement_next(&cluster, heap, steps), 0); /* node 1 is not full */
}

static void a_full_node_gives_copies_away(void **state)
{
    (void)state;
    found(4, 1, 1);
    shard(16);
    for (uint32_t i = 1; i <= 16; i++)
        fill(&groups[i], 10 * MIB);
    nodes[0].capacity_bytes = 125 * MIB;
    settle();
    assert_in_range(nodes[0].used_bytes, 80 * MIB, 100 * MIB);
}

static void a_full_disk_gets_nothing_and_gives_away_what_it_can(void **state)
{
    (void)state;
    found(3, 1, 1);
    shard(6);
    for (uint32_t i = 1; i <= 6; i++)
        fill(&groups[i], 10 * MIB);
    nodes[0].disk_is_full = true;
    settle();
    assert_int_equal(led_by(1) + (groups[0].leader == 1), 0);
    assert_int_equal(copies_on(1), 6);
    assert_int_equal(placement_next(&cluster, heap, steps), 7);
    assert_true(steps[0].action == PLACEMENT_WAIT && steps[0].reason == PLACEMENT_DISK_FULL);
    add_nodes(1, 1, 1);
    nodes[3].disk_room_bytes = 20 * MIB;
    settle();
    assert_int_equal(copies_on(4), 0);
    nodes[3].disk_room_bytes = 1000 * MIB;
    settle();
    assert_int_equal(copies_on(1) + placement_has(&groups[0].members, 1), 0);
    groups[1].planned = groups[1].requested = (struct placement_members){3, {1, 2, 4}};
    assert_int_equal(placement_next(&cluster, heap, steps), 1);
    assert_true(steps[0].action == PLACEMENT_CANCEL && steps[0].reason == PLACEMENT_DISK_FULL);
    placement_apply(&cluster, &steps[0]);
    assert_int_equal(placement_next(&cluster, heap, steps), 1);
    assert_int_equal(steps[0].action, PLACEMENT_REFUSE_MOVE);
}

/* Whether the fourth node, which has so much memory and disk, takes over the copy of 100 MiB of a drained one. */
static bool takes_copy(uint16_t coolable_parts, uint64_t capacity_mib, uint64_t memory_mib, uint64_t disk_mib)
{
    found(3, 1, 1);
    shard(1);
    fill(&groups[1], 100 * MIB);
    groups[1].coolable_parts = coolable_parts;
    cluster.goals.split_bytes = 0;
    add_nodes(1, 1, 1);
    nodes[3].capacity_bytes = capacity_mib * MIB;
    nodes[3].resident_bytes_max = memory_mib * MIB;
    nodes[3].bytes_max = disk_mib * MIB;
    nodes[0].draining = true;
    settle();
    return copies_on(4) == 1;
}

/* A node's capacity is that for the data which it has: its disk if it is empty, its memory if its values are small. */
static void a_copy_must_fit_both_memory_and_disk(void **state)
{
    (void)state;
    const uint16_t large_values = PLACEMENT_COOLABLE_PARTS / 10 * 9;
    assert_false(takes_copy(0, 1000, 50, 1000));
    assert_true(takes_copy(0, 1000, 200, 1000));
    assert_true(takes_copy(large_values, 1000, 50, 1000));
    assert_true(takes_copy(large_values, 50, 50, 1000));
    assert_false(takes_copy(large_values, 90, 50, 90));
    assert_false(takes_copy(large_values, 50, 0, 0));
}

static void dead_members_of_tended_groups_are_replaced(void **state)
{
    (void)state;
    const struct placement_members founders = {3, {1, 2, 3}};
    found(3, 1, 1);
    shard(1);
    add_nodes(1, 1, 1);
    groups[2] = (struct placement_group){.number = 2, .kind = PLACEMENT_TENDED, .members = founders, .leader = 2};
    groups[3] = (struct placement_group){.number = 3, .kind = PLACEMENT_FIXED, .members = founders, .leader = 3};
    cluster.group_count = 4;
    nodes[0].draining = true;
    settle();
    assert_true(placement_same(&groups[2].members, &founders));
    nodes[0].health = PLACEMENT_DEAD;
    settle();
    assert_true(placement_same(&groups[2].members, &(struct placement_members){3, {2, 3, 4}}));
    assert_true(placement_same(&groups[3].members, &founders));
}

static void one_busy_key_splits_nothing(void **state)
{
    (void)state;
    found(3, 1, 1);
    shard(1);
    groups[1].load = 100000;
    groups[1].has_busy_slot = true;
    assert_int_equal(settle(), 0);
}

static void the_rate_of_moves_is_limited(void **state)
{
    (void)state;
    found(3, 1, 1);
    shard(60);
    add_nodes(6, 1, 1);
    int count = placement_next(&cluster, heap, steps), moves = 0;
    for (int i = 0; i < count; i++) {
        if (steps[i].action == PLACEMENT_MOVE)
            groups[steps[i].group].planned = steps[i].members;
        moves += steps[i].action == PLACEMENT_MOVE;
    }
    assert_int_equal(moves, cluster.goals.moves_max);
    for (int i = placement_next(&cluster, heap, steps); i-- > 0;)
        assert_int_not_equal(steps[i].action, PLACEMENT_MOVE);
}

static void leaders_of_fixed_groups_spread(void **state)
{
    (void)state;
    found(3, 1, 1);
    for (; cluster.group_count <= 201; cluster.group_count++)
        groups[cluster.group_count] = (struct placement_group){
            .number = cluster.group_count, .kind = PLACEMENT_FIXED, .members = groups[0].members, .leader = 1};
    settle();
    for (uint32_t id = 1; id <= 3; id++)
        assert_in_range(led_by(id), 62, 72);
}

/* DYN-3: the steps end, and a load that wavers by a few per cent soon causes none. */
static void random_clusters_become_safe_and_stay_put(void **state)
{
    (void)state;
    struct random random;
    random_seed(&random, test_seed("placement_test"));
    for (int round = 0; round < 200; round++) {
        uint32_t zones = 3 + (uint32_t)random_below(&random, 3), per_machine = 1 + (uint32_t)random_below(&random, 3);
        found(1 + (uint32_t)random_below(&random, 9), zones, per_machine);
        shard(1 + (uint32_t)random_below(&random, 60));
        add_nodes(zones * per_machine + (uint32_t)random_below(&random, 12), zones, per_machine);
        for (uint32_t i = 1; i < cluster.group_count; i++) {
            fill(&groups[i], random_below(&random, 500) * MIB);
            groups[i].load = random_below(&random, 10000);
        }
        settle();
        assert_safe();
        assert_int_equal(settle(), 0);
        int late = 0;
        for (uint32_t swing = 0; swing < 12; swing++) {
            for (uint32_t i = 1; i < cluster.group_count; i++)
                groups[i].load += (i + swing) % 2 == 0 ? 100 : groups[i].load >= 100 ? (uint64_t)-100 : 0;
            int count = settle();
            late += swing >= 8 ? count : 0;
        }
        assert_int_equal(late, 0);
    }
}

static void count_step(void *count, const struct placement_group *group, const struct placement_step *step)
{
    (void)group;
    (void)step;
    assert_in_range(++*(int *)count, 0, 5000);
}

/* A node runs placement_settle for a dry run and for a drain, so it must end whatever the cluster is like. */
static void any_cluster_comes_to_rest(void **state)
{
    (void)state;
    struct random random;
    random_seed(&random, test_seed("placement_test"));
    for (int round = 0; round < ROUNDS; round++) {
        found(1 + (uint32_t)random_below(&random, 9), 1, 1);
        shard(1 + (uint32_t)random_below(&random, 12));
        add_nodes((uint32_t)random_below(&random, 6), 1, 1);
        for (uint32_t i = 1; i < cluster.group_count; i++) {
            fill(&groups[i], random_below(&random, 200) * MIB);
            groups[i].load = random_below(&random, 30000);
            groups[i].pinned = random_below(&random, 8) == 0;
            for (uint32_t left = random_below(&random, 8) == 0 ? 3 : 0; left > 0; left--)
                placement_add(&groups[i].requested, 1 + (uint32_t)random_below(&random, cluster.node_count));
        }
        for (struct placement_node *node = nodes; node < nodes + cluster.node_count; node++) {
            node->zone = random_below(&random, 4);
            node->machine = random_below(&random, 6);
            node->health = random_below(&random, 4) == 0 ? (enum placement_health)random_below(&random, 3)
                                                         : PLACEMENT_UP;
            node->draining = random_below(&random, 8) == 0;
            node->disk_is_full = random_below(&random, 8) == 0;
            node->capacity_bytes = random_below(&random, 8) * 200 * MIB;
        }
        cluster.goals.copies = 1 + (uint32_t)random_below(&random, PLACEMENT_COPIES_MAX);
        cluster.goals.asked_k = (uint32_t)random_below(&random, 5);
        cluster.goals.automatic = random_below(&random, 2) == 0;
        cluster.goals.thorough = random_below(&random, 2) == 0;
        assert_true(placement_settle(&cluster, heap, count_step, &(int){0}) >= 0);
    }
}

/* The load of each shard wavers by a twentieth. Returns the steps of the last swings. */
static int steps_under_wavering_load(bool one_threshold)
{
    int late = 0;
    found(4, 1, 1);
    shard(13);
    cluster.goals.one_threshold = one_threshold;
    for (uint32_t swing = 0; swing < 12; swing++) {
        for (uint32_t i = 1; i < cluster.group_count; i++)
            groups[i].load = 1000 + 10 * i + (i + swing) % 2 * 50;
        int count = settle();
        late += swing >= 8 ? count : 0;
    }
    return late;
}

/* Node 1 is full, and with another copy each other node would be nearly so. */
static int steps_among_nearly_full_nodes(bool one_threshold)
{
    found(4, 1, 1);
    shard(16);
    cluster.goals.one_threshold = one_threshold;
    for (uint32_t i = 1; i <= 16; i++)
        fill(&groups[i], 10 * MIB);
    for (uint32_t i = 0; i < 4; i++)
        nodes[i].capacity_bytes = (i == 0 ? 145 : 165) * MIB;
    return settle();
}

static void both_thresholds_are_needed(void **state)
{
    (void)state;
    assert_int_equal(steps_under_wavering_load(false), 0);
    assert_true(steps_under_wavering_load(true) > 0);
    assert_int_equal(steps_among_nearly_full_nodes(false), 0);
    assert_true(steps_among_nearly_full_nodes(true) > 0);
}

static void a_hundred_nodes_take_a_thousand_shards(void **state)
{
    (void)state;
    found(9, 3, 1);
    shard(1000);
    add_nodes(90, 3, 1);
    assert_in_range(settle(), 2500, 4500); /* nine tenths of 3,000 copies must move, and some leaders */
    assert_safe();
    for (uint32_t id = 1; id <= 99; id++) {
        assert_in_range(copies_on(id), 27, 33);
        assert_in_range(led_by(id), 9, 11);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_new_cluster_gets_equal_shards_evenly_spread),
        cmocka_unit_test(dividing_again_gives_exactly_that_many),
        cmocka_unit_test(copies_of_a_node_are_replaced_only_once_it_is_dead),
        cmocka_unit_test(a_dead_machine_does_not_put_two_copies_on_another),
        cmocka_unit_test(default_keeps_its_voters_while_one_is_away),
        cmocka_unit_test(votes_return_after_a_drain),
        cmocka_unit_test(votes_return_only_as_the_zones_allow),
        cmocka_unit_test(the_machine_of_a_replica_does_not_count),
        cmocka_unit_test(a_drain_and_a_move_go_on_while_paused),
        cmocka_unit_test(a_finished_move_is_not_undone_before_its_pin),
        cmocka_unit_test(a_move_to_a_node_that_is_down_is_given_up),
        cmocka_unit_test(a_shard_splits_if_it_has_more_than_its_share_of_the_load),
        cmocka_unit_test(a_busy_shard_splits_only_if_an_idler_node_can_lead_a_part),
        cmocka_unit_test(a_mistyped_capacity_splits_nothing),
        cmocka_unit_test(the_other_half_of_a_split_does_not_count),
        cmocka_unit_test(any_cluster_comes_to_rest),
        cmocka_unit_test(a_full_node_gives_copies_away),
        cmocka_unit_test(a_full_disk_gets_nothing_and_gives_away_what_it_can),
        cmocka_unit_test(a_copy_must_fit_both_memory_and_disk),
        cmocka_unit_test(dead_members_of_tended_groups_are_replaced),
        cmocka_unit_test(one_busy_key_splits_nothing),
        cmocka_unit_test(the_rate_of_moves_is_limited),
        cmocka_unit_test(leaders_of_fixed_groups_spread),
        cmocka_unit_test(random_clusters_become_safe_and_stay_put),
        cmocka_unit_test(both_thresholds_are_needed),
        cmocka_unit_test(a_hundred_nodes_take_a_thousand_shards),
    };
    heap = heap_create_system(64 << 20);
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    heap_destroy_system(heap);
    return failed;
}
