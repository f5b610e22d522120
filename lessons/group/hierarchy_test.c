/* Coordinator, workers and epochs, under each election; and with them what they stand on (footing.h). */
#include "lessons/group/bully.h"
#include "lessons/group/group_testing.h"
#include "lessons/group/ring_election.h"

static const struct protocol *protocol;

static const struct hierarchy *member(uint32_t node)
{
    return driver_member(&group, node)->self;
}

static void any_member_asks_and_all_execute_once(void **state)
{
    (void)state;
    group_begin(protocol, 3, NO_RULE);
    group_ask(1, OP_ANY, "a");
    group_ask(3, OP_ANY, "b");
    driver_request(&group, 1, 1, OP_ANY, span_string("a")); /* handed in again */
    group_cut(2, true);
    group_ask(1, OP_ANY, "c");
    group_cut(2, false);
    group_run(TIMEOUT_MS);
    for (uint32_t node = 1; node <= 3; node++)
        assert_string_equal(seen[node], "abc");
}

/* Garcia-Molina: a process that recovers holds an election, and wins it if it is the highest. */
static void the_highest_takes_over_whenever_it_is_there(void **state)
{
    (void)state;
    group_begin(protocol, 4, NO_RULE);
    assert_int_equal(member(1)->stable.epoch, 4);
    group_crash(4);
    group_run(TIMEOUT_MS);
    assert_int_equal(member(1)->coordinator, 3);
    assert_int_equal(member(1)->stable.epoch, 7);
    group_restart(4);
    group_run(TIMEOUT_MS);
    assert_int_equal(member(1)->coordinator, 4);
    assert_int_equal(member(1)->stable.epoch, 8);
    group_mark();
}

/* Node 3 is cut off with an order, "old", in its channels, and node 2 takes over. */
static void split(int rule)
{
    group_begin(protocol, 3, rule);
    group_cut(3, true);
    group_ask(3, OP_ANY, "old");
    group_suspect(3, true);
}

static void only_the_old_coordinator_is_heard_again(void)
{
    group_suspect(3, false);
    group.cut[2][0] = false;
    group_run(TIMEOUT_MS);
}

static void a_partition_gives_two_coordinators_and_epochs_fence_the_old_one(void **state)
{
    (void)state;
    for (int fenced = 0; fenced < 2; fenced++) {
        split(fenced ? NO_RULE : HIERARCHY_ORDERS_NOT_FENCED);
        group_run(TIMEOUT_MS);
        group_ask(1, OP_ANY, "new");
        assert_int_equal(member(2)->coordinator, 2);
        assert_int_equal(member(3)->coordinator, 3);
        only_the_old_coordinator_is_heard_again();
        assert_string_equal(seen[1], fenced ? "new" : "newold");
        assert_int_equal(group.failed == NULL, fenced);
    }
}

static void no_order_is_executed_before_its_epoch_is_stored(void **state)
{
    (void)state;
    for (int waits = 0; waits < 2; waits++) {
        split(waits ? NO_RULE : HIERARCHY_OBEY_BEFORE_STORED);
        group.manual_sync = true;
        group_run(TIMEOUT_MS / 2);
        driver_sync(&group, 2);
        group_ask(2, OP_ANY, "new");
        assert_string_equal(seen[2], "new");
        driver_crash(&group, 1);
        group_restart(1);
        assert_string_equal(seen[1], waits ? "" : "new");
        assert_int_equal(member(1)->stable.epoch, 3); /* so it would obey node 3 again */
    }
}

static void the_epoch_outlives_restarts_and_checkpoints(void **state)
{
    (void)state;
    group_begin(protocol, 2, NO_RULE);
    for (uint64_t epoch = 2; epoch < 150; epoch += 2) {
        assert_int_equal(member(1)->stable.epoch, epoch);
        driver_crash(&group, 2);
        group_restart(2);
        group_run(1);
    }
    assert_true(driver_member(&group, 2)->has_checkpoint);
    assert_int_equal(driver_member(&group, 1)->keep_from, 65);
    group_mark();
}

/* Garcia-Molina: the coordinator keeps checking the others. */
static void two_coordinators_find_each_other_although_nobody_asks_anything(void **state)
{
    (void)state;
    for (int repeats = 0; repeats < 2; repeats++) {
        group_begin(protocol, 3, repeats ? NO_RULE : HIERARCHY_SAID_ONCE);
        group_cut(3, true);
        group_suspect(3, true);
        group_run(TIMEOUT_MS);
        group_cut(3, false);
        group_suspect(3, false);
        group_run(5 * TIMEOUT_MS);
        assert_int_equal(member(2)->coordinator, repeats ? 3 : 2);
    }
}

static void a_worker_that_takes_nothing_holds_up_all_until_it_is_suspected(void **state)
{
    (void)state;
    group_begin(protocol, 3, NO_RULE);
    group_cut(1, true);
    for (int i = 0; i < FIFO_QUEUE_MAX + 1; i++)
        group_ask(3, OP_ANY, "");
    assert_int_equal(member(2)->footing.index, FIFO_QUEUE_MAX);
    group_suspect(1, true);
    group_ask(3, OP_ANY, "");
    assert_int_equal(driver_member(&group, 3)->again_count, 2); /* it must not overtake the one that was given back */
    asked[3] -= 2;
    group_ask(3, OP_ANY, "a");
    group_ask(3, OP_ANY, "b");
    assert_string_equal(seen[2], "ab");
}

static void too_large_a_request_is_refused_and_the_next_is_taken(void **state)
{
    (void)state;
    static char large[FIFO_FRAME_BYTES_MAX];
    memset(large, 'x', sizeof large - 1);
    group_begin(protocol, 2, NO_RULE);
    group_ask(1, OP_ANY, large);
    assert_non_null(strstr(driver_member(&group, 1)->refusal, "16 KiB"));
    group_ask(1, OP_ANY, "a");
    assert_string_equal(seen[2], "a");
}

static void words_about_strangers_and_without_a_next_epoch_are_dropped(void **state)
{
    (void)state;
    static const struct hierarchy_word words[] = {{9, 0}, {9, 7}, {UINT64_MAX, 2}};
    group_begin(protocol, 2, NO_RULE);
    struct event event = {.kind = EVENT_MESSAGE};
    for (uint16_t i = 0; i < 3 * TYPES_MAX; i++) {
        event.message = (struct event_message){
            .from.node = 2, .incarnation = member(2)->footing.incarnation, .type = i / 3, .body = &words[i % 3]};
        driver_event(&group, 1, event);
    }
    assert_int_equal(member(1)->stable.epoch, 2);
    assert_int_equal(member(1)->coordinator, 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(any_member_asks_and_all_execute_once),
        cmocka_unit_test(the_highest_takes_over_whenever_it_is_there),
        cmocka_unit_test(a_partition_gives_two_coordinators_and_epochs_fence_the_old_one),
        cmocka_unit_test(no_order_is_executed_before_its_epoch_is_stored),
        cmocka_unit_test(the_epoch_outlives_restarts_and_checkpoints),
        cmocka_unit_test(two_coordinators_find_each_other_although_nobody_asks_anything),
        cmocka_unit_test(a_worker_that_takes_nothing_holds_up_all_until_it_is_suspected),
        cmocka_unit_test(too_large_a_request_is_refused_and_the_next_is_taken),
        cmocka_unit_test(words_about_strangers_and_without_a_next_epoch_are_dropped),
    };
    protocol = &bully_protocol;
    int failed = cmocka_run_group_tests_name("bully", tests, NULL, NULL);
    protocol = &ring_election_protocol;
    return failed + cmocka_run_group_tests_name("ring", tests, NULL, NULL);
}
