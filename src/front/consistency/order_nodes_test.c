/* The order of a connection's reads, and what WAIT counts, at a node that forwards to a group on other nodes. */
#include "front/listen/listen_nodes_test.h"

/* The leader drops the first read while its members change, and leads again when the second one comes. Node 3 has heard
 * of neither change by then. */
static void a_read_does_not_overtake_one_that_was_dropped(void **state)
{
    (void)state;
    uint32_t group = make_group("1,2");
    struct connection *reader = connect_to(3);
    ask(reader, "SET a:k old;GET a:k", "+OK $3 old");
    uint32_t leader = node_group_leader(node_at(1), group);
    const struct member *server = node_member_of(node_at(leader), group);
    const struct member_plan alone = {.group = group, .members = {leader}, .member_count = 1};
    char why[NODE_WHY_SIZE];
    assert_true(node_plan(node_at(1), &alone, UNHEARD, why));
    for (int ms = 0; !server->instance.stopped; ms++) {
        assert_true(ms < 5000);
        pass_without_third(1);
    }
    send_to(reader, "GET a:k");
    let_third_speak();
    turn_at(leader);
    assert_true(server->instance.stopped);
    for (int ms = 0; server->instance.stopped || server->orderer != leader; ms++) {
        assert_true(ms < 5000);
        pass_without_third(1);
    }
    send_to(reader, "GET a:k");
    let_third_speak();
    pass_without_third(5);
    writer = connect_to(leader);
    write_without_third("SET a:k new");
    pass(500);
    hears(reader, "$3 new $3 new");
}

static void wait_asks_for_the_entry_that_has_served_a_blocked_command(void **state)
{
    (void)state;
    uint32_t group = make_group("1");
    struct connection *mover = connect_to(3);
    ask(mover, "BLMOVE a:from a:to LEFT LEFT 0", "");
    send_to(writer, "RPUSH a:from x");
    pass(100);
    hears(writer, ":1");
    hears(mover, "$1 x");
    assert_int_equal(mover->last_write_group, group);
    assert_true(mover->last_write_index >= writer->last_write_index);
}

static void wait_ignores_transactions_that_only_read(void **state)
{
    (void)state;
    (void)make_group("1");
    struct connection *client = connect_to(3);
    ask(client, "SET a:k new;WAIT 0 0", "+OK :0");
    ask(client, "SUNION x a:set;WAIT 0 0", "*0 :0");
    ask(client, "MULTI;GET x;GET a:k;EXEC;WAIT 0 0", "*new :0");
    ask(client, "MULTI;GET x;EXEC;WAIT 0 0", "*-1 :0");
    ask(client, "MULTI;SET x new;EXEC;WAIT 2 0", "*+OK :2");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_read_does_not_overtake_one_that_was_dropped),
        TEST(wait_asks_for_the_entry_that_has_served_a_blocked_command),
        TEST(wait_ignores_transactions_that_only_read),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
