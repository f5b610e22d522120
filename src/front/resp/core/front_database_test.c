/* Which database a command is handed in for, and that nothing new reaches a group below LEVEL_TYPES. */
#include "front/resp/core/test_client.h"
#include "service/kv/kv.h"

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

#define ASK(text, answer) client_ask(&world, client, text "\r\n", answer)
#define HAS(text, part) assert_has(client_answer(&world, client, text "\r\n"), part)
#define DATABASE(db) assert_int_equal(world.node->last_flags &KV_FLAG_DATABASE, db)

static void test_select_counts_from_exec_on(void **state)
{
    (void)state;
    ASK("SELECT 15\r\nMULTI\r\nSELECT 2\r\nDISCARD\r\nSET a 1", "+OK\r\n+OK\r\n+QUEUED\r\n+OK\r\n+OK\r\n");
    DATABASE(15);
    ASK("MULTI\r\nSELECT 2\r\nSET a 1\r\nSELECT 3\r\nEXEC",
        "+OK\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n*3\r\n+OK\r\n+OK\r\n+OK\r\n");
    DATABASE(2);
    HAS("WATCH a\r\nSET a 2\r\nMULTI\r\nSELECT 4\r\nEXEC\r\nCLIENT INFO", " db=3 ");
    ASK("RESET\r\nSET a 1", "+RESET\r\n+OK\r\n");
    DATABASE(0);
}

static void test_an_answer_is_not_taken_for_the_next_transaction(void **state)
{
    (void)state;
    ASK("MULTI\r\nINCR a\r\nEXEC\r\nMULTI\r\nSELECT 2\r\nINCR a\r\nEXEC",
        "+OK\r\n+QUEUED\r\n*1\r\n:1\r\n+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+OK\r\n:2\r\n");
}

static void test_below_the_level(void **state)
{
    (void)state;
    world.node->level = world.node->agreed_level = LEVEL_TYPES - 1;
    HAS("LPUSH a b", "upgraded");
    HAS("CONFIG SET timeout 5 maxmemory-policy allkeys-lru", "upgraded");
    HAS("CONFIG GET timeout", "$1\r\n0\r\n");
    ASK("CONFIG SET maxmemory-policy noeviction notify-keyspace-events ''", "+OK\r\n");
    HAS("MULTI\r\nSET a 1\r\nSADD b c\r\nEXEC", "-EXECABORT");
    HAS("SELECT 1\r\nFLUSHDB", "database 0 only\r\n-ERR no database is selected");
    assert_int_equal(world.node->executed_updates, 0);
    ASK("SELECT 0\r\nSET a 1", "+OK\r\n+OK\r\n");
}

static void test_below_the_level_of_redis_8(void **state)
{
    (void)state;
    world.node->level = world.node->agreed_level = LEVEL_REDIS_8 - 1;
    HAS("INCREX a", "-TRYAGAIN this needs level 9");
    HAS("ONCE token MSETEX 1 a b", "-TRYAGAIN this needs level 9");
    HAS("MULTI\r\nSET a 1\r\nDELEX a\r\nEXEC", "-EXECABORT");
    assert_int_equal(world.node->executed_updates, 0);
    ASK("CLIENT CAPA redirect\r\nCOMMANDLOG LEN large-reply\r\nSET a 1", "+OK\r\n:0\r\n+OK\r\n");
}

static void test_who_is_behind_asks_once(void **state)
{
    (void)state;
    world.node->level = LEVEL_OLDEST;
    ASK("CLIENT REPLY SKIP\r\nSELECT 1\r\nINCR a\r\nSELECT 2\r\nINCR a", ":1\r\n+OK\r\n:2\r\n");
    DATABASE(2);
    assert_int_equal(world.node->executed_reads, 1);
}

static void test_a_client_leaves_during_an_errand(void **state)
{
    (void)state;
    world.node->level = LEVEL_OLDEST;
    client_send(&world, client, "SELECT 1\r\nSET a 1\r\n");
    front_disconnected(world.front, client);
    fake_world_turn(&world);
    assert_int_equal(world.node->executed_updates, 0);
}

/* At a gateway, the question for a group's level may have to be ordered, and can then time out like an update. */
static void test_a_question_that_is_not_answered_leaves_no_command_in_doubt(void **state)
{
    (void)state;
    world.node->level = LEVEL_OLDEST;
    world.node->refuse = "INDETERMINATE no answer in time";
    world.node->refuse_kind = ANSWER_INDETERMINATE;
    world.node->refuses_reads = true;
    ASK("LPUSH a b", "-CLUSTERDOWN no answer in time; it has not been executed\r\n");
    assert_int_equal(world.node->executed_updates, 0);
}

static void test_settings_that_the_group_refuses_change_nothing_here(void **state)
{
    (void)state;
    world.node->refuse = "CLUSTERDOWN no leader";
    world.node->refuse_kind = ANSWER_REFUSED;
    world.node->room[0] = 0;
    ASK("CONFIG SET timeout 5 maxmemory-samples 7", "");
    world.node->room[0] = 1;
    ASK("CONFIG GET timeout", "-CLUSTERDOWN no leader\r\n*2\r\n$7\r\ntimeout\r\n$1\r\n0\r\n");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
    const struct CMUnitTest tests[] = {
        TEST(test_select_counts_from_exec_on),
        TEST(test_an_answer_is_not_taken_for_the_next_transaction),
        TEST(test_below_the_level),
        TEST(test_below_the_level_of_redis_8),
        TEST(test_who_is_behind_asks_once),
        TEST(test_a_client_leaves_during_an_errand),
        TEST(test_a_question_that_is_not_answered_leaves_no_command_in_doubt),
        TEST(test_settings_that_the_group_refuses_change_nothing_here),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
