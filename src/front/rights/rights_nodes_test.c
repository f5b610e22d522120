/* Users at the fronts of three whole nodes, in simulated time. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/heap_system.h"
#include "front/front_internal.h"
#include "front/front_text.h"
#include "node/node_testing.h"
#include "protocol/registry.h"

enum { NODES = 3 };

static struct bench *bench;
static struct heap *heap;
static struct front *fronts[NODES + 1]; /* by node */
static struct connection *admin, *app;  /* at nodes 1 and 2 */

static void pass(int64_t ms)
{
    for (; ms >= 0; ms -= 10) {
        for (int quiet = 0; quiet < 2; quiet++) {
            bench_settle(bench);
            for (int id = 1; id <= NODES; id++)
                if (fronts[id] != NULL && front_turn(fronts[id], bench->now_ns, bench->now_ns))
                    quiet = -1;
        }
        if (ms > 0)
            bench_advance(bench, 10 * NS_PER_MS);
    }
}

static struct connection *connect_to(uint32_t id)
{
    return front_accept(fronts[id], "10.0.0.1:5", "10.0.0.2:6379", NULL);
}

/* Commands are separated by semicolons, and sent at once. */
static void send_to(struct connection *connection, const char *commands)
{
    for (const char *at = commands; *at != '\0'; at++)
        front_receive(connection->front, connection, (const uint8_t *)(*at == ';' ? "\n" : at), 1);
    front_receive(connection->front, connection, (const uint8_t *)"\n", 1);
}

/* `pattern` is a glob over the output, in which a space stands for the end of a line. */
static void hears_at(struct connection *connection, const char *pattern, int line)
{
    char text[8192] = "";
    struct span output = connection_output(connection);
    assert_true(output.size < sizeof text);
    for (size_t at = 0, size = 0; at + 2 < output.size; at++)
        if (output.data[at] != '\r')
            text[size++] = (char)(output.data[at] == '\n' ? ' ' : output.data[at]);
    connection_output_sent(connection, output.size);
    if (!front_glob(span_string(pattern), span_string(text)))
        fail_msg("line %d: heard '%s'", line, text);
}

#define hears(connection, pattern) hears_at(connection, pattern, __LINE__)
#define ask(connection, commands, pattern) (send_to(connection, commands), pass(100), hears(connection, pattern))

static void start(uint32_t id, bool init)
{
    struct machine *machine = bench_machine(bench, id);
    machine->spec.group = 0;
    machine->spec.tuning.service_heap_bytes = 16 << 20;
    assert_int_equal(machine_start(machine, init), 0);
    struct front_options options;
    front_options_default(&options);
    options.users_patience_ns = 2 * NS_PER_S;
    options.now_ns = bench->now_ns;
    fronts[id] = front_create(heap, machine->node, &options);
}

static void stop(uint32_t id)
{
    front_destroy(fronts[id]);
    fronts[id] = NULL;
    machine_stop(bench_machine(bench, id));
}

static void join_third(void)
{
    bench_connect(bench, 1, 3);
    bench_connect(bench, 2, 3);
    pass(2000);
}

static int set_up(void **state)
{
    (void)state;
    bench = bench_create(NODES, protocol_find("raft"), &kv_service);
    heap = heap_create_system(16 << 20);
    for (uint32_t id = 1; id <= NODES; id++)
        start(id, true);
    bench_connect(bench, 1, 2);
    join_third();
    admin = connect_to(1);
    app = connect_to(2);
    ask(admin, "ACL SETUSER app on >p ~a* %R~r* &news +@all", "+OK");
    ask(app, "AUTH app p", "+OK");
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    pass(500);
    uint64_t digest = node_digest(bench_machine(bench, 1)->node, 0);
    for (uint32_t id = 1; id <= NODES; id++) {
        assert_int_equal(node_digest(bench_machine(bench, id)->node, 0), digest);
        stop(id);
    }
    assert_int_equal(heap_used(heap), 0);
    heap_destroy_system(heap);
    bench_free(bench);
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
    front_users_recall(fronts[3], buffer_span(&fronts[1]->rights.table));
    ask(admin, "ACL DELUSER gone", ":1");
    struct connection *known = connect_to(3), *deleted = connect_to(3);
    struct span hash = span_of(app->login.hash, USER_HASH_SIZE);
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
    connection_share(own);
    ask(own, "ACL SETUSER default off;SET a 1", "+OK +OK");
}

int main(void)
{
#define TEST(function) cmocka_unit_test_setup_teardown(function, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_node_that_missed_the_change_lets_no_write_in),
        TEST(handed_over_logins_wait_for_the_users),
        TEST(changes_at_two_nodes_both_count),
        TEST(transactions_are_judged_again_at_exec),
        TEST(scripts_have_the_rights_of_their_user),
        TEST(listeners_hear_only_what_they_may),
        TEST(rates_are_kept_to_the_request),
        TEST(the_default_user_has_limits_and_the_embedding_program_none),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
