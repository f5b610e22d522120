/* The protocols of message_logging.h in the driver, whose disks wait until the test lets them go. */
#include "lessons/logging/message_logging.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/error.h"
#include "base/heap_system.h"
#include "base/time.h"
#include "testing/protocol_driver.h"

static struct relay_seen seen(struct driver *driver, uint32_t node)
{
    return message_logging_look(driver_member(driver, node)->self);
}

/* The second member's disk stands still while a message passes it. Returns how many the third has delivered. */
static uint64_t pass_a_stalled_disk(const struct protocol *protocol)
{
    struct heap *heap = heap_create_system(64 << 20);
    struct driver *driver = malloc(sizeof *driver);
    driver_init(driver, heap, protocol, &(struct driver_service){0}, 3, 0, 1);
    driver_advance(driver, NS_PER_S);
    driver->manual_sync = true;
    driver_request(driver, 1, 1, RELAY_OP, span_string("2!3"));
    driver_request(driver, 1, 2, RELAY_OP, span_string(""));
    for (int round = 0; round < 5; round++) {
        driver_sync(driver, 1);
        assert_true(driver_settle(driver));
    }
    assert_int_equal(driver_answer(driver, 1, 1)->kind, REPLY_ANSWER);
    assert_int_equal(driver_answer(driver, 1, 2)->kind, REPLY_REFUSED);
    assert_int_equal(seen(driver, 2).state->delivered, 1);
    assert_int_equal(seen(driver, 2).logger->emitted, 0);
    uint64_t delivered = seen(driver, 3).state->delivered;
    driver->manual_sync = false;
    driver_advance(driver, NS_PER_S);
    assert_int_equal(seen(driver, 2).logger->emitted, 1);
    assert_int_equal(seen(driver, 3).state->delivered, 1);
    assert_null(driver->failed);
    free(driver);
    heap_destroy_system(heap);
    return delivered;
}

/* Alvisi and Marzullo 1998: output waits under every scheme, and messages only under the pessimistic one. */
static void output_waits_for_the_log_and_so_does_a_pessimistic_message(void **state)
{
    (void)state;
    assert_int_equal(pass_a_stalled_disk(&pessimistic_logging_protocol), 0);
    assert_int_equal(pass_a_stalled_disk(&optimistic_logging_protocol), 1);
    assert_int_equal(pass_a_stalled_disk(&causal_logging_protocol), 1);
}

/* ---- three members that have met ---- */

static struct driver *begin(const struct protocol *protocol)
{
    struct driver *driver = malloc(sizeof *driver);
    static _Alignas(HEAP_ALIGNMENT) uint8_t region[16 << 20];
    driver_init(driver, heap_init(region, sizeof region), protocol, &(struct driver_service){0}, 3, 0, 1);
    driver_advance(driver, NS_PER_S);
    return driver;
}

static void end(struct driver *driver)
{
    assert_null(driver->failed);
    free(driver);
}

static void relay(struct driver *driver, uint64_t number, const char *route)
{
    driver_request(driver, 1, number, RELAY_OP, span_string(route));
    assert_true(driver_settle(driver));
}

static void restart(struct driver *driver, uint32_t node)
{
    driver_restart(driver, node, START_RESTARTED);
    driver_advance(driver, NS_PER_S);
}

/* Johnson and Zwaenepoel 1987. Each crash needs what the member that crashed before it was given again. */
static void senders_hold_the_order_through_one_crash_after_another(void **state)
{
    (void)state;
    struct driver *driver = begin(&sender_based_logging_protocol);
    uint64_t writes = seen(driver, 2).logger->counts.writes;
    relay(driver, 1, "232!123!");
    assert_int_equal(seen(driver, 2).logger->emitted, 1);
    assert_int_equal(seen(driver, 2).logger->counts.writes, writes);
    for (uint32_t round = 0; round < 6; round++) {
        uint32_t node = 1 + round % 3;
        const struct relay_state before = *seen(driver, node).state;
        driver_crash(driver, node);
        restart(driver, node);
        assert_true(logger_is_current(seen(driver, node).logger) && seen(driver, node).logger->counts.replayed > 0);
        assert_memory_equal(seen(driver, node).state, &before, sizeof before);
    }
    driver_crash(driver, 1);
    driver_crash(driver, 2);
    restart(driver, 1);
    restart(driver, 2);
    assert_false(logger_is_current(seen(driver, 2).logger));
    end(driver);
}

/* The second member cannot deliver, since it has not heard from the third after its restart. */
static void input_stops_while_a_receiver_does_not_deliver(void **state)
{
    (void)state;
    struct driver *driver = begin(&causal_logging_protocol);
    driver_crash(driver, 3);
    driver_crash(driver, 2);
    restart(driver, 2);
    for (uint64_t number = 1; number <= 100; number++) {
        relay(driver, number, "2");
        driver_advance(driver, 100 * NS_PER_MS);
    }
    uint64_t taken = seen(driver, 1).logger->inputs;
    assert_in_range(taken, 16, 50);
    restart(driver, 3);
    assert_int_equal(seen(driver, 2).state->delivered, taken);
    end(driver);
}

static void an_idle_member_cuts_its_log_when_the_node_asks(void **state)
{
    (void)state;
    struct driver *driver = begin(&causal_logging_protocol);
    relay(driver, 1, "21");
    uint64_t last = driver_member(driver, 1)->last_position;
    driver_event(driver, 1, (struct event){EVENT_STORED, .stored = {last, .room_bytes = 1 << 20, .cut = last + 1}});
    driver_advance(driver, NS_PER_S);
    assert_int_equal(driver_member(driver, 1)->pending_keep, last + 1);
    driver_crash(driver, 1);
    restart(driver, 1);
    assert_int_equal(seen(driver, 1).state->delivered, 1);
    end(driver);
}

/* ---- one logger by itself ---- */

static void write_nowhere(void *context, struct buffer *frame, bool anew)
{
    (void)context, (void)frame, (void)anew;
}

static void ignore(void *context, uint32_t from, struct span message)
{
    (void)context, (void)from, (void)message;
}

static bool save_nothing(void *context, struct buffer *state)
{
    (void)context, (void)state;
    return true;
}

/* The determinant of a message that comes alone is larger than an empty message. */
static void determinants_count_towards_a_checkpoint(void **state)
{
    (void)state;
    struct heap *heap = heap_create_system(64 << 20);
    const struct logger_options options = {
        .count = 1, .turn_bytes_max = 100, .window_bytes = 100, .checkpoint_bytes = 4000};
    struct logger logger;
    assert_true(logger_init(&logger, heap, &options,
                            &(struct logger_door){.write = write_nowhere, .handle = ignore, .save = save_nothing}));
    logger_start(&logger, 0, 0);
    for (int i = 0; i < 5000; i++) {
        logger_input(&logger, span_of(NULL, 0));
        for (logger_turn(&logger); logger.writing; logger_turn(&logger))
            logger_written(&logger);
        assert_in_range(logger_bytes(&logger), 0, 2 * options.checkpoint_bytes);
    }
    assert_int_equal(logger.counts.delivered, 5000);
    heap_destroy_system(heap);
}

/* ---- two loggers whose sources repeat; the second passes its input on to the first ---- */

static struct counter {
    struct logger logger;
    uint8_t handled;
} pair[2];

static void send_at_once(void *context, uint32_t to, enum logger_packet_type type, const struct logger_packet *packet,
                         struct span data)
{
    (void)context, (void)type, (void)data;
    assert_true(logger_receive(&pair[to].logger, 1 - to, packet));
}

static void count(void *context, uint32_t from, struct span message)
{
    (void)from;
    ((struct counter *)context)->handled++;
    if (context == &pair[1])
        logger_send(&pair[1].logger, 0, message);
}

static bool save_count(void *context, struct buffer *state)
{
    return buffer_append(state, &((struct counter *)context)->handled, 1);
}

static void restore_count(void *context, struct span state)
{
    ((struct counter *)context)->handled = state.data[0];
}

static void start_counter(struct heap *heap, uint32_t place, struct span journal)
{
    const struct logger_options options = {.self = place,
                                           .count = 2,
                                           .scheme = LOGGER_OPTIMISTIC,
                                           .source_repeats = true,
                                           .packet_bytes_max = 200,
                                           .data_bytes_max = 100,
                                           .packets_max = 4,
                                           .turn_bytes_max = 100,
                                           .window_bytes = 100,
                                           .checkpoint_bytes = 4000};
    const struct logger_door door = {&pair[place], send_at_once, write_nowhere,
                                     count,        save_count,   .restore = restore_count};
    assert_true(logger_init(&pair[place].logger, heap, &options, &door));
    assert_true(journal.size == 0 || logger_restore(&pair[place].logger, journal) == OK);
    logger_start(&pair[place].logger, 0, 0);
}

/* The disks of the first `disks` loggers work. */
static void run_pair(int disks)
{
    for (int i = 0; i < 40; i++) {
        struct logger *logger = &pair[i % 2].logger;
        if (logger->writing && i % 2 < disks)
            logger_written(logger);
        logger_tick(logger);
        logger_turn(logger);
    }
}

static void a_process_that_has_dropped_its_input_can_still_roll_back(void **state)
{
    (void)state;
    struct heap *heap = heap_create_system(64 << 20);
    struct buffer journal = {.heap = heap};
    start_counter(heap, 0, span_of(NULL, 0));
    start_counter(heap, 1, span_of(NULL, 0));
    assert_true(buffer_append(&journal, pair[1].logger.frame.data, pair[1].logger.frame.size));
    logger_input(&pair[0].logger, span_string("own"));
    run_pair(2);
    assert_int_equal(pair[0].logger.peers[2].in.bytes.size, 0);
    logger_input(&pair[1].logger, span_string("never logged"));
    run_pair(1);
    assert_int_equal(pair[0].handled, 2);
    start_counter(heap, 1, buffer_span(&journal));
    run_pair(2);
    assert_int_equal(pair[0].handled, 1);
    assert_true(logger_is_current(&pair[0].logger));
    heap_destroy_system(heap);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(output_waits_for_the_log_and_so_does_a_pessimistic_message),
        cmocka_unit_test(senders_hold_the_order_through_one_crash_after_another),
        cmocka_unit_test(input_stops_while_a_receiver_does_not_deliver),
        cmocka_unit_test(an_idle_member_cuts_its_log_when_the_node_asks),
        cmocka_unit_test(determinants_count_towards_a_checkpoint),
        cmocka_unit_test(a_process_that_has_dropped_its_input_can_still_roll_back),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
