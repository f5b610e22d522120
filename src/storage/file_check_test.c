/* Checks of a segment that is read piece by piece: records of any size pass, and a flipped bit in any of them does not.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/error.h"
#include "base/heap_system.h"
#include "base/test_seed.h"
#include "storage/file_check.h"
#include "storage/wal_internal.h"
#include "testing/disk_testing.h"

enum { GROUP = 1, RECORDS = 120, BODY_MAX = 3 * FILE_CHECK_PIECE_BYTES };

static struct disk_testing disk;

static void ignore(void *context, const struct wal_found *found)
{
    (void)context;
    (void)found;
}

static struct disk_testing_file *file_of(uint32_t number)
{
    char name[DISK_NAME_SIZE_MAX];
    wal_segment_name(name, number);
    return disk_testing_file(&disk, name);
}

static int check_segment(const struct wal *wal, uint32_t number)
{
    struct file_check check;
    int result = OK;
    file_check_segment(&check, wal, number);
    while (result == OK && check.size > 0) {
        assert_true(check.offset + check.size <= file_of(number)->size && check.size <= FILE_CHECK_PIECE_BYTES);
        result = file_check_take(&check, file_of(number)->seen + check.offset);
    }
    return result;
}

static struct wal *written(struct heap *heap, struct random *random)
{
    const struct wal_options options = {.node = 1,
                                        .incarnation = 1,
                                        .cluster = 7,
                                        .segment_bytes = 2 * FILE_CHECK_PIECE_BYTES,
                                        .writes_inflight_max = 1,
                                        .groups_max = 1};
    struct wal *wal;
    enum wal_condition condition;
    char why[200];
    uint64_t position;
    uint8_t *body = heap_alloc_zero(heap, BODY_MAX);
    disk_testing_init(&disk, heap, 1);
    assert_int_equal(wal_open(&wal, heap, &disk.door, &options, &condition, ignore, NULL, why, sizeof why), OK);
    for (int i = 1; i <= RECORDS; i++) {
        size_t size = (size_t)random_below(random, i % 20 == 0 ? BODY_MAX : i % 2 == 0 ? 9000 : 40);
        assert_int_equal(wal_append(wal, GROUP, 0, 0, span_of(body, size), span_of(NULL, 0), &position), OK);
        if (i == RECORDS || random_chance(random, 1, 3))
            assert_int_equal(wal_write(wal), 1);
    }
    return wal;
}

static void a_flipped_bit_in_any_record_or_head_is_found(void **state)
{
    (void)state;
    struct heap *heap = heap_create_system(256 << 20);
    struct random random;
    random_seed(&random, test_seed("file_check_test"));
    struct wal *wal = written(heap, &random);
    for (uint64_t position = 1; position <= RECORDS; position++) {
        const struct wal_entry *entry = wal_index_at(wal_group_find(wal, GROUP), position);
        const uint64_t places[] = {random_below(&random, WAL_BLOCK_SIZE),
                                   (uint64_t)entry->place * 8 + random_below(&random, HEADER_SIZE),
                                   (uint64_t)entry->place * 8 + HEADER_SIZE + entry->size - 1};
        assert_int_equal(check_segment(wal, entry->segment), OK);
        for (size_t i = 0; i < sizeof places / sizeof places[0]; i++) {
            file_of(entry->segment)->seen[places[i]] ^= 16;
            assert_int_equal(check_segment(wal, entry->segment), ERROR_CORRUPT);
            file_of(entry->segment)->seen[places[i]] ^= 16;
        }
    }
    heap_destroy_system(heap);
}

static void a_closed_segment_goes_with_its_records_even_if_its_file_is_gone(void **state)
{
    (void)state;
    struct heap *heap = heap_create_system(256 << 20);
    struct random random;
    char name[DISK_NAME_SIZE_MAX];
    uint64_t position;
    random_seed(&random, 1);
    struct wal *wal = written(heap, &random);
    uint32_t last = wal_current(wal)->number;
    for (uint32_t place = 0, number; wal_segment_number(wal, place, &number); place++) {
        wal_segment_name(name, number);
        assert_int_equal(disk.door.now(&disk.door, &(struct disk_request){.op = DISK_REMOVE, .name = name}), OK);
    }
    wal_segment_close(wal, last);
    assert_int_equal(wal_append(wal, GROUP, 0, 0, span_string("next"), span_of(NULL, 0), &position), OK);
    assert_int_equal(wal_write(wal), 1);
    assert_int_equal(wal_position_behind(wal, GROUP, last), position);
    wal_release(wal, GROUP, position);
    assert_false(wal_has_segment(wal, last));
    assert_int_equal(wal->failed, 0);
    heap_destroy_system(heap);
}

static void the_file_of_a_closed_segment_is_not_used_again(void **state)
{
    (void)state;
    struct heap *heap = heap_create_system(256 << 20);
    struct random random;
    uint64_t position;
    random_seed(&random, 1);
    struct wal *wal = written(heap, &random);
    for (uint32_t place = 0, number; wal_segment_number(wal, place, &number); place++)
        wal_segment_close(wal, number);
    assert_int_equal(wal_append(wal, GROUP, 0, 0, span_string("next"), span_of(NULL, 0), &position), OK);
    assert_int_equal(wal_write(wal), 1);
    wal_release(wal, GROUP, position);
    assert_int_equal(wal->segment_count, 1);
    assert_int_equal(wal->spare_count, 0);
    heap_destroy_system(heap);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_flipped_bit_in_any_record_or_head_is_found),
        cmocka_unit_test(a_closed_segment_goes_with_its_records_even_if_its_file_is_gone),
        cmocka_unit_test(the_file_of_a_closed_segment_is_not_used_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
