/* DISK_READ through the mirror. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "base/error.h"
#include "base/heap_system.h"
#include "storage/mirror/mirror.h"
#include "testing/disk_testing.h"

enum { READS = 2, UNTOLD = 1 };

static struct heap *heap;
static struct disk_testing disks[MIRROR_SIDES];
static struct mirror *mirror;
static struct disk *door;
static uint32_t handle;
static alignas(DISK_ALIGNMENT) char got[READS][DISK_ALIGNMENT];
static int statuses[READS];

static void complete(void *, uint64_t token, int status)
{
    assert_int_equal(statuses[token], UNTOLD);
    statuses[token] = status;
}

static int set_up(void **)
{
    static const char block[DISK_ALIGNMENT] = "value";
    char why[256];
    heap = heap_create_system(16 << 20);
    for (unsigned side = 0; side < MIRROR_SIDES; side++)
        disk_testing_init(&disks[side], heap, side);
    const struct mirror_options options = {
        .sides = {&disks[0].door, &disks[1].door}, .names = {"A", "B"}, .pair = 1, .complete = complete};
    assert_int_equal(mirror_open(&mirror, heap, &options, why, sizeof why), OK);
    assert_int_equal(mirror_begin(mirror), OK);
    assert_true(mirror_attach(mirror, 1, &disks[1].door));
    door = mirror_door(mirror);
    assert_int_equal(door->open(door, "values-0-1-1", true, &handle), OK);
    assert_int_equal(door->now(door, &(struct disk_request){DISK_WRITE, handle, 0, block, .size = sizeof block}), OK);
    disks[0].completes_later = disks[1].completes_later = true;
    return 0;
}

static int tear_down(void **)
{
    mirror_close(mirror, false);
    for (unsigned side = 0; side < MIRROR_SIDES; side++)
        disk_testing_free(&disks[side]);
    assert_int_equal(heap_used(heap), 0);
    heap_destroy_system(heap);
    return 0;
}

static void submit_reads(void)
{
    memset(got, 0, sizeof got);
    for (uint64_t token = 0; token < READS; token++) {
        const struct disk_request read = {DISK_READ, handle, 0, got[token], DISK_ALIGNMENT, .token = token};
        statuses[token] = UNTOLD;
        assert_int_equal(door->submit(door, &read), DISK_PENDING);
    }
}

static void complete_at(unsigned side)
{
    int status;
    uint64_t token = disk_testing_complete(&disks[side], 0, &status);
    mirror_complete(mirror, side, token, status);
}

static void the_sides_share_the_reads(void **)
{
    submit_reads();
    for (unsigned side = 0; side < MIRROR_SIDES; side++) {
        assert_int_equal(disks[side].pending_count, 1);
        complete_at(side);
        assert_int_equal(statuses[side], OK);
        assert_string_equal(got[side], "value");
    }
}

static void an_awaited_read_leaves_its_memory_alone_afterwards(void **)
{
    submit_reads();
    assert_true(door->await_read(door, 1));
    assert_string_equal(got[1], "value");
    strcpy(got[1], "other");
    complete_at(1);
    assert_int_equal(statuses[1], OK);
    assert_string_equal(got[1], "other");
}

static void a_side_that_hangs_fails_its_reads_and_gets_no_more(void **)
{
    submit_reads();
    assert_true(mirror_awaits(mirror, 1));
    assert_true(mirror_abandon(mirror, 1, "it hangs"));
    assert_int_equal(statuses[1], ERROR_IO);
    assert_false(mirror_awaits(mirror, 1) || mirror_is_rid_of(mirror, 1));
    complete_at(0);
    submit_reads();
    assert_int_equal(disks[0].pending_count, READS);
    complete_at(1);
    assert_true(mirror_is_rid_of(mirror, 1));
    assert_int_equal(statuses[1], UNTOLD);
    assert_string_equal(got[1], "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_sides_share_the_reads, set_up, tear_down),
        cmocka_unit_test_setup_teardown(an_awaited_read_leaves_its_memory_alone_afterwards, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_side_that_hangs_fails_its_reads_and_gets_no_more, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
