/* Replacing a dead member of a group of the directory. */
#include "node/succession/succession_groups_testing.h"
#include "node/succession/succession_rules.h"

/* Hands a plan to node 1, and waits until it is fulfilled. False: it is refused. */
static bool change(uint32_t of, const char *members)
{
    struct member_plan next = {.group = of, .k = PLAN_K_KEPT};
    while (*members != '\0')
        next.members[next.member_count++] = (uint32_t)(*members++ - '0');
    if (!node_plan(node_at(1), &next, COOKIE_OF_PLANS, why))
        return false;
    uint32_t instance = node_spec(node_at(1), of)->instance;
    for (int i = 0; i < 200 && node_spec(node_at(1), of)->instance == instance; i++)
        pass(100);
    assert_int_equal(node_spec(node_at(1), of)->member_count, next.member_count);
    pass(1000);
    return true;
}

/* Node 3 is dead. An operator takes the first step towards replacing it by node 4, which then dies too. */
static bool survives_the_death_of_the_new_member(const char *rule_off)
{
    static const char *rules_off[2];
    rules_off[0] = rule_off;
    for (struct machine *machine = bench->machines; machine < bench->machines + NODES; machine++)
        machine->spec.rules_off = rules_off;
    restart_all();
    create(CLUSTER);
    machine_stop(bench_machine(bench, 3));
    pass(5000);
    join(4);
    assert_true(change(group, "124") || change(DEFAULT, "1234"));
    machine_stop(bench_machine(bench, 4));
    pass(5000);
    count_at(1);
    submit(1, DEFAULT, OP_INCR, (struct span[]){span_string("n")}, 1);
    return strcmp(answer_at(1), ":1\r\n") == 0;
}

static void a_seat_without_a_vote_is_enough_to_join_a_group(void **state)
{
    (void)state;
    assert_true(survives_the_death_of_the_new_member(0));
    assert_false(node_dismiss(node_at(1), 4, COOKIE_OF_PLANS, why));
    assert_non_null(strstr(why, "member of group a"));
}

static void otherwise_two_healthy_members_stop(void **state)
{
    (void)state;
    assert_false(survives_the_death_of_the_new_member(SAFEGUARD_LEARNER_JOINS_GROUPS));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_seat_without_a_vote_is_enough_to_join_a_group, set_up_cluster, tear_down),
        cmocka_unit_test_setup_teardown(otherwise_two_healthy_members_stop, set_up_cluster, tear_down),
    };
    int failed = 0;
    for (const char *const *name = (const char *[]){"raft", "paxos", NULL}; *name != NULL; name++)
        failed += cmocka_run_group_tests_name(protocol_name = *name, tests, NULL, NULL);
    return failed;
}
