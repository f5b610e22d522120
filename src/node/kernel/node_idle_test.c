/* Turns leave out the parts that are idle, and a wake-up that was forgotten is noticed. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/time.h"
#include "node/kernel/node_parts.h"
#include "node/node_idle.h"
#include "node/node_scrub.h"
#include "testing/node_testing.h"

enum { MANY_TURNS = 100 };

/* The time stands still, so no deadline comes. */
static void take_turns(struct machine *machine)
{
    for (int i = 0; i < MANY_TURNS; i++)
        machine_turn(machine);
}

static int set_up(void **state)
{
    struct bench *bench = bench_create(1, &puppet_protocol, &tally_service);
    struct machine *machine = bench_machine(bench, 1);
    assert_int_equal(machine_start(machine, true), 0);
    machine_settle(machine);
    take_turns(machine);
    assert_int_not_equal(machine->node->idle.set, 0);
    *state = machine;
    return 0;
}

static int tear_down(void **state)
{
    const struct machine *machine = *state;
    bench_free(machine->bench);
    return 0;
}

static void assert_broken(struct node *node, const char *property)
{
    const char *broken = node_idle_check(node);
    assert_non_null(broken);
    assert_memory_equal(broken, property, strlen(property));
}

/* A pass over the files is asked for, by a function that would not call node_wake_parts. */
static void ask_without_waking(struct node *node)
{
    struct idle_parts idle = node->idle;
    node_scrub_ask_files(node, 0);
    node->idle = idle;
}

static void reads_and_updates_wake_nobody(void **state)
{
    struct machine *machine = *state;
    const struct node *node = machine->node;
    uint64_t from_turn = node->idle_from_turn;
    for (uint64_t cookie = 1; cookie <= 10; cookie++) {
        machine_request(machine, cookie % 2 == 0, cookie % 2 == 0 ? TALLY_GET : TALLY_ADD, 1, cookie);
        machine_settle(machine);
        assert_non_null(machine_answer(machine, cookie));
        assert_null(node_idle_check(machine->node));
        assert_null(node_check(machine->node));
    }
    assert_int_equal(node->idle_from_turn, from_turn);
    /* Only the clock and the unused balancer are looked at in each turn, and each member's memory. */
    assert_int_equal(__builtin_popcount(node->idle.set), PART_COUNT - 2);
    assert_int_equal(__builtin_popcount(node->members[0]->idle.set), PART_COUNT - 1);
}

static void a_part_that_is_woken_gets_its_turn(void **state)
{
    struct machine *machine = *state;
    node_scrub_ask_files(machine->node, 0);
    assert_null(node_idle_check(machine->node));
    assert_true(node_next_timer_ns(machine->node) <= machine->node->now_ns);
    machine_turn(machine);
    assert_true(node_scrub_status(machine->node).files_left > 0);
}

static void work_without_a_wake_up_is_noticed(void **state)
{
    struct machine *machine = *state;
    ask_without_waking(machine->node);
    machine_turn(machine);
    assert_int_equal(node_scrub_status(machine->node).files_left, 0);
    assert_broken(machine->node, "TURN-1");
}

static void work_without_a_wake_up_is_only_late(void **state)
{
    struct machine *machine = *state;
    ask_without_waking(machine->node);
    machine->bench->now_ns += 100 * NS_PER_MS;
    machine_turn(machine);
    assert_true(node_scrub_status(machine->node).files_left > 0);
    assert_null(node_idle_check(machine->node));
}

static void an_outdated_deadline_is_noticed(void **state)
{
    struct machine *machine = *state;
    machine->node->members[0]->idle.next_ns--;
    assert_broken(machine->node, "TURN-2");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(reads_and_updates_wake_nobody),
        TEST(a_part_that_is_woken_gets_its_turn),
        TEST(work_without_a_wake_up_is_noticed),
        TEST(work_without_a_wake_up_is_only_late),
        TEST(an_outdated_deadline_is_noticed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
