/* The time at which a group's commands are executed, while the clocks of its members contradict each other. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/time.h"
#include "node/kernel/node_internal.h"
#include "node/node_clocks.h"
#include "node/node_idle.h"
#include "testing/node_testing.h"

enum { HOUR_S = 3600 };

static struct protocol majority;

static void start(struct bench *bench, uint32_t nodes)
{
    for (uint32_t id = 1; id <= nodes; id++) {
        bench_machine(bench, id)->options.allow_ablations = true;
        assert_int_equal(machine_start(bench_machine(bench, id), true), 0);
    }
    for (uint32_t a = 1; a <= nodes; a++)
        for (uint32_t b = a + 1; b <= nodes; b++)
            bench_connect(bench, a, b);
    bench_settle(bench);
}

static int set_up(void **state)
{
    majority = puppet_protocol;
    majority.members_for_k = MEMBERS_2K_PLUS_1;
    majority.traits.quorum = quorum_majority;
    *state = bench_create(3, &majority, &tally_service);
    return 0;
}

static int tear_down(void **state)
{
    bench_free(*state);
    return 0;
}

/* How far the time of a command that is executed now is ahead of true time. */
static int64_t ahead_s(struct machine *machine)
{
    static uint64_t cookie;
    struct node_group_status status;
    machine_request(machine, false, TALLY_ADD, 1, ++cookie);
    machine_settle(machine);
    assert_true(node_group_status(machine->node, BENCH_GROUP, &status));
    return (status.state_time_ns - machine->bench->now_ns - BENCH_WALL_AHEAD_NS) / NS_PER_S;
}

static void one_wrong_clock_says_nothing(void **state)
{
    struct bench *bench = *state;
    for (int sign = -1; sign <= 1; sign += 2) {
        struct machine *wrong = bench_machine(bench, 2);
        wrong->wall_ahead_ns = BENCH_WALL_AHEAD_NS + sign * HOUR_S * NS_PER_S;
        start(bench, 3);
        for (uint32_t id = 1; id <= 3; id++)
            assert_int_equal(ahead_s(bench_machine(bench, id)), 0);
        for (uint32_t id = 1; id <= 3; id++)
            machine_stop(bench_machine(bench, id));
    }
}

static void the_earliest_time_of_all_counts_as_behind(void **state)
{
    struct bench *bench = *state;
    struct machine *machine = bench_machine(bench, 1);
    struct greeting greeting;
    start(bench, 3);
    node_greeting_of(bench_machine(bench, 2)->node, &greeting);
    greeting.card.wall_ns = INT64_MIN;
    node_peer_connected(machine->node, &greeting);
    assert_int_equal(ahead_s(machine), 0);
    assert_true(node_clock_error_ns(machine->node, 2) < 0);
}

static void the_wrong_clock_is_named_by_all(void **state)
{
    struct bench *bench = *state;
    bench_machine(bench, 2)->wall_ahead_ns += HOUR_S * NS_PER_S;
    start(bench, 3);
    bench_advance(bench, 3 * NS_PER_S);
    for (uint32_t at = 1; at <= 3; at++)
        for (uint32_t of = 1; of <= 3; of++)
            assert_int_equal(node_clock_error_ns(bench_machine(bench, at)->node, of), of == 2 ? HOUR_S * NS_PER_S : 0);
}

static void a_clock_that_jumps_is_asked_again(void **state)
{
    struct bench *bench = *state;
    start(bench, 3);
    bench_machine(bench, 1)->wall_ahead_ns += HOUR_S * NS_PER_S;
    bench_advance(bench, 3 * NS_PER_S);
    assert_int_equal(ahead_s(bench_machine(bench, 1)), 0);
    bench_machine(bench, 3)->wall_ahead_ns += HOUR_S * NS_PER_S; /* now they are a majority */
    bench_advance(bench, 3 * NS_PER_S);
    for (uint32_t id = 1; id <= 3; id++)
        assert_int_equal(ahead_s(bench_machine(bench, id)), HOUR_S);
}

/* It is connected again before its turn, and all others are then as much later as it has slept. */
static void who_has_slept_is_no_earlier(void **state)
{
    struct bench *bench = *state;
    start(bench, 3);
    bench->now_ns += HOUR_S * NS_PER_S;
    for (uint32_t id = 2; id <= 3; id++) {
        machine_settle(bench_machine(bench, id));
        bench_connect(bench, 1, id);
    }
    assert_int_equal(ahead_s(bench_machine(bench, 1)), 0);
}

static void time_that_is_ahead_runs_slower(void **state)
{
    struct bench *bench = *state;
    start(bench, 3);
    for (uint32_t id = 1; id <= 3; id++)
        bench_machine(bench, id)->wall_ahead_ns += 20 * NS_PER_S;
    bench_advance(bench, 3 * NS_PER_S);
    assert_int_equal(ahead_s(bench_machine(bench, 1)), 20);
    for (uint32_t id = 1; id <= 3; id++)
        bench_machine(bench, id)->wall_ahead_ns -= 20 * NS_PER_S;
    bench_advance(bench, 101 * NS_PER_S);
    assert_in_range(ahead_s(bench_machine(bench, 1)), 9, 10);
    bench_advance(bench, 101 * NS_PER_S);
    assert_int_equal(ahead_s(bench_machine(bench, 1)), 0);
}

static void without_a_majority_time_goes_on(void **state)
{
    struct bench *bench = *state;
    start(bench, 3);
    machine_stop(bench_machine(bench, 2));
    machine_stop(bench_machine(bench, 3));
    node_peer_lost(bench_machine(bench, 1)->node, 2);
    node_peer_lost(bench_machine(bench, 1)->node, 3);
    bench_machine(bench, 1)->wall_ahead_ns -= HOUR_S * NS_PER_S;
    bench_advance(bench, 100 * NS_PER_S);
    assert_int_equal(ahead_s(bench_machine(bench, 1)), 0);
}

static void assert_covers(struct clock_figure figure, int64_t truth, int64_t error_max)
{
    assert_true(figure.known && figure.error <= error_max && llabs(figure.value - truth) <= figure.error);
}

static void a_falseticker_moves_neither_offsets_nor_bounds(void **state)
{
    struct bench *bench = *state;
    bench_machine(bench, 2)->wall_ahead_ns += HOUR_S * NS_PER_S;
    bench_machine(bench, 3)->wall_ahead_ns += 40 * NS_PER_MS;
    start(bench, 3);
    bench_advance(bench, 3 * NS_PER_S);
    const int64_t offsets_ms[] = {-20, HOUR_S * 1000 - 20, 20}, bounds_ms[] = {40, HOUR_S * 1000, 40};
    for (uint32_t id = 1; id <= 3; id++) {
        const struct clock_report report = node_clock_report(bench_machine(bench, id)->node);
        assert_true(report.compared == 3 && report.truechimers == 2 && report.falseticker == (id == 2));
        assert_covers(report.offset_ns, offsets_ms[id - 1] * NS_PER_MS, NS_PER_MS);
        assert_int_equal(report.bound_ns / NS_PER_MS, bounds_ms[id - 1]);
    }
    bench_machine(bench, 3)->wall_ahead_ns -= HOUR_S * NS_PER_S;
    bench_advance(bench, 2 * NS_PER_S);
    const struct clock_report report = node_clock_report(bench_machine(bench, 1)->node);
    assert_true(report.compared == 3 && report.truechimers == 0 && !report.offset_ns.known && !report.falseticker);
}

static void a_drift_is_measured_and_a_step_is_none(void **state)
{
    struct bench *bench = *state;
    start(bench, 3);
    for (int tick = 1; tick <= 1500; tick++) {
        bench_machine(bench, 2)->wall_ahead_ns += 200 * NS_PER_US; /* 2,000 ppm */
        bench_machine(bench, 3)->wall_ahead_ns += tick == 700 ? 100 * NS_PER_MS : 0;
        bench_advance(bench, 100 * NS_PER_MS);
        const struct clock_reading stepped = node_clock_reading(bench_machine(bench, 1)->node, 3);
        assert_true(!stepped.drifts && (stepped.drift_ppb.known || tick % 700 < 60));
    }
    const struct clock_reading fast = node_clock_reading(bench_machine(bench, 1)->node, 2);
    assert_true(fast.drifts && llabs(fast.drift_ppb.value - 2000000) < 5000 && fast.drift_age_ns < 130 * NS_PER_S);
}

/* Node 1 runs 2,000 ppm fast, and node 3's clock has just been set, so its rate may be any. */
static void a_drift_that_is_not_known_widens_the_error(void **state)
{
    struct bench *bench = *state;
    start(bench, 3);
    for (int tick = 0; tick < 60; tick++) {
        bench_machine(bench, 2)->wall_ahead_ns -= 200 * NS_PER_US;
        bench_machine(bench, 3)->wall_ahead_ns -= 200 * NS_PER_US + (tick == 45 ? 100 * NS_PER_MS : 0);
        bench_advance(bench, 100 * NS_PER_MS);
    }
    assert_false(node_clock_reading(bench_machine(bench, 1)->node, 3).drift_ppb.known);
    struct clock_figure drift_ppb = node_clock_report(bench_machine(bench, 1)->node).drift_ppb;
    assert_true(drift_ppb.known && drift_ppb.value + drift_ppb.error > 1900000);
}

/* Node 1's machine restarts within ten seconds, and its new monotone clock happens to read what the old one did. */
static void an_answer_to_an_earlier_start_is_ignored(void **state)
{
    struct bench *bench = *state;
    struct machine *asker = bench_machine(bench, 1);
    start(bench, 3);
    bench->now_ns += NS_PER_S;
    machine_turn(asker);
    assert_true(bench_carry(bench, 1, 2));
    uint8_t answer[1024];
    struct span sent = node_output(bench_machine(bench, 2)->node, 1);
    assert_in_range(sent.size, 1, sizeof answer);
    memcpy(answer, sent.data, sent.size);

    machine_stop(asker);
    for (uint32_t id = 1; id <= 3; id++)
        bench_machine(bench, id)->wall_ahead_ns += 10 * NS_PER_S;
    machine_turn(bench_machine(bench, 2));
    assert_int_equal(machine_start(asker, false), 0);
    bench_connect(bench, 1, 2);
    bench->now_ns += NS_PER_MS;
    assert_int_equal(node_receive(asker->node, 2, answer, sent.size), sent.size);
    machine_turn(asker);
    assert_false(node_clock_reading(asker->node, 2).offset_ns.known);
    assert_int_equal(node_clock_error_ns(asker->node, 2), 0);

    bench_settle(bench);
    assert_covers(node_clock_reading(asker->node, 2).offset_ns, 0, NS_PER_MS);
}

static void comparing_clocks_wakes_no_part(void **state)
{
    struct bench *bench = *state;
    const struct machine *asker = bench_machine(bench, 1);
    start(bench, 3);
    for (int tick = 0; tick < 200; tick++)
        bench_advance(bench, 10 * NS_PER_MS);
    uint64_t from_turn = asker->node->idle_from_turn;
    bench_machine(bench, 2)->wall_ahead_ns += 40 * NS_PER_MS;
    for (int tick = 0; tick < 200; tick++)
        bench_advance(bench, 10 * NS_PER_MS);
    assert_covers(node_clock_reading(asker->node, 2).offset_ns, 40 * NS_PER_MS, NS_PER_MS);
    assert_int_equal(asker->node->idle_from_turn, from_turn);
    assert_null(node_idle_check(asker->node));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(one_wrong_clock_says_nothing),
        TEST(the_earliest_time_of_all_counts_as_behind),
        TEST(the_wrong_clock_is_named_by_all),
        TEST(a_clock_that_jumps_is_asked_again),
        TEST(who_has_slept_is_no_earlier),
        TEST(time_that_is_ahead_runs_slower),
        TEST(without_a_majority_time_goes_on),
        TEST(a_falseticker_moves_neither_offsets_nor_bounds),
        TEST(a_drift_is_measured_and_a_step_is_none),
        TEST(a_drift_that_is_not_known_widens_the_error),
        TEST(an_answer_to_an_earlier_start_is_ignored),
        TEST(comparing_clocks_wakes_no_part),
    };
    return cmocka_run_group_tests_name("node clock", tests, NULL, NULL);
}
