/* The order of a connection's reads, and what WAIT counts, at a node that forwards to a group on other nodes. */
#include "front/resp/listen/listen_nodes_test.h"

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

/* The group of a:k has one member, and all others have three. So a count of 0 shows that WAIT has asked that group. */
static void expect_wait_to_ignore(const char *commands, const char *answers)
{
    struct connection *client = connect_to(1);
    ask(client, "SET a:k new", "+OK");
    send_to(client, commands);
    pass(500);
    hears(client, answers);
    send_to(client, "WAIT 0 0");
    pass(100);
    if (!span_equal(connection_output(client), span_string(":0\r\n")))
        fail_msg("WAIT has lost the write before %s", commands);
}

static void expect_wait_to_ignore_what_writes_nothing(void)
{
    ask(writer, "XADD s 1-1 f v", "$3 1-1");
    ask(writer, "SCRIPT LOAD \"return 1\"", "$40 *");
    expect_wait_to_ignore("XREAD BLOCK 0 STREAMS s 0", "*1-1*");
    expect_wait_to_ignore("XREAD BLOCK 10 STREAMS s $", "\\*-1");
    expect_wait_to_ignore("TX.BEGIN;GET x;TX.COMMIT", "+OK $-1 +OK");
    expect_wait_to_ignore("TX.BEGIN;SET x new;TX.ABORT", "+OK +OK +OK");
    expect_wait_to_ignore("MULTI;GET x;GET a:k;EXEC", "*new");
    expect_wait_to_ignore("EVALSHA_RO e0e1f9fabfc9d4800c877a703b823ac0578ff8db 2 x a:k", ":1");
    struct connection *client = connect_to(1);
    ask(client, "SET a:k new;TX.BEGIN;SET x new;GET y;TX.COMMIT", "+OK +OK +OK $-1 +OK");
    ask(client, "WAIT 2 0", ":2");
}

static void wait_ignores_what_writes_nothing_beside_a_prefix_group(void **state)
{
    (void)state;
    send_to(writer, "GROUP.CREATE a PROTOCOL raft K 0 MEMBERS 1 PREFIX a:");
    pass(3000);
    hears(writer, "+OK");
    expect_wait_to_ignore_what_writes_nothing();
}

static void and_among_shards(void **state)
{
    (void)state;
    (void)make_group("1");
    expect_wait_to_ignore_what_writes_nothing();
    expect_wait_to_ignore("BLPOP list a:list 0.05", "\\*-1");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_read_does_not_overtake_one_that_was_dropped),
        TEST(wait_asks_for_the_entry_that_has_served_a_blocked_command),
        TEST(wait_ignores_transactions_that_only_read),
        TEST(wait_ignores_what_writes_nothing_beside_a_prefix_group),
        TEST(and_among_shards),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
