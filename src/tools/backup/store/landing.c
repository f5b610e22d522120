/* The temporary directory of a reader (landing.h). */
#define _GNU_SOURCE /* nftw */
#include "tools/backup/store/landing.h"

#include <errno.h>
#include <ftw.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tools/common/moving.h"

enum { DESCRIPTORS_MAX = 4 };

static int remove_entry(const char *path, const struct stat *status, int kind, struct FTW *place)
{
    (void)status, (void)kind, (void)place;
    (void)remove(path);
    return 0;
}

static _Noreturn void remove_when_closed(const char *path, const int ends[2])
{
    char byte;
    (void)setsid();
    signal(SIGTERM, SIG_IGN);
    close(ends[1]);
    while (read(ends[0], &byte, 1) < 0 && errno == EINTR)
        continue;
    (void)nftw(path, remove_entry, DESCRIPTORS_MAX, FTW_DEPTH | FTW_PHYS);
    _exit(EXIT_SUCCESS);
}

void landing_begin(struct landing *out)
{
    int ends[2];
    moving_spool_directory(out->path);
    if (pipe(ends) != 0 || (out->remover = fork()) < 0)
        moving_fail("cannot start a process: %s", strerror(errno));
    if (out->remover == 0)
        remove_when_closed(out->path, ends);
    close(ends[0]);
    out->hold = ends[1];
}

/* The byte ends the wait also if rclone has left a process behind, such as an agent for its password. */
void landing_end(struct landing *landing)
{
    if (write(landing->hold, "", 1) == 1)
        (void)waitpid(landing->remover, NULL, 0);
    close(landing->hold);
}

/* nftw passes no context. */
static struct {
    void (*visit)(void *context, const char *name, uint64_t size);
    void *context;
    size_t skipped;
} walk;

static int visit_entry(const char *path, const struct stat *status, int kind, struct FTW *place)
{
    if (kind == FTW_F && place->level == 2)
        walk.visit(walk.context, path + walk.skipped, (uint64_t)status->st_size);
    return 0;
}

void landing_each(const char *path, void (*visit)(void *context, const char *name, uint64_t size), void *context)
{
    walk.visit = visit;
    walk.context = context;
    walk.skipped = strlen(path) + 1;
    if (nftw(path, visit_entry, DESCRIPTORS_MAX, FTW_PHYS) != 0 && errno != ENOENT)
        moving_fail("cannot list the temporary directory %s: %s", path, strerror(errno));
}
