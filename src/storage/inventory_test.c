/* The inventory: what was written before is there whatever becomes of a write, and without one nothing is missed. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/error.h"
#include "base/heap_system.h"
#include "testing/disk_testing.h"
#include "storage/inventory.h"

static struct heap *heap;
static struct disk_testing disk;
static struct inventory_file file;

static int setup(void **state)
{
    (void)state;
    heap = heap_create_system((size_t)1 << 26);
    disk_testing_init(&disk, heap, 1);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    inventory_close(&file);
    disk_testing_free(&disk);
    assert_int_equal(heap_used(heap), 0);
    heap_destroy_system(heap);
    return 0;
}

static void write_and_read(uint32_t group_count, uint32_t loss_count)
{
    static struct inventory_group groups[INVENTORY_GROUPS_MAX];
    static struct inventory_loss losses[INVENTORY_LOSSES_MAX];
    struct inventory got, inventory = {.log_end = 12345 + group_count,
                                       .group_count = group_count,
                                       .loss_count = loss_count,
                                       .groups = groups,
                                       .losses = losses};
    for (uint32_t i = 0; i < group_count; i++)
        groups[i] = (struct inventory_group){i * 3, i * UINT64_C(0x100000001), i, i + 1, i + 2};
    for (uint32_t i = 0; i < loss_count; i++)
        losses[i] = (struct inventory_loss){i, i * UINT64_C(0x200000001), i * UINT64_C(0x300000001)};
    assert_int_equal(inventory_open(&file, &disk.door, heap, &inventory), OK);
    inventory_close(&file);
    disk_testing_crash(&disk);
    assert_int_equal(inventory_read(&disk.door, heap, &got), OK);
    assert_true(got.log_end == inventory.log_end && got.group_count == group_count && got.loss_count == loss_count);
    for (uint32_t i = 0; i < group_count; i++) {
        assert_int_equal(got.groups[i].group, groups[i].group);
        assert_memory_equal(&got.groups[i].checkpoint, &groups[i].checkpoint, 4 * sizeof(uint64_t));
    }
    for (uint32_t i = 0; i < loss_count; i++)
        assert_true(got.losses[i].group == i && got.losses[i].first == losses[i].first &&
                    got.losses[i].end == losses[i].end);
    heap_free(heap, got.groups);
    heap_free(heap, got.losses);
}

static void test_it_is_read_as_written(void **state)
{
    (void)state;
    struct inventory got;
    assert_int_equal(inventory_read(&disk.door, heap, &got), OK);
    assert_true(got.log_end == 0 && got.group_count == 0 && got.loss_count == 0);
    write_and_read(INVENTORY_GROUPS_FEW, INVENTORY_LOSSES_FEW);
    assert_int_equal(disk_testing_file(&disk, "inventory")->size, 2 * DISK_ALIGNMENT);
    write_and_read(INVENTORY_GROUPS_FEW + 1, 0);
    write_and_read(INVENTORY_GROUPS_MAX, INVENTORY_LOSSES_MAX);
    disk_testing_file(&disk, "inventory")->seen[5 * DISK_ALIGNMENT] ^= 1; /* in the later blocks of one long copy */
    assert_int_equal(inventory_read(&disk.door, heap, &got), OK);
    assert_true(got.group_count == INVENTORY_GROUPS_MAX && got.groups[305].checkpoint == 305 * UINT64_C(0x100000001));
    heap_free(heap, got.groups);
    heap_free(heap, got.losses);
    write_and_read(3, 1);
}

static void test_each_writing_leaves_the_one_before_it(void **state)
{
    (void)state;
    struct inventory inventory = {0}, got;
    uint64_t before = 0;
    for (uint64_t end = 1; end < 200; end += 2) {
        disk.completes_later = false;
        inventory.log_end = end;
        assert_int_equal(inventory_open(&file, &disk.door, heap, &inventory), OK);
        disk.completes_later = true;
        inventory.log_end = end + 1;
        inventory_write(&file, &inventory);
        assert_true(file.busy);
        if (end % 4 == 1) {
            int status;
            uint64_t token = disk_testing_complete(&disk, 0, &status);
            assert_int_equal(disk_token_owner(token), DISK_TOKEN_INVENTORY);
            inventory_complete(&file, status);
            assert_false(file.busy);
        }
        inventory_close(&file);
        disk_testing_crash(&disk);
        assert_int_equal(inventory_read(&disk.door, heap, &got), OK);
        assert_true(got.log_end == end + 1 || (end % 4 != 1 && got.log_end == end));
        assert_true(got.log_end > before);
        before = got.log_end;
    }
}

/* Each of these writings leaves its block torn. */
static void test_a_writing_behind_failed_ones_leaves_the_last_good_one(void **state)
{
    (void)state;
    struct inventory inventory = {.log_end = 7}, got;
    for (int failures = 1; failures <= 3; failures++) {
        disk.completes_later = false;
        assert_int_equal(inventory_open(&file, &disk.door, heap, &inventory), OK);
        disk.completes_later = true;
        disk.fail_writes = ERROR_NO_SPACE;
        for (int i = 0; i <= failures; i++) {
            int status;
            assert_int_equal(inventory_write(&file, &inventory), OK);
            memset(disk_testing_file(&disk, "inventory")->seen + disk.pending[0].offset, 0, 8);
            (void)disk_testing_complete(&disk, 0, &status);
            inventory_complete(&file, status);
        }
        disk.fail_writes = OK;
        inventory_close(&file);
        assert_int_equal(inventory_read(&disk.door, heap, &got), OK);
        assert_int_equal(got.log_end, 7);
    }
}

static void test_unsynced_writings_leave_the_last_durable_one(void **state)
{
    (void)state;
    static struct inventory_group groups[INVENTORY_GROUPS_FEW];
    struct inventory inventory = {.groups = groups, .group_count = INVENTORY_GROUPS_FEW}, got;
    unsigned lost = 0, kept = 0;
    for (uint64_t durable = 10; durable < 2000; durable += 10) {
        inventory.log_end = durable;
        assert_int_equal(inventory_open(&file, &disk.door, heap, &inventory), OK);
        for (uint64_t i = 0; i <= durable % 3; i++) {
            groups[INVENTORY_GROUPS_FEW - 1].stored = ++inventory.log_end; /* so that two sectors change */
            assert_int_equal(inventory_write_unsynced(&file, &inventory), OK);
        }
        inventory_close(&file);
        disk_testing_crash(&disk);
        assert_int_equal(inventory_read(&disk.door, heap, &got), OK);
        assert_true(got.log_end == durable || got.log_end == inventory.log_end);
        lost += got.log_end == durable;
        kept += got.log_end != durable;
        heap_free(heap, got.groups);
        heap_free(heap, got.losses);
    }
    assert_true(lost > 0 && kept > 0);
}

static bool is_synced(void)
{
    const struct disk_testing_file *stored = disk_testing_file(&disk, "inventory");
    return memcmp(stored->seen, stored->stable, stored->size) == 0;
}

static int (*now_of_disk)(struct disk *door, const struct disk_request *request);

static int writes_only_when_synced(struct disk *door, const struct disk_request *request)
{
    assert_true(request->op != DISK_WRITE_DURABLE || is_synced());
    return now_of_disk(door, request);
}

/* The first writing of a start replaces the last durable copy. */
static void test_a_start_syncs_before_it_writes(void **state)
{
    (void)state;
    struct inventory inventory = {.log_end = 7};
    assert_int_equal(inventory_open(&file, &disk.door, heap, &inventory), OK);
    assert_int_equal(inventory_write_unsynced(&file, &inventory), OK);
    inventory_close(&file);
    assert_false(is_synced());
    now_of_disk = disk.door.now;
    disk.door.now = writes_only_when_synced;
    assert_int_equal(inventory_open(&file, &disk.door, heap, &inventory), OK);
}

static void test_a_new_round_or_level_is_synced(void **state)
{
    (void)state;
    struct inventory inventory = {.log_end = 7};
    assert_int_equal(inventory_open(&file, &disk.door, heap, &inventory), OK);
    for (int step = 0; step < 4; step++) {
        inventory.point_round += step == 1;
        inventory.birth_level += step == 3;
        assert_int_equal(inventory_write_unsynced(&file, &inventory), OK);
        assert_int_equal(is_synced(), step % 2 == 1);
    }
}

static void test_a_damaged_one_says_nothing(void **state)
{
    (void)state;
    struct inventory inventory = {.log_end = 7}, got;
    assert_int_equal(inventory_open(&file, &disk.door, heap, &inventory), OK);
    inventory_close(&file);
    struct disk_testing_file *stored = disk_testing_file(&disk, "inventory");
    stored->seen[30] ^= 1;
    assert_int_equal(inventory_read(&disk.door, heap, &got), OK);
    assert_int_equal(got.log_end, 7); /* there are two copies */
    stored->bad[1] = 1;
    assert_int_equal(inventory_read(&disk.door, heap, &got), OK);
    assert_int_equal(got.log_end, 0);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_it_is_read_as_written),
        TEST(test_each_writing_leaves_the_one_before_it),
        TEST(test_a_writing_behind_failed_ones_leaves_the_last_good_one),
        TEST(test_unsynced_writings_leave_the_last_durable_one),
        TEST(test_a_start_syncs_before_it_writes),
        TEST(test_a_new_round_or_level_is_synced),
        TEST(test_a_damaged_one_says_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
