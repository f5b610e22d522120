/* The words of MEMBER.…, and which connections a node that leaves still serves. */
#include "front/resp/core/test_client.h"

#include "base/time.h"
#include "front/resp/core/front_internal.h"

static struct fake_world world;
static struct connection *client;

static int begin(void **state)
{
    (void)state;
    world = fake_world_create(NULL);
    client = client_connect(&world);
    return 0;
}

static int end(void **state)
{
    (void)state;
    return fake_world_destroy(&world) != 0;
}

#define HAS(who, text, part) assert_has(client_answer(&world, who, text "\r\n"), part)

static void test_words_reach_the_node(void **state)
{
    (void)state;
    HAS(client, "SET a 1\r\nMEMBER.PLAN default 5,1,3 k 0 LEADER 3 VERSION 0\r\nPING",
        "+OK\r\n-ERR the node refuses\r\n+PONG");
    const struct member_plan wanted = {.members = {1, 3, 5}, .member_count = 3, .first = 3};
    assert_memory_equal(&world.node->plan, &wanted, sizeof wanted);
    HAS(client, "MEMBER.ADMIT 2 [::1]:9 REPLACE", "the node refuses");
    assert_string_equal(world.node->admitted.address, "[::1]:9");
}

static void test_bad_words_do_not(void **state)
{
    (void)state;
    HAS(client, "MEMBER.PLAN default ''", "syntax");
    HAS(client, "MEMBER.PLAN default 1 K", "syntax");
    HAS(client, "MEMBER.PLAN default 1,,2", "commas");
    HAS(client, "MEMBER.PLAN default 1 VERSION 7", "-TRYAGAIN");
    HAS(client, "MEMBER.PLAN default 1 CHECK", "the node refuses");
    HAS(client, "MEMBER.CANCEL nothing", "no group");
    HAS(client, "MEMBER.ADMIT 2 other:1", "-TAKEN");
    HAS(client, "MEMBER.ADMIT 4 \"a\\nb:1\"", "host:port");
    HAS(client, "MEMBER.ADMIT 4 a:65536", "host:port");
    HAS(client, "MEMBER.ADMIT 4 a:1 KEY 12", "128");
    HAS(client, "MEMBER.DISMISS 0", "number");
    HAS(client, "MEMBER.INTEND ADD", "syntax");
    HAS(client, "MEMBER.INTEND ADD K 1", "syntax");
    HAS(client, "MEMBER.INTEND REMOVE 1 K 16", "syntax");
    HAS(client, "MEMBER.INTEND REPLACE 1", "syntax");
    HAS(client, "MEMBER.INTEND DONE", "syntax");
    HAS(client, "MEMBER.INTEND NONE 1", "syntax");
    HAS(client, "MEMBER.INTEND ADD 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1", "at most 32");
    assert_int_equal(world.node->plan.member_count + world.node->admitted.node, 0);
}

static void test_a_node_stays_for_those_from_before(void **state)
{
    (void)state;
    world.node->leaves = 1;
    fake_world_turn(&world);
    struct connection *late = client_connect(&world);
    HAS(client, "SET a 1", "+OK");
    HAS(late, "RESET\r\nSET a 2", "-MOVED 15495 127.0.0.1:7002");
    HAS(late, "SUBSCRIBE news", "connect to 127.0.0.1:7002");
    HAS(late, "MEMBER.LIST", "\"stays_for\":1");
    world.front->options.client_mode = CLIENT_MODE_BOTH;
    assert_null(strstr(client_answer(&world, late, "CLUSTER SLOTS\r\n"), "7001"));
    (void)front_turn(world.front, 1000 * NS_PER_S, 0);
    assert_int_equal(world.node->let_go, 0);
    front_disconnected(world.front, client);
    (void)front_turn(world.front, 1001 * NS_PER_S, 0);
    assert_int_equal(world.node->let_go, 1);
}

static void test_one_that_is_taken_back_serves_all(void **state)
{
    (void)state;
    world.node->leaves = 1;
    fake_world_turn(&world);
    struct connection *late = client_connect(&world);
    world.node->leaves = 0;
    fake_world_turn(&world);
    HAS(late, "SET a 2", "+OK");
}

static void test_a_commit_at_one_that_leaves_ends_the_transaction(void **state)
{
    (void)state;
    world.node->leaves = 1;
    fake_world_turn(&world);
    struct connection *late = client_connect(&world);
    HAS(late, "TX.BEGIN\r\nSET a 2", "+OK\r\n-MOVED");
    HAS(late, "TX.COMMIT", "-ABORTED");
    world.node->leaves = 0;
    fake_world_turn(&world);
    HAS(late, "SET a 3", "+OK");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
    const struct CMUnitTest tests[] = {
        TEST(test_words_reach_the_node),
        TEST(test_bad_words_do_not),
        TEST(test_a_node_stays_for_those_from_before),
        TEST(test_one_that_is_taken_back_serves_all),
        TEST(test_a_commit_at_one_that_leaves_ends_the_transaction),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
