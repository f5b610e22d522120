/* Transactions and waiting commands with large answers, at three whole nodes. */
#include "contract/level.h"
#include "front/resp/groups/groups_nodes_test.h"

enum { LARGE = 100000 }; /* more than SERVICE_ANSWER_KEPT_MAX */

static void hears_large(struct connection *connection)
{
    if (connection_output(connection).size < LARGE)
        hears(connection, "a large answer");
    connection_output_sent(connection, connection_output(connection).size);
}

static void a_guest_that_waits_gets_a_large_element(void **state)
{
    (void)state;
    make_two_groups();
    struct connection *guest = connect_to(3), *pushes = connect_to(1);
    ask(guest, "BLPOP a:list 0", "");
    ask(pushes, "EVAL \"return redis.call('RPUSH', KEYS[1], string.rep('x', 100000))\" 1 a:list", ":1");
    hears_large(guest);
}

static void a_guests_transaction_that_waits_for_a_large_value_commits_everywhere(void **state)
{
    (void)state;
    make_two_groups();
    struct connection *guest = connect_to(3), *holder = connect_to(1);
    ask(holder, "SETRANGE a:large 100000 x;TX.BEGIN;GET a:n", ":100001 +OK $-1");
    send_to(guest, "MULTI;INCR b:n;INCR a:n;GET a:large;EXEC");
    pass(300);
    ask(holder, "TX.ABORT", "+OK");
    ask(holder, "GET a:n;GET b:n", "$1 1 $1 1");
    hears_large(guest);
}

/* Below LEVEL_BOUNDS a step is executed although its node has no memory for the answer. */
static void a_transaction_whose_answer_is_dropped_takes_effect_whole_or_not_at_all(void **state)
{
    (void)state;
    found();
    let_peers_speak(LEVEL_TRANSACTIONS);
    for (uint32_t id = 1; id <= NODES; id++)
        node_at(id)->identity.birth_level = LEVEL_TRANSACTIONS;
    struct connection *client = connect_to(1);
    ask(client, "GROUP.CREATE a PROTOCOL raft PREFIX a:", "+OK");
    ask(client, "GROUP.CREATE b PROTOCOL raft PREFIX b:", "+OK");
    pass(3000);
    ask(client, "SETRANGE a:large 100000 x", ":100001");
    ask(client, "SETRANGE b:large 100000 x", ":100001");
    node_at(1)->answer_bytes_max = LARGE / 2;
    ask(client, "MULTI;INCR b:n;INCR a:n;GET a:large;EXEC", "* -INDETERMINATE the transaction was executed*");
    pass(1000);
    ask(client, "GET a:n;GET b:n", "$1 1 $1 1");
    ask(client, "MULTI;INCR b:n;INCR a:n;GET b:large;EXEC", "* -ERR nothing was executed*");
    ask(client, "GET a:n;GET b:n", "$1 1 $1 1");
}

/* Together the answers are larger than all that may wait for a guest that takes nothing. */
static void a_guests_clients_get_large_answers_at_the_same_time(void **state)
{
    (void)state;
    enum { CLIENTS = 4 };
    prepare(0);
    for (uint32_t id = 1; id <= NODES; id++) {
        bench_machine(bench, id)->options.peer_output_bytes_max = 3 << 19;
        bench_machine(bench, id)->spec.tuning.command_bytes_max = 3 << 19;
    }
    start_and_join(true);
    make_shard();
    struct connection *writer = connect_to(1), *guests[CLIENTS];
    ask(writer, "SHARD.PAUSE;GROUP.CREATE a PROTOCOL raft K 0 MEMBERS 1 PREFIX a:", "+OK +OK");
    pass(2000);
    ask(writer, "SETRANGE a:large 1200000 x", ":1200001");
    for (int i = 0; i < CLIENTS; i++)
        send_to(guests[i] = connect_to(3), "GET a:large");
    for (int hops = 0; hops < 40; hops++)
        hop(0);
    for (int i = 0; i < CLIENTS; i++)
        hears_large(guests[i]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_guest_that_waits_gets_a_large_element, tear_down),
        cmocka_unit_test_teardown(a_guests_transaction_that_waits_for_a_large_value_commits_everywhere, tear_down),
        cmocka_unit_test_teardown(a_transaction_whose_answer_is_dropped_takes_effect_whole_or_not_at_all, tear_down),
        cmocka_unit_test_teardown(a_guests_clients_get_large_answers_at_the_same_time, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
