/* One node without peers: the order of a turn, what waits for the disk, ticks and timers. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/number.h"
#include "base/time.h"
#include "testing/node_testing.h"

static int set_up(void **state)
{
    struct bench *bench = bench_create(1, &puppet_protocol, &tally_service);
    *state = bench;
    return 0;
}

static int tear_down(void **state)
{
    bench_free(*state);
    return 0;
}

static struct machine *started(void **state)
{
    struct machine *machine = bench_machine(*state, 1);
    assert_int_equal(machine_start(machine, true), 0);
    machine_settle(machine);
    return machine;
}

/* ---- the order of one turn ---- */

static void causes_everything(struct puppet *puppet, const struct event *event, struct effects *out)
{
    if (event->kind != EVENT_TURN || puppet->word++ > 0)
        return;
    puppet_mark(out, 1);                         /* STORED */
    puppet_send(out, 1, 5, 10);                  /* MESSAGE */
    effect_arm(out, 0, 3, 0, event->now_ns);     /* TIMEOUT */
    effect_checkpoint(out, 1, (struct span){0}); /* STATE */
}

static void events_come_in_their_order(void **state)
{
    struct machine *machine = started(state);
    struct puppet *puppet = machine_puppet(machine);
    puppet->results = true;
    puppet->script = causes_everything;
    puppet->word = 1;
    machine_request(machine, false, TALLY_ADD, 4, 1);
    machine_turn(machine); /* the update is appended */
    puppet->word = 0;
    machine_request(machine, false, TALLY_ADD, 4, 2);
    machine->disk.completes_later = true;
    machine_turn(machine); /* and everything is caused */
    (void)node_write(machine->node);
    machine_disk(machine);
    machine_request(machine, true, TALLY_GET, 0, 3);
    uint32_t before = puppet->seen_count;
    machine->bench->now_ns += NS_PER_MS;
    machine_turn(machine);
    static const enum event_kind wanted[] = {EVENT_STORED, EVENT_RESULT, EVENT_RESULT, EVENT_MESSAGE,
                                             EVENT_REQUEST, EVENT_TIMEOUT, EVENT_TURN};
    assert_int_equal(puppet->seen_count - before, sizeof wanted / sizeof wanted[0]);
    for (uint32_t i = 0; i < sizeof wanted / sizeof wanted[0]; i++)
        assert_int_equal(puppet->seen[before + i].kind, wanted[i]);
    machine->disk.completes_later = false;
    machine_settle(machine);
    for (int i = 0; i < 40; i++) {
        machine_disk(machine);
        machine_settle(machine);
    }
    assert_int_equal(puppet_count(puppet, EVENT_STATE, 0), 1);
}

static void start_comes_first_and_once(void **state)
{
    struct machine *machine = started(state);
    const struct puppet *puppet = machine_puppet(machine);
    assert_int_equal(puppet->seen[0].kind, EVENT_START);
    assert_int_equal(puppet->seen[0].a, START_FIRST);
    assert_int_equal(puppet_count(puppet, EVENT_START, 0), 1);
    uint32_t seen = puppet->seen_count;
    machine_turn(machine);
    assert_int_equal(puppet->seen_count, seen); /* no input, no step */
}

static void clocks_never_go_back(void **state)
{
    struct machine *machine = started(state);
    machine_request(machine, true, TALLY_GET, 0, 1);
    int64_t now_ns = machine->bench->now_ns;
    node_turn(machine->node, now_ns - NS_PER_S, 0);
    assert_int_equal(puppet_last(machine_puppet(machine), EVENT_REQUEST)->now_ns, now_ns);
}

/* ---- what waits for the disk ---- */

static void waits_for_the_disk(struct puppet *puppet, const struct event *event, struct effects *out)
{
    if (event->kind != EVENT_REQUEST || event->request.kind != REQUEST_READ)
        return;
    uint64_t number = event->request.first_number;
    uint64_t position = puppet_mark(out, 9);
    puppet_send(out, 1, 1, 0)->after = position;
    puppet_send(out, 1, 2, 0);
    effect_reply(out, REPLY_ANSWER, true, number, 1, span_string("+held\r\n"))->after = position;
    puppet->word = position;
}

static void what_names_a_position_leaves_when_it_is_stored(void **state)
{
    struct machine *machine = started(state);
    struct puppet *puppet = machine_puppet(machine);
    puppet->reads = PUPPET_KEEP;
    puppet->script = waits_for_the_disk;
    machine->disk.completes_later = true;
    machine_request(machine, true, TALLY_GET, 0, 1);
    machine_settle(machine);
    assert_int_equal(puppet_count(puppet, EVENT_MESSAGE, 0), 1);
    assert_int_equal(puppet_last(puppet, EVENT_MESSAGE)->a, 2); /* it overtook the one that waits */
    assert_null(machine_answer(machine, 1));
    machine_disk(machine);
    assert_null(machine_answer(machine, 1)); /* told in a turn only */
    machine_settle(machine);
    assert_string_equal(machine_answer(machine, 1)->text, "+held\r\n");
    assert_int_equal(puppet_last(puppet, EVENT_MESSAGE)->a, 1);
    assert_int_equal(puppet_last(puppet, EVENT_STORED)->a, puppet->word);
}

static void sends_after_its_mark(struct puppet *puppet, const struct event *event, struct effects *out)
{
    (void)puppet;
    if (event->kind == EVENT_REQUEST)
        puppet_send(out, 1, event->request.first_number, 0)->after = puppet_mark(out, 9);
}

static void each_waits_for_its_own_position(void **state)
{
    struct machine *machine = started(state);
    const struct puppet *puppet = machine_puppet(machine);
    machine_puppet(machine)->script = sends_after_its_mark;
    machine->disk.completes_later = true;
    for (uint64_t number = 1; number <= 2; number++) {
        machine_request(machine, true, TALLY_GET, 0, number);
        machine_settle(machine); /* a write of its own */
    }
    assert_int_equal(machine->disk.pending_count, 2);
    for (uint64_t number = 1; number <= 2; number++) {
        int status;
        uint64_t token = disk_testing_complete(&machine->disk, 0, &status);
        node_disk_complete(machine->node, token, status);
        machine_settle(machine);
        assert_int_equal(puppet_count(puppet, EVENT_MESSAGE, 0), number);
        assert_int_equal(puppet_last(puppet, EVENT_MESSAGE)->a, number);
    }
}

static void nothing_that_waits_survives_a_crash(void **state)
{
    struct machine *machine = started(state);
    machine_puppet(machine)->reads = PUPPET_KEEP;
    machine_puppet(machine)->script = waits_for_the_disk;
    machine->disk.completes_later = true;
    machine_request(machine, true, TALLY_GET, 0, 1);
    machine_settle(machine);
    machine_crash(machine);
    assert_int_equal(machine_start(machine, true), 0);
    machine_settle(machine);
    assert_null(machine_answer(machine, 1));
    assert_int_equal(puppet_count(machine_puppet(machine), EVENT_MESSAGE, 0), 0);
}

/* ---- ticks ---- */

static int64_t wall_ns(const struct machine *machine)
{
    return machine->options.wall_ns - machine->options.now_ns;
}

static void ticks_come_when_they_are_wanted(void **state)
{
    struct machine *machine = started(state);
    int64_t at_ns = machine->bench->now_ns + 50 * NS_PER_MS;
    machine_request(machine, false, TALLY_WAKE, wall_ns(machine) + at_ns, 1);
    bench_advance(machine->bench, 50 * NS_PER_MS - 1);
    assert_int_equal(machine_tally(machine)->ticks, 0);
    assert_int_equal(node_next_timer_ns(machine->node), at_ns);
    bench_advance(machine->bench, 1);
    assert_int_equal(machine_tally(machine)->ticks, 1);
    bench_advance(machine->bench, NS_PER_S);
    assert_int_equal(machine_tally(machine)->ticks, 1);
    assert_int_equal(machine->answer_count, 1); /* a tick's answer goes nowhere */
}

static void many_ticks_come_together_and_with_pauses(void **state)
{
    struct machine *machine = started(state);
    machine_tally(machine)->ticks_wanted = 200;
    machine_request(machine, false, TALLY_WAKE, wall_ns(machine) + machine->bench->now_ns, 1);
    bench_advance(machine->bench, NS_PER_MS);
    assert_int_equal(machine_tally(machine)->ticks, 1 + 2 + 4 + 8 + 16);
    bench_advance(machine->bench, 30 * NS_PER_MS);
    assert_in_range(machine_tally(machine)->ticks, 200, 215);
}

/* The rest begins when the ticks are answered, and grows with the time that they took, up to 10 ms. */
static void slow_ticks_rest_longer(void **state)
{
    static const int64_t took_and_rest_ms[][2] = {{0, 2}, {2, 6}, {40, 10}};
    struct machine *machine = started(state);
    struct bench *bench = machine->bench;
    machine_tally(machine)->ticks_wanted = 200;
    machine_request(machine, false, TALLY_WAKE, wall_ns(machine) + bench->now_ns, 1);
    machine_settle(machine);
    bench->now_ns += 2 * NS_PER_MS;
    for (size_t i = 0; i < sizeof took_and_rest_ms / sizeof took_and_rest_ms[0]; i++) {
        uint64_t ticks = machine_tally(machine)->ticks;
        machine_turn(machine);
        bench->now_ns += took_and_rest_ms[i][0] * NS_PER_MS;
        bench_advance(bench, took_and_rest_ms[i][1] * NS_PER_MS - 1);
        assert_int_equal(machine_tally(machine)->ticks, ticks + 16);
        assert_int_equal(node_next_timer_ns(machine->node), ++bench->now_ns);
    }
}

static void only_who_orders_ticks(void **state)
{
    struct machine *machine = started(state);
    machine_request(machine, false, TALLY_WAKE, wall_ns(machine) + machine->bench->now_ns + NS_PER_MS, 1);
    machine_settle(machine);
    puppet_orders_at_start = false;
    machine_stop(machine);
    assert_int_equal(machine_start(machine, true), 0);
    bench_advance(machine->bench, NS_PER_S);
    assert_int_equal(machine_tally(machine)->ticks, 0);
}

/* A full disk, say: the tick is proposed again, but the node must not spin meanwhile. */
static void a_refused_tick_waits(void **state)
{
    struct machine *machine = started(state);
    struct puppet *puppet = machine_puppet(machine);
    machine_request(machine, false, TALLY_WAKE, wall_ns(machine) + machine->bench->now_ns + NS_PER_MS, 1);
    machine_settle(machine);
    puppet->updates = PUPPET_REFUSE;
    uint64_t turns = node_counters(machine->node)->turns;
    bench_advance(machine->bench, NS_PER_S);
    assert_true(node_counters(machine->node)->turns - turns < 1000);
    puppet->updates = PUPPET_TAKE;
    bench_advance(machine->bench, NS_PER_S);
    assert_int_equal(machine_tally(machine)->ticks, 1);
}

/* ---- timers ---- */

static void arms_and_moves(struct puppet *puppet, const struct event *event, struct effects *out)
{
    if (event->kind == EVENT_START) {
        effect_arm(out, 0, 1, 0, event->now_ns + 10);
        effect_arm(out, 0, 2, 0, event->now_ns + 10);
        effect_arm(out, 0, 3, 0, event->now_ns + 20);
        effect_arm(out, 0, 3, 1, event->now_ns + 10);
    }
    if (event->kind == EVENT_TIMEOUT && event->timeout.name == 1) {
        effect_disarm(out, 0, 2, 0);
        effect_arm(out, 0, 3, 0, event->now_ns + 1000);
        puppet->word++;
    }
}

static void disarmed_and_moved_timers_do_not_fire(void **state)
{
    struct machine *machine = bench_machine(*state, 1);
    assert_int_equal(machine_start(machine, true), 0);
    struct puppet *puppet = machine_puppet(machine);
    puppet->script = arms_and_moves;
    machine_settle(machine);
    machine->bench->now_ns += 500; /* all four are due by their first times */
    machine_settle(machine);
    assert_int_equal(puppet->word, 1);
    assert_int_equal(puppet_count(puppet, EVENT_TIMEOUT, 0), 2);
    assert_int_equal(puppet_nth(puppet, EVENT_TIMEOUT, 0)->a, 1);
    assert_int_equal(puppet_nth(puppet, EVENT_TIMEOUT, 1)->a, 3);
    assert_int_equal(puppet_nth(puppet, EVENT_TIMEOUT, 1)->b, 1);
    machine->bench->now_ns += 1000;
    machine_settle(machine);
    assert_int_equal(puppet_count(puppet, EVENT_TIMEOUT, 0), 3);
    assert_int_equal(node_next_timer_ns(machine->node), INT64_MAX);
}

static void notes_what_is_late(struct puppet *puppet, const struct event *event, struct effects *out)
{
    if (event->kind == EVENT_START || event->kind == EVENT_TIMEOUT)
        effect_arm(out, 0, 1, 0, event->now_ns + NS_PER_S);
    puppet->word = (uint64_t)event->late_ns / NS_PER_MS;
}

/* A busy machine is late by a little, again and again; a process that was stopped was not late. */
static void members_are_told_how_late_things_are(void **state)
{
    struct machine *machine = bench_machine(*state, 1);
    assert_int_equal(machine_start(machine, true), 0);
    struct puppet *puppet = machine_puppet(machine);
    puppet->script = notes_what_is_late;
    machine_settle(machine);
    for (int i = 0; i < 4; i++) {
        assert_int_equal(puppet->word, 0);
        machine->bench->now_ns += NS_PER_S + 100 * NS_PER_MS;
        machine_settle(machine);
    }
    assert_int_equal(puppet->word, 83); /* what is left of the first, 3.3 of 20 seconds later */
    bench_advance(machine->bench, 10 * NS_PER_S);
    assert_in_range(puppet->word, 28, 38);
    bench_advance(machine->bench, 11 * NS_PER_S);
    assert_int_equal(puppet->word, 0);
    machine->bench->now_ns += 60 * NS_PER_S;
    machine_settle(machine);
    assert_int_equal(puppet->word, 0);
}

/* ---- unhurried records ---- */

static void marks_as_told(struct puppet *puppet, const struct event *event, struct effects *out)
{
    const struct puppet_mark mark = {1};
    if (event->kind != EVENT_REQUEST)
        return;
    if (puppet->word != 0)
        effect_store_unhurried(out, &puppet_protocol.records, 0, PUPPET_MARK, &mark);
    else
        puppet_mark(out, 1);
}

static void mark(struct machine *machine, bool unhurried)
{
    machine_puppet(machine)->word = unhurried;
    machine_request(machine, true, TALLY_GET, 0, 1);
    machine_turn(machine);
}

static void an_unhurried_record_waits_for_the_next_but_not_for_long(void **state)
{
    struct machine *machine = started(state);
    struct puppet *puppet = machine_puppet(machine);
    uint64_t before = puppet->stored, writes = node_wal_counters(machine->node)->writes;
    puppet->script = marks_as_told;
    mark(machine, true);
    machine_settle(machine);
    assert_int_equal(puppet->stored, before);
    mark(machine, false);
    mark(machine, true); /* it holds up nothing that came before it */
    machine_settle(machine);
    assert_int_equal(puppet->stored, before + 3);
    assert_int_equal(node_wal_counters(machine->node)->writes, writes + 1);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(puppet->stored, before + 3);
        mark(machine, true);
        machine_settle(machine);
        assert_true(node_next_timer_ns(machine->node) <= machine->bench->now_ns + 10 * NS_PER_MS);
        bench_advance(machine->bench, 5 * NS_PER_MS);
    }
    assert_int_equal(puppet->stored, before + 5);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(events_come_in_their_order),
        TEST(start_comes_first_and_once),
        TEST(clocks_never_go_back),
        TEST(what_names_a_position_leaves_when_it_is_stored),
        TEST(each_waits_for_its_own_position),
        TEST(nothing_that_waits_survives_a_crash),
        TEST(ticks_come_when_they_are_wanted),
        TEST(many_ticks_come_together_and_with_pauses),
        TEST(slow_ticks_rest_longer),
        TEST(only_who_orders_ticks),
        TEST(a_refused_tick_waits),
        TEST(disarmed_and_moved_timers_do_not_fire),
        TEST(members_are_told_how_late_things_are),
        TEST(an_unhurried_record_waits_for_the_next_but_not_for_long),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
