/* Writes that arrive together under maxmemory, and deletions above it, at three whole nodes. */
#include "front/resp/groups/groups_nodes_test.h"

enum { CLIENTS = 12, LIMIT = 400000, VALUE = 200000 };

static void set_limit(const char *bytes)
{
    char line[64];
    snprintf(line, sizeof line, "CONFIG SET maxmemory %s", bytes);
    for (uint32_t id = 1; id <= NODES; id++) {
        struct connection *admin = connect_to(id);
        ask(admin, line, "+OK");
    }
    pass(500);
}

static void found_with_limit(bool sharded)
{
    prepare(16 << 20);
    start_and_join(true);
    if (sharded)
        make_shard();
    set_limit("400000");
}

/* Each client sends `head`, a key of its own and `tail`, to one of the first `nodes`. Returns how many succeed. */
static uint32_t made_together(const char *head, const char *tail, uint32_t nodes)
{
    struct connection *clients[CLIENTS];
    char line[256];
    uint32_t made = 0;
    for (uint32_t i = 0; i < CLIENTS; i++) {
        snprintf(line, sizeof line, "%s key:%u %s", head, i, tail);
        send_to(clients[i] = connect_to(1 + i % nodes), line);
    }
    pass(1500);
    for (uint32_t i = 0; i < CLIENTS; i++) {
        struct span output = connection_output(clients[i]);
        bool refused = front_glob(span_string("*OOM command not allowed when used memory > 'maxmemory'*"), output);
        hears(clients[i], refused ? "*" : "*:200001");
        made += !refused;
    }
    return made;
}

static const char SCRIPT[] = "EVAL \"return redis.call('setrange',KEYS[1],200000,'x')\" 1";

static void writes_of_several_nodes_pass_the_limit_by_one(void **state)
{
    (void)state;
    found_with_limit(false);
    assert_in_range(made_together("SETRANGE", "200000 x", NODES), LIMIT / VALUE, LIMIT / VALUE + 1);
}

static void scripts_pass_the_limit_by_one(void **state)
{
    (void)state;
    found_with_limit(false);
    assert_in_range(made_together(SCRIPT, "", NODES), LIMIT / VALUE, LIMIT / VALUE + 1);
}

static void transactions_pass_the_limit_by_one(void **state)
{
    (void)state;
    found_with_limit(false);
    assert_in_range(made_together("MULTI;SETRANGE", "200000 x;EXEC", NODES), LIMIT / VALUE, LIMIT / VALUE + 1);
}

static void writes_to_several_groups_pass_the_limit_by_one(void **state)
{
    (void)state;
    found_with_limit(false);
    struct connection *admin = connect_to(1);
    ask(admin, "GROUP.CREATE a PROTOCOL raft PREFIX key:1;GROUP.CREATE b PROTOCOL raft PREFIX key:2", "+OK +OK");
    pass(3000);
    assert_in_range(made_together("SETRANGE", "200000 x", 1), LIMIT / VALUE, LIMIT / VALUE + 1);
}

static void a_cache_takes_all_of_them_and_returns_to_its_limit(void **state)
{
    (void)state;
    found_with_limit(false);
    struct connection *admin = connect_to(1);
    ask(admin, "CONFIG SET maxmemory-policy allkeys-lru", "+OK");
    assert_int_equal(made_together(SCRIPT, "", NODES), CLIENTS);
    assert_in_range(node_data_bytes(node_at(1)), 0, LIMIT);
}

/* The group still has the old limit in its log. */
static void a_raised_limit_counts_at_once(void **state)
{
    (void)state;
    found_with_limit(false);
    struct connection *client = connect_to(2);
    ask(client, "SETRANGE large 900000 x", ":900001");
    ask(client, "SET a 1", "-OOM *");
    ask(client, "CONFIG SET maxmemory 0;SET a 1;INCR a;INCR a", "+OK +OK :2 :3");
}

static void a_full_node_takes_a_token_for_a_deletion(void **state)
{
    (void)state;
    found_with_limit(true);
    struct connection *client = connect_to(1);
    ask(client, "GROUP.CREATE p PROTOCOL raft PREFIX p:", "+OK");
    pass(3000);
    ask(client, "MSET a 1 b 2 c 3 p:a 4", "+OK");
    set_limit("1");
    ask(client, "ONCE first DEL a;ONCE second INCR b;ONCE first DEL a", ":1 -OOM * :1");
    ask(client, "MULTI;DEL b;ONCE third EXEC", "+OK +QUEUED ?1 :1");
    ask(client, "ONCE fourth DEL c p:a", ":2");
    ask(client, "ONCE fifth MSET c 1 p:a 1", "-OOM *");
    ask(client, "SET a 1", "-OOM *");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(writes_of_several_nodes_pass_the_limit_by_one, tear_down),
        cmocka_unit_test_teardown(scripts_pass_the_limit_by_one, tear_down),
        cmocka_unit_test_teardown(transactions_pass_the_limit_by_one, tear_down),
        cmocka_unit_test_teardown(writes_to_several_groups_pass_the_limit_by_one, tear_down),
        cmocka_unit_test_teardown(a_cache_takes_all_of_them_and_returns_to_its_limit, tear_down),
        cmocka_unit_test_teardown(a_raised_limit_counts_at_once, tear_down),
        cmocka_unit_test_teardown(a_full_node_takes_a_token_for_a_deletion, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
