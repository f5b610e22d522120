/* Preloaded into a node by several tests: a slow disk and a wrong clock, as the file in
 * WATCHING_FAULTS says. With WATCHING_DISK only the files below that path are slow. With WATCHING_NO_TMPFS, tmpfs
 * passes for a disk. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/statfs.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static const volatile struct {
    int write_ms, clock_s;
} * faults;

__attribute__((constructor)) static void find_faults(void)
{
    faults = mmap(NULL, sizeof *faults, PROT_READ, MAP_SHARED, open(getenv("WATCHING_FAULTS"), O_RDONLY), 0);
}

static int is_on_slow_disk(int fd)
{
    const char *disk = getenv("WATCHING_DISK");
    char link[32], path[PATH_MAX] = "";
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    return disk == NULL || (readlink(link, path, sizeof path - 1) > 0 && strncmp(path, disk, strlen(disk)) == 0);
}

int fstatfs(int fd, struct statfs *out)
{
    int result = (int)syscall(SYS_fstatfs, fd, out);
    if (result == 0 && out->f_type == TMPFS_MAGIC && getenv("WATCHING_NO_TMPFS") != NULL)
        out->f_type = EXT4_SUPER_MAGIC;
    return result;
}

int statfs(const char *path, struct statfs *out)
{
    int result = (int)syscall(SYS_statfs, path, out);
    if (result == 0 && out->f_type == TMPFS_MAGIC && getenv("WATCHING_NO_TMPFS") != NULL)
        out->f_type = EXT4_SUPER_MAGIC;
    return result;
}

ssize_t pwrite(int fd, const void *data, size_t size, off_t offset)
{
    for (int waited_ms = 0; waited_ms < faults->write_ms && is_on_slow_disk(fd); waited_ms += 10)
        usleep(10000);
    return syscall(SYS_pwrite64, fd, data, size, offset);
}

int clock_gettime(clockid_t clock, struct timespec *out)
{
    int result = (int)syscall(SYS_clock_gettime, clock, out);
    if (clock == CLOCK_REALTIME && faults != NULL)
        out->tv_sec += faults->clock_s;
    return result;
}
