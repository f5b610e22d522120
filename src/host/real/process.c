/* Looked up anew at each call: INFO is rare, and nothing else asks (process.h). */
#include "host/real/process.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/resource.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "base/hash.h"

static int64_t us_of(struct timeval time)
{
    return (int64_t)time.tv_sec * 1000000 + time.tv_usec;
}

/* 0 when it is not known. */
static uint64_t resident_bytes(void)
{
    unsigned long long pages = 0;
    FILE *file = fopen("/proc/self/statm", "r");
    if (file == NULL)
        return 0;
    if (fscanf(file, "%*s %llu", &pages) != 1)
        pages = 0;
    fclose(file);
    return pages * (uint64_t)sysconf(_SC_PAGESIZE);
}

void process_look(struct front_process *out)
{
    static char system[256], executable[PATH_MAX];
    *out = (struct front_process){.user_us = -1, .resident_bytes = resident_bytes()};
    struct rusage own, children;
    if (getrusage(RUSAGE_SELF, &own) == 0 && getrusage(RUSAGE_CHILDREN, &children) == 0) {
        out->user_us = us_of(own.ru_utime);
        out->system_us = us_of(own.ru_stime);
        out->children_user_us = us_of(children.ru_utime);
        out->children_system_us = us_of(children.ru_stime);
    }
    long pages = sysconf(_SC_PHYS_PAGES);
    if (pages > 0)
        out->machine_bytes = (uint64_t)pages * (uint64_t)sysconf(_SC_PAGESIZE);
    struct utsname names;
    if (uname(&names) == 0) {
        snprintf(system, sizeof system, "%s %s %s", names.sysname, names.release, names.machine);
        out->system = system;
    }
    ssize_t size = readlink("/proc/self/exe", executable, sizeof executable - 1);
    if (size > 0) {
        executable[size] = '\0';
        out->executable = executable;
    }
}

/* These descriptors are for the log (disk_table.h), for checkpoints, and for peers, which at times have two connections
 * each. Where little is allowed, half is kept, and never less than a node alone needs. */
enum { DESCRIPTORS_OWN_MIN = 96, DESCRIPTORS_OWN_MAX = 256 };

static uint32_t descriptors_kept;

void process_keep_descriptors(uint32_t count)
{
    descriptors_kept = count;
}

uint32_t process_clients_max(uint32_t wanted, uint64_t *limit)
{
    struct rlimit files;
    *limit = getrlimit(RLIMIT_NOFILE, &files) == 0 ? files.rlim_cur : UINT64_MAX;
    uint64_t half = *limit / 2;
    uint64_t own = half < DESCRIPTORS_OWN_MIN   ? DESCRIPTORS_OWN_MIN
                   : half < DESCRIPTORS_OWN_MAX ? half
                                                : DESCRIPTORS_OWN_MAX;
    own += descriptors_kept;
    uint64_t left = *limit > own ? *limit - own : 1;
    return wanted < left ? wanted : (uint32_t)left;
}

bool process_lacks_descriptors(uint32_t count)
{
    int fd = open("/", O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return errno == EMFILE || errno == ENFILE;
    bool lacks = count > 1 && process_lacks_descriptors(count - 1);
    close(fd);
    return lacks;
}

uint64_t process_boot_of_machine(void)
{
    static const uint64_t key[2] = {UINT64_C(0x626f6f742d696421), UINT64_C(0x6f665f6d61636869)};
    char text[64];
    int file = open("/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC);
    ssize_t size = file < 0 ? -1 : read(file, text, sizeof text);
    if (file >= 0)
        close(file);
    return size > 0 ? hash_keyed(key, text, (size_t)size) : 0;
}
