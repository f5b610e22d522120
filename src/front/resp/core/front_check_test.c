/* Each invariant of the front holds in a busy front, and notices a fault that is planted there. */
#include "front/resp/core/front_check.h"

#include "front/resp/core/front_internal.h"
#include "front/resp/core/test_client.h"

static struct fake_world world;
static struct connection *reader, *writer, *sleeper, *idler;

/* The reader's slots hold a read with the node, an early answer and another read; its write has stalled behind them. */
static int begin(void **state)
{
    (void)state;
    world = fake_world_create(NULL);
    struct connection **all[] = {&reader, &writer, &sleeper, &idler};
    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++)
        *all[i] = client_connect(&world);
    world.node->hold[0] = world.node->hold[1] = true;
    client_ask(&world, reader, "GET a\r\nPING\r\nGET b\r\nSET a 1\r\n", "");
    client_ask(&world, writer, "SET c 1\r\n", "");
    client_ask(&world, sleeper, "DEBUG SLEEP 1\r\n", "");
    assert_int_equal(connection_unanswered(reader), 3);
    assert_null(front_check(world.front));
    return 0;
}

static int end(void **state)
{
    (void)state;
    return fake_world_destroy(&world) != 0;
}

/* With that value in the field the check reports the tag, and with the old one nothing. */
#define PLANT(field, value, tag)                                                                                       \
    do {                                                                                                               \
        unsigned char old[sizeof(field)];                                                                              \
        memcpy(old, &(field), sizeof old);                                                                             \
        (field) = (value);                                                                                             \
        const char *broken = front_check(world.front);                                                                 \
        memcpy(&(field), old, sizeof old);                                                                             \
        assert_has(broken != NULL ? broken : "", tag);                                                                 \
        assert_null(front_check(world.front));                                                                         \
    } while (0)

static struct slot *slot_at(struct connection *connection, uint32_t place)
{
    return connection_slot(connection, connection->head + place);
}

static void test_faults_in_the_order_of_replies(void **state)
{
    (void)state;
    PLANT(reader->tail, reader->head + reader->slot_capacity + 1, "REPLIES-1 a connection has more");
    PLANT(slot_at(reader, 0)->answered, true, "REPLIES-1 the answer");
    PLANT(slot_at(reader, 1)->bytes, NULL, "REPLIES-2 an answer");
    PLANT(*slot_at(writer, 0), ((struct slot){.kind = SLOT_UPDATE, .deferred = true}), "REPLIES-2 a deferred");
    PLANT(*slot_at(reader, 2), *slot_at(writer, 0), "REPLIES-3");
    PLANT(reader->caller.reads, 1, "REPLIES-4");
    struct caller trying = reader->caller;
    trying.trials = 1;
    PLANT(reader->caller, trying, "REPLIES-4");
    PLANT(writer->caller.updates, 0, "REPLIES-4");
    PLANT(writer->deferred, 1, "REPLIES-4");
}

static void test_faults_among_those_who_wait(void **state)
{
    (void)state;
    struct front *front = world.front;
    assert_ptr_equal(front->queues[LIST_STALLED].last, sleeper);
    PLANT(idler->lists, 1U << LIST_MEMORY, "WAITERS-1");
    PLANT(sleeper->lists, 0, "WAITERS-1");
    PLANT(sleeper->links[LIST_STALLED].previous, NULL, "WAITERS-1");
    PLANT(front->queues[LIST_STALLED].last, reader, "WAITERS-1");
    PLANT(front->parked.of[PARK_TIME].due_ns, PARK_FOR_EVER, "WAITERS-2 a parked request is due");
    PLANT(front->parked.of[PARK_TIME].count, 2, "WAITERS-2 a queue");
    PLANT(front->parked.in_use, 0, "WAITERS-2 the queues");
    PLANT(idler->gone, true, "WAITERS-3");
    PLANT(writer->pending, 0, "WAITERS-4");
    const struct wait_reason *reasons[] = {&for_answers,   &for_reads,       &for_pipeline,  &for_output,
                                           &for_time,      &for_reserve,     &for_read_room, &for_update_room,
                                           &for_admission, &for_subscribers, &for_notices};
    for (size_t i = 0; i < sizeof reasons / sizeof reasons[0]; i++)
        PLANT(idler->stall.reason, reasons[i], "WAITERS-5");
    PLANT(front->handover.arrives, true, "WAITERS-6");
    PLANT(sleeper->stall.reason, NULL, "WAITERS-2 a request is in the queue");
}

static bool is_fetching;

static bool fetches(const struct connection *connection)
{
    (void)connection;
    return is_fetching;
}

static void test_a_reason_to_wait_that_the_core_does_not_know(void **state)
{
    (void)state;
    static const struct wait_reason for_fetch = {.will_end = fetches};
    is_fetching = true;
    park(idler, &for_fetch, PARK_FOR_EVER);
    client_ask(&world, idler, "PING\r\n", "");
    assert_false(connection_wants_read(idler));
    PLANT(is_fetching, false, "WAITERS-5");
    park_go_on(idler);
    (void)front_turn(world.front, world.now_ns, 0);
    client_ask(&world, idler, "ECHO a\r\n", "+PONG\r\n$1\r\na\r\n");
    assert_true(connection_wants_read(idler));
}

static uint32_t attending_to(const struct connection *connection, uint16_t op)
{
    const struct front_parts *parts = &world.front->parts;
    return connection->attending | parts->attending | parts->attending_op[op];
}

static void test_parts_attend_only_while_they_have_a_reason(void **state)
{
    (void)state;
    client_ask(&world, idler, "MULTI\r\nGET a\r\n", "+OK\r\n+QUEUED\r\n");
    assert_int_equal(attending_to(idler, OP_GET), 1U << FRONT_PART_multi);
    PLANT(idler->attending, 0, "GATES-1");
    client_ask(&world, idler, "DISCARD\r\n", "+OK\r\n");
    assert_int_equal(attending_to(idler, OP_GET) | attending_to(idler, OP_SET), 0);
    assert_int_equal(attending_to(idler, OP_BLPOP), 1U << FRONT_PART_block);
    assert_int_equal(attending_to(idler, OP_PING), FRONT_PARTS_ALL);
    PLANT(idler->lacks, LACKS_DATABASE, "GATES-1");
    PLANT(world.front->options.memory_bytes_max, 1 << 20, "GATES-1");
}

static void test_faults_in_the_reserve(void **state)
{
    (void)state;
    struct reserve *reserve = &world.front->reserve;
    PLANT(reserve->held, reserve->held + 1, "RESERVE-1");
    PLANT(reserve->waiting, 1, "RESERVE-1");
    PLANT(reserve->promises, 0, "RESERVE-1");
    PLANT(idler->share.claimed, 1, "RESERVE-1");
    PLANT(slot_at(writer, 0)->promised, 1, "RESERVE-1");
    PLANT(reader->output.capacity, 1 << 20, "RESERVE-2");
    PLANT(idler->share.owed, 1, "RESERVE-3");
    PLANT(reserve->overdrawn, idler, "RESERVE-4");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
    const struct CMUnitTest tests[] = {
        TEST(test_faults_in_the_order_of_replies),
        TEST(test_faults_among_those_who_wait),
        TEST(test_a_reason_to_wait_that_the_core_does_not_know),
        TEST(test_parts_attend_only_while_they_have_a_reason),
        TEST(test_faults_in_the_reserve),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
