/* The public interface for a process alone, on real files. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <dirent.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lockstep_checkpoint.h"

enum { BLOCK = LOCKSTEP_CHECKPOINT_BLOCK_BYTES };

static char folder[64], why[LOCKSTEP_WHY_SIZE];
static struct lockstep_checkpoints_options options;
static struct lockstep_checkpoints *checkpoints;
static unsigned char cells[10 * BLOCK];

static int make_folder(void **state)
{
    (void)state;
    snprintf(folder, sizeof folder, "/tmp/lockstep-checkpoints-XXXXXX");
    options = (struct lockstep_checkpoints_options){sizeof options, .directory = mkdtemp(folder)};
    return options.directory == NULL;
}

static void remove_files(void)
{
    DIR *listing = opendir(folder);
    for (struct dirent *entry; listing != NULL && (entry = readdir(listing)) != NULL;)
        (void)unlinkat(dirfd(listing), entry->d_name, 0);
    if (listing != NULL)
        closedir(listing);
}

static int remove_folder(void **state)
{
    (void)state;
    lockstep_checkpoints_close(checkpoints);
    checkpoints = NULL;
    remove_files();
    return rmdir(folder);
}

static void assert_fails(int result, int error, const char *text)
{
    assert_int_equal(result, error);
    if (strstr(why, text) == NULL)
        fail_msg("\"%s\" is not in \"%s\"", text, why);
}

static int start(const char *name)
{
    lockstep_checkpoints_close(checkpoints);
    return lockstep_checkpoints_open(name, &options, &checkpoints, why, sizeof why);
}

static int start_and_restore(const char *name)
{
    assert_int_equal(start(name), LOCKSTEP_OK);
    assert_int_equal(lockstep_checkpoints_protect(checkpoints, 1, cells, sizeof cells), LOCKSTEP_OK);
    return lockstep_checkpoints_restore(checkpoints, why, sizeof why);
}

static struct lockstep_checkpoints_figures figures(void)
{
    struct lockstep_checkpoints_figures all = {.size = sizeof all};
    lockstep_checkpoints_figures(checkpoints, &all);
    return all;
}

static void take(void)
{
    assert_int_equal(lockstep_checkpoints_take(checkpoints, why, sizeof why), LOCKSTEP_OK);
    assert_int_equal(lockstep_checkpoints_wait(checkpoints, why, sizeof why), LOCKSTEP_OK);
}

static void the_next_start_gets_the_bytes_of_the_moment_of_taking(void **state)
{
    (void)state;
    assert_int_equal(start_and_restore("sum"), 0);
    memset(cells, 1, sizeof cells);
    take();
    assert_int_equal(figures().written_bytes, 11 * BLOCK);
    cells[5 * BLOCK] = 2;
    assert_int_equal(lockstep_checkpoints_take(checkpoints, why, sizeof why), LOCKSTEP_OK);
    memset(cells, 3, sizeof cells);
    assert_int_equal(lockstep_checkpoints_wait(checkpoints, why, sizeof why), LOCKSTEP_OK);
    assert_int_equal(figures().written_bytes, BLOCK);
    assert_int_equal(start_and_restore("su"), 0);
    assert_int_equal(start_and_restore("sum"), 1);
    for (size_t i = 0; i < sizeof cells; i++)
        assert_int_equal(cells[i], i == 5 * BLOCK ? 2 : 1);
    take();
    assert_int_equal(figures().number, 3);
    assert_int_equal(figures().written_bytes, 0);
}

static void checkpoints_are_due_by_youngs_rule(void **state)
{
    (void)state;
    options.mtbf_s = 1e15;
    start_and_restore("sum");
    assert_int_equal(lockstep_checkpoints_due(checkpoints), 1);
    take();
    assert_int_equal(lockstep_checkpoints_due(checkpoints), 0);
    assert_true(figures().cost_s > figures().blocked_s && figures().blocked_s > 0);
    assert_true(fabs(figures().interval_s / sqrt(2 * figures().cost_s * 1e15) - 1) < 1e-3);
    options.mtbf_s = 1e-15;
    start_and_restore("sum");
    take();
    assert_int_equal(lockstep_checkpoints_due(checkpoints), 1);
}

static void other_regions_than_the_stored_ones_are_refused(void **state)
{
    (void)state;
    size_t size;
    start_and_restore("sum");
    take();
    start("sum");
    assert_fails(lockstep_checkpoints_take(checkpoints, why, sizeof why), LOCKSTEP_ERROR_INVALID, "_restore before");
    assert_fails(lockstep_checkpoints_restore(checkpoints, why, sizeof why), LOCKSTEP_ERROR_INVALID,
                 "a region 1, which");
    lockstep_checkpoints_protect(checkpoints, 1, cells, 5);
    assert_fails(lockstep_checkpoints_restore(checkpoints, why, sizeof why), LOCKSTEP_ERROR_INVALID, "but 5 are");
    assert_int_equal(lockstep_checkpoints_region_size(checkpoints, 2, &size), LOCKSTEP_ERROR_NOT_FOUND);
    assert_int_equal(lockstep_checkpoints_region_size(checkpoints, 1, &size), LOCKSTEP_OK);
    lockstep_checkpoints_protect(checkpoints, 1, cells, size);
    lockstep_checkpoints_protect(checkpoints, 0, NULL, 0);
    assert_fails(lockstep_checkpoints_restore(checkpoints, why, sizeof why), LOCKSTEP_ERROR_INVALID, "no region 0");
    assert_int_equal(lockstep_checkpoints_unprotect(checkpoints, 0), LOCKSTEP_OK);
    assert_int_equal(lockstep_checkpoints_unprotect(checkpoints, 0), LOCKSTEP_ERROR_NOT_FOUND);
    assert_int_equal(lockstep_checkpoints_restore(checkpoints, NULL, 0), 1);
    assert_fails(lockstep_checkpoints_restore(checkpoints, why, sizeof why), LOCKSTEP_ERROR_INVALID, "called before");
    for (uint32_t id = 2; id <= LOCKSTEP_CHECKPOINT_REGIONS_MAX; id++)
        assert_int_equal(lockstep_checkpoints_protect(checkpoints, id, cells, id % 2), LOCKSTEP_OK);
    assert_int_equal(lockstep_checkpoints_protect(checkpoints, 0, cells, 1), LOCKSTEP_ERROR_TOO_LARGE);
    assert_int_equal(lockstep_checkpoints_protect(checkpoints, 1, NULL, 1), LOCKSTEP_ERROR_INVALID);
    take();
}

static void files_that_are_removed_under_the_program_fail_its_checkpoint(void **state)
{
    (void)state;
    start_and_restore("sum");
    take();
    remove_files();
    assert_int_equal(lockstep_checkpoints_take(checkpoints, why, sizeof why), LOCKSTEP_OK);
    assert_fails(lockstep_checkpoints_take(checkpoints, why, sizeof why), LOCKSTEP_ERROR_IO, "/sum.0.blocks: No such");
    assert_non_null(strstr(why, "checkpoint 2 has failed: "));
    assert_int_equal(figures().number, 1);
}

static void wrong_options_and_a_second_process_are_refused(void **state)
{
    (void)state;
    struct lockstep_checkpoints *second;
    char file[128];
    start("sum");
    assert_fails(lockstep_checkpoints_open("sum", &options, &second, why, sizeof why), LOCKSTEP_ERROR_BUSY,
                 "sum.0.blocks is in use");
    assert_non_null(strstr(why, "set options.ranks"));
    assert_fails(start("a.b"), LOCKSTEP_ERROR_INVALID, "1 to 64 letters");
    options.parity = 1;
    assert_fails(start("sum"), LOCKSTEP_ERROR_INVALID, "at least 2 directories");
    options.parity = 9;
    assert_fails(start("sum"), LOCKSTEP_ERROR_INVALID, "at most 8");
    options = (struct lockstep_checkpoints_options){sizeof options, folder, .mtbf_s = NAN};
    assert_fails(start("sum"), LOCKSTEP_ERROR_INVALID, "mtbf_s");
    options = (struct lockstep_checkpoints_options){sizeof options, folder,
                                                    .ranks = &(struct lockstep_ranks){.count = 2}};
    assert_fails(start("sum"), LOCKSTEP_ERROR_INVALID, "options.ranks");
    snprintf(file, sizeof file, "%s/sum.0.blocks", folder);
    options = (struct lockstep_checkpoints_options){sizeof options, .directory = file};
    assert_fails(start("sum"), LOCKSTEP_ERROR_IO, file);
    options.directory = NULL;
    assert_fails(start("sum"), LOCKSTEP_ERROR_INVALID, "options.directory");
    options.size = 0;
    assert_fails(start("sum"), LOCKSTEP_ERROR_INVALID, "options.size");
}

#define IN_FOLDER(test) cmocka_unit_test_setup_teardown(test, make_folder, remove_folder)

int main(void)
{
    const struct CMUnitTest tests[] = {
        IN_FOLDER(the_next_start_gets_the_bytes_of_the_moment_of_taking),
        IN_FOLDER(checkpoints_are_due_by_youngs_rule),
        IN_FOLDER(other_regions_than_the_stored_ones_are_refused),
        IN_FOLDER(files_that_are_removed_under_the_program_fail_its_checkpoint),
        IN_FOLDER(wrong_options_and_a_second_process_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
