/* The files of incremental checkpoints: what is read, what is kept, and what crashes and damage leave. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "base/error.h"
#include "base/heap_system.h"
#include "storage/checkpoint_internal.h"
#include "testing/disk_testing.h"

enum { CLUSTER = 55, GROUP = 6, PART_SIZE = 5, TABLE_SIZE = 7, BASE_SIZE = 150000, NO_CRASH = 10000 };

static struct heap *disk_heap, *heap;
static struct disk_testing disk;
static struct checkpoint_head last; /* that is durable */
static struct checkpoint_base base;
static struct buffer base_content, content; /* of `base`, and of what was written last */
static char why[200];

static void begin_anew(uint64_t seed)
{
    disk_testing_free(&disk);
    disk_testing_init(&disk, disk_heap, seed);
    disk.completes_later = true;
    last = (struct checkpoint_head){0};
}

static int setup(void **state)
{
    (void)state;
    disk_heap = heap_create_system((size_t)1 << 30);
    heap = heap_create_system((size_t)1 << 28);
    base_content = content = (struct buffer){.heap = disk_heap};
    disk_testing_init(&disk, disk_heap, 1);
    begin_anew(1);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    checkpoint_base_free(&base);
    assert_int_equal(heap_used(heap), 0);
    heap_destroy_system(heap);
    heap_destroy_system(disk_heap);
    return 0;
}

static int drive(struct checkpoint_writer *writer, int result, int steps)
{
    for (int status; result == 0 && steps > 0; steps--) {
        if (disk.pending_count == 0) {
            result = checkpoint_step(writer);
            continue;
        }
        uint64_t token = disk_testing_complete(&disk, (uint32_t)random_below(&disk.random, disk.pending_count),
                                               &status);
        result = checkpoint_complete(writer, disk_token_value(token), status);
    }
    return result;
}

/* 1, an error, or 0 if the machine has crashed after so many steps. */
static int write_one(uint64_t index, size_t size, bool is_increment, int steps)
{
    struct checkpoint_head head = {.group = GROUP, .cluster = CLUSTER, .index = index, .part_size = PART_SIZE};
    struct checkpoint_writer *writer;
    head.table_size = TABLE_SIZE;
    head.base.index = is_increment ? base.head.index : 0;
    checkpoint_follow(&head, &last);
    buffer_clear(&content);
    uint8_t *at = buffer_grow(&content, size);
    for (size_t i = 0; i < size; i++)
        at[i] = (uint8_t)(index + i * 31 + i / 251);
    assert_true(!is_increment || checkpoint_gap_write(&base, size, &content));
    assert_int_equal(checkpoint_begin(&writer, heap, &disk.door, &head), OK);
    assert_int_equal(checkpoint_add(writer, buffer_span(&content)), OK);
    if (is_increment) {
        checkpoint_add_base(writer, &base);
        assert_true(buffer_append(&content, base_content.data, base_content.size));
    }
    int result = drive(writer, checkpoint_finish(writer, &head), steps);
    if (result == 1)
        last = *checkpoint_written(writer);
    if (result == 1 && !is_increment) {
        checkpoint_base_free(&base);
        assert_true(checkpoint_take_base(writer, &base));
        buffer_clear(&base_content);
        assert_true(buffer_append(&base_content, content.data, content.size));
    }
    if (result != 0) {
        checkpoint_writer_free(writer);
        return result;
    }
    disk_testing_crash(&disk);
    heap = heap_init(heap, heap_size(heap)); /* nothing of the process is left */
    base = (struct checkpoint_base){0};
    return 0;
}

static void write_whole(uint64_t index)
{
    assert_int_equal(write_one(index, BASE_SIZE, false, NO_CRASH), 1);
}

static void write_increment(uint64_t index)
{
    assert_int_equal(write_one(index, 1000, true, NO_CRASH), 1);
}

/* The index from which a node would start, or an error. */
static int64_t latest(void)
{
    struct checkpoint_head head;
    int result = checkpoint_latest(heap, &disk.door, CLUSTER, GROUP, &head, why, sizeof why);
    return result == OK ? (int64_t)head.index : result;
}

static void expect_files(const char *expected)
{
    uint64_t indexes[8];
    uint32_t count;
    char found[64] = "";
    assert_int_equal(checkpoint_indexes(&disk.door, GROUP, false, indexes, 8, &count), OK);
    while (count-- > 0)
        snprintf(found + strlen(found), sizeof found - strlen(found), "%u%s", (unsigned)indexes[count],
                 count ? " " : "");
    assert_string_equal(found, expected);
}

static struct disk_testing_file *file_of(uint64_t index)
{
    char name[DISK_NAME_SIZE_MAX];
    checkpoint_name(name, GROUP, index, false);
    return disk_testing_file(&disk, name);
}

static void expect_content(size_t piece)
{
    struct checkpoint_reader *reader;
    struct checkpoint_head head;
    struct span bytes;
    assert_int_equal(checkpoint_open(&reader, heap, &disk.door, GROUP, last.index, &head), OK);
    assert_int_equal(head.size, content.size);
    for (size_t offset = 0; offset < content.size; offset += piece) {
        assert_int_equal(checkpoint_read(reader, offset, piece, &bytes), OK);
        assert_int_equal(bytes.size, content.size - offset < piece ? content.size - offset : piece);
        assert_memory_equal(bytes.data, content.data + offset, bytes.size);
    }
    checkpoint_reader_free(reader);
}

static void test_both_files_are_read_as_one(void **state)
{
    (void)state;
    static const size_t sizes[] = {12, FRAME_CONTENT - 9, FRAME_CONTENT - 8, FRAME_CONTENT - 7, FRAME_CONTENT, 200000};
    write_whole(1);
    for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        assert_int_equal(write_one(2 + i, sizes[i], true, NO_CRASH), 1);
        assert_int_equal(latest(), 2 + i);
        assert_int_equal(sizes[i] + 8 + load_u64(content.data + sizes[i]),
                         checkpoint_own_size(&last) + PART_SIZE + TABLE_SIZE);
        expect_content(56 << 10);
        expect_content(FRAME_CONTENT);
        expect_content(1 << 20);
    }
}

/* A peer knows nothing of bases, and must come to the digest that it was told. */
static void test_a_peer_stores_it_as_one_file(void **state)
{
    (void)state;
    write_whole(1);
    write_increment(2);
    struct checkpoint_head head = {.group = GROUP, .cluster = CLUSTER, .node = 2, .index = 2, .digest = last.digest};
    struct checkpoint_writer *writer;
    begin_anew(2);
    assert_int_equal(checkpoint_begin(&writer, heap, &disk.door, &head), OK);
    assert_int_equal(checkpoint_add(writer, buffer_span(&content)), OK);
    assert_int_equal(drive(writer, checkpoint_finish(writer, &head), NO_CRASH), 1);
    checkpoint_writer_free(writer);
    assert_int_equal(latest(), 2);
    expect_files("2");
}

static void test_the_two_youngest_and_two_whole_ones_are_kept(void **state)
{
    (void)state;
    static const char *const kept[] = {"1",     "1 2",     "1 2 3",   "1 3 4", "1 4 5",
                                       "1 5 6", "1 5 6 7", "1 5 7 8", "5 8 9", "9 10"};
    for (uint64_t index = 1; index <= 10; index++) {
        if (index == 1 || index == 5 || index >= 9)
            write_whole(index);
        else
            write_increment(index);
        expect_files(kept[index - 1]);
        assert_int_equal(latest(), index);
        expect_files(kept[index - 1]);
    }
    write_increment(11);
    write_increment(12);
    write_increment(12); /* as for a shorter log */
    expect_files("9 10 11 12");
    assert_int_equal(checkpoint_remove_others(&disk.door, &last), OK);
    expect_files("10 12");
    assert_int_equal(latest(), 12);
}

static void write_four(void)
{
    write_whole(1);
    write_whole(2);
    write_increment(3);
    write_increment(4);
}

#define NAME(index) "checkpoint-6-0000000000000000000" #index

static void test_damage_is_named_and_nothing_is_removed(void **state)
{
    (void)state;
    write_four();
    file_of(4)->seen[FILE_HEAD_SIZE + 60000] ^= 1;
    assert_int_equal(latest(), 3);
    assert_string_equal(why, NAME(4) " is damaged");
    file_of(4)->seen[FILE_HEAD_SIZE + 60000] ^= 1;
    for (size_t at = 100; at < BASE_SIZE; at += BASE_SIZE - 200) {
        file_of(2)->seen[at] ^= 1;
        assert_int_equal(latest(), 1);
        assert_string_equal(why, NAME(2) " is damaged, and " NAME(4) " has only the changes since");
        file_of(2)->seen[at] ^= 1;
    }
    expect_files("1 2 3 4");
    assert_int_equal(latest(), 4);
    assert_int_equal(disk.door.now(&disk.door, &(struct disk_request){.op = DISK_REMOVE, .name = NAME(2)}), OK);
    assert_int_equal(latest(), 1);
    assert_string_equal(why, NAME(2) " is missing, and " NAME(4) " has only the changes since");
    expect_files("1 3 4");
}

static void test_another_file_is_not_taken_for_the_base(void **state)
{
    (void)state;
    write_whole(1);
    write_increment(2);
    assert_int_equal(write_one(1, BASE_SIZE + 1, false, NO_CRASH), 1);
    assert_int_equal(latest(), 1);
    assert_string_equal(why, NAME(2) " is damaged");
}

static void test_a_full_disk_leaves_what_there_is(void **state)
{
    (void)state;
    write_four();
    disk.capacity = disk_testing_bytes(&disk) + 50000;
    assert_int_equal(write_one(5, 1000, true, NO_CRASH), ERROR_NO_SPACE);
    assert_int_equal(write_one(5, BASE_SIZE, false, NO_CRASH), ERROR_NO_SPACE);
    assert_int_equal(latest(), 4);
    expect_files("1 2 3 4");
}

static void test_a_crash_at_every_step(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 8; seed++) {
        int result = 0, steps = 0;
        for (; result == 0; steps++) {
            begin_anew(100 * seed + (uint64_t)steps);
            write_four();
            result = write_one(5, 70000, seed % 2 == 0, steps);
            int64_t index = latest();
            assert_string_equal(why, "");
            assert_true(index == 5 || (index == 4 && result == 0));
            expect_files(index == 4 ? "1 2 3 4" : seed % 2 == 0 ? "1 2 4 5" : "2 4 5");
        }
        assert_int_equal(result, 1);
        assert_true(steps > 5);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_both_files_are_read_as_one),
        TEST(test_a_peer_stores_it_as_one_file),
        TEST(test_the_two_youngest_and_two_whole_ones_are_kept),
        TEST(test_damage_is_named_and_nothing_is_removed),
        TEST(test_another_file_is_not_taken_for_the_base),
        TEST(test_a_full_disk_leaves_what_there_is),
        TEST(test_a_crash_at_every_step),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
