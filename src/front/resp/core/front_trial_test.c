/* Writes that are tried as reads, against the fake node, whose LPOP takes a string away. */
#include "front/resp/core/front_trial.h"

#include "front/resp/core/test_client.h"

static struct fake_world world;
static struct connection *client, *other;

#define ASK(who, text, answer) client_ask(&world, who, text "\r\n", answer)
#define NIL "$-1\r\n"
#define JOB "$3\r\njob\r\n"

static int begin(void **state)
{
    (void)state;
    world = fake_world_create(NULL);
    client = client_connect(&world);
    other = client_connect(&world);
    ASK(client, "LPOP q", NIL);
    return 0;
}

static int end(void **state)
{
    (void)state;
    return fake_world_destroy(&world) != 0;
}

static void a_job_comes(void)
{
    fake_set(world.node, span_string("q"), span_string("job"));
}

static void expect_after_turns(const char *answers)
{
    for (int i = 0; i < 8; i++)
        fake_world_turn(&world);
    client_expect(client, answers);
}

static void test_only_what_changes_something_is_ordered(void **state)
{
    (void)state;
    ASK(client, "LPOP q\r\nPING\r\nLPOP q", NIL "+PONG\r\n" NIL);
    assert_int_equal(world.node->executed_updates, 0);
    uint64_t reads = world.node->executed_reads;
    a_job_comes();
    ASK(client, "LPOP q", JOB);
    assert_int_equal(world.node->executed_reads, reads);
}

static void test_a_failed_trial_keeps_its_place_and_counts_once(void **state)
{
    (void)state;
    client_send(&world, client, "READONLY\r\nLPOP q\r\nPING\r\nLPOP q\r\nGET q\r\n");
    client_send(&world, other, "GET q\r\n");
    a_job_comes();
    expect_after_turns("+OK\r\n" JOB "+PONG\r\n" NIL NIL);
    client_expect(other, JOB);
    assert_has(client_answer(&world, other, "INFO commandstats\r\n"), "cmdstat_lpop:calls=3,");
    assert_has(client_answer(&world, other, "INFO stats\r\n"), "total_error_replies:0");
}

static void test_a_trial_does_not_overtake_one_that_failed(void **state)
{
    (void)state;
    client_send(&world, client, "LPOP q\r\nLPOP r\r\n");
    a_job_comes();
    fake_answer(world.node, true, 2);
    fake_set(world.node, span_string("r"), span_string("job"));
    expect_after_turns(JOB JOB);
}

static void test_failed_trials_wait_for_room(void **state)
{
    (void)state;
    world.node->room[0] = 0;
    client_send(&world, client, "LPOP q\r\nLPOP q\r\nSET q 1\r\n");
    a_job_comes();
    expect_after_turns("");
    world.node->room[0] = 1;
    expect_after_turns(JOB NIL "+OK\r\n");
}

static void test_a_client_that_has_gone_swallows_nothing(void **state)
{
    (void)state;
    client_send(&world, client, "LPOP q\r\nLPOP q\r\n");
    a_job_comes();
    fake_answer(world.node, true, 1);
    front_disconnected(world.front, client);
    fake_world_turn(&world);
    ASK(other, "GET q", JOB);
}

static void test_a_mixed_pipeline_is_seldom_held_up(void **state)
{
    (void)state;
    uint64_t reads = world.node->executed_reads;
    for (int i = 0; i < 2 * TRIAL_REST; i++) {
        client_send(&world, client, "LPOP q\r\nSET a 1\r\n");
        expect_after_turns(NIL "+OK\r\n");
    }
    assert_int_equal(world.node->executed_reads - reads, 2);
}

static void test_it_is_a_write_for_wait_and_pause(void **state)
{
    (void)state;
    ASK(other, "SET a 1", "+OK\r\n");
    ASK(client, "LPOP q", NIL);
    assert_int_equal(client->last_write_index, 1);
    ASK(other, "CLIENT PAUSE 100000 WRITE", "+OK\r\n");
    ASK(client, "LPOP q", "");
    ASK(other, "CLIENT UNPAUSE", "+OK\r\n");
    expect_after_turns(NIL);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_only_what_changes_something_is_ordered),
        TEST(test_a_failed_trial_keeps_its_place_and_counts_once),
        TEST(test_a_trial_does_not_overtake_one_that_failed),
        TEST(test_failed_trials_wait_for_room),
        TEST(test_a_client_that_has_gone_swallows_nothing),
        TEST(test_a_mixed_pipeline_is_seldom_held_up),
        TEST(test_it_is_a_write_for_wait_and_pause),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
