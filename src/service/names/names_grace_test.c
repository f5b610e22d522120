/* Compacted history stays for the watches that are under way, and then goes. */
#include "service/names/names_testing.h"

static int64_t put(struct rig *rig)
{
    assert_true(names_compose_put(&rig->command, &(struct names_put){.key = span_string("k")}));
    return rig_deliver(rig, false).revision;
}

static void compact(struct rig *rig, int64_t revision)
{
    assert_true(names_compose_compact(&rig->command, revision));
    assert_int_equal(rig_deliver(rig, false).error, NAMES_OK);
}

static bool can_watch(struct rig *rig, int64_t from, bool goes_on)
{
    const struct names_watch watch = {.key = span_string("k"), .from = from, .bytes = 1 << 16, .goes_on = goes_on};
    struct names_events piece;
    assert_true(names_compose_events(&rig->command, &watch));
    struct names_answer answer = rig_deliver(rig, true);
    if (answer.error == NAMES_COMPACTED)
        return false;
    assert_true(names_take_events(&answer.rest, &piece));
    assert_int_equal(piece.count, answer.revision - from + 1);
    return true;
}

static int set_up(void **state)
{
    static struct rig rig;
    rig_open(&rig, NULL);
    ((struct names *)rig.self)->grace_ms = NAMES_GRACE_MS;
    while (put(&rig) < 10)
        continue;
    compact(&rig, 5);
    *state = &rig;
    return 0;
}

static int tear_down(void **state)
{
    rig_close(*state);
    return 0;
}

static void each_compaction_has_a_whole_grace(void **state)
{
    struct rig *rig = *state;
    assert_true(can_watch(rig, 2, true) && !can_watch(rig, 4, false));
    rig_wait(rig, NAMES_GRACE_MS - 1);
    compact(rig, 10);
    assert_true(can_watch(rig, 2, true));
    rig_wait(rig, NAMES_GRACE_MS);
    assert_true(can_watch(rig, 5, true) && !can_watch(rig, 4, true));
    rig_wait(rig, 1);
    assert_true(can_watch(rig, 10, true) && !can_watch(rig, 9, true));
    assert_int_equal(items_count(names_row(rig->self, ROW_HISTORY)), 1);
    assert_int_equal(items_count(names_row(rig->self, ROW_ATTACHED)), 0);
    assert_int_equal(rig->tick_at_ns, SERVICE_NO_TICK);
}

static void a_load_ends_the_grace(void **state)
{
    struct rig *rig = *state;
    struct names_writer writer = names_begin_load(&rig->command, 10);
    assert_true(names_end(&writer));
    assert_int_equal(rig_deliver(rig, false).error, NAMES_OK);
    assert_false(can_watch(rig, 11, true));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(each_compaction_has_a_whole_grace, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_load_ends_the_grace, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
