/* The real disk, in a directory of its own below the working directory. */
#include <fcntl.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/error.h"
#include "host/real/disk.h"
#include "host/real/disk_file.h"

enum { PAGE = DISK_ALIGNMENT, LARGE = 64 * 1024 };

struct fixture {
    uv_loop_t loop;
    struct real_disk *disk;
    struct disk *door;
    char path[64];
    uint8_t *memory; /* aligned, LARGE bytes */
    uint64_t tokens[16];
    int statuses[16];
    int completed;
};

static void completed(void *context, uint64_t token, int status)
{
    struct fixture *fixture = context;
    assert_in_range(fixture->completed, 0, 15);
    fixture->tokens[fixture->completed] = token;
    fixture->statuses[fixture->completed] = status;
    fixture->completed++;
}

static int open_disk(struct fixture *fixture, struct real_disk **out, size_t inline_bytes_max, char *why, size_t size)
{
    struct real_disk_options options = {
        .path = fixture->path,
        .inline_bytes_max = inline_bytes_max,
        .slow_ns = INT64_MAX,
        .complete = completed,
        .context = fixture,
    };
    return real_disk_open(out, &fixture->loop, &options, why, size);
}

static int setup(void **state)
{
    struct fixture *fixture = calloc(1, sizeof *fixture);
    char why[512] = "";
    strcpy(fixture->path, "disk-test-XXXXXX");
    assert_non_null(mkdtemp(fixture->path));
    strcat(fixture->path, "/a/b");
    assert_int_equal(uv_loop_init(&fixture->loop), 0);
    assert_int_equal(open_disk(fixture, &fixture->disk, 32 * 1024, why, sizeof why), OK);
    fixture->door = real_disk_door(fixture->disk);
    assert_int_equal(posix_memalign((void **)&fixture->memory, PAGE, LARGE), 0);
    for (size_t i = 0; i < LARGE; i++)
        fixture->memory[i] = (uint8_t)(i * 7 + i / 251);
    *state = fixture;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;
    char command[128];
    real_disk_close(fixture->disk);
    uv_run(&fixture->loop, UV_RUN_DEFAULT);
    real_disk_free(fixture->disk);
    assert_int_equal(uv_loop_close(&fixture->loop), 0);
    fixture->path[strlen("disk-test-XXXXXX")] = '\0';
    snprintf(command, sizeof command, "rm -rf ./%s", fixture->path);
    int result = system(command);
    free(fixture->memory);
    free(fixture);
    return result;
}

static void wait_for(struct fixture *fixture, int count)
{
    while (fixture->completed < count)
        uv_run(&fixture->loop, UV_RUN_ONCE);
    assert_int_equal(fixture->completed, count);
}

static int submit(struct fixture *fixture, struct disk_request request)
{
    return fixture->door->submit(fixture->door, &request);
}

static void allocate(struct fixture *fixture, const char *name, uint64_t size)
{
    int before = fixture->completed;
    struct disk_request request = {.op = DISK_ALLOCATE, .name = name, .size = size, .token = 99};
    assert_int_equal(submit(fixture, request), DISK_PENDING);
    wait_for(fixture, before + 1);
    assert_int_equal(fixture->statuses[before], OK);
    assert_int_equal(fixture->tokens[before], 99);
}

static void an_allocated_file_is_zero_from_end_to_end(void **state)
{
    struct fixture *fixture = *state;
    struct disk *door = fixture->door;
    uint32_t handle;
    uint64_t size;
    allocate(fixture, "log-1", 3 * LARGE);
    assert_int_equal(door->open(door, "log-1", false, &handle), OK);
    assert_int_equal(door->size(door, handle, &size), OK);
    assert_int_equal(size, 3 * LARGE);
    for (uint64_t at = 0; at < size; at += LARGE) {
        assert_int_equal(door->read(door, handle, at, fixture->memory, LARGE), OK);
        for (size_t i = 0; i < LARGE; i++)
            assert_int_equal(fixture->memory[i], 0);
    }
    assert_int_equal(door->read(door, handle, size, fixture->memory, PAGE), ERROR_INVALID);
    door->close(door, handle);
}

static void check_written(struct fixture *fixture, uint32_t handle, uint64_t offset, size_t size)
{
    uint8_t *back = NULL;
    assert_int_equal(posix_memalign((void **)&back, PAGE, LARGE), 0);
    assert_int_equal(fixture->door->read(fixture->door, handle, offset, back, size), OK);
    assert_memory_equal(back, fixture->memory, size);
    free(back);
}

static void a_small_durable_write_is_done_at_once(void **state)
{
    struct fixture *fixture = *state;
    uint32_t handle;
    allocate(fixture, "log-1", LARGE);
    assert_int_equal(fixture->door->open(fixture->door, "log-1", false, &handle), OK);
    struct disk_request request = {
        .op = DISK_WRITE_DURABLE, .handle = handle, .offset = PAGE, .data = fixture->memory, .size = PAGE};
    assert_int_equal(submit(fixture, request), DISK_DONE);
    assert_int_equal(fixture->completed, 1); /* the allocation alone */
    assert_true(real_disk_counters(fixture->disk)->average_ns > 0);
    check_written(fixture, handle, PAGE, PAGE);
    fixture->door->close(fixture->door, handle);
}

/* Nothing overtakes what the thread has, however small. */
static void a_large_durable_write_goes_to_the_thread_and_is_not_overtaken(void **state)
{
    struct fixture *fixture = *state;
    uint32_t handle;
    allocate(fixture, "log-1", 2 * LARGE);
    assert_int_equal(fixture->door->open(fixture->door, "log-1", false, &handle), OK);
    struct disk_request request = {
        .op = DISK_WRITE_DURABLE, .handle = handle, .data = fixture->memory, .size = LARGE, .token = 1};
    assert_int_equal(submit(fixture, request), DISK_PENDING);
    request = (struct disk_request){.op = DISK_WRITE_DURABLE,
                                    .handle = handle,
                                    .offset = LARGE,
                                    .data = fixture->memory,
                                    .size = PAGE,
                                    .token = 2};
    assert_int_equal(submit(fixture, request), DISK_PENDING);
    /* Closed while both are under way: the descriptor must stay until they are done. */
    fixture->door->close(fixture->door, handle);
    wait_for(fixture, 3);
    assert_int_equal(fixture->tokens[1], 1);
    assert_int_equal(fixture->tokens[2], 2);
    assert_int_equal(fixture->statuses[1], OK);
    assert_int_equal(fixture->statuses[2], OK);
    assert_int_equal(fixture->door->open(fixture->door, "log-1", false, &handle), OK);
    check_written(fixture, handle, 0, LARGE);
    check_written(fixture, handle, LARGE, PAGE);
    fixture->door->close(fixture->door, handle);
}

static void a_small_durable_write_goes_to_the_thread_while_the_loop_is_spared(void **state)
{
    struct fixture *fixture = *state;
    struct disk_request request = {.op = DISK_WRITE_DURABLE, .data = fixture->memory, .size = PAGE};
    allocate(fixture, "log-1", LARGE);
    assert_int_equal(fixture->door->open(fixture->door, "log-1", false, &request.handle), OK);
    real_disk_spare_loop(fixture->disk, true);
    assert_int_equal(submit(fixture, request), DISK_PENDING);
    real_disk_spare_loop(fixture->disk, false);
    assert_false(real_disk_blocks(fixture->disk, PAGE)); /* it would overtake */
    wait_for(fixture, 2);
    check_written(fixture, request.handle, 0, PAGE);
    request.offset = PAGE;
    assert_int_equal(submit(fixture, request), DISK_DONE);
    fixture->door->close(fixture->door, request.handle);
}

static void a_small_write_gathers_until_the_one_under_way_is_complete_or_overdue(void **state)
{
    struct fixture *fixture = *state;
    const struct real_disk_counters *counters = real_disk_counters(fixture->disk);
    struct disk_request request = {.op = DISK_WRITE_DURABLE, .data = fixture->memory, .size = LARGE};
    allocate(fixture, "log-1", LARGE);
    assert_int_equal(fixture->door->open(fixture->door, "log-1", false, &request.handle), OK);
    assert_int_equal(submit(fixture, request), DISK_PENDING);
    wait_for(fixture, 2);
    assert_int_equal(submit(fixture, request), DISK_PENDING);
    int64_t begun_ns = counters->awaited_ns;
    assert_true(real_disk_gathers(fixture->disk, PAGE, begun_ns));
    assert_false(real_disk_gathers(fixture->disk, 1 << 20, begun_ns));
    assert_false(real_disk_gathers(fixture->disk, PAGE, begun_ns + counters->average_ns));
    wait_for(fixture, 3);
    assert_false(real_disk_gathers(fixture->disk, PAGE, begun_ns));
    fixture->door->close(fixture->door, request.handle);
}

struct names {
    char text[256];
};

static void visit(void *context, const char *name)
{
    struct names *names = context;
    strcat(names->text, name);
    strcat(names->text, " ");
}

static void files_are_listed_renamed_and_removed(void **state)
{
    struct fixture *fixture = *state;
    struct disk *door = fixture->door;
    uint32_t handle;
    static const char *const made[] = {"c", "a", "log-2"};
    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(door->open(door, made[i], true, &handle), OK);
        door->close(door, handle);
    }
    assert_int_equal(submit(fixture, (struct disk_request){.op = DISK_RENAME, .name = "a", .name_to = "d"}), 0);
    assert_int_equal(submit(fixture, (struct disk_request){.op = DISK_REMOVE, .name = "c"}), DISK_PENDING);
    assert_int_equal(submit(fixture, (struct disk_request){.op = DISK_REMOVE, .name = "absent"}), DISK_PENDING);
    assert_int_equal(submit(fixture, (struct disk_request){.op = DISK_RENAME, .name = "absent", .name_to = "x"}), 0);
    wait_for(fixture, 4);
    assert_int_equal(fixture->statuses[0], OK);
    assert_int_equal(fixture->statuses[1], OK);
    assert_int_equal(fixture->statuses[2], OK);
    assert_int_equal(fixture->statuses[3], ERROR_NOT_FOUND);
    struct names names = {.text = ""};
    assert_int_equal(door->list(door, visit, &names), OK);
    assert_string_equal(names.text, "d log-2 ");
    assert_int_equal(door->open(door, "a", false, &handle), ERROR_NOT_FOUND);
    assert_int_equal(door->open(door, "../a", true, &handle), ERROR_INVALID);
    assert_true(door->room(door) > 0);
}

static uint64_t free_pages = 1 << 24;

/* Replaces the C library's, since other processes change the room of the real file system. */
int fstatvfs(int fd, struct statvfs *out)
{
    (void)fd;
    *out = (struct statvfs){.f_frsize = PAGE, .f_blocks = 1 << 25, .f_bavail = free_pages};
    return 0;
}

static void the_room_is_read_again_when_a_file_comes_or_goes(void **state)
{
    struct fixture *fixture = *state;
    struct disk *door = fixture->door;
    assert_int_equal(door->room(door), free_pages * PAGE);
    assert_int_equal(door->now(door, &(struct disk_request){.op = DISK_RESERVE, .name = "a", .size = PAGE}), OK);
    free_pages--;
    assert_int_equal(door->room(door), free_pages * PAGE);
    assert_int_equal(door->now(door, &(struct disk_request){.op = DISK_REMOVE, .name = "a"}), OK);
    free_pages++;
    assert_int_equal(door->room(door), free_pages * PAGE);
    allocate(fixture, "b", PAGE);
    free_pages--;
    assert_int_equal(door->room(door), free_pages * PAGE);
}

static void awaited_writes_are_done_and_complete_later(void **state)
{
    struct fixture *fixture = *state;
    uint32_t handle;
    uint64_t size;
    assert_int_equal(fixture->door->open(fixture->door, "a", true, &handle), OK);
    struct disk_request request = {.op = DISK_WRITE_DURABLE, .handle = handle, .data = fixture->memory, .size = LARGE};
    for (; request.offset < 3 * LARGE; request.offset += LARGE)
        assert_int_equal(submit(fixture, request), DISK_PENDING);
    real_disk_await_writes(fixture->disk);
    assert_int_equal(fixture->door->size(fixture->door, handle, &size), OK);
    assert_int_equal(size, 3 * LARGE);
    assert_int_equal(fixture->completed, 0);
    wait_for(fixture, 3);
}

static void a_directory_has_one_user(void **state)
{
    struct fixture *fixture = *state;
    struct real_disk *second = NULL;
    char why[512] = "", process[32];
    assert_int_equal(open_disk(fixture, &second, 0, why, sizeof why), ERROR_BUSY);
    snprintf(process, sizeof process, "process %ld", (long)getpid());
    assert_non_null(strstr(why, process));
    assert_non_null(strstr(why, fixture->path));
}

/* What was submitted and never completed must neither run into freed memory nor be told. */
static void stopping_drops_what_waits(void **state)
{
    struct fixture *fixture = *state;
    struct disk_request request = {.op = DISK_ALLOCATE, .name = "log-9", .size = 16 << 20};
    for (int i = 0; i < 4; i++)
        assert_int_equal(submit(fixture, request), DISK_PENDING);
    assert_int_equal(real_disk_pending(fixture->disk), 4);
    real_disk_stop(fixture->disk);
    assert_int_equal(real_disk_pending(fixture->disk), 0);
    assert_int_equal(fixture->completed, 0);
}

static void remove_and_wait(struct fixture *fixture, const char *name)
{
    assert_int_equal(submit(fixture, (struct disk_request){.op = DISK_REMOVE, .name = name}), DISK_PENDING);
    wait_for(fixture, fixture->completed + 1);
    assert_int_equal(fixture->statuses[fixture->completed - 1], OK);
}

/* A large file is freed piece by piece, which must not reach somebody's link to it, or a copy in the making. */
static void removing_spares_what_others_hold(void **state)
{
    enum { SIZE = 3 << 20 };
    struct fixture *fixture = *state;
    struct stat status;
    int directory = open(fixture->path, O_RDONLY);
    allocate(fixture, "first", SIZE);
    assert_int_equal(linkat(directory, "first", directory, "second", 0), 0);
    remove_and_wait(fixture, "first");
    int reader = openat(directory, "second", O_RDONLY);
    remove_and_wait(fixture, "second");
    assert_int_equal(fstat(reader, &status), 0);
    assert_int_equal(status.st_size, SIZE);
    allocate(fixture, "alone", SIZE);
    remove_and_wait(fixture, "alone");
    assert_int_equal(fstatat(directory, "alone", &status, 0), -1);
    close(reader);
    close(directory);
}

/* The loop neither waits for that nor hears of it. */
static void a_large_file_is_freed_by_the_thread(void **state)
{
    struct fixture *fixture = *state;
    struct disk *door = fixture->door;
    for (int is_open = 0; is_open < 2; is_open++) {
        uint32_t handle;
        assert_int_equal(door->now(door, &(struct disk_request){.op = DISK_RESERVE, .name = "a", .size = 2 << 20}), OK);
        assert_true(!is_open || door->open(door, "a", false, &handle) == OK);
        assert_int_equal(door->now(door, &(struct disk_request){.op = DISK_REMOVE, .name = "a"}), OK);
        if (is_open) {
            assert_int_equal(real_disk_pending(fixture->disk), 0);
            door->close(door, handle);
        }
        assert_int_equal(real_disk_pending(fixture->disk), 1);
        assert_int_equal(door->open(door, "a", false, &handle), ERROR_NOT_FOUND);
        while (real_disk_pending(fixture->disk) > 0)
            uv_run(&fixture->loop, UV_RUN_ONCE);
    }
    assert_int_equal(fixture->completed, 0);
}

static void a_removal_is_complete_before_the_file_is_freed(void **state)
{
    struct fixture *fixture = *state;
    struct disk *door = fixture->door;
    assert_int_equal(door->now(door, &(struct disk_request){.op = DISK_RESERVE, .name = "a", .size = 8 << 20}), OK);
    remove_and_wait(fixture, "a");
    assert_int_equal(real_disk_pending(fixture->disk), 1);
    while (real_disk_pending(fixture->disk) > 0)
        uv_run(&fixture->loop, UV_RUN_ONCE);
    assert_int_equal(fixture->completed, 1);
}

static void removed_files_do_not_pile_up(void **state)
{
    static const char *const names[] = {"a", "b", "c", "d", "e", "f"};
    enum { COUNT = sizeof names / sizeof names[0] };
    struct fixture *fixture = *state;
    for (int i = 0; i < COUNT; i++) {
        const struct disk_request request = {.op = DISK_RESERVE, .name = names[i], .size = 16 << 20};
        assert_int_equal(fixture->door->now(fixture->door, &request), OK);
    }
    for (int i = 0; i < COUNT; i++)
        assert_int_equal(submit(fixture, (struct disk_request){.op = DISK_REMOVE, .name = names[i]}), DISK_PENDING);
    wait_for(fixture, COUNT);
    assert_in_range(real_disk_pending(fixture->disk), 0, 1);
}

/* A write of the log waits for the zeros that went to the disk before it. */
static void an_allocation_goes_in_pieces_and_can_be_given_up(void **state)
{
    enum { PIECE_MAX = 256 * 1024, SIZE = 4 * PIECE_MAX + PAGE };
    struct fixture *fixture = *state;
    struct stat status;
    int directory = open(fixture->path, O_RDONLY);
    const struct disk_job fresh = {
        .op = DISK_ALLOCATE, .directory = directory, .name = "new-1", .size = SIZE, .gradual = true};
    struct disk_job job = fresh;
    do {
        uint64_t before = job.offset;
        disk_job_run(&job);
        assert_int_equal(job.status, OK);
        assert_true(job.offset - before <= PIECE_MAX);
    } while (job.remains);
    assert_int_equal(job.offset, SIZE);
    assert_int_equal(fstatat(directory, "new-1", &status, 0), 0);
    assert_int_equal(status.st_size, SIZE);
    job = fresh;
    disk_job_run(&job);
    disk_job_give_up(&job);
    assert_int_equal(job.status, ERROR_CLOSED);
    assert_int_equal(fstatat(directory, "new-1", &status, 0), -1);
    close(directory);
}

/* The file is emptied behind the disk's back, so a read that went to it would fail. */
static void a_fetched_piece_of_the_log_is_read_without_the_disk(void **state)
{
    struct fixture *fixture = *state;
    struct disk *door = fixture->door;
    char path[128];
    uint32_t handle;
    allocate(fixture, "log-1", 2 * LARGE);
    assert_int_equal(door->open(door, "log-1", false, &handle), OK);
    struct disk_request request = {
        .op = DISK_WRITE_DURABLE, .handle = handle, .offset = LARGE, .data = fixture->memory, .size = LARGE};
    assert_int_equal(door->now(door, &request), OK);
    request = (struct disk_request){.op = DISK_FETCH, .handle = handle, .offset = LARGE, .size = LARGE};
    assert_int_equal(submit(fixture, request), DISK_PENDING);
    wait_for(fixture, 2);
    snprintf(path, sizeof path, "%s/log-1", fixture->path);
    assert_int_equal(truncate(path, 0), 0);
    check_written(fixture, handle, LARGE, LARGE);
    assert_int_equal(door->read(door, handle, LARGE, fixture->memory, LARGE), ERROR_INVALID);
    door->close(door, handle);
}

static void a_fetch_of_a_temporary_file_is_kept_until_it_is_read_or_overwritten(void **state)
{
    struct fixture *fixture = *state;
    struct disk *door = fixture->door;
    char path[128];
    uint32_t handle;
    allocate(fixture, "a.tmp", 2 * LARGE);
    assert_int_equal(door->open(door, "a.tmp", false, &handle), OK);
    const struct disk_request fetch = {.op = DISK_FETCH, .handle = handle, .size = 2 * LARGE};
    assert_int_equal(submit(fixture, fetch), DISK_PENDING);
    wait_for(fixture, 2);
    struct disk_request write = {.op = DISK_WRITE, .handle = handle, .data = fixture->memory, .size = LARGE};
    for (; write.offset < 2 * LARGE; write.offset += LARGE)
        assert_int_equal(door->now(door, &write), OK);
    check_written(fixture, handle, 0, LARGE);

    assert_int_equal(submit(fixture, fetch), DISK_PENDING);
    wait_for(fixture, 3);
    snprintf(path, sizeof path, "%s/a.tmp", fixture->path);
    assert_int_equal(truncate(path, 0), 0);
    check_written(fixture, handle, 0, PAGE);
    check_written(fixture, handle, LARGE, LARGE);
    assert_int_equal(door->read(door, handle, 0, fixture->memory, PAGE), ERROR_INVALID);
    door->close(door, handle);
}

/* As when the node writes its inventory while that is being scrubbed. */
static void a_fetch_hides_no_write_through_another_handle(void **state)
{
    struct fixture *fixture = *state;
    struct disk *door = fixture->door;
    struct disk_request fetch = {.op = DISK_FETCH, .size = 4 * LARGE};
    struct disk_request write = {.op = DISK_WRITE_DURABLE, .data = fixture->memory, .size = LARGE};
    allocate(fixture, "a", fetch.size);
    assert_int_equal(door->open(door, "a", false, &fetch.handle), OK);
    assert_int_equal(door->open(door, "a", false, &write.handle), OK);
    assert_int_equal(submit(fixture, fetch), DISK_PENDING);
    wait_for(fixture, 2);
    assert_int_equal(door->now(door, &write), OK);
    check_written(fixture, fetch.handle, 0, LARGE);
    door->close(door, fetch.handle);
    door->close(door, write.handle);
}

static void a_write_that_spans_a_pause_of_the_process_is_not_measured(void **state)
{
    struct fixture *fixture = *state;
    const struct real_disk_counters *counters = real_disk_counters(fixture->disk);
    struct disk_request request = {.op = DISK_WRITE_DURABLE, .data = fixture->memory, .size = LARGE};
    allocate(fixture, "log-1", LARGE);
    assert_int_equal(fixture->door->open(fixture->door, "log-1", false, &request.handle), OK);
    assert_int_equal(real_disk_notice_pauses(), 0);
    assert_int_equal(submit(fixture, request), DISK_PENDING);
    real_disk_await_writes(fixture->disk);
    assert_int_equal(raise(SIGCONT), 0);
    assert_true(real_disk_awaited_ns(fixture->disk) > counters->awaited_ns);
    wait_for(fixture, 2);
    assert_int_equal(counters->writes.count, 0);
    assert_int_equal(real_disk_awaited_ns(fixture->disk), 0);
    assert_int_equal(submit(fixture, request), DISK_PENDING);
    wait_for(fixture, 3);
    assert_int_equal(counters->writes.count, 1);
    fixture->door->close(fixture->door, request.handle);
}

/* ---- a log with more files than the process has descriptors ---- */

enum { FEW_DESCRIPTORS = 64, SEGMENTS = 80, MANY_HANDLES = 5000 };
static struct rlimit usual_limit;
static uint32_t segments[SEGMENTS];

/* Each segment begins with its number. */
static int setup_long_log(void **state)
{
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &usual_limit), 0);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){FEW_DESCRIPTORS, usual_limit.rlim_max}), 0);
    setup(state);
    struct fixture *fixture = *state;
    for (unsigned i = 0; i < SEGMENTS; i++) {
        char name[DISK_NAME_SIZE_MAX];
        snprintf(name, sizeof name, "log-%02u", i);
        assert_int_equal(fixture->door->open(fixture->door, name, true, &segments[i]), OK);
    }
    for (unsigned i = 0; i < SEGMENTS; i++) {
        struct disk_request write = {DISK_WRITE_DURABLE, segments[i], .data = fixture->memory, .size = PAGE};
        fixture->memory[0] = (uint8_t)i;
        assert_int_equal(submit(fixture, write), DISK_DONE);
    }
    return 0;
}

static int teardown_long_log(void **state)
{
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &usual_limit), 0);
    return teardown(state);
}

static int first_byte(struct fixture *fixture, uint32_t handle)
{
    int status = fixture->door->read(fixture->door, handle, 0, fixture->memory, PAGE);
    return status == OK ? fixture->memory[0] : status;
}

static void expect_all_segments(struct fixture *fixture)
{
    for (int i = 0; i < SEGMENTS; i++)
        assert_int_equal(first_byte(fixture, segments[i]), i);
}

static void a_long_log_leaves_descriptors_for_checkpoints(void **state)
{
    struct fixture *fixture = *state;
    uint32_t handle;
    uint64_t size;
    for (int i = 0; i < MANY_HANDLES; i++)
        assert_int_equal(fixture->door->open(fixture->door, "log-07", false, &handle), OK);
    assert_int_equal(first_byte(fixture, handle), 7);
    assert_int_equal(fixture->door->open(fixture->door, "checkpoint.tmp", true, &handle), OK);
    expect_all_segments(fixture);
    assert_int_equal(fixture->door->size(fixture->door, segments[0], &size), OK);
    assert_int_equal(size, PAGE);
}

static void old_segments_are_read_when_others_have_taken_all_descriptors(void **state)
{
    int taken[FEW_DESCRIPTORS], count = 0;
    while ((taken[count] = dup(STDERR_FILENO)) >= 0)
        count++;
    expect_all_segments(*state);
    while (count > 0)
        close(taken[--count]);
}

static void old_segments_stay_readable_when_they_lose_their_names(void **state)
{
    struct fixture *fixture = *state;
    struct disk_request replace = {.op = DISK_RENAME, .name = "log-01", .name_to = "log-02"};
    uint32_t late;
    assert_int_equal(fixture->door->now(fixture->door, &replace), OK);
    assert_int_equal(submit(fixture, (struct disk_request){.op = DISK_REMOVE, .name = "log-03"}), DISK_PENDING);
    replace = (struct disk_request){.op = DISK_RENAME, .name = "log-04", .name_to = "log-05"};
    assert_int_equal(submit(fixture, replace), DISK_PENDING);
    assert_int_equal(fixture->door->open(fixture->door, "log-05", false, &late), OK);
    int before = first_byte(fixture, late); /* of either file, since the rename is under way */
    wait_for(fixture, 2);
    expect_all_segments(fixture);
    assert_int_equal(first_byte(fixture, late), before);
}

static void renamed_segments_give_up_their_descriptors_too(void **state)
{
    struct fixture *fixture = *state;
    char name[DISK_NAME_SIZE_MAX], name_to[DISK_NAME_SIZE_MAX];
    const struct disk_request rename = {.op = DISK_RENAME, .name = name, .name_to = name_to};
    for (unsigned i = 0; i < SEGMENTS; i++) {
        snprintf(name, sizeof name, "log-%02u", i);
        snprintf(name_to, sizeof name_to, "log-9%02u", i);
        assert_int_equal(fixture->door->now(fixture->door, &rename), OK);
    }
    expect_all_segments(fixture);
}

static void an_old_segment_keeps_its_descriptor_while_a_thread_needs_it(void **state)
{
    struct fixture *fixture = *state;
    for (int i = 0; i < 8; i++)
        assert_int_equal(submit(fixture, (struct disk_request){DISK_FETCH, segments[i], .size = PAGE}), DISK_PENDING);
    wait_for(fixture, 8);
    expect_all_segments(fixture);
}

static void an_old_segment_that_has_disappeared_is_unreadable(void **state)
{
    struct fixture *fixture = *state;
    char path[128];
    snprintf(path, sizeof path, "%s/log-00", fixture->path);
    assert_int_equal(unlink(path), 0);
    assert_int_equal(first_byte(fixture, segments[0]), ERROR_IO);
    assert_int_equal(submit(fixture, (struct disk_request){DISK_FETCH, segments[0], .size = PAGE}), ERROR_IO);
    fixture->door->close(fixture->door, segments[0]);
}

#define DISK_TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
#define LONG_LOG_TEST(name) cmocka_unit_test_setup_teardown(name, setup_long_log, teardown_long_log)

int main(void)
{
    const struct CMUnitTest tests[] = {
        DISK_TEST(an_allocated_file_is_zero_from_end_to_end),
        DISK_TEST(an_allocation_goes_in_pieces_and_can_be_given_up),
        DISK_TEST(a_small_durable_write_is_done_at_once),
        DISK_TEST(a_write_that_spans_a_pause_of_the_process_is_not_measured),
        DISK_TEST(a_large_durable_write_goes_to_the_thread_and_is_not_overtaken),
        DISK_TEST(a_small_durable_write_goes_to_the_thread_while_the_loop_is_spared),
        DISK_TEST(a_small_write_gathers_until_the_one_under_way_is_complete_or_overdue),
        DISK_TEST(files_are_listed_renamed_and_removed),
        DISK_TEST(the_room_is_read_again_when_a_file_comes_or_goes),
        DISK_TEST(removing_spares_what_others_hold),
        DISK_TEST(a_large_file_is_freed_by_the_thread),
        DISK_TEST(a_removal_is_complete_before_the_file_is_freed),
        DISK_TEST(removed_files_do_not_pile_up),
        DISK_TEST(a_fetch_of_a_temporary_file_is_kept_until_it_is_read_or_overwritten),
        DISK_TEST(a_fetch_hides_no_write_through_another_handle),
        DISK_TEST(a_fetched_piece_of_the_log_is_read_without_the_disk),
        DISK_TEST(awaited_writes_are_done_and_complete_later),
        DISK_TEST(a_directory_has_one_user),
        DISK_TEST(stopping_drops_what_waits),
        LONG_LOG_TEST(a_long_log_leaves_descriptors_for_checkpoints),
        LONG_LOG_TEST(old_segments_are_read_when_others_have_taken_all_descriptors),
        LONG_LOG_TEST(old_segments_stay_readable_when_they_lose_their_names),
        LONG_LOG_TEST(renamed_segments_give_up_their_descriptors_too),
        LONG_LOG_TEST(an_old_segment_keeps_its_descriptor_while_a_thread_needs_it),
        LONG_LOG_TEST(an_old_segment_that_has_disappeared_is_unreadable),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
