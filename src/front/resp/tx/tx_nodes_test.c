/* Transactions at the fronts of three whole nodes: clients and quorums that go at the wrong moment. */
#include "base/test_seed.h"
#include "front/resp/core/front_nodes_test.h"
#include "front/resp/tx/tx_state.h"

static struct connection *holder, *other; /* at nodes 1 and 2 */

static int set_up(void **state)
{
    (void)state;
    start_all();
    holder = connect_to(1);
    other = connect_to(2);
    ask(holder, "TX.BEGIN;GET k", "+OK $-1");
    return 0;
}

static void restart_all_but(uint32_t kept)
{
    for (uint32_t id = 1; id <= NODES; id++)
        if (id != kept)
            start(id, false);
    bench_connect(bench, 1, 2);
    join_third();
}

/* Its node stays in the view, and its lease is far from over. */
static void an_abort_outlasts_the_loss_of_the_quorum(void **state)
{
    (void)state;
    stop(2);
    stop(3);
    pass(5000);
    ask(holder, "TX.ABORT", "+OK");
    pass(5000);
    restart_all_but(1);
    other = connect_to(2);
    ask(other, "SET k 1", "+OK");
}

static void a_script_that_lacks_memory_aborts_its_transaction(void **state)
{
    (void)state;
    ask(holder, "SET k 1", "+OK");
    ask(other, "SET full 1", "+OK");
    struct connection *admin = connect_to(1);
    send_to(admin, "CONFIG SET maxmemory 1");
    pass(1000);
    hears(admin, "+OK");
    ask(holder, "EVAL \"return redis.call('SET','j','1')\" 1 j", "-OOM *");
    ask(holder, "TX.COMMIT", "-ABORTED *");
    ask(other, "GET k", "$-1");
}

/* At a node that does not lead, the decision is lost on its way. */
static void a_commit_in_doubt_does_not_keep_its_keys(void **state)
{
    (void)state;
    ask(holder, "TX.ABORT", "+OK");
    for (uint32_t kept = 1; kept <= NODES; kept++) {
        holder = connect_to(kept);
        ask(holder, "TX.BEGIN;GET k", "+OK $*");
        send_to(holder, "TX.COMMIT");
        (void)front_turn(fronts[kept], bench->now_ns, bench->now_ns);
        machine_turn(bench_machine(bench, kept));
        stop(kept % NODES + 1);
        stop((kept + 1) % NODES + 1);
        pass(5000);
        hears(holder, "-INDETERMINATE*");
        restart_all_but(kept);
        ask(holder, "SET k 1", "+OK");
    }
}

static void a_command_that_waits_gets_an_answer_without_a_quorum(void **state)
{
    (void)state;
    ask(other, "SET k 1", "");
    stop(1);
    stop(3);
    pass(2 * node_request_timeout_ns(fronts[2]->node) / NS_PER_MS + 500);
    hears(other, "-INDETERMINATE*");
    restart_all_but(2);
    ask(other, "SET k 2", "+OK");
}

/* All threads of the embedding program would wait behind it. */
static void a_shared_connection_does_not_come_to_block(void **state)
{
    (void)state;
    connection_share(other);
    ask(other, "BLPOP k 0", "");
    ask(holder, "TX.COMMIT", "+OK");
    hears(other, "-ERR there is nothing to take*");
}

static void a_child_that_is_refused_aborts_its_parent(void **state)
{
    (void)state;
    ask(holder, "SET k 1;TX.BEGIN LEASE 5;TX.COMMIT", "+OK -ABORTED* -ABORTED*");
    ask(holder, "SET k 2;TX.COMMIT", "-ABORTED* -ABORTED*");
    ask(holder, "GET k", "$-1");
}

static void children_that_nest_too_deep_are_ended_one_by_one(void **state)
{
    (void)state;
    enum { CHILDREN = 40 };
    for (int i = 1; i <= CHILDREN; i++)
        ask(holder, "TX.BEGIN", i < 32 ? "+OK" : "-ABORTED*");
    for (int i = 1; i <= CHILDREN; i++)
        ask(holder, "TX.ABORT;SET k 1", "+OK -ABORTED*");
    ask(holder, "TX.ABORT;GET k", "+OK $-1");
}

static void a_pause_holds_the_commit(void **state)
{
    (void)state;
    struct connection *admin = connect_to(1);
    ask(holder, "SET k 1", "+OK");
    ask(admin, "CLIENT PAUSE 10000 WRITE", "+OK");
    ask(holder, "TX.COMMIT", "");
    ask(admin, "GET k;CLIENT UNPAUSE", "$-1 +OK");
    hears(holder, "+OK");
}

static void a_transaction_that_subscribes_does_not_wait(void **state)
{
    (void)state;
    ask(other, "MULTI;INCR k;SUBSCRIBE c;EXEC", "+OK +QUEUED +QUEUED -TRYAGAIN*");
    ask(holder, "TX.COMMIT;PUBLISH c nobody", "+OK :0");
    ask(other, "INCR k", ":1");
}

/* Whatever commits changes `up` and `down` alike. The front's heap is looked at by tear_down. */
static void connections_may_end_at_any_moment(void **state)
{
    (void)state;
    enum { CLIENTS = 6 };
    static const char *const scripts[] = {
        "TX.BEGIN;INCR up;DECR down;TX.COMMIT",
        "TX.BEGIN LEASE 50;DECR down;TX.BEGIN;INCR up;TX.ABORT;INCR up;TX.COMMIT",
        "TX.BEGIN;INCR up;RPUSH jobs 1;RESET",
        "TX.BEGIN;RPUSH jobs 1;NOSUCH;INCR up;TX.COMMIT",
        "TX.BEGIN;INCR up;QUIT",
        "WATCH up;MULTI;INCR up;PING;DECR down;EXEC",
        "LPOP jobs;INCRBY up 0;GET down;PING;LPOP jobs;RPUSH jobs 2;BLPOP jobs 0.05",
        "EVAL \"redis.call('INCR','up') redis.call('DECR','down')\" 0",
        "SWAPDB 1 2;KEYS *",
    };
    struct connection *clients[CLIENTS] = {0};
    struct random random;
    random_seed(&random, test_seed("tx_nodes_test"));
    ask(holder, "TX.ABORT", "+OK");
    for (int i = 0; i < 20000 + CLIENTS; i++) {
        uint32_t place = i < 20000 ? (uint32_t)random_below(&random, CLIENTS) : (uint32_t)(i - 20000);
        uint32_t id = 1 + place % NODES;
        struct connection *client = clients[place] != NULL ? clients[place] : connect_to(id);
        clients[place] = client;
        connection_output_sent(client, connection_output(client).size);
        if (i >= 20000 || connection_closing(client) || random_chance(&random, 1, 25)) {
            front_disconnected(fronts[id], client);
            clients[place] = NULL;
        } else if (connection_wants_read(client) && random_chance(&random, 1, 4)) {
            send_to(client, scripts[random_below(&random, sizeof scripts / sizeof scripts[0])]);
        } else if (random_chance(&random, 1, 2)) {
            (void)front_turn(fronts[id], bench->now_ns, bench->now_ns);
        } else {
            bench_advance(bench, (int64_t)random_below(&random, 10) * NS_PER_MS);
        }
    }
    pass(5000);
    ask(other,
        "TX.LIST;EVAL \"return {redis.call('GET','up') > '0', redis.call('GET','up') + redis.call('GET','down')}\" 0",
        "?0 ?2 :1 :0");
    assert_null(tx_of(fronts[1])->coordinators.first);
}

static void a_marked_command_is_refused_after_a_reconnection(void **state)
{
    (void)state;
    ask(holder, "TX.DO SET k 1;TX.DO TX.BEGIN;TX.DO INCR k;TX.DO TX.ABORT;TX.DO GET k", "+OK +OK :2 +OK $1 1");
    ask(other, "TX.DO SET j 1;TX.DO TX.BEGIN;TX.DO SET j 2;TX.DO TX.COMMIT",
        "-ABORTED * -ABORTED * -ABORTED * -INDETERMINATE *");
    ask(other, "MGET j k", "?2 $-1 $-1");
    ask(holder, "TX.DO TX.COMMIT;TX.DO INCR k;GET k;TX.DO", "+OK -ABORTED * $1 1 -ERR wrong number *");
}

static void a_client_library_must_mark_its_commands_or_be_pinned(void **state)
{
    (void)state;
    ask(other, "CLIENT SETINFO LIB-NAME redis-py;TX.BEGIN;TX.DO SET a 1;PING", "+OK +OK +OK +PONG");
    ask(other, "SET b 1;TX.DO SET c 1;TX.COMMIT", "-ABORTED * 'set' would be executed outside * -ABORTED * -ABORTED *");
    ask(other, "TX.BEGIN;TX.BEGIN;TX.COMMIT;SET b 1;TX.COMMIT", "+OK -ABORTED * -ABORTED * -ABORTED * -ABORTED *");
    ask(other, "EXISTS a b c", ":0");
    ask(other, "TX.BEGIN;TX.DO SET a 1;TX.COMMIT", "+OK +OK +OK");
    ask(other, "TX.BEGIN PINNED;SET b 1;TX.COMMIT;TX.BEGIN LEASE 9000 PINNED;SET c 1;TX.COMMIT",
        "+OK +OK +OK +OK +OK +OK");
    ask(other, "EXISTS a b c", ":3");
}

int main(void)
{
#define TEST(function) cmocka_unit_test_setup_teardown(function, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(an_abort_outlasts_the_loss_of_the_quorum),
        TEST(a_script_that_lacks_memory_aborts_its_transaction),
        TEST(a_commit_in_doubt_does_not_keep_its_keys),
        TEST(a_command_that_waits_gets_an_answer_without_a_quorum),
        TEST(a_shared_connection_does_not_come_to_block),
        TEST(a_child_that_is_refused_aborts_its_parent),
        TEST(children_that_nest_too_deep_are_ended_one_by_one),
        TEST(a_marked_command_is_refused_after_a_reconnection),
        TEST(a_client_library_must_mark_its_commands_or_be_pinned),
        TEST(a_pause_holds_the_commit),
        TEST(a_transaction_that_subscribes_does_not_wait),
        TEST(connections_may_end_at_any_moment),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
