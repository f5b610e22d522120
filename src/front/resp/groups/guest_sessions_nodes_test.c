/* What a group's node keeps for its guests, at three whole nodes: their sessions, transactions and log entries. */
#include "front/resp/groups/groups_nodes_test.h"

static int64_t ticking_ns(void *context)
{
    static int64_t now_ns;
    (void)context;
    return now_ns += NS_PER_US;
}

static void the_commands_of_a_guests_script_count_where_they_are_executed(void **state)
{
    (void)state;
    (void)found_with_remote_group();
    struct connection *host = connect_to(1), *guest = connect_to(3);
    fronts[1]->options.host.clock_ns = ticking_ns;
    ask(host, "CONFIG SET slowlog-log-slower-than 0", "+OK");
    ask(guest, "EVAL \"redis.pcall('LPOP', KEYS[1]) return redis.call('DEL', KEYS[1])\" 1 a:k", ":1");
    ask(host, "SLOWLOG GET", "*$3 del $3 a:k *");
    ask(host, "INFO errorstats", "*errorstat_WRONGTYPE:count=1*");
    ask(guest, "SLOWLOG LEN", ":0");
}

static void a_denial_in_a_guests_script_is_logged_at_the_clients_node(void **state)
{
    (void)state;
    (void)found_with_remote_group();
    struct connection *host = connect_to(1), *guest = connect_to(3);
    ask(guest, "ACL SETUSER shop on nopass ~a:k +@all", "+OK");
    ask(guest, "AUTH shop any;CLIENT SETNAME till", "+OK +OK");
    ask(guest, "EVAL \"return redis.call('GET', 'a:secret')\" 1 a:k", "-ERR ACL failure*");
    ask(guest, "ACL LOG", "?1 *reason $3 key *object $8 a:secret $8 username $4 shop *name=till*");
    ask(guest, "EVAL \"return redis.call('SPUBLISH', 'a:news', 1)\" 1 a:k", "-ERR ACL failure*");
    ask(guest, "ACL LOG", "?2 *reason $7 channel *object $6 a:news *");
    ask(host, "ACL LOG", "?0");
}

static void a_guest_gets_a_session_beyond_the_limit_for_clients(void **state)
{
    (void)state;
    struct member *member = found_with_remote_group();
    struct connection *guest = connect_to(3);
    for (uint32_t id = 100; member->sessions.count < SESSION_CLIENTS_MAX; id++)
        assert_non_null(session_open(&member->sessions, &(struct bundle){.node = id, .incarnation = 1}, false));
    ask(guest, "SET a:k w;GET a:k", "+OK $1 w");
    assert_int_equal(member->sessions.count, SESSION_CLIENTS_MAX + 1);
}

static void a_guests_open_transaction_ends_with_its_node(void **state)
{
    (void)state;
    make_two_groups();
    struct connection *guest = connect_to(3), *other = connect_to(1);
    ask(guest, "TX.BEGIN LEASE 3600000;SET a:k 1", "+OK +OK");
    stop(3);
    pass(10000);
    ask(other, "INCR a:k", ":1");
    start(3, false);
    join_third();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(the_commands_of_a_guests_script_count_where_they_are_executed, tear_down),
        cmocka_unit_test_teardown(a_denial_in_a_guests_script_is_logged_at_the_clients_node, tear_down),
        cmocka_unit_test_teardown(a_guest_gets_a_session_beyond_the_limit_for_clients, tear_down),
        cmocka_unit_test_teardown(a_guests_open_transaction_ends_with_its_node, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
