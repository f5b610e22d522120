/* A node that cannot hold all its groups suspends members, at three whole nodes. */
#include "front/resp/groups/groups_nodes_test.h"
#include "node/node_members.h"

enum { A = 1 }; /* the number of the group `a` */
static const uint64_t MIB = 1 << 20;

static void found_with_memory(uint64_t bytes)
{
    prepare(bytes);
    for (uint32_t id = 1; id <= NODES; id++) {
        bench_machine(bench, id)->options.seed = id; /* or two members would always stand for election together */
        bench_machine(bench, id)->spec.tuning.service_heap_bytes = 16 * MIB;
    }
    start_and_join(true);
}

static void ask_slowly(uint32_t id, const char *commands, const char *pattern)
{
    struct connection *client = connect_to(id);
    send_to(client, commands);
    pass(2000);
    hears(client, pattern);
}

static void start_with_memory(uint32_t id, uint64_t bytes)
{
    bench_machine(bench, id)->options.memory_bytes = bytes;
    start(id, false);
    for (uint32_t other = 1; other <= NODES; other++)
        if (other != id && fronts[other] != NULL)
            bench_connect(bench, id, other);
    pass(3000);
}

static void restart_third(uint64_t bytes)
{
    stop(3);
    start_with_memory(3, bytes);
}

static void expect_suspended(uint32_t group)
{
    assert_null(node_failure(node_at(3)));
    assert_true(node_has_suspended(node_at(3), group) && !node_hosts(node_at(3), group));
    assert_null(node_suspended_at(node_at(3), 1));
}

/* The member has forgotten nothing, so its node has not begun a new life. */
static void restart_third_whole(uint64_t bytes)
{
    uint64_t since = node_at(3)->identity.since;
    restart_third(bytes);
    assert_null(node_suspended_at(node_at(3), 0));
    assert_null(node_finding(node_at(3), 0));
    assert_int_equal(node_at(3)->identity.since, since);
}

/* Node 3 alone has the group `a`, so the others grant `default` all that it wants while that node is down. */
static void fill_default_while_third_is_down(const char *commands, const char *answers)
{
    found_with_memory(4 * MIB);
    ask_slowly(3, "GROUP.CREATE a PROTOCOL raft K 0 MEMBERS 3 PREFIX a:", "+OK");
    ask_slowly(3, "SETRANGE a:k 2000000 x", ":2000001");
    stop(3);
    pass(2000);
    ask_slowly(1, "SETRANGE k 2000000 x", ":2000001");
    ask_slowly(1, commands, answers);
    start_with_memory(3, 4 * MIB);
}

static void a_node_goes_on_after_writes_that_were_ordered_before_its_cap(void **state)
{
    (void)state;
    fill_default_while_third_is_down("SET small 1", "+OK");
    for (int starts = 0; starts < 2; starts++) {
        expect_suspended(A);
        assert_non_null(strstr(node_finding(node_at(3), 0), "group a is suspended"));
        struct connection *client = connect_to(3);
        ask(client, "STRLEN k;SET small 2", ":2000001 +OK");
        ask(client, "STRLEN a:k", "-CLUSTERDOWN this node has too little memory for group 'a'*");
        ask(client, "FLUSHALL", "-CROSSGROUP *");
        ask(client, "LOCKSTEP STATUS", "*,\"suspended_groups\":?{\"name\":\"a\",\"bytes\":2*,\"group\":1}?,*");
        restart_third(4 * MIB);
    }
    restart_third_whole(8 * MIB);
    ask_slowly(3, "STRLEN a:k;STRLEN k", ":2000001 :2000001");
}

static void a_member_returns_when_data_is_deleted_and_stays_after_a_restart(void **state)
{
    (void)state;
    fill_default_while_third_is_down("SET small 1", "+OK");
    expect_suspended(A);
    uint64_t incarnation = node_incarnation(node_at(3));
    ask_slowly(3, "DEL k", ":1");
    ask_slowly(3, "STRLEN a:k;INCR a:n", ":2000001 :1");
    assert_int_equal(node_incarnation(node_at(3)), incarnation);
    assert_true(node_at(3)->members[0]->checkpoint_index > 0);
    restart_third_whole(4 * MIB);
    ask_slowly(3, "STRLEN a:k", ":2000001");
}

/* The group `a` has a roster, and no checkpoint at node 3. */
static void fill_two_groups(void)
{
    found_with_memory(12 * MIB);
    ask_slowly(1, "GROUP.CREATE a PROTOCOL raft K 0 MEMBERS 1,3 PREFIX a:", "+OK");
    ask_slowly(1, "MEMBER.PLAN a 1,2,3 K 1", "+*");
    ask_slowly(1, "SETRANGE k 1400000 x;SETRANGE a:k 2700000 x", ":1400001 :2700001");
    assert_int_equal(node_member_of(node_at(3), A)->checkpoint_index, 0);
}

static void a_suspended_member_keeps_what_it_has_acknowledged(void **state)
{
    (void)state;
    fill_two_groups();
    stop(2);
    pass(2000);
    ask_slowly(1, "SET a:last v", "+OK");
    stop(3);
    start_with_memory(3, 4 * MIB);
    expect_suspended(A);
    ask_slowly(1, "GROUP.CREATE b PROTOCOL raft K 0 MEMBERS 1 PREFIX b:", "+OK"); /* node 3 writes its file groups */
    stop(1);
    restart_third_whole(12 * MIB);
    start_with_memory(2, 12 * MIB);
    ask_slowly(2, "GET a:last;STRLEN a:k", "$1 v :2700001");
    start_with_memory(1, 12 * MIB);
}

/* The limit changes while node 3 runs. */
static void limit_third(uint64_t bytes)
{
    bench_machine(bench, 3)->options.memory_bytes = bytes;
    ask_slowly(1, "SET small 1", "+OK");
}

static void a_member_that_returns_goes_on_with_its_votes_and_its_nodes_session(void **state)
{
    (void)state;
    fill_two_groups();
    struct connection *listener = connect_to(3);
    ask_slowly(1, "CONFIG SET notify-keyspace-events EA", "+OK");
    ask(listener, "SUBSCRIBE __keyevent@0__:incrby", "* :1");
    for (int round = 1; round <= 2; round++) {
        char answer[32];
        snprintf(answer, sizeof answer, ":%d $1 %d", round, round);
        ask_slowly(3, "INCR a:n;GET a:n", answer);
        hears(listener, "*incrby $3 a:n");
        limit_third(4 * MIB);
        expect_suspended(A);
        ask_slowly(1, "APPEND a:log x", ":*");
        limit_third(12 * MIB);
        assert_null(node_suspended_at(node_at(3), 0));
        assert_int_equal(connection_output(listener).size, 0);
    }
    stop(1);
    pass(3000);
    ask_slowly(3, "APPEND a:log y;GET a:n", ":3 $1 2");
    start_with_memory(1, 12 * MIB);
}

static void save_both_groups_at_third(void)
{
    fill_two_groups();
    node_checkpoint_ask(node_at(3), 0);
    node_checkpoint_ask(node_at(3), A);
    ask_slowly(3, "SET a:last v", "+OK");
    assert_true(node_member_of(node_at(3), A)->checkpoint_index > 0);
}

static void a_start_does_not_load_checkpoints_that_do_not_fit(void **state)
{
    (void)state;
    save_both_groups_at_third();
    for (int starts = 0; starts < 2; starts++) {
        stop(3);
        bench_machine(bench, 3)->options.memory_bytes = 3 * MIB;
        start(3, false);
        expect_suspended(A);
        assert_int_equal(node_suspended_at(node_at(3), 0)->executed, 0);
    }
    restart_third(3 * MIB);
    ask_slowly(3, "STRLEN k", ":1400001");
    limit_third(12 * MIB);
    ask_slowly(3, "GET a:last;STRLEN a:k", "$1 v :2700001");
    restart_third_whole(12 * MIB);
}

static void a_member_whose_checkpoint_has_gone_meanwhile_does_not_return_in_silence(void **state)
{
    (void)state;
    save_both_groups_at_third();
    restart_third(3 * MIB);
    expect_suspended(A);
    uint64_t since = node_at(3)->identity.since;
    assert_int_equal(checkpoint_remove_all(node_at(3)->disk, A), OK);
    limit_third(12 * MIB);
    assert_true(node_begins_anew(node_at(3)));
    restart_third(12 * MIB);
    assert_true(node_at(3)->identity.since > since);
    ask_slowly(3, "GET a:last", "$1 v");
}

static void the_log_is_cut_beside_a_suspended_member(void **state)
{
    (void)state;
    fill_two_groups();
    bench_machine(bench, 3)->options.log_bytes = 4 * MIB;
    restart_third(4 * MIB);
    expect_suspended(A);
    const struct wal_counters *log = node_wal_counters(node_at(3));
    uint64_t before = log->segments, segment = node_at(3)->options->wal_segment_bytes, written = log->bytes;
    char command[4096] = "SET filler ";
    memset(command + strlen(command), 'x', 4000);
    struct connection *client = connect_to(3);
    while (log->bytes < written + 16 * segment)
        ask(client, command, "+OK");
    assert_in_range(log->segments, 1, before + 5);
    restart_third_whole(12 * MIB);
    ask_slowly(3, "STRLEN a:k", ":2700001");
}

static void a_suspended_member_can_leave_its_group_and_join_it_again(void **state)
{
    (void)state;
    fill_two_groups();
    restart_third(4 * MIB);
    expect_suspended(A);
    ask_slowly(1, "MEMBER.PLAN a 1,2 K 0", "+*");
    pass(5000);
    ask_slowly(1, "SET a:more v", "+OK");
    assert_true(roster_place(node_known_roster(node_at(1), A), 3) < 0);
    assert_null(node_suspended_at(node_at(3), 0));
    assert_null(node_kept_group(node_at(3), A));
    ask_slowly(1, "DEL a:k", ":1");
    node_checkpoint_ask(node_at(1), A);
    node_checkpoint_ask(node_at(2), A);
    ask_slowly(1, "MEMBER.PLAN a 1,2,3 K 1", "+*");
    pass(3000);
    ask_slowly(3, "APPEND a:more w", ":2");
    restart_third_whole(4 * MIB);
    ask_slowly(3, "GET a:more", "$2 vw");
}

static void the_files_of_a_suspended_member_go_with_its_group(void **state)
{
    (void)state;
    fill_two_groups();
    restart_third(4 * MIB);
    expect_suspended(A);
    ask_slowly(3, "GROUP.DROP a", "+OK");
    assert_null(node_suspended_at(node_at(3), 0));
    assert_null(node_kept_group(node_at(3), A));
    assert_int_equal(wal_bytes_from(node_at(3)->wal, A, 0), 0);
}

/* Node 3 gets its lower limit while it runs, so that it is suspended as a leader with a request of its own. */
static void a_node_forwards_the_commands_of_a_suspended_shard(void **state)
{
    (void)state;
    found_with_memory(12 * MIB);
    make_shard();
    ask_slowly(1, "SHARD.PAUSE;SETRANGE a 1400000 x;SETRANGE b 2700000 x", "+OK :1400001 :2700001");
    uint32_t shard = route_group_of_key(node_directory(node_at(3)), span_string("b"));
    char command[128];
    snprintf(command, sizeof command, "MEMBER.PLAN %s 1,2,3 LEADER 3",
             directory_find_number(node_directory(node_at(3)), shard)->name);
    ask_slowly(1, command, "+*");
    assert_int_equal(node_member_of(node_at(3), shard)->orderer, 3);
    struct connection *client = connect_to(3);
    send_to(client, "INCR {b}n");
    bench_machine(bench, 3)->options.memory_bytes = 4 * MIB;
    hop(0);
    pass(3000);
    hears(client, ":1");
    expect_suspended(shard);
    ask_slowly(3, "INCR {b}n;STRLEN b;STRLEN a;DBSIZE", ":2 :2700001 :1400001 :3");
    struct shard_standard standard = node_shard_standard(node_at(1));
    assert_true(node_shard_is_degraded(node_at(1), &standard, shard));
    bench_machine(bench, 3)->options.memory_bytes = 12 * MIB;
    int count = 2;
    while (count < 100) { /* across its return */
        snprintf(command, sizeof command, ":%d", ++count);
        send_to(client, "INCR {b}n");
        pass(50);
        hears(client, command);
    }
    assert_true(node_hosts(node_at(3), shard));
    restart_third_whole(12 * MIB);
    ask_slowly(3, "INCR {b}n", ":101");
}

/* The others do not wait for heartbeats then, and they still hear its node. */
static void a_group_whose_leader_is_suspended_at_rest_elects_another(void **state)
{
    (void)state;
    fill_two_groups();
    ask_slowly(1, "MEMBER.PLAN a 1,2,3 LEADER 3", "+*");
    pass(3000);
    assert_int_equal(node_member_of(node_at(1), A)->orderer, 3);
    assert_int_equal(node_member_of(node_at(1), A)->rest.state, REST_RESTS);
    bench_machine(bench, 3)->options.memory_bytes = 4 * MIB;
    ask_slowly(1, "SET small 1", "+OK");
    expect_suspended(A);
    ask_slowly(1, "APPEND a:k y", ":2700002");
}

static void a_node_that_cannot_hold_default_stops(void **state)
{
    (void)state;
    fill_two_groups();
    restart_third(MIB);
    assert_non_null(strstr(node_failure(node_at(3)), "this node may use only 1 MiB"));
    restart_third_whole(12 * MIB);
}

/* Only a member that starts can store its loss. */
static void a_member_that_does_not_fit_is_still_told_of_a_damaged_log(void **state)
{
    (void)state;
    save_both_groups_at_third();
    ask_slowly(3, "SET a:later w;SET a:latest w;SET small 1", "+OK +OK +OK");
    uint64_t since = node_at(3)->identity.since;
    stop(3);
    struct disk_testing_file *files = bench_machine(bench, 3)->disk.files;
    for (struct disk_testing_file *file = files; file < files + DISK_TESTING_FILES_MAX; file++)
        for (size_t at = 0; strncmp(file->name, "log-", 4) == 0 && at + 7 <= file->size; at++)
            file->bad[at / DISK_ALIGNMENT] |= memcmp(file->seen + at, "a:later", 7) == 0;
    start_with_memory(3, 3 * MIB);
    assert_null(node_failure(node_at(3)));
    assert_true(node_at(3)->identity.since > since);
    restart_third(12 * MIB);
    stop(1);
    pass(3000);
    ask_slowly(3, "GET a:later;INCR a:n", "$1 w :1");
    start_with_memory(1, 12 * MIB);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_node_goes_on_after_writes_that_were_ordered_before_its_cap, tear_down),
        cmocka_unit_test_teardown(a_member_returns_when_data_is_deleted_and_stays_after_a_restart, tear_down),
        cmocka_unit_test_teardown(a_member_that_returns_goes_on_with_its_votes_and_its_nodes_session, tear_down),
        cmocka_unit_test_teardown(a_start_does_not_load_checkpoints_that_do_not_fit, tear_down),
        cmocka_unit_test_teardown(a_member_whose_checkpoint_has_gone_meanwhile_does_not_return_in_silence, tear_down),
        cmocka_unit_test_teardown(a_suspended_member_keeps_what_it_has_acknowledged, tear_down),
        cmocka_unit_test_teardown(the_log_is_cut_beside_a_suspended_member, tear_down),
        cmocka_unit_test_teardown(a_suspended_member_can_leave_its_group_and_join_it_again, tear_down),
        cmocka_unit_test_teardown(the_files_of_a_suspended_member_go_with_its_group, tear_down),
        cmocka_unit_test_teardown(a_node_forwards_the_commands_of_a_suspended_shard, tear_down),
        cmocka_unit_test_teardown(a_group_whose_leader_is_suspended_at_rest_elects_another, tear_down),
        cmocka_unit_test_teardown(a_node_that_cannot_hold_default_stops, tear_down),
        cmocka_unit_test_teardown(a_member_that_does_not_fit_is_still_told_of_a_damaged_log, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
