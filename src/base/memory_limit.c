/* The limits on a process's memory. The formats of the files are those of proc(5) and cgroups(7). */
#include "base/memory_limit.h"

#include "base/compare.h"

#include <errno.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

enum { LINE_SIZE = 4096 };

/* After a file could not be opened. A process that is out of descriptors has not lost its limit. */
static uint64_t limit_without_file(void)
{
    return errno == EMFILE || errno == ENFILE || errno == ENOMEM ? 0 : UINT64_MAX;
}

/* A file that is missing, or that says "max", sets no limit. */
static uint64_t limit_in_file(const char *folder, const char *name)
{
    char path[2 * LINE_SIZE + 32], text[32], *end;
    (void)snprintf(path, sizeof path, "%s/%s", folder, name);
    FILE *file = fopen(path, "re");
    if (file == NULL)
        return limit_without_file();
    bool read = fgets(text, sizeof text, file) != NULL;
    (void)fclose(file);
    uint64_t limit = read ? strtoull(text, &end, 10) : 0;
    return read && end != text ? limit : UINT64_MAX;
}

static bool lists_memory(const char *list)
{
    char padded[LINE_SIZE + 2];
    (void)snprintf(padded, sizeof padded, ",%s,", list);
    return strstr(padded, ",memory,") != NULL;
}

/* A mount shows the part of the hierarchy below `root`. In a container that is often the process's own group. */
static uint64_t limit_under_mount(const char *group, const char *root, const char *mount_point, bool unified)
{
    size_t root_size = strcmp(root, "/") == 0 ? 0 : strlen(root), top = strlen(mount_point);
    char folder[2 * LINE_SIZE];
    (void)snprintf(folder, sizeof folder, "%s%s", mount_point,
                   strncmp(group, root, root_size) == 0 ? group + root_size : "");
    uint64_t limit = UINT64_MAX;
    for (char *end = folder + strlen(folder); end != NULL && end >= folder + top; end = strrchr(folder, '/')) {
        *end = '\0';
        limit = smaller(limit, limit_in_file(folder, unified ? "memory.max" : "memory.limit_in_bytes"));
        if (unified) /* above this one the system slows the process almost to a stop */
            limit = smaller(limit, limit_in_file(folder, "memory.high"));
    }
    return limit;
}

static uint64_t limit_of_group(const char *mounts, const char *group, bool unified)
{
    FILE *file = fopen(mounts, "re");
    if (file == NULL)
        return limit_without_file();
    uint64_t limit = UINT64_MAX;
    char line[LINE_SIZE], root[LINE_SIZE], point[LINE_SIZE], type[LINE_SIZE], options[LINE_SIZE];
    while (fgets(line, sizeof line, file) != NULL) {
        const char *rest = strstr(line, " - cgroup");
        if (rest == NULL || sscanf(line, "%*s %*s %*s %4095s %4095s", root, point) != 2 ||
            sscanf(rest, " - %4095s %*s %4095s", type, options) != 2)
            continue;
        if (unified ? strcmp(type, "cgroup2") == 0 : strcmp(type, "cgroup") == 0 && lists_memory(options))
            limit = smaller(limit, limit_under_mount(group, root, point, unified));
    }
    (void)fclose(file);
    return limit;
}

uint64_t memory_limit_of_cgroups(const char *groups, const char *mounts)
{
    FILE *file = fopen(groups, "re");
    if (file == NULL)
        return limit_without_file();
    uint64_t limit = UINT64_MAX;
    char line[LINE_SIZE];
    while (fgets(line, sizeof line, file) != NULL) { /* number:controllers:path */
        line[strcspn(line, "\n")] = '\0';
        char *controllers = strchr(line, ':'), *path = controllers != NULL ? strchr(++controllers, ':') : NULL;
        if (path == NULL)
            continue;
        *path++ = '\0';
        if (controllers[0] == '\0' || lists_memory(controllers))
            limit = smaller(limit, limit_of_group(mounts, path, controllers[0] == '\0'));
    }
    (void)fclose(file);
    return limit;
}

uint64_t memory_limit_of_own_cgroups(void)
{
    return memory_limit_of_cgroups("/proc/self/cgroup", "/proc/self/mountinfo");
}

uint64_t memory_limit(void)
{
    uint64_t limit = memory_limit_of_own_cgroups();
    long pages = sysconf(_SC_PHYS_PAGES);
    if (pages > 0)
        limit = smaller(limit, (uint64_t)pages * (uint64_t)sysconf(_SC_PAGESIZE));
    struct rlimit own;
    if (getrlimit(RLIMIT_AS, &own) == 0 && own.rlim_cur != RLIM_INFINITY)
        limit = smaller(limit, own.rlim_cur);
    if (getrlimit(RLIMIT_DATA, &own) == 0 && own.rlim_cur != RLIM_INFINITY)
        limit = smaller(limit, own.rlim_cur);
    return limit;
}
