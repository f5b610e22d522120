/* Skipping entries, and counting several suspects. Crashes in an entry: lab/world/world_fatal_entry.c. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "node/last_resort.h"
#include "testing/node_testing.h"

static void lists_of_entries_are_checked(void **state)
{
    (void)state;
    assert_true(entry_list_is_valid("default:1234,a:b:7,5:60"));
    const char *const bad[] = {"", "default", "default:", ":7", "default:07", "default:0", "a:1,", "a:1,,b:2", "a:1x"};
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
        assert_false(entry_list_is_valid(bad[i]));
}

static void note_skipped(void *context, const struct suspect_entry *entry)
{
    *(struct suspect_entry *)context = *entry;
}

static void only_the_listed_entries_are_skipped(void **state)
{
    (void)state;
    static struct crash_notes notes;
    struct suspect_entry last = {0};
    struct last_resort resort = {
        .notes = &notes, .skipped = "bench:10,other:1,bench:2,7:4", .context = &last, .has_skipped = note_skipped};
    last_resort_begin(&resort, LAST_END_UNKNOWN);
    struct bench *bench = bench_create(1, &puppet_protocol, &tally_service);
    struct machine *machine = bench_machine(bench, 1);
    machine->options.last_resort = &resort;
    assert_int_equal(machine_start(machine, true), 0);
    for (unsigned index = 1; index <= 5; index++)
        machine_request(machine, false, TALLY_ADD, 1 << index, index);
    machine_settle(machine);
    assert_int_equal(machine_tally(machine)->total, 2 + 8 + 32);
    assert_non_null(strstr(machine_answer(machine, 2)->text, "-ERR the command was skipped"));
    assert_string_equal(last.name, "bench:4");
    bench_free(bench);
}

static void a_new_suspect_displaces_the_one_with_the_fewest_crashes(void **state)
{
    (void)state;
    static struct crash_notes notes;
    struct last_resort resort = {.notes = &notes};
    for (uint32_t crashes = 1; crashes <= 2; crashes++) {
        for (uint32_t i = 0; i < ENTRY_MARKS; i++)
            if (crashes == 1 || i != 5)
                entry_enter(&resort, i, i, 9, NULL);
        last_resort_begin(&resort, LAST_END_CRASHED);
    }
    entry_enter(&resort, 0, 100, 9, NULL);
    last_resort_begin(&resort, LAST_END_CRASHED);
    assert_true(last_resort_wants(&resort, 100, 9));
    for (uint32_t group = 0; group < ENTRY_MARKS; group++)
        assert_int_equal(last_resort_wants(&resort, group, 9), group != 5);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lists_of_entries_are_checked),
        cmocka_unit_test(only_the_listed_entries_are_skipped),
        cmocka_unit_test(a_new_suspect_displaces_the_one_with_the_fewest_crashes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
