/* A group of the directory moves between the nodes of a cluster of three, while they restart and lose their files. */
#include "node/succession/succession_groups_testing.h"

static bool loses_rosters(struct bench *unused, const struct header *header)
{
    (void)unused;
    return header->kind == HEADER_NODE && header->type == SAY_ROSTER;
}

/* The directory names it as the only member, and nobody has told it better yet. */
static void founder_returns_without(const char *files, const char *members)
{
    create(1);
    move(1, members);
    bench->lose = loses_rosters;
    restart_without(1, files);
    pass(3000);
    if (node_hosts(node_at(1), group)) {
        submit(1, group, OP_INCRBY, (struct span[]){span_string("a:n"), span_string("0")}, 2);
        const char *answer = answer_at(1);
        if (answer[0] == ':')
            assert_int_equal(strtoul(answer + 1, NULL, 10), total);
    }
    bench->lose = NULL;
    comes_to(members);
}

static void a_founder_with_an_empty_disk_does_not_found_its_group_again(void **state)
{
    (void)state;
    founder_returns_without("", "123");
}

static void nor_one_that_has_left_and_lost_its_note(void **state)
{
    (void)state;
    founder_returns_without("groups", "2");
    move(2, "1");
    restart_all();
    comes_to("1");
}

static void a_node_leaves_and_joins_again(void **state)
{
    (void)state;
    create(2);
    move(1, "3");
    move(3, "12");
    move(1, "23");
    restart_all();
    move(2, "1");
    restart_all();
    comes_to("1");
}

static void a_group_is_dropped_while_it_moves(void **state)
{
    (void)state;
    create(2);
    plan(1, "3");
    drop();
    comes_to("");
    restart_all();
    for (uint32_t id = 1; id <= CLUSTER; id++)
        assert_null(node_known_roster(node_at(id), group));
    create(1);
    move(1, "3");
}

/* Scrubbing writes the file groups at any moment, and so does a node that has put off noting other nodes' shards. */
static void a_node_joins_although_its_seat_is_noted_for_another_reason(void **state)
{
    (void)state;
    create(2);
    plan(1, "123");
    assert_false(node_known_is_noted(node_at(3)));
    assert_int_equal(node_groups_note(node_at(3), node_at(3)->first_from), 0);
    comes_to("123");
}

/* With such a heartbeat it drops its member after its log has come to rest. So its inventory still lists the checkpoint
 * that it had when it left. */
static void a_node_that_joins_again_and_stops_at_once_has_lost_nothing(void **state)
{
    (void)state;
    bench_machine(bench, 3)->spec.tuning.heartbeat_ns = 100 * NS_PER_MS;
    create(3);
    node_checkpoint_ask(node_at(3), group);
    pass(500);
    move(1, "12");
    plan(1, "123");
    assert_int_equal(node_groups_note(node_at(3), node_at(3)->first_from), 0);
    machine_stop(bench_machine(bench, 3));
    start(3, false);
    assert_null(node_finding(node_at(3), 0));
    assert_int_equal(node_at(3)->identity.since, 0);
    comes_to("123");
}

/* The loss takes the creation of the group too, which the node has noted. */
static void all_groups_of_the_last_node_go_on_after_its_log_is_lost(void **state)
{
    (void)state;
    found_cluster(2);
    struct machine *last = bench_machine(bench, 1);
    create(2);
    node_checkpoint_ask(node_at(1), group);
    pass(500);
    plan(1, "1");
    pass(1000);
    assert_true(node_plan(node_at(1), &(struct member_plan){.group = DEFAULT, MEMBERS(1)}, ++cookie, why));
    pass(1000);
    machine_stop(bench_machine(bench, 2));
    for (int i = 0; i < 300 && !node_is_alone(node_at(1)); i++)
        pass(100);
    pass(500);
    machine_stop(last);
    lose_files(1, "log");
    accept_loss(last);
    count_at(1);
    restart_all();
    count_at(1);
    drop();
    create(1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_founder_with_an_empty_disk_does_not_found_its_group_again, set_up_cluster,
                                        tear_down),
        cmocka_unit_test_setup_teardown(nor_one_that_has_left_and_lost_its_note, set_up_cluster, tear_down),
        cmocka_unit_test_setup_teardown(a_node_leaves_and_joins_again, set_up_cluster, tear_down),
        cmocka_unit_test_setup_teardown(a_group_is_dropped_while_it_moves, set_up_cluster, tear_down),
    };
    const struct CMUnitTest without_pbft[] = {
        cmocka_unit_test_setup_teardown(a_node_joins_although_its_seat_is_noted_for_another_reason, set_up_cluster,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_node_that_joins_again_and_stops_at_once_has_lost_nothing, set_up_cluster,
                                        tear_down),
        cmocka_unit_test_teardown(all_groups_of_the_last_node_go_on_after_its_log_is_lost, tear_down),
    };
    int failed = 0;
    for (const char *const *name = (const char *[]){"raft", "paxos", "pbft", NULL}; *name != NULL; name++)
        failed += cmocka_run_group_tests_name(protocol_name = *name, tests, NULL, NULL);
    for (const char *const *name = (const char *[]){"raft", "paxos", NULL}; *name != NULL; name++)
        failed += cmocka_run_group_tests_name(protocol_name = *name, without_pbft, NULL, NULL);
    return failed;
}
