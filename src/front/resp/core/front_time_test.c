/* Commands that depend on the clock: CLIENT PAUSE, SAVE, DEBUG SLEEP, LATENCY. */
#include "base/time.h"
#include "front/resp/core/test_client.h"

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

static void pass_ms(int64_t ms)
{
    world.now_ns += ms * NS_PER_MS;
    fake_world_turn(&world);
}

static void test_pauses_end_each_at_its_time(void **state)
{
    (void)state;
    HAS("MULTI\r\nCLIENT PAUSE 300 WRITE\r\nCLIENT PAUSE 100\r\nCLIENT PAUSE 1 WRITE\r\nEXEC", "*3\r\n");
    ASK("GET a\r\nMULTI\r\nINCR a\r\nEXEC", "");
    assert_int_equal(front_next_timer_ns(world.front), world.now_ns + 100 * NS_PER_MS);
    pass_ms(100);
    client_expect(client, "$-1\r\n+OK\r\n+QUEUED\r\n");
    pass_ms(199);
    client_expect(client, "");
    pass_ms(1);
    client_expect(client, "*1\r\n:1\r\n");
    assert_int_equal(front_next_timer_ns(world.front), INT64_MAX);
}

static void test_unpause(void **state)
{
    (void)state;
    struct connection *stays = client_connect(&world), *leaves = client_connect(&world);
    ASK("CLIENT PAUSE 9223372036854775807 WRITE", "+OK\r\n");
    client_ask(&world, leaves, "INCR a\r\n", "");
    client_ask(&world, stays, "INCR a\r\n", "");
    HAS("INFO clients", "blocked_clients:2");
    assert_true(connection_wants_read(leaves));
    connection_input_over(leaves);
    ASK("CLIENT UNPAUSE", "+OK\r\n");
    client_expect(stays, ":1\r\n");
    assert_true(connection_closing(leaves));
}

static void test_paused_behind_another_wait(void **state)
{
    (void)state;
    struct connection *stays = client_connect(&world), *leaves = client_connect(&world);
    ASK("CLIENT PAUSE 100 WRITE", "+OK\r\n");
    client_ask(&world, leaves, "DEBUG SLEEP 0.01\r\nINCR a\r\n", "");
    client_ask(&world, stays, "DEBUG SLEEP 0.01\r\nINCR a\r\n", "");
    connection_input_over(leaves);
    pass_ms(10);
    assert_true(connection_closing(leaves));
    assert_ptr_equal(front_next_resumed(world.front), stays);
    pass_ms(90);
    assert_ptr_equal(front_next_resumed(world.front), stays); /* the host may have stopped reading in between */
    client_expect(stays, "+OK\r\n:1\r\n");
}

static void test_save_and_sleep_wait(void **state)
{
    (void)state;
    ASK("SAVE\r\nDEBUG SLEEP 0.5", "");
    world.node->saving = (struct node_saving){.failed = true};
    pass_ms(10);
    client_expect(client, "-ERR a checkpoint could not be written; see the node's log\r\n");
    pass_ms(500);
    client_expect(client, "+OK\r\n");
    ASK("SAVE", "");
    pass_ms(10000);
    HAS("PING", "has not begun");
}

static void test_latency(void **state)
{
    (void)state;
    ASK("CONFIG SET latency-monitor-threshold 5", "+OK\r\n");
    world.node->now_ns = 4096 * NS_PER_US;
    ASK("SET a 1", "+OK\r\n");
    ASK("LATENCY LATEST", "*0\r\n");
    for (int64_t ms = 7; ms >= 6; ms--) {
        world.node->now_ns = ms * NS_PER_MS;
        ASK("SET a 1", "+OK\r\n");
    }
    ASK("LATENCY HISTORY command", "*1\r\n*2\r\n:1700000000\r\n:7\r\n");
    HAS("LATENCY HISTOGRAM set", "calls\r\n:3\r\n$14\r\nhistogram_usec\r\n*4\r\n:4096\r\n:1\r\n:8192\r\n:3\r\n");
    world.node->counters.last_sync_ns = 9 * NS_PER_MS;
    for (int64_t second = 1; second <= 200; second++, world.node->counters.last_sync_ns++)
        (void)front_turn(world.front, world.now_ns, second * NS_PER_S);
    HAS("LATENCY HISTORY aof-fsync-always", "*160\r\n*2\r\n:41\r\n:9\r\n");
    HAS("LATENCY GRAPH command", "command - high 7 ms, low 7 ms");
    ASK("LATENCY RESET\r\nLATENCY LATEST", ":2\r\n*0\r\n");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
    const struct CMUnitTest tests[] = {
        TEST(test_pauses_end_each_at_its_time),
        TEST(test_unpause),
        TEST(test_paused_behind_another_wait),
        TEST(test_save_and_sleep_wait),
        TEST(test_latency),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
