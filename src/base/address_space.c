/* How much address space to reserve (address_space.h). */
#include "base/address_space.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

enum { MIB = 1 << 20 };

#ifndef __wasm__ /* lab/browser/memory.c knows what is left there */
/* 0 when it is not known. */
static uint64_t mapped_bytes(void)
{
    char line[128] = "";
    FILE *file = fopen("/proc/self/statm", "re");
    if (file == NULL)
        return 0;
    uint64_t pages = fgets(line, sizeof line, file) != NULL ? strtoull(line, NULL, 10) : 0;
    fclose(file);
    return pages * (uint64_t)sysconf(_SC_PAGESIZE);
}

uint64_t address_space_left(void)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_AS, &limit) != 0 || limit.rlim_cur == RLIM_INFINITY)
        return UINT64_MAX;
    uint64_t mapped = mapped_bytes();
    return limit.rlim_cur > mapped ? limit.rlim_cur - mapped : 0;
}
#endif

size_t address_space_share(size_t wanted, unsigned percent)
{
    uint64_t share = address_space_left() / 100 * percent / MIB * MIB;
    return wanted < share ? wanted : (size_t)share;
}
