/* Coming to rest, the format, and going on. tests/handover_test.py has what needs real nodes. */
#include "base/time.h"
#include "front/resp/clients/clients_state.h"
#include "front/resp/handover/handover_testing.h"
#include "front/resp/core/test_client.h"

static struct fake_world world;
static struct connection *client;
static struct packed packed;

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

static void restart(void)
{
    assert_int_equal(fake_world_destroy(&world), 0);
    world = fake_world_create(NULL);
    client = testing_unpack(&world, &packed);
}

static void each_request_is_executed_by_one_of_the_two(void **state)
{
    (void)state;
    world.node->hold[1] = true;
    client_ask(&world, client, "GET a\r\nINCR a\r\nINC", "");
    handover_leave(world.front);
    fake_world_turn(&world);
    assert_false(handover_rests(world.front));
    world.node->hold[1] = false;
    testing_pack(&world, &packed);
    assert_true(handover_rests(world.front));
    assert_int_equal(world.node->executed_updates, 0);
    restart();
    world.node->leaderless = true;
    client_ask(&world, client, "R a\r\n", "$-1\r\n");
    world.node->leaderless = false;
    client_ask(&world, client, "", ":1\r\n:2\r\n");
}

static void who_is_owed_an_answer_stays_behind(void **state)
{
    (void)state;
    world.node->hold[0] = true;
    client_ask(&world, client, "INCR a\r\n", "");
    testing_pack(&world, &packed);
    restart();
    assert_null(client);
}

static void a_wait_keeps_what_is_left_of_its_time(void **state)
{
    (void)state;
    client_ask(&world, client, "INCR a\r\nWAIT 9 1000\r\n", ":1\r\n");
    world.now_ns += 600 * NS_PER_MS;
    testing_pack(&world, &packed);
    restart();
    client_ask(&world, client, "", "");
    assert_in_range(client->wait->deadline_ns - world.now_ns, 390 * NS_PER_MS, 410 * NS_PER_MS);
}

/* The other client's SUBSCRIBE lies behind a read that is not answered yet. */
static void a_transaction_that_publishes_still_waits_for_subscribers(void **state)
{
    (void)state;
    client_ask(&world, client, "MULTI\r\nPUBLISH news x\r\n", "+OK\r\n+QUEUED\r\n");
    testing_pack(&world, &packed);
    restart();
    client_ask(&world, client, "", "");
    world.node->hold[1] = true;
    client_ask(&world, client_connect(&world), "GET a\r\nSUBSCRIBE news\r\n", "");
    client_ask(&world, client, "EXEC\r\n", "");
    assert_ptr_equal(client->stall.reason, &for_subscribers);
}

static void a_capability_is_kept(void **state)
{
    (void)state;
    client_ask(&world, client, "CLIENT CAPA redirect\r\n", "+OK\r\n");
    testing_pack(&world, &packed);
    restart();
    client_ask(&world, client, "INCR a\r\n", ":1\r\n");
    assert_true(client_wishes_of(client)->takes_redirects);
}

static void fieldsets_are_kept(void **state)
{
    (void)state;
    client_ask(&world, client, "HIMPORT PREPARE p a\r\n", "+OK\r\n");
    testing_pack(&world, &packed);
    restart();
    client_ask(&world, client, "HIMPORT DISCARD p\r\n", ":1\r\n");
    assert_false(client_wishes_of(client)->takes_redirects);
}

static void damage_is_refused(void **state)
{
    (void)state;
    client_ask(&world, client, "MULTI\r\nINCR a\r\n", "+OK\r\n+QUEUED\r\n");
    testing_pack(&world, &packed);
    assert_int_equal(fake_world_destroy(&world), 0);
    world = fake_world_create(NULL);
    for (size_t at = 0; at < packed.size; at++) {
        packed.bytes[at] ^= 1;
        assert_null(testing_unpack(&world, &packed));
        packed.bytes[at] ^= 1;
    }
    packed.size--;
    testing_seal(&packed);
    assert_true(connection_closing(testing_unpack(&world, &packed)));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(each_request_is_executed_by_one_of_the_two, begin, end),
        cmocka_unit_test_setup_teardown(who_is_owed_an_answer_stays_behind, begin, end),
        cmocka_unit_test_setup_teardown(a_wait_keeps_what_is_left_of_its_time, begin, end),
        cmocka_unit_test_setup_teardown(a_transaction_that_publishes_still_waits_for_subscribers, begin, end),
        cmocka_unit_test_setup_teardown(a_capability_is_kept, begin, end),
        cmocka_unit_test_setup_teardown(fieldsets_are_kept, begin, end),
        cmocka_unit_test_setup_teardown(damage_is_refused, begin, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
