/* Which database a command is handed in for. */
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

/* It has no copy of the settings, so CONFIG GET needs an errand there. */
static void become_gateway(void)
{
    static const struct protocol protocol;
    world.node->spec.served_by = &protocol;
}

static void test_a_client_leaves_during_an_errand(void **state)
{
    (void)state;
    become_gateway();
    client_send(&world, client, "CONFIG GET maxmemory-policy\r\nSET a 1\r\n");
    front_disconnected(world.front, client);
    fake_world_turn(&world);
    assert_int_equal(world.node->executed_updates, 0);
}

/* At a gateway, a question to a group may have to be ordered, and can then time out like an update. */
static void test_a_question_that_is_not_answered_leaves_no_command_in_doubt(void **state)
{
    (void)state;
    become_gateway();
    world.node->refuse = "INDETERMINATE no answer in time";
    world.node->refuse_kind = ANSWER_INDETERMINATE;
    world.node->refuses_reads = true;
    ASK("GROUP.DROP mqtt", "-CLUSTERDOWN no answer in time; it has not been executed\r\n");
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
        TEST(test_a_client_leaves_during_an_errand),
        TEST(test_a_question_that_is_not_answered_leaves_no_command_in_doubt),
        TEST(test_settings_that_the_group_refuses_change_nothing_here),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
