/* Preloaded into a node by watching_test.py: a slow disk and a wrong clock, as the file in WATCHING_FAULTS says. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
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

ssize_t pwrite(int fd, const void *data, size_t size, off_t offset)
{
    for (int waited_ms = 0; waited_ms < faults->write_ms; waited_ms += 10)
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
