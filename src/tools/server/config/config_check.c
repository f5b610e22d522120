/* --check-config (config_check.h). The lines themselves have been checked by config_read. */
#include "tools/server/config/config_check.h"

#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/error.h"
#include "tools/cli.h"
#include "tools/server/pidfile.h"
#include "tools/server/http/watch.h"

/* Could this process write the file or directory, or create it? A node creates the parents of a directory too. */
static bool can_write(const char *path, bool directory)
{
    struct stat status;
    if (stat(path, &status) == 0) {
        errno = directory ? ENOTDIR : EISDIR;
        return S_ISDIR(status.st_mode) == directory && access(path, W_OK) == 0;
    }
    char copy[PATH_MAX];
    snprintf(copy, sizeof copy, "%s", path);
    const char *parent = dirname(copy);
    if (errno != ENOENT || strcmp(parent, path) == 0)
        return false;
    return directory ? can_write(parent, true) : access(parent, W_OK) == 0;
}

static bool check_writable(const char *command, const char *what, const char *path, bool directory)
{
    if (path == NULL || path[0] == '\0' || can_write(path, directory))
        return true;
    fprintf(stderr, "lockstep %s: the %s %s cannot be written: %s\n", command, what, path, strerror(errno));
    return false;
}

/* A node goes on without its pidfile. It writes that after it has created its data directory, where the file may be. */
static void check_pidfile(const char *path, const char *data, struct report *notes)
{
    if (path == NULL)
        return;
    size_t size = data != NULL ? strlen(data) : 0;
    bool in_data = size > 0 && strncmp(path, data, size) == 0 && strrchr(path, '/') == path + size;
    if (pidfile_holds_other_data(path))
        report(notes, REPORT_WARNING, "cannot write the pidfile %s: it holds other data than a process id", path);
    else if (!can_write(path, false) && !(in_data && errno == ENOENT))
        report(notes, REPORT_WARNING, "cannot write the pidfile %s: %s; the node would go on without it", path,
               strerror(errno));
}

static void print_note(void *context, enum report_level level, const char *sentence)
{
    (void)context;
    printf("%s: %s\n", report_level_name(level), sentence);
}

int config_check(const char *command, const struct config *config)
{
    struct host_options options = *config_host_options(config);
    struct report notes = {.write = print_note};
    options.log = print_note;
    config_report_notes(config, &notes);
    bool good = check_writable(command, "data directory", options.data, true);
    good = check_writable(command, "mirror", options.mirror, true) && good;
    good = check_writable(command, "logfile", options.log_file, false) && good;
    check_pidfile(config_pidfile(config), options.data, &notes);
    if (options.data == NULL) {
        report(&notes, REPORT_WARNING, "no data directory is named, so the node needs --data when it starts");
        options.data = "DATA";
    }
    char why[1024];
    if (real_host_check(&options, why, sizeof why) != OK || watch_check(&options, why, sizeof why) != OK) {
        fprintf(stderr, "lockstep %s: %s\n", command, why);
        good = false;
    }
    if (good)
        printf("%s: the configuration is valid\n",
               options.config_file != NULL ? options.config_file : "flags and variables");
    return good ? CLI_OK : CLI_USAGE;
}
