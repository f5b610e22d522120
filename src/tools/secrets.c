/* Secrets (secrets.h). Debuggers and profilers of the process's owner still work. */
#include "tools/secrets.h"

#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>

void secrets_hide_login(const char *url)
{
    const char *scheme_end = strstr(url, "://"), *end = strrchr(url, '@');
    const char *begin = scheme_end != NULL ? scheme_end + 3 : url;
    if (end != NULL && end > begin)
        memset((char *)(uintptr_t)begin, '*', (size_t)(end - begin));
}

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
