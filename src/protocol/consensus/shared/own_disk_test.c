/* What is on the own disk (own_disk.h). */
#include "protocol/consensus/shared/checkpoints.h"
#include "protocol/consensus/shared/own_disk.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { TIMEOUT_NS = 100 };

static void what_is_not_on_disk_is_waited_for(void **state)
{
    (void)state;
    struct own_disk disk = {0};
    own_disk_start(&disk, 7);
    assert_int_equal(own_disk_after(&disk, 7), 0);
    own_disk_write(&disk, 8, 10);
    own_disk_write(&disk, 9, 20);
    assert_int_equal(own_disk_after(&disk, 8), 8);
    assert_true(own_disk_stored(&disk, &(struct event_stored){.position = 8, .room_bytes = 1}, 30));
    assert_int_equal(own_disk_after(&disk, 8), 0);
    assert_int_equal(own_disk_after(&disk, 9), 9);
    assert_false(own_disk_stored(&disk, &(struct event_stored){.position = 8, .room_bytes = 1}, 40));
}

/* The time counts from the oldest write that is out, or from the last progress; an idle disk does not hang. */
static void a_disk_without_progress_hangs(void **state)
{
    (void)state;
    struct own_disk disk = {0};
    own_disk_start(&disk, 0);
    assert_false(own_disk_stalled(&disk, 1000, TIMEOUT_NS));
    own_disk_write(&disk, 1, 1000);
    own_disk_write(&disk, 2, 1090);
    assert_false(own_disk_stalled(&disk, 1100, TIMEOUT_NS));
    assert_true(own_disk_stalled(&disk, 1101, TIMEOUT_NS));
    (void)own_disk_stored(&disk, &(struct event_stored){.position = 1, .room_bytes = 1}, 1101);
    assert_false(own_disk_stalled(&disk, 1201, TIMEOUT_NS));
    assert_true(own_disk_stalled(&disk, 1202, TIMEOUT_NS));
    (void)own_disk_stored(&disk, &(struct event_stored){.position = 2, .room_bytes = 1}, 1203);
    assert_false(own_disk_stalled(&disk, 5000, TIMEOUT_NS));
}

static void a_full_disk_says_so_even_without_progress(void **state)
{
    (void)state;
    struct own_disk disk = {0};
    assert_false(own_disk_stored(&disk, &(struct event_stored){.room_bytes = 0}, 1));
    assert_true(disk.full);
    assert_false(own_disk_stored(&disk, &(struct event_stored){.room_bytes = 1}, 2));
    assert_false(disk.full);
}

/* A record that is too large for the room left: nothing behind it could be stored either. */
static void what_does_not_fit_fills_the_disk(void **state)
{
    (void)state;
    struct own_disk disk = {0};
    assert_true(own_disk_takes(&disk, 1 << 30, 1)); /* nothing was told of its room yet */
    (void)own_disk_stored(&disk, &(struct event_stored){.room_bytes = 100}, 10);
    assert_true(own_disk_takes(&disk, 100, 10));
    assert_false(own_disk_takes(&disk, 101, 20));
    assert_true(disk.full);
    assert_false(own_disk_takes(&disk, 1, 21));
    assert_false(own_disk_stays_full(&disk, 20 + TIMEOUT_NS, TIMEOUT_NS));
    assert_true(own_disk_stays_full(&disk, 21 + TIMEOUT_NS, TIMEOUT_NS));
    (void)own_disk_stored(&disk, &(struct event_stored){.room_bytes = 200}, 500);
    assert_true(own_disk_takes(&disk, 101, 500));
    assert_false(own_disk_stays_full(&disk, 5000, TIMEOUT_NS));
}

static void the_wish_to_cut_the_log_stays_until_it_is_met(void **state)
{
    (void)state;
    struct own_disk disk = {0};
    (void)own_disk_stored(&disk, &(struct event_stored){.room_bytes = 1, .cut = 7}, 1);
    (void)own_disk_stored(&disk, &(struct event_stored){.room_bytes = 1}, 2);
    assert_int_equal(disk.cut, 7);
}

static void large_data_spaces_checkpoints_as_far_as_the_table_allows(void **state)
{
    (void)state;
    const struct tuning tuning = {.log_entries_max = 100, .checkpoint_log_bytes = 1000};
    struct checkpoints checkpoints = {.entries = 10, .bytes = 1000};
    struct own_disk disk = {0};
    assert_true(checkpoints_ripe(&checkpoints, &tuning, &disk));
    (void)own_disk_stored(&disk, &(struct event_stored){.room_bytes = 1 << 30, .spacing = 5000}, 0);
    assert_false(checkpoints_ripe(&checkpoints, &tuning, &disk));
    assert_true(checkpoints_ripe(&(struct checkpoints){.entries = 10, .bytes = 5000}, &tuning, &disk));
    assert_true(checkpoints_ripe(&(struct checkpoints){.entries = 50, .bytes = 1000}, &tuning, &disk));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_not_on_disk_is_waited_for),
        cmocka_unit_test(a_disk_without_progress_hangs),
        cmocka_unit_test(a_full_disk_says_so_even_without_progress),
        cmocka_unit_test(what_does_not_fit_fills_the_disk),
        cmocka_unit_test(the_wish_to_cut_the_log_stays_until_it_is_met),
        cmocka_unit_test(large_data_spaces_checkpoints_as_far_as_the_table_allows),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
