/* The log on disks that fill up and get room again, and how much of a disk it takes (wal_room.c). Both at random, with
 * crashes: wal_crash_test.c. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/error.h"
#include "base/heap_system.h"
#include "base/time.h"
#include "testing/disk_testing.h"
#include "storage/wal.h"

enum { SEGMENT = 65536, GROUP = 4, RECORD = 5000, SMALL = 100 };

struct fixture {
    struct heap *disk_heap, *heap;
    struct disk_testing disk;
    struct wal_options options;
    struct wal *wal;
    enum wal_condition condition;
    uint32_t found_count;
    int64_t now_ns;
};

static struct fixture f;
static uint8_t bytes[3 * SEGMENT];

static void found(void *context, const struct wal_found *record)
{
    (void)context;
    assert_false(record->gap);
    assert_memory_equal(record->body.data, bytes, record->body.size);
    f.found_count++;
}

static int log_open(void)
{
    char why[200];
    f.found_count = 0;
    f.wal = NULL;
    return wal_open(&f.wal, f.heap, &f.disk.door, &f.options, &f.condition, found, &f, why, sizeof why);
}

static void log_reopen(void)
{
    wal_close(f.wal);
    disk_testing_crash(&f.disk);
    assert_int_equal(log_open(), OK);
    assert_int_equal(f.condition, WAL_CLEAN);
}

static int setup(void **state)
{
    (void)state;
    memset(&f, 0, sizeof f);
    for (size_t i = 0; i < sizeof bytes; i++)
        bytes[i] = (uint8_t)(i * 7 + i / 251);
    f.disk_heap = heap_create_system((size_t)1 << 30);
    f.heap = heap_create_system((size_t)1 << 30);
    disk_testing_init(&f.disk, f.disk_heap, 1);
    f.options = (struct wal_options){.node = 2,
                                     .incarnation = 1,
                                     .cluster = 77,
                                     .segment_bytes = SEGMENT,
                                     .segments_ahead = 1,
                                     .reserve_bytes = 8192,
                                     .writes_inflight_max = 2,
                                     .groups_max = 8};
    f.now_ns = NS_PER_S;
    assert_int_equal(log_open(), OK);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    wal_close(f.wal);
    assert_int_equal(heap_used(f.heap), 0);
    disk_testing_free(&f.disk);
    assert_int_equal(heap_used(f.disk_heap), 0);
    heap_destroy_system(f.heap);
    heap_destroy_system(f.disk_heap);
    return 0;
}

/* Appends a record and begins its write: what wal_write says. */
static int put(uint32_t group, size_t size)
{
    uint64_t position;
    assert_int_equal(wal_append(f.wal, group, 1, 2, span_of(bytes, size), (struct span){0}, &position), OK);
    return wal_write(f.wal);
}

static void pass(int64_t ms)
{
    f.now_ns += ms * NS_PER_MS;
    wal_tick(f.wal, f.now_ns);
}

/* No file can grow any more. */
static void disk_fill(void)
{
    f.disk.capacity = disk_testing_bytes(&f.disk);
}

/* Appends until members are told that there is no room. */
static void log_fill(void)
{
    disk_fill();
    while (wal_room(f.wal) > 0)
        assert_int_equal(put(GROUP, RECORD), 1);
}

static uint64_t last(uint32_t group)
{
    return wal_next_position(f.wal, group) - 1;
}

/* ---- room ---- */

static void test_rooms_of_the_disk_count(void **state)
{
    (void)state;
    assert_int_equal(wal_room(f.wal), INT64_MAX);
    f.disk.capacity = disk_testing_bytes(&f.disk) + 2 * SEGMENT + 5000;
    /* The current segment and a spare, each less its head; and two more; less the reserve and what is under way. */
    assert_int_equal(wal_room(f.wal), 4 * (SEGMENT - 4096) - 8192 - SEGMENT / 4);
}

static void test_members_are_told_before_it_is_too_late(void **state)
{
    (void)state;
    log_fill();
    assert_true(wal_is_short(f.wal));
    /* What was under way, and votes, each a write of its own. */
    assert_int_equal(put(GROUP, RECORD), 1);
    for (uint32_t i = 0; i < f.options.reserve_bytes / 4096; i++)
        assert_int_equal(put(GROUP + 1, SMALL), 1);
    uint64_t all = last(GROUP) + last(GROUP + 1);
    log_reopen();
    assert_int_equal(f.found_count, all);
    /* Releasing makes room, on the same disk. */
    wal_release(f.wal, GROUP, last(GROUP) + 1);
    assert_true(wal_room(f.wal) > 0);
    assert_false(wal_is_short(f.wal));
    assert_int_equal(put(GROUP, RECORD), 1);
}

static void test_an_allocation_is_tried_again(void **state)
{
    (void)state;
    log_fill();
    uint64_t refused = wal_counters(f.wal)->allocations_refused;
    assert_true(refused > 0);
    assert_int_equal(wal_next_ns(f.wal), 0);
    pass(0);
    assert_int_equal(wal_next_ns(f.wal), f.now_ns + 200 * NS_PER_MS);
    pass(100);
    assert_int_equal(wal_counters(f.wal)->allocations_refused, refused);
    pass(101);
    assert_int_equal(wal_counters(f.wal)->allocations_refused, refused + 1);
    f.disk.capacity = SIZE_MAX;
    pass(100);
    assert_int_equal(wal_room(f.wal), 0);
    pass(100);
    assert_true(wal_room(f.wal) > 0);
    assert_int_equal(wal_next_ns(f.wal), INT64_MAX);
}

/* ---- nothing is refused ---- */

static void test_what_finds_no_room_waits_in_memory(void **state)
{
    (void)state;
    log_fill();
    uint64_t stored = 0;
    for (int i = 0; i < 40; i++) {
        if (put(GROUP, RECORD) == 1)
            stored = last(GROUP);
        assert_true(put(GROUP + 1, SMALL) >= 0);
    }
    assert_int_equal(wal_stored_position(f.wal, GROUP), stored);
    assert_true(stored < last(GROUP));
    assert_false(wal_wants_write(f.wal));
    /* It can be read meanwhile, as a follower may need it. */
    uint8_t slot;
    uint16_t type;
    struct span body;
    assert_int_equal(wal_read(f.wal, GROUP, last(GROUP), &slot, &type, &body), OK);
    assert_true(span_equal(body, span_of(bytes, RECORD)));
    pass(0);
    pass(201);
    assert_false(wal_wants_write(f.wal));
    f.disk.capacity = SIZE_MAX;
    pass(201);
    assert_int_equal(wal_write(f.wal), 1);
    assert_int_equal(wal_stored_position(f.wal, GROUP), last(GROUP));
    assert_int_equal(wal_stored_position(f.wal, GROUP + 1), last(GROUP + 1));
    assert_true(wal_room(f.wal) > 0);
    uint64_t all = last(GROUP) + last(GROUP + 1);
    log_reopen();
    assert_int_equal(f.found_count, all);
}

static void test_a_crash_takes_only_what_waited(void **state)
{
    (void)state;
    log_fill();
    for (int i = 0; i < 20; i++)
        (void)put(GROUP, RECORD);
    uint64_t stored = wal_stored_position(f.wal, GROUP);
    assert_true(stored < last(GROUP));
    log_reopen();
    assert_int_equal(f.found_count, stored);
    assert_int_equal(last(GROUP), stored);
}

/* It would need a segment of its own. */
static void test_a_record_too_large_for_the_room_waits(void **state)
{
    (void)state;
    disk_fill();
    assert_int_equal(put(GROUP, 2 * SEGMENT), 0);
    assert_int_equal(wal_room(f.wal), 0);
    f.disk.capacity = SIZE_MAX;
    pass(0);
    pass(201);
    assert_int_equal(wal_write(f.wal), 1);
    log_reopen();
    assert_int_equal(f.found_count, 1);
}

/* What was released gives its file to what waits for one, while the disk is as full as before. */
static void test_a_released_segment_is_room(void **state)
{
    (void)state;
    log_fill();
    while (put(GROUP, RECORD) == 1)
        continue;
    wal_release(f.wal, GROUP, wal_stored_position(f.wal, GROUP));
    pass(0);
    pass(201);
    assert_int_equal(wal_write(f.wal), 1);
    assert_int_equal(wal_stored_position(f.wal, GROUP), last(GROUP));
    assert_int_equal(put(GROUP, RECORD), 1);
    uint64_t all = last(GROUP);
    log_reopen();
    assert_int_equal(last(GROUP), all);
}

/* Where what is overwritten is copied, even an allocated file may find no room. */
static void test_a_write_without_room_is_repeated(void **state)
{
    (void)state;
    assert_int_equal(put(GROUP, SMALL), 1);
    f.disk.fail_writes = ERROR_NO_SPACE;
    assert_int_equal(put(GROUP, SMALL), 0);
    assert_int_equal(put(GROUP, SMALL), 0);
    assert_int_equal(wal_room(f.wal), 0);
    assert_true(wal_is_short(f.wal));
    pass(0);
    pass(201);
    assert_int_equal(wal_stored_position(f.wal, GROUP), 1);
    f.disk.fail_writes = OK;
    pass(201);
    assert_int_equal(wal_stored_position(f.wal, GROUP), 3);
    assert_true(wal_room(f.wal) > 0);
    log_reopen();
    assert_int_equal(f.found_count, 3);
}

static void test_completions_without_room_too(void **state)
{
    (void)state;
    f.disk.completes_later = true;
    assert_int_equal(put(GROUP, SMALL), 0);
    assert_int_equal(put(GROUP, SMALL), 0);
    f.disk.fail_writes = ERROR_NO_SPACE;
    int status;
    uint64_t token = disk_testing_complete(&f.disk, 0, &status);
    assert_int_equal(wal_complete(f.wal, disk_token_value(token), status), OK);
    f.disk.fail_writes = OK;
    token = disk_testing_complete(&f.disk, 0, &status);
    assert_int_equal(wal_complete(f.wal, disk_token_value(token), status), OK);
    assert_int_equal(wal_stored_position(f.wal, GROUP), 0); /* the second is durable, the first is not */
    pass(0);
    pass(201);
    token = disk_testing_complete(&f.disk, 0, &status);
    assert_int_equal(wal_complete(f.wal, disk_token_value(token), status), OK);
    assert_int_equal(wal_stored_position(f.wal, GROUP), 2);
}

/* ---- size ---- */

static void test_a_log_that_takes_too_much_names_where_to_cut(void **state)
{
    (void)state;
    assert_int_equal(wal_cut(f.wal, GROUP, 0, 0), 0);
    /* A small record takes a block: 15 fill a segment beside its head. */
    for (int i = 0; i < 15 * 5; i++)
        assert_int_equal(put(GROUP, SMALL), 1);
    assert_int_equal(put(GROUP + 1, SMALL), 1);
    assert_int_equal(wal_counters(f.wal)->segments, 6);
    assert_int_equal(wal_cut(f.wal, GROUP, 6 * SEGMENT, SEGMENT), 0);
    assert_int_equal(wal_cut(f.wal, GROUP, 5 * SEGMENT, 3 * SEGMENT), 3 * 15 + 1);
    assert_int_equal(wal_cut(f.wal, GROUP, 5 * SEGMENT, 0), 5 * 15 + 1);  /* the current segment stays */
    assert_int_equal(wal_cut(f.wal, GROUP + 1, 5 * SEGMENT, SEGMENT), 0); /* it is not to blame */
    wal_release(f.wal, GROUP, 3 * 15 + 1);
    assert_int_equal(wal_counters(f.wal)->segments, 3);
    assert_int_equal(wal_cut(f.wal, GROUP, 3 * SEGMENT, SEGMENT), 0);
}

/* Allocating a segment means to write all of it: within the log's size, those that nobody needs are kept. */
static void test_segments_are_kept_for_reuse(void **state)
{
    (void)state;
    for (uint64_t segments = 0; segments <= 8; segments += 8) {
        wal_close(f.wal);
        f.options.bytes_max = segments * SEGMENT;
        assert_int_equal(log_open(), OK);
        for (int round = 0; round < 5; round++) {
            for (int i = 0; i < 15 * 6; i++)
                assert_int_equal(put(GROUP, SMALL), 1);
            wal_release(f.wal, GROUP, last(GROUP) + 1);
        }
        assert_int_equal(disk_testing_bytes(&f.disk), segments == 0 ? 4 * SEGMENT : 8 * SEGMENT);
    }
}

static void test_spares_give_way_to_a_large_record(void **state)
{
    (void)state;
    wal_close(f.wal);
    f.options.bytes_max = 24 * SEGMENT;
    assert_int_equal(log_open(), OK);
    for (int i = 0; i < 15 * 20; i++)
        assert_int_equal(put(GROUP, SMALL), 1);
    wal_release(f.wal, GROUP, last(GROUP) + 1);
    f.disk.capacity = disk_testing_bytes(&f.disk) + 8 * SEGMENT;
    /* Most of this room is in spares, and the record needs a segment of 1 MiB. */
    assert_true(wal_room(f.wal) > 18 * SEGMENT);
    assert_int_equal(put(GROUP, SEGMENT + 1), 1);
    uint64_t stored = last(GROUP);
    assert_int_equal(wal_stored_position(f.wal, GROUP), stored);
    log_reopen();
    assert_int_equal(last(GROUP), stored);
}

static void test_spares_do_not_stay_beside_large_records(void **state)
{
    (void)state;
    wal_close(f.wal);
    f.options.bytes_max = 24 * SEGMENT;
    assert_int_equal(log_open(), OK);
    for (int i = 0; i < 15 * 20; i++)
        assert_int_equal(put(GROUP, SMALL), 1);
    wal_release(f.wal, GROUP, last(GROUP) + 1);
    assert_true(disk_testing_bytes(&f.disk) > 12 * SEGMENT);
    assert_int_equal(put(GROUP, SEGMENT + 1), 1);
    assert_true(disk_testing_bytes(&f.disk) <= f.options.bytes_max);
}

/* It has only two segments, but one of them is large. */
static void test_a_log_beyond_its_size_allocates_nothing_at_a_start(void **state)
{
    (void)state;
    assert_int_equal(put(GROUP, SMALL), 1);
    assert_int_equal(put(GROUP, SEGMENT + 1), 1);
    size_t before = disk_testing_bytes(&f.disk);
    f.options.segments_ahead = 2;
    f.options.bytes_max = 8 * SEGMENT;
    log_reopen();
    assert_int_equal(disk_testing_bytes(&f.disk), before);
    f.options.bytes_max = 24 * SEGMENT;
    log_reopen();
    assert_int_equal(disk_testing_bytes(&f.disk), before + SEGMENT);
}

static void test_damage_to_an_overtaken_spare_is_no_loss(void **state)
{
    (void)state;
    assert_int_equal(put(GROUP, SMALL), 1);
    assert_int_equal(put(GROUP, SEGMENT + 1), 1);
    wal_release(f.wal, GROUP, last(GROUP));
    assert_int_equal(wal_counters(f.wal)->segments, 1);
    for (struct disk_testing_file *file = f.disk.files; file < f.disk.files + DISK_TESTING_FILES_MAX; file++)
        if (file->size == SEGMENT)
            file->bad[0] = 1;
    log_reopen();
    assert_int_equal(f.found_count, 1);
}

/* The log may not grow, but it may take all but 2 MiB of the disk for records that are appended nevertheless. */
static void leave_all_room(void)
{
    assert_int_equal(put(GROUP, SEGMENT + 1), 1); /* its segment overtakes the spares */
    f.disk.capacity = disk_testing_bytes(&f.disk) + (4 << 20);
    wal_leave_room(f.wal, 4 << 20, 2 << 20);
}

static void test_a_large_record_uses_up_the_room_that_spares_promise(void **state)
{
    (void)state;
    leave_all_room();
    while (wal_room(f.wal) > 0)
        assert_int_equal(put(GROUP, SEGMENT + 1), 1);
    assert_int_equal(wal_stored_position(f.wal, GROUP), last(GROUP));
    assert_in_range(f.disk.capacity - disk_testing_bytes(&f.disk), (3 << 20) + SEGMENT, (4 << 20) - 1);
}

static void test_no_record_takes_the_room_of_the_checkpoint(void **state)
{
    (void)state;
    leave_all_room();
    for (int i = 0; i < 80; i++)
        assert_true(put(GROUP, SEGMENT + 1) >= 0);
    assert_in_range(f.disk.capacity - disk_testing_bytes(&f.disk), 2 << 20, 3 << 20);
    assert_true(wal_stored_position(f.wal, GROUP) < last(GROUP));
}

static int (*disk_submit)(struct disk *disk, const struct disk_request *request);
static int renames_to_refuse;

static int submit_refusing_renames(struct disk *disk, const struct disk_request *request)
{
    if (request->op != DISK_RENAME || renames_to_refuse == 0)
        return disk_submit(disk, request);
    renames_to_refuse--;
    return ERROR_NO_SPACE;
}

/* There is room for the file, and then none for its name. */
static void test_a_spare_that_gets_no_name_is_tried_again_after_a_pause(void **state)
{
    (void)state;
    disk_submit = f.disk.door.submit;
    f.disk.door.submit = submit_refusing_renames;
    renames_to_refuse = 2;
    while (renames_to_refuse == 2)
        assert_int_equal(put(GROUP, RECORD), 1);
    assert_int_equal(renames_to_refuse, 1);
    assert_true(wal_is_short(f.wal));
    for (int i = 0; i < 4; i++)
        pass(200);
    assert_false(wal_is_short(f.wal));
}

static int (*disk_now)(struct disk *disk, const struct disk_request *request);

static int now_refusing_renames(struct disk *disk, const struct disk_request *request)
{
    return request->op == DISK_RENAME ? ERROR_NO_SPACE : disk_now(disk, request);
}

static void test_a_large_segment_that_gets_no_name_takes_no_room(void **state)
{
    (void)state;
    size_t before = disk_testing_bytes(&f.disk);
    disk_now = f.disk.door.now;
    f.disk.door.now = now_refusing_renames;
    assert_int_equal(put(GROUP, 2 * SEGMENT), 0);
    assert_int_equal(disk_testing_bytes(&f.disk), before);
    f.disk.door.now = disk_now;
    pass(0);
    pass(201);
    assert_int_equal(wal_write(f.wal), 1);
    log_reopen();
    assert_int_equal(f.found_count, 1);
}

/* A file that stayed behind while younger ones went would make the log seem damaged. */
static void test_a_release_without_memory_leaves_no_hole(void **state)
{
    (void)state;
    void *taken[64];
    size_t count = 0;
    for (int i = 0; i < 30; i++)
        assert_int_equal(put(GROUP, RECORD), 1);
    f.options.segments_ahead = 0; /* so that nothing is asked of the disk before */
    log_reopen();
    for (size_t size = (size_t)1 << 29; size > 0 && count < 64;) {
        taken[count] = heap_alloc(f.heap, size);
        if (taken[count] != NULL)
            count++;
        else
            size /= 2;
    }
    wal_release(f.wal, GROUP, 9);
    while (count > 0)
        heap_free(f.heap, taken[--count]);
    wal_release(f.wal, GROUP, 30);
    log_reopen();
}

static int (*disk_open)(struct disk *disk, const char *name, bool create, uint32_t *handle);
static int open_error;

static int open_failing(struct disk *disk, const char *name, bool create, uint32_t *handle)
{
    return open_error != OK ? open_error : disk_open(disk, name, create, handle);
}

static void fail_to_open(int error)
{
    disk_open = f.disk.door.open;
    f.disk.door.open = open_failing;
    open_error = error;
}

static void test_without_descriptors_records_wait_and_no_file_stays(void **state)
{
    (void)state;
    size_t before = disk_testing_bytes(&f.disk);
    fail_to_open(ERROR_BUSY);
    while (put(GROUP, RECORD) == 1)
        continue;
    assert_true(wal_is_short(f.wal));
    assert_int_equal(disk_testing_bytes(&f.disk), before);
    open_error = OK;
    pass(0);
    pass(201);
    assert_int_equal(wal_write(f.wal), 1);
    uint64_t all = last(GROUP);
    log_reopen();
    assert_int_equal(f.found_count, all);
}

static void test_a_file_that_cannot_be_opened_ends_the_log(void **state)
{
    for (size_t size = RECORD; size <= 2 * SEGMENT; size += 2 * SEGMENT - RECORD) { /* a spare; a segment of its own */
        uint64_t position;
        int result = OK;
        fail_to_open(ERROR_IO);
        for (int i = 0; i < 20 && result >= 0; i++)
            if ((result = wal_append(f.wal, GROUP, 1, 2, span_of(bytes, size), (struct span){0}, &position)) == OK)
                result = wal_write(f.wal);
        assert_int_equal(result, ERROR_IO);
        assert_int_equal(wal_write(f.wal), ERROR_IO);
        wal_close(f.wal);
        char why[200];
        assert_int_equal(wal_open(&f.wal, f.heap, &f.disk.door, &f.options, &f.condition, found, &f, why, sizeof why),
                         ERROR_IO);
        assert_non_null(strstr(why, "log-0000000001 cannot be opened"));
        open_error = OK;
        assert_int_equal(log_open(), OK);
        assert_int_equal(f.condition, WAL_CLEAN);
        assert_int_equal(teardown(state), 0);
        assert_int_equal(setup(state), 0);
    }
}

static int submit_refusing_removals(struct disk *disk, const struct disk_request *request)
{
    return request->op == DISK_REMOVE ? ERROR_NO_SPACE : disk_submit(disk, request);
}

static void test_a_removal_without_room_is_repeated(void **state)
{
    (void)state;
    assert_int_equal(put(GROUP, SEGMENT + 1), 1); /* a segment of 1 MiB, which is not kept as a spare */
    while (wal_counters(f.wal)->segments < 3)
        assert_int_equal(put(GROUP, RECORD), 1);
    disk_submit = f.disk.door.submit;
    f.disk.door.submit = submit_refusing_removals;
    wal_release(f.wal, GROUP, last(GROUP));
    assert_int_equal(put(GROUP, SMALL), 1);
    assert_true(disk_testing_bytes(&f.disk) > 1 << 20);
    f.disk.door.submit = disk_submit;
    pass(0);
    pass(201);
    assert_true(disk_testing_bytes(&f.disk) < 1 << 20);
    log_reopen();
}

/* Somebody deletes a spare just before the log takes it for the records that wait. */
static int now_deleting_a_spare(struct disk *disk, const struct disk_request *request)
{
    if (request->op == DISK_RENAME && strncmp(request->name, "log-", 4) == 0) {
        assert_int_equal(disk_now(disk, &(struct disk_request){.op = DISK_REMOVE, .name = request->name}), OK);
        disk->now = disk_now;
    }
    return disk_now(disk, request);
}

static void test_a_spare_that_was_deleted_is_replaced(void **state)
{
    (void)state;
    log_fill();
    while (put(GROUP, RECORD) == 1)
        continue;
    disk_now = f.disk.door.now;
    f.disk.door.now = now_deleting_a_spare;
    wal_release(f.wal, GROUP, wal_stored_position(f.wal, GROUP));
    pass(0);
    pass(201);
    assert_true(f.disk.door.now == disk_now);
    assert_int_equal(wal_write(f.wal), 1);
    uint64_t all = last(GROUP);
    log_reopen();
    assert_int_equal(last(GROUP), all);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_rooms_of_the_disk_count),
        TEST(test_members_are_told_before_it_is_too_late),
        TEST(test_an_allocation_is_tried_again),
        TEST(test_what_finds_no_room_waits_in_memory),
        TEST(test_a_crash_takes_only_what_waited),
        TEST(test_a_record_too_large_for_the_room_waits),
        TEST(test_a_released_segment_is_room),
        TEST(test_a_write_without_room_is_repeated),
        TEST(test_completions_without_room_too),
        TEST(test_a_log_that_takes_too_much_names_where_to_cut),
        TEST(test_segments_are_kept_for_reuse),
        TEST(test_spares_give_way_to_a_large_record),
        TEST(test_spares_do_not_stay_beside_large_records),
        TEST(test_a_log_beyond_its_size_allocates_nothing_at_a_start),
        TEST(test_damage_to_an_overtaken_spare_is_no_loss),
        TEST(test_a_large_record_uses_up_the_room_that_spares_promise),
        TEST(test_no_record_takes_the_room_of_the_checkpoint),
        TEST(test_a_spare_that_gets_no_name_is_tried_again_after_a_pause),
        TEST(test_a_large_segment_that_gets_no_name_takes_no_room),
        TEST(test_a_release_without_memory_leaves_no_hole),
        TEST(test_without_descriptors_records_wait_and_no_file_stays),
        TEST(test_a_file_that_cannot_be_opened_ends_the_log),
        TEST(test_a_removal_without_room_is_repeated),
        TEST(test_a_spare_that_was_deleted_is_replaced),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
