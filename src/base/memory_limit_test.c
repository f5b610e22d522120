/* The limits of control groups, in trees laid out as the kernel shows them. */
#include "base/memory_limit.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

static char folder[] = "/tmp/lockstep-cgroups-XXXXXX";

static void put(const char *name, const char *text)
{
    FILE *file = fopen(name, "we");
    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
}

static uint64_t limit_with(const char *groups, const char *root, const char *type_and_options)
{
    char mounts[256];
    (void)snprintf(mounts, sizeof mounts, "20 1 0:5 / /proc rw - proc proc rw\n30 1 0:26 %s %s rw shared:4 - %s\n",
                   root, folder, type_and_options);
    put("groups", groups);
    put("mounts", mounts);
    return memory_limit_of_cgroups("groups", "mounts");
}

static void the_smallest_limit_of_all_ancestors_counts(void **state)
{
    (void)state;
    put("slice/unit/memory.max", "max\n");
    assert_int_equal(limit_with("0::/slice/unit\n", "/", "cgroup2 cgroup2 rw"), UINT64_MAX);
    put("slice/memory.max", "536870912\n");
    assert_int_equal(limit_with("0::/slice/unit\n", "/", "cgroup2 cgroup2 rw"), 536870912);
    put("slice/unit/memory.high", "400000000\n");
    assert_int_equal(limit_with("0::/slice/unit\n", "/", "cgroup2 cgroup2 rw"), 400000000);
}

static void a_container_of_version_1_has_its_own_group_mounted(void **state)
{
    (void)state;
    put("memory.limit_in_bytes", "268435456\n");
    const char *groups = "5:cpu:/docker/ab\n4:memory:/docker/ab\n";
    assert_int_equal(limit_with(groups, "/docker/ab", "cgroup cgroup rw,memory"), 268435456);
    assert_int_equal(limit_with(groups, "/docker/ab", "cgroup cgroup rw,cpu"), UINT64_MAX);
}

static void a_lack_of_descriptors_does_not_lift_the_limit(void **state)
{
    (void)state;
    struct rlimit usual;
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &usual), 0);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){0, usual.rlim_max}), 0);
    uint64_t limit = memory_limit();
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &usual), 0);
    assert_int_equal(limit, 0);
}

static int enter(void **state)
{
    (void)state;
    return mkdtemp(folder) == NULL || chdir(folder) != 0 || mkdir("slice", 0700) != 0 || mkdir("slice/unit", 0700) != 0;
}

static int leave(void **state)
{
    (void)state;
    const char *const names[] = {"slice/unit/memory.max", "slice/unit/memory.high", "slice/unit", "slice/memory.max",
                                 "slice", "memory.limit_in_bytes", "groups", "mounts", folder};
    int failures = 0;
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        failures += remove(names[i]) != 0;
    return failures;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_smallest_limit_of_all_ancestors_counts),
        cmocka_unit_test(a_container_of_version_1_has_its_own_group_mounted),
        cmocka_unit_test(a_lack_of_descriptors_does_not_lift_the_limit),
    };
    return cmocka_run_group_tests(tests, enter, leave);
}
