/* Routes whose ends are in a group with a prefix, at three whole nodes. */
#include "front/resp/groups/groups_nodes_test.h"
#include "contract/level.h"
#include "front/resp/routes/route_runner.h"
#include "front/resp/routes/routes_state.h"

static void the_leader_of_default_runs_a_route_whose_groups_it_does_not_host(void **state)
{
    (void)state;
    found();
    struct connection *client = connect_to(1);
    send_to(client, "GROUP.CREATE a PROTOCOL raft K 0 MEMBERS 2 PREFIX a:;"
                    "GROUP.CREATE b PROTOCOL raft K 0 MEMBERS 3 PREFIX b:;"
                    "ROUTE.SET r FROM QUEUE a:q TO STREAM b:s;QUEUE.PUT a:q one");
    pass(4000);
    hears(client, "+OK +OK +OK :1");
    ask(client, "XLEN b:s", ":1");
}

/* At this level only its members can use a group. At all levels, so it is with a group for study. */
static void found_without_forwarding(void)
{
    found();
    let_peers_speak(LEVEL_ONE_KEYSPACE - 1);
    for (uint32_t id = 1; id <= NODES; id++) {
        node_member_of(node_at(id), 0)->sessions.level = LEVEL_ONE_KEYSPACE - 1;
        node_at(id)->identity.level = node_at(id)->identity.birth_level = LEVEL_ONE_KEYSPACE - 1;
    }
}

static void a_route_runs_although_the_leader_of_default_is_no_member_of_its_group(void **state)
{
    char create[80];
    (void)state;
    found_without_forwarding();
    uint32_t leader = node_group_leader(node_at(1), 0), member = leader % NODES + 1;
    struct connection *client = connect_to(member);
    snprintf(create, sizeof create, "GROUP.CREATE a PROTOCOL raft K 0 MEMBERS %u PREFIX a:", member);
    ask(client, create, "+OK");
    pass(2000);
    ask(client, "ROUTE.SET out FROM QUEUE a:q TO STREAM s;ROUTE.SET in FROM CHANNEL c TO QUEUE a:q", "+OK +OK");
    ask(client, "ROUTE.SET plain FROM QUEUE q TO STREAM s;QUEUE.PUT q one", "+OK :*");
    ask(client, "PUBLISH c two", ":*");
    pass(2000);
    ask(client, "XLEN s", ":2");
    assert_int_equal(node_group_leader(node_at(1), 0), leader);
    for (uint32_t id = 1; id <= NODES; id++) /* the ranks follow the names */
        assert_int_equal(routes_of(fronts[id])->own, id == member ? 3 : id == leader ? 4 : 0);
}

static bool status_has(uint32_t id, const char *text)
{
    struct buffer status = {.heap = heap};
    routes_print_status(fronts[id], &status);
    bool has = buffer_append(&status, "", 1) && strstr((const char *)status.data, text) != NULL;
    buffer_free(&status);
    return has;
}

static void create_led_group(const char *name, uint32_t leader, uint32_t other)
{
    char line[96];
    struct connection *client = connect_to(leader);
    snprintf(line, sizeof line, "GROUP.CREATE %s PROTOCOL raft K 0 MEMBERS %u PREFIX %s:", name, leader, name);
    ask(client, line, "+OK");
    pass(2000);
    snprintf(line, sizeof line, "MEMBER.PLAN %s %u,%u K 0 LEADER %u", name, leader, other, leader);
    ask(client, line, "*");
    pass(3000);
    uint32_t group = directory_find(node_directory(node_at(other)), span_string(name))->number;
    assert_true(node_hosts(node_at(other), group));
    assert_int_equal(node_group_leader(node_at(other), group), leader);
}

static void a_route_runs_although_no_leader_is_a_member_of_all_its_groups(void **state)
{
    (void)state;
    found_without_forwarding();
    uint32_t leader = node_group_leader(node_at(1), 0), common = leader % NODES + 1, other = common % NODES + 1;
    create_led_group("a", leader, common);
    create_led_group("b", other, common);
    struct connection *client = connect_to(common);
    ask(client, "ROUTE.SET r FROM QUEUE a:q TO STREAM b:s;QUEUE.PUT a:q one", "+OK :1");
    pass(1000);
    ask(client, "XLEN b:s", ":1");
    for (uint32_t id = 1; id <= NODES; id++)
        assert_int_equal(routes_of(fronts[id])->own, id == common);
    assert_true(status_has(leader, "[]"));
}

static void a_route_that_no_node_can_run_is_reported(void **state)
{
    (void)state;
    found_without_forwarding();
    struct connection *client = connect_to(1);
    send_to(client, "GROUP.CREATE a PROTOCOL raft K 0 MEMBERS 1 PREFIX a:;"
                    "GROUP.CREATE b PROTOCOL raft K 0 MEMBERS 2 PREFIX b:;ROUTE.SET r FROM QUEUE a:q TO STREAM b:s");
    pass(4000);
    hears(client, "+OK +OK +OK");
    assert_true(status_has(node_group_leader(node_at(1), 0), "no node is a member of all its groups"));
}

/* The route is made to rest between its steps, so that the disk is full for its transaction alone. */
static void a_full_disk_makes_no_dead_letter_of_a_routes_message(void **state)
{
    (void)state;
    found_without_forwarding();
    struct connection *client = connect_to(2);
    struct disk_testing *disk = &bench_machine(bench, 2)->disk;
    ask(client, "GROUP.CREATE a PROTOCOL raft K 0 MEMBERS 2 PREFIX a:", "+OK");
    pass(2000);
    ask(client, "ROUTE.SET r FROM QUEUE a:q TO STREAM a:s", "+OK");
    struct route_runner *runner = routes_of(fronts[2])->runners;
    assert_non_null(runner);
    runner->rests_until_ns = INT64_MAX;
    ask(client, "QUEUE.PUT a:q one", ":1");
    disk->capacity = 0;
    for (int writes = 0; node_counters(node_at(2))->refused_full == 0; writes++) {
        assert_true(writes < 2000);
        send_to(client, "INCR a:n");
        pass(10);
    }
    pass(100);
    hears(client, "*-MISCONF*");
    runner->rests_until_ns = 0;
    (void)front_turn(fronts[2], bench->now_ns, bench->now_ns);
    assert_int_equal(runner->stage, STAGE_COMMITS);
    runner->rests_until_ns = INT64_MAX;
    disk->capacity = SIZE_MAX;
    uint64_t refused = node_counters(node_at(2))->refused_full;
    pass(2000);
    assert_true(node_counters(node_at(2))->refused_full > refused);
    runner->rests_until_ns = 0;
    pass(1000);
    ask(client, "QUEUE.INFO a:q;XLEN a:s", "* ready :0 * delayed :0 * leased :0 * dead :0 * :1");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(the_leader_of_default_runs_a_route_whose_groups_it_does_not_host, tear_down),
        cmocka_unit_test_teardown(a_route_runs_although_the_leader_of_default_is_no_member_of_its_group, tear_down),
        cmocka_unit_test_teardown(a_route_runs_although_no_leader_is_a_member_of_all_its_groups, tear_down),
        cmocka_unit_test_teardown(a_route_that_no_node_can_run_is_reported, tear_down),
        cmocka_unit_test_teardown(a_full_disk_makes_no_dead_letter_of_a_routes_message, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
