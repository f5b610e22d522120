/* Value files, on a disk that completes late, fails and decays. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/error.h"
#include "base/hash.h"
#include "base/heap_system.h"
#include "base/test_seed.h"
#include "storage/value_keep.h"
#include "testing/disk_testing.h"

enum { FILE_BYTES = 64 << 10, VALUES = 300, VALUE_BYTES_MAX = 200000 };

static struct heap *heap;
static struct disk_testing disk;
static struct value_home home;
static struct value_files *files;
static struct random dice;
static struct value {
    uint64_t place, seed;
    size_t size;
} values[VALUES];

static int set_up(void **)
{
    heap = heap_create_system((size_t)1 << 28);
    disk_testing_init(&disk, heap, 1);
    home = (struct value_home){.disk = &disk.door, .heap = heap, .file_bytes = FILE_BYTES};
    files = value_files_create(&home, 7);
    random_seed(&dice, test_seed("value_files_test"));
    memset(values, 0, sizeof values);
    return 0;
}

static int tear_down(void **)
{
    value_files_destroy(files, false);
    value_home_free(&home);
    disk_testing_free(&disk);
    assert_int_equal(heap_used(heap), 0);
    heap_destroy_system(heap);
    return 0;
}

static struct span bytes_of(const struct value *value)
{
    static uint8_t bytes[VALUE_BYTES_MAX];
    for (size_t at = 0; at < value->size; at++)
        bytes[at] = (uint8_t)hash_mix(value->seed, at);
    return span_of(bytes, value->size);
}

static void release(struct value *value)
{
    if (value->place != 0)
        value_files_release(files, value->place, value->size);
    value->place = 0;
}

/* False: there was no room, and the value is as before. */
static bool put(struct value *value, size_t size)
{
    struct value new = {.seed = random_u64(&dice), .size = size};
    new.place = value_files_put(files, bytes_of(&new));
    if (new.place == 0)
        return false;
    release(value);
    *value = new;
    return true;
}

/* A value that is read without an error is right. */
static int read_back(const struct value *value)
{
    static uint8_t out[VALUE_BYTES_MAX];
    int result = value_files_read(files, value->place, out, value->size);
    assert_true(result != OK || span_equal(span_of(out, value->size), bytes_of(value)));
    /* Fetching ahead finds the same. The disk of the tests fills the memory before it completes. */
    struct value_fetch fetch;
    if (disk.pending_count < DISK_TESTING_PENDING_MAX / 2 &&
        value_files_fetch(files, value->place, value->size, UINT32_MAX, &fetch) >= 0) {
        memset(out, 0, value->size);
        assert_int_equal(value_fetch_is_whole(&fetch), result == OK);
        value_fetch_copy(&fetch, out);
        assert_true(result != OK || span_equal(span_of(out, value->size), bytes_of(value)));
        heap_free(heap, fetch.block);
    }
    return result;
}

static void complete_one(void)
{
    int status;
    uint64_t token = disk_testing_complete(&disk, (uint32_t)random_below(&dice, disk.pending_count), &status);
    if (!value_home_complete(&home, token))
        (void)value_files_complete(files, token, status);
}

static void values_come_back_whatever_the_writes_do(void **)
{
    disk.completes_later = true;
    unsigned refused = 0;
    for (unsigned step = 0; step < 20000; step++) {
        struct value *value = &values[random_below(&dice, 20)];
        uint64_t action = random_below(&dice, 100);
        if (action < 40)
            refused += !put(value, (size_t)random_below(&dice, action == 0 ? VALUE_BYTES_MAX : 3000));
        else if (action < 45)
            release(value);
        else if (action < 55)
            value_files_flush(files);
        else if (action < 57)
            disk.fail_writes = disk.fail_writes == 0 && action == 55 ? ERROR_NO_SPACE : 0;
        else if (action < 75 && disk.pending_count > 0)
            complete_one();
        else if (value->place != 0)
            assert_int_equal(read_back(value), OK);
    }
    assert_true(refused > 0 && disk.reads > 1000);
    disk.fail_writes = 0;
    for (size_t i = 0; i < VALUES; i++)
        release(&values[i]);
    for (value_files_flush(files); disk.pending_count > 0; value_files_flush(files))
        complete_one();
    assert_int_equal(value_files_figures(files).bytes, 0);
    assert_int_equal(disk_testing_bytes(&disk), 0);
}

static void the_files_take_at_most_twice_the_values(void **)
{
    unsigned reclaimings = 0;
    for (unsigned step = 0; step < 5000; step++) {
        assert_true(put(&values[random_below(&dice, VALUES)], (size_t)random_below(&dice, 2000)));
        value_files_flush(files);
        if (value_files_choose_leaving(files)) {
            reclaimings++;
            for (struct value *value = values; value < values + VALUES; value++)
                if (value->place != 0 && value_files_is_leaving(files, value->place))
                    assert_true(put(value, value->size));
            value_files_flush(files);
            assert_false(value_files_choose_leaving(files));
        }
        assert_true(disk_testing_bytes(&disk) <= 2 * value_files_figures(files).live_bytes + FILE_BYTES);
    }
    assert_in_range(reclaimings, 10, 200);
}

static void a_damaged_value_is_never_returned(void **)
{
    for (size_t i = 0; i < 3; i++)
        assert_true(put(&values[i], DISK_ALIGNMENT - 4));
    value_files_flush(files);
    struct disk_testing_file *file = disk_testing_file(&disk, "values-7-0-1");
    const size_t size = DISK_ALIGNMENT;
    for (uint8_t *byte = file->seen + size; byte < file->seen + 2 * size; byte++) {
        *byte ^= 4;
        assert_int_equal(read_back(&values[1]), ERROR_CORRUPT);
        assert_int_equal(read_back(&values[2]), OK);
        *byte ^= 4;
    }
    assert_true(value_blocks_are_whole(value_seed(file->name), 0, file->seen, size));
    assert_false(value_blocks_are_whole(value_seed("values-7-1-1"), 0, file->seen, size));
    memcpy(file->seen + size, file->seen, size); /* a whole block at the wrong place */
    assert_int_equal(read_back(&values[1]), ERROR_CORRUPT);
    file->bad[0] = true;
    assert_int_equal(read_back(&values[0]), ERROR_IO);
}

static void values_that_are_read_in_their_order_take_few_reads(void **)
{
    uint8_t out[1000];
    for (size_t i = 0; i < VALUES; i++)
        assert_true(put(&values[i], sizeof out));
    value_files_flush(files);
    for (size_t i = 0; i < VALUES; i += 2) {
        assert_int_equal(value_files_read(files, values[i].place, out, sizeof out), OK);
        assert_true(span_equal(span_of(out, sizeof out), bytes_of(&values[i])));
    }
    assert_in_range(disk.reads, 1, VALUES / 6);
}

static void the_last_room_on_the_disk_is_left_to_the_log(void **)
{
    disk.capacity = 1 << 20;
    size_t count = 0;
    while (put(&values[count], 10000))
        assert_true(++count < VALUES);
    value_files_flush(files);
    assert_in_range(disk.door.room(&disk.door), 3 * FILE_BYTES, 5 * FILE_BYTES);
    for (size_t i = 0; i < count; i++)
        assert_int_equal(read_back(&values[i]), OK);
}

static void a_sweep_removes_only_what_it_is_to(void **)
{
    uint32_t handle;
    assert_int_equal(disk.door.open(&disk.door, "identity", true, &handle), OK);
    for (size_t i = 0; i < 20; i++)
        assert_true(put(&values[i], 10000));
    value_files_destroy(files, false);
    assert_true(disk_testing_bytes(&disk) > (size_t)2 * FILE_BYTES);
    files = value_files_create(&home, 8);
    value_keep_sweep(files, SWEEP_ALL, (struct span){});
    value_files_destroy(files, false);
    files = value_files_create(&home, 7);
    home.start = UINT64_C(1) << VALUE_START_NODE_SHIFT;
    value_keep_sweep(files, SWEEP_OWN, (struct span){});
    assert_true(disk_testing_bytes(&disk) > (size_t)2 * FILE_BYTES);
    value_keep_sweep(files, SWEEP_ALL, (struct span){});
    assert_int_equal(disk_testing_bytes(&disk), 0);
    assert_non_null(disk_testing_file(&disk, "identity"));
}

int main(void)
{
#define TEST(function) cmocka_unit_test_setup_teardown(function, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(values_come_back_whatever_the_writes_do),
        TEST(the_files_take_at_most_twice_the_values),
        TEST(a_damaged_value_is_never_returned),
        TEST(values_that_are_read_in_their_order_take_few_reads),
        TEST(the_last_room_on_the_disk_is_left_to_the_log),
        TEST(a_sweep_removes_only_what_it_is_to),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
