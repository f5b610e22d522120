/* The file that holds the number of the process (pidfile.h). */
#include "tools/server/pidfile.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

bool pidfile_holds_other_data(const char *path)
{
    struct stat status;
    return stat(path, &status) == 0 && S_ISREG(status.st_mode) && status.st_size > (off_t)sizeof "2147483647\n";
}

void pidfile_write(const char *path, struct report *log)
{
    if (path == NULL)
        return;
    if (pidfile_holds_other_data(path)) {
        report(log, REPORT_WARNING,
               "cannot write the pidfile %s: it holds other data than a process id; the node goes on without it", path);
        return;
    }
    FILE *file = fopen(path, "we");
    if (file != NULL)
        fprintf(file, "%ld\n", (long)getpid());
    if (file == NULL || fclose(file) != 0)
        report(log, REPORT_WARNING, "cannot write the pidfile %s: %s; the node goes on without it", path,
               strerror(errno));
}

void pidfile_remove(const char *path)
{
    char text[32];
    FILE *file = path != NULL ? fopen(path, "re") : NULL;
    if (file == NULL)
        return;
    if (fgets(text, sizeof text, file) != NULL && strtol(text, NULL, 10) == getpid())
        (void)unlink(path);
    fclose(file);
}
