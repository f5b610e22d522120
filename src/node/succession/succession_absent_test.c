/* Successions with a member that has never said anything in its group. */
#include "node/succession/succession_groups_testing.h"

/* The last node of a cluster that masks one fault is refilled, and then misses the creation of a group. Returns it. */
static uint32_t refill_and_miss_creation(void)
{
    uint32_t last = strcmp(protocol_name, "pbft") == 0 ? 4 : 3;
    found_cluster(last);
    restart_without(last, "");
    pass(5000);
    assert_true(node_at(last)->identity.since > 0);
    machine_stop(bench_machine(bench, last));
    create_masking(last, 1);
    return last;
}

/* Among the first so many nodes, which stay the members. */
static void hand_over(uint32_t members)
{
    struct member_plan next = {.group = group, .k = PLAN_K_KEPT, .members = {1, 2, 3, 4}, .member_count = members};
    next.first = node_member_of(node_at(1), group)->orderer == 1 ? 2 : 1;
    ask(1, 2, &next);
    pass(10000);
    assert_int_equal(node_spec(node_at(2), group)->instance, 1);
    count_at(2);
}

static enum start_kind begins_as(uint32_t id)
{
    const struct member *member = node_member_of(node_at(id), group);
    assert_int_equal(member->spec->instance, 1);
    assert_false(member_learns(member));
    return member->start.kind;
}

static void who_was_away_until_the_first_stop_has_forgotten_nothing(void **state)
{
    (void)state;
    uint32_t last = refill_and_miss_creation();
    hand_over(last);
    restart_without(1, "");
    start(last, false);
    pass(20000);
    count_at(2);
    assert_int_equal(begins_as(last), START_FIRST);
    assert_int_equal(begins_as(1), START_AMNESIAC);
}

static void unless_it_loses_its_disk_again(void **state)
{
    (void)state;
    uint32_t last = refill_and_miss_creation();
    hand_over(last);
    start(last, false);
    pass(5000);
    count_at(last);
    restart_without(last, "");
    pass(5000);
    assert_int_equal(begins_as(last), START_AMNESIAC);
}

static void members_that_know_different_starts_stop_all_the_same(void **state)
{
    (void)state;
    uint32_t last = refill_and_miss_creation();
    for (uint32_t id = 1; id < last; id++) {
        struct identity_life *life = &node_at(id)->identity.lives[node_at(id)->identity.life_count - 1];
        assert_int_equal(life->node, last);
        life->latest += id;
    }
    hand_over(last);
    assert_int_equal(node_known_roster(node_at(2), group)->seats[last - 1].start, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(who_was_away_until_the_first_stop_has_forgotten_nothing, tear_down),
        cmocka_unit_test_teardown(unless_it_loses_its_disk_again, tear_down),
    };
    const struct CMUnitTest disagreeing[] = {
        cmocka_unit_test_teardown(members_that_know_different_starts_stop_all_the_same, tear_down),
    };
    int failed = 0;
    for (const char *const *name = (const char *[]){"raft", "paxos", "pbft", NULL}; *name != NULL; name++)
        failed += cmocka_run_group_tests_name(protocol_name = *name, tests, NULL, NULL);
    return failed + cmocka_run_group_tests_name(protocol_name = "pbft", disagreeing, NULL, NULL);
}
