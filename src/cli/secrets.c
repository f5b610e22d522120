/* Core dumps without memory (secrets.h). Debuggers and profilers of the process's owner still work. */
#include "cli/secrets.h"

#include <stdio.h>
#include <sys/prctl.h>
#include <sys/resource.h>

void secrets_forbid_dumps(void)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_CORE, &limit) == 0) {
        limit.rlim_cur = 0;
        (void)setrlimit(RLIMIT_CORE, &limit);
    }
    /* That limit does not hold where dumps are piped to a program; see core(5). */
    FILE *filter = fopen("/proc/self/coredump_filter", "we");
    if (filter != NULL)
        fputs("0", filter);
    if (filter == NULL || fclose(filter) != 0)
        (void)prctl(PR_SET_DUMPABLE, 0);
}
