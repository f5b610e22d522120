/* What the processes of each check use together (grade.h).
 *
 * A limit on each process would miss a check with many, and one on address space would refuse Java, Go and Node.js. An
 * ordinary user may have no control group. So this reads /proc. No process can leave its tree, because the sandbox's
 * init adopts the orphans. */
#include <dirent.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/time.h"
#include "lab/cli/grade/grade.h"

struct process {
    pid_t pid, parent;
    uint64_t ticks, pages; /* the ticks include those of its dead children */
};

static bool read_process(const char *name, struct process *out)
{
    enum { PARENT = 4, TICKS_FIRST = 14, TICKS_LAST = 17, PAGES = 24 }; /* as proc_pid_stat(5) counts */
    char path[300], line[1024];
    snprintf(path, sizeof path, "/proc/%s/stat", name);
    FILE *in = name[0] >= '1' && name[0] <= '9' ? fopen(path, "re") : nullptr;
    if (in == nullptr)
        return false;
    line[fread(line, 1, sizeof line - 1, in)] = '\0';
    fclose(in);
    *out = (struct process){.pid = (pid_t)strtol(line, nullptr, 10)};
    const char *at = strrchr(line, ')'); /* the name before it may hold anything */
    for (int field = 3; at != nullptr && field <= PAGES && (at = strchr(at, ' ')) != nullptr; field++) {
        uint64_t number = strtoull(++at, nullptr, 10);
        out->parent = field == PARENT ? (pid_t)number : out->parent;
        out->ticks += field >= TICKS_FIRST && field <= TICKS_LAST ? number : 0;
        out->pages = number;
    }
    return at != nullptr;
}

static int by_pid(const void *a, const void *b)
{
    return ((const struct process *)a)->pid - ((const struct process *)b)->pid;
}

void grade_usage_measure(struct grade_usage *usages, uint32_t count)
{
    static GRADE_LIST(struct process) all;
    DIR *folder = opendir("/proc");
    if (folder == nullptr)
        return;
    all.count = 0;
    struct process process;
    for (struct dirent *entry; (entry = readdir(folder)) != nullptr;)
        if (read_process(entry->d_name, &process))
            *grade_push(&all) = process;
    closedir(folder);
    qsort(all.at, all.count, sizeof *all.at, by_pid);
    pid_t self = getpid();
    for (const struct process *one = all.at; one < all.at + all.count; one++) {
        const struct process *top = one;
        for (uint32_t steps = 0; top != nullptr && top->parent != self && steps < all.count; steps++)
            top = bsearch(&(struct process){.pid = top->parent}, all.at, all.count, sizeof *all.at, by_pid);
        for (struct grade_usage *usage = usages; top != nullptr && usage < usages + count; usage++) {
            if (usage->root != top->pid)
                continue;
            usage->processes++;
            usage->resident_bytes += one->pages * (uint64_t)sysconf(_SC_PAGESIZE);
            usage->processor_ns += (int64_t)one->ticks * (NS_PER_S / sysconf(_SC_CLK_TCK));
        }
    }
}
