/* DISK_READ at the real disk, in a directory of its own below the working directory. */
#define _GNU_SOURCE /* nftw */
#include <ftw.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/error.h"
#include "host/real/disk.h"
#include "host/real/disk_reads.h"

enum { PAGE = DISK_ALIGNMENT, PAGES = 300, UNTOLD = 1 }; /* more pages than the kernel gets at once */

static uv_loop_t loop;
static struct real_disk *disk;
static struct disk *door;
static char path[32];
static alignas(PAGE) uint32_t written[PAGES][PAGE / 4], got[PAGES + 1][PAGE / 4];
static int statuses[PAGES + 1];

static void complete(void *, uint64_t token, int status)
{
    assert_int_equal(statuses[token], UNTOLD);
    statuses[token] = status;
}

static int set_up(void **)
{
    char why[256];
    strcpy(path, "disk-reads-test-XXXXXX");
    assert_non_null(mkdtemp(path));
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(
        real_disk_open(&disk, &loop, &(struct real_disk_options){.path = path, .complete = complete}, why, sizeof why),
        OK);
    door = real_disk_door(disk);
    return 0;
}

static int remove_one(const char *name, const struct stat *, int, struct FTW *)
{
    return remove(name);
}

static int tear_down(void **)
{
    real_disk_close(disk);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    real_disk_free(disk);
    assert_int_equal(uv_loop_close(&loop), 0);
    return nftw(path, remove_one, 4, FTW_DEPTH | FTW_PHYS);
}

static uint32_t make_file(const char *name)
{
    uint32_t handle;
    for (uint32_t page = 0; page < PAGES; page++)
        written[page][0] = written[page][PAGE / 4 - 1] = page + 1;
    assert_int_equal(door->open(door, name, true, &handle), OK);
    const struct disk_request write = {.op = DISK_WRITE, .handle = handle, .data = written, .size = sizeof written};
    assert_int_equal(door->now(door, &write), OK);
    return handle;
}

static void submit_reads(uint32_t handle, uint64_t count)
{
    memset(got, 0, sizeof got);
    for (uint64_t page = 0; page < count; page++) {
        const struct disk_request read = {DISK_READ, handle, page * PAGE, got[page], PAGE, .token = page};
        statuses[page] = UNTOLD;
        assert_int_equal(door->submit(door, &read), DISK_PENDING);
    }
}

static bool all_arrive(void)
{
    while (real_disk_pending(disk) > 0)
        (void)uv_run(&loop, UV_RUN_ONCE);
    for (int page = 0; page < PAGES; page++)
        if (statuses[page] != OK)
            return false;
    return memcmp(got, written, sizeof written) == 0;
}

static void a_file_may_be_closed_while_many_reads_are_under_way(void **)
{
    uint32_t handle = make_file("values-1");
    submit_reads(handle, PAGES);
    real_disk_begin_reads(disk);
    door->close(door, handle);
    assert_int_equal(door->now(door, &(struct disk_request){.op = DISK_REMOVE, .name = "values-1"}), OK);
    assert_int_equal(door->open(door, "values-2", true, &handle), OK);
    assert_true(all_arrive());
}

static void a_file_without_direct_io_is_read_up_to_its_end(void **)
{
    submit_reads(make_file("plain"), PAGES + 1);
    assert_true(all_arrive());
    assert_int_equal(statuses[PAGES], ERROR_INVALID);
}

static void an_awaited_read_has_its_bytes_and_completes_later(void **)
{
    submit_reads(make_file("values-1"), PAGES + 1);
    assert_true(door->await_read(door, PAGES - 1));
    assert_memory_equal(got[PAGES - 1], written[PAGES - 1], PAGE);
    assert_false(door->await_read(door, PAGES));
    assert_true(door->await_read(door, 0));
    assert_int_equal(statuses[0], UNTOLD);
    assert_true(all_arrive());
}

static void both_sides_of_a_fork_can_go_on(void **)
{
    int status;
    submit_reads(make_file("values-1"), PAGES);
    real_disk_begin_reads(disk);
    real_disk_pause(disk);
    pid_t child = fork();
    if (child == 0) {
        alarm(20);
        bool goes_on = real_disk_resume(disk, true) && door->await_read(door, 0) && door->await_read(door, PAGES - 1);
        _exit(goes_on && memcmp(got[0], written[0], PAGE) == 0 && got[PAGES - 1][0] == PAGES ? 0 : 1);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
    assert_true(real_disk_resume(disk, false));
    assert_true(all_arrive());
}

static void stopping_ends_all_reads_untold(void **)
{
    submit_reads(make_file("values-1"), PAGES);
    real_disk_begin_reads(disk);
    real_disk_stop(disk);
    assert_int_equal(real_disk_pending(disk), 0);
    assert_int_equal(statuses[0], UNTOLD);
}

static void a_thread_reads_where_the_kernel_refuses(void **)
{
    struct disk_reads reads;
    FILE *file = tmpfile();
    assert_int_equal(write(fileno(file), "bytes", 5), 5);
    disk_reads_init(&reads, eventfd(0, EFD_CLOEXEC));
    reads.is_refused = true;
    struct disk_job job = {.op = DISK_READ, .fd = fileno(file), .data = got, .size = 5};
    disk_reads_give(&reads, &job);
    disk_reads_begin(&reads);
    assert_int_equal(eventfd_read(reads.bell, &(eventfd_t){}), 0);
    assert_ptr_equal(disk_reads_take(&reads), &job);
    assert_memory_equal(got, "bytes", 5);
    assert_null(disk_reads_stop(&reads));
    assert_int_equal(close(reads.bell) | fclose(file), 0);
}

#define DISK_TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        DISK_TEST(a_file_may_be_closed_while_many_reads_are_under_way),
        DISK_TEST(a_file_without_direct_io_is_read_up_to_its_end),
        DISK_TEST(an_awaited_read_has_its_bytes_and_completes_later),
        DISK_TEST(both_sides_of_a_fork_can_go_on),
        DISK_TEST(stopping_ends_all_reads_untold),
        cmocka_unit_test(a_thread_reads_where_the_kernel_refuses),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
