/* Users at the fronts of three whole nodes, in simulated time. */
#include "front/resp/core/front_nodes_test.h"

static struct connection *admin, *app; /* at nodes 1 and 2 */

static int set_up(void **state)
{
    (void)state;
    start_all();
    admin = connect_to(1);
    app = connect_to(2);
    ask(admin, "ACL SETUSER app on >p ~a* %R~r* &news +@all", "+OK");
    ask(app, "AUTH app p", "+OK");
    return 0;
}

static void a_node_that_missed_the_change_lets_no_write_in(void **state)
{
    (void)state;
    stop(3);
    pass(2000);
    ask(admin, "ACL SETUSER default >secret", "+OK");
    start(3, false);
    front_users_recall(fronts[3], (struct span){0});
    struct connection *stranger = connect_to(3), *knowing = connect_to(3);
    send_to(stranger, "PING;SET a 1;READONLY;GET a");
    pass(2500);
    hears(stranger, "+PONG -CLUSTERDOWN * +OK $-1");
    ask(knowing, "AUTH default secret", "+OK");
    struct connection *monitor = connect_to(3);
    ask(monitor, "MONITOR", "+OK");
    send_to(stranger, "SET a 2");
    join_third();
    assert_true(connection_closing(monitor));
    hears(stranger, "-NOAUTH*");
    ask(knowing, "GET a", "$-1");
}

static void handed_over_logins_wait_for_the_users(void **state)
{
    (void)state;
    stop(3);
    pass(2000);
    ask(admin, "ACL SETUSER gone on >p ~* +@all", "+OK");
    start(3, false);
    struct buffer table = {.heap = fronts[1]->heap};
    assert_true(rights_table(fronts[1], &table));
    front_users_recall(fronts[3], buffer_span(&table));
    buffer_free(&table);
    ask(admin, "ACL DELUSER gone", ":1");
    struct connection *known = connect_to(3), *deleted = connect_to(3);
    struct span hash = connection_password_hash(app);
    assert_true(connection_log_in(known, span_string("app"), hash));
    assert_true(connection_log_in(deleted, span_string("gone"), hash));
    send_to(known, "SET a 1;SET b 1");
    send_to(deleted, "SET b 1");
    join_third();
    hears(known, "+OK -NOPERM*");
    assert_true(connection_closing(deleted));
    ask(admin, "GET b", "$-1");
    assert_false(connection_log_in(connect_to(3), span_string("gone"), hash));
}

static void the_password_is_the_clusters(void **state)
{
    (void)state;
    struct connection *early = connect_to(2);
    ask(early, "GET a", "$-1");
    ask(admin, "CONFIG SET requirepass one;GET a", "+OK $-1");
    ask(early, "GET a", "-NOAUTH*");
    ask(app, "CONFIG GET requirepass", "* #7692c3ad*");
    ask(early, "AUTH one;CONFIG GET requirepass", "+OK * one");
    ask(admin, "ACL SETUSER default <one >two", "+OK");
    struct connection *late = connect_to(2);
    ask(late, "AUTH one;AUTH two;CONFIG GET requirepass", "-WRONGPASS* +OK * $0*");
    ask(admin, "CONFIG SET requirepass three;ACL SETUSER default resetpass nopass", "+OK +OK");
    late = connect_to(2);
    ask(late, "GET a;AUTH three", "-NOAUTH* +OK");
}

static void changes_at_two_nodes_both_count(void **state)
{
    (void)state;
    send_to(app, "ACL SETUSER new +get");
    ask(admin, "ACL SETUSER new ~k", "+OK");
    ask(app, "ACL DRYRUN new GET k;ACL SETUSER app -get;GET a", "+OK +OK +OK -NOPERM*");
    ask(admin, "ACL SETUSER new +set allkeys ~more;ACL DRYRUN new SET k 1", "-ERR * no permissions to run*");
    ask(admin, "MULTI;ACL DELUSER app;ACL SETUSER app on +@all;EXEC", "* :1 +OK");
    assert_true(connection_closing(app));
}

static void transactions_are_judged_again_at_exec(void **state)
{
    (void)state;
    ask(app, "MULTI;SET a 1;SET r 1;EXEC", "+OK +QUEUED -NOPERM* -EXECABORT*");
    ask(app, "MULTI;PING;EVAL 'return 1' 0;CONFIG SET lfu-log-factor 9;EXEC", "* +PONG :1 +OK");
    static const char *const cases[][2] = {{"INCR a", "ACL SETUSER app -incr"},
                                           {"CLIENT ID", "ACL SETUSER app -client|id"},
                                           {"ACL SETUSER app +@all", "ACL SETUSER app -acl"},
                                           {"EVAL \"redis.call('decr', 'a')\" 0", "ACL SETUSER app -decr"}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        send_to(app, "MULTI;SET a 1");
        ask(app, cases[i][0], "+OK +QUEUED +QUEUED");
        ask(admin, cases[i][1], "+OK");
        ask(app, "EXEC;GET a", "-EXECABORT*NOPERM* $-1");
    }
}

static void scripts_have_the_rights_of_their_user(void **state)
{
    (void)state;
    ask(admin, "MONITOR", "+OK");
    ask(app, "EVAL 'return #ARGV' 0 last", ":1");
    hears(admin, "*\"last\"");
    ask(app,
        "EVAL 'return {redis.acl_check_cmd(ARGV[1], ARGV[2], 1), redis.acl_check_cmd(ARGV[1], ARGV[3], 1)}' 0 set a r",
        "?2 :1 $-1");
    ask(app, "EVAL 'return redis.call(unpack(ARGV))' 0 set r 1;GET r", "-ERR ACL failure*key* $-1");
    ask(app, "EVAL 'return redis.call(unpack(ARGV))' 0 publish other 1", "-ERR ACL failure*channel*");
    ask(app, "EVAL 'return redis.call(unpack(ARGV))' 0 sort a by b*", "-ERR BY option*");
    ask(app, "SORT a BY nosort STORE a2;SORT a STORE r", ":0 -NOPERM*");
}

static void listeners_hear_only_what_they_may(void **state)
{
    (void)state;
    ask(app, "HELLO 3;CLIENT TRACKING on BCAST", "* +OK");
    ask(admin, "MSET b 1 r 1;SET c 1", "+OK +OK");
    hears(app, ">2 $10 invalidate ?1 $1 r");
    ask(app, "MONITOR;SUBSCRIBE news", "+OK *");
    ask(admin, "ACL SETUSER app resetchannels &n*", "+OK");
    assert_false(connection_closing(app));
    ask(admin, "ACL SETUSER app -monitor", "+OK");
    assert_true(connection_closing(app));

    struct connection *late = connect_to(1);
    ask(late, "AUTH app p", "+OK");
    send_to(admin, "ACL SETUSER app resetchannels");
    ask(late, "SUBSCRIBE news", "");
    assert_true(connection_closing(late));
}

static void rates_are_kept_to_the_request(void **state)
{
    (void)state;
    ask(admin, "ACL SETUSER app maxrate=3", "+OK");
    ask(app, "GET a;INCR a;INCR a;MULTI;INCR a;EXEC", "$-1 :1 :2 +OK -LIMIT*maxrate=3 * -EXECABORT*");
    pass(300);
    ask(app, "INCR a;INCR a", ":3 -LIMIT*");
    ask(admin, "CONFIG SET client-rate-max 2;PING;PING;AUTH app guess", "+OK +PONG +PONG -LIMIT*client-rate-max 2 *");
    struct connection *other = connect_to(1);
    ask(other, "INFO stats", "*limit_refused_rate:1 *");
}

static void the_default_user_has_limits_and_the_embedding_program_none(void **state)
{
    (void)state;
    ask(admin, "ACL SETUSER default maxconnections=1 -set", "+OK");
    struct connection *second = connect_to(1), *own = connect_to(1);
    ask(second, "PING", "-LIMIT*maxconnections=1 *");
    ask(admin, "AUTH app p", "+OK");
    ask(second, "SET a 1", "-NOPERM*");
    connection_embed(own);
    ask(own, "ACL SETUSER default off;SET a 1", "+OK +OK");
}

static void expect_equal_copies(void)
{
    struct buffer tables[4];
    for (uint32_t id = 1; id <= 3; id++) {
        tables[id] = (struct buffer){.heap = fronts[id]->heap};
        assert_true(rights_table(fronts[id], &tables[id]));
        assert_true(span_equal(buffer_span(&tables[id]), buffer_span(&tables[1])));
        assert_int_equal(fronts[id]->rights.users.bytes, tables[id].size - USERS_VERSION_SIZE);
    }
    for (uint32_t id = 1; id <= 3; id++)
        buffer_free(&tables[id]);
}

/* The first two nodes follow the changes, and the third reads the whole table when it starts. */
static void copies_that_follow_the_changes_stay_whole(void **state)
{
    (void)state;
    char command[96];
    stop(3);
    pass(2000);
    for (unsigned i = 0; i < 400; i++) {
        unsigned user = i * i % 47;
        if (i % 5 == 0)
            snprintf(command, sizeof command, "ACL DELUSER u%u;ACL SETUSER u%u on", user, i % 2 == 0 ? user : i);
        else
            snprintf(command, sizeof command, "ACL SETUSER u%u ~k%u;ACL SETUSER app ~b%u", user, i, i % 7);
        ask(admin, command, "*+OK");
    }
    ask(app, "SET b6 1", "+OK");
    start(3, false);
    join_third();
    pass(2000);
    expect_equal_copies();
    ask(admin, "MULTI;ACL DELUSER app;ACL SETUSER app on >p ~a* +@all;EXEC", "*+OK*");
    pass(500);
    assert_true(connection_closing(app));
    expect_equal_copies();
}

int main(void)
{
#define TEST(function) cmocka_unit_test_setup_teardown(function, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_node_that_missed_the_change_lets_no_write_in),
        TEST(handed_over_logins_wait_for_the_users),
        TEST(copies_that_follow_the_changes_stay_whole),
        TEST(the_password_is_the_clusters),
        TEST(changes_at_two_nodes_both_count),
        TEST(transactions_are_judged_again_at_exec),
        TEST(scripts_have_the_rights_of_their_user),
        TEST(listeners_hear_only_what_they_may),
        TEST(rates_are_kept_to_the_request),
        TEST(the_default_user_has_limits_and_the_embedding_program_none),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
