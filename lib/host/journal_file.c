/* A journal on a real disk (journal_file.h). */
#include "lib/host/journal_file.h"

#include <errno.h>
#include <fcntl.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/error.h"
#include "host/real/disk_file.h"
#include "host/real/durable.h"
#include "host/real/private.h"
#include "lib/host/station_host_internal.h"
#include "host/real/thread.h"

struct journal_file {
    int directory, file;
    struct station_host *host;
    LIST_ENTRY(journal_file) of_host;
    char name[16], next_name[20];

    /* Writes in the background. The thread exists from the first one on. */
    pthread_t thread;
    bool threaded;
    sem_t begun;
    struct span bytes;
    bool anew;
    int error;
    atomic_bool ended, closing;
};

static void release(struct journal_file *self)
{
    LIST_REMOVE(self, of_host);
    if (self->file >= 0)
        close(self->file);
    if (self->directory >= 0)
        close(self->directory);
    free(self);
}

void journal_files_abandon(struct station_host *host)
{
    for (struct journal_file *self = LIST_FIRST(&host->journals), *next; self != NULL; self = next) {
        next = LIST_NEXT(self, of_host);
        release(self);
    }
}

static void close_file(void *handle)
{
    struct journal_file *self = handle;
    if (self->threaded) {
        atomic_store(&self->closing, true);
        sem_post(&self->begun);
        pthread_join(self->thread, NULL);
    }
    sem_destroy(&self->begun);
    release(self);
}

/* This and the next two return false with errno. */
static bool take_directory(struct journal_file *self, const char *path)
{
    if ((mkdir(path, 0700) != 0 && errno != EEXIST) ||
        (self->directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)) < 0 ||
        flock(self->directory, LOCK_EX | LOCK_NB) != 0)
        return false;
    return faccessat(self->directory, self->name, F_OK, 0) == 0 || durable_sync_parents(self->directory);
}

/* No file was ever empty, since it gets its name with its checkpoint. */
static bool read_all(struct journal_file *self, struct buffer *bytes)
{
    struct stat status;
    if ((self->file = openat(self->directory, self->name, O_RDONLY | O_CLOEXEC)) < 0)
        return errno == ENOENT;
    if (fstat(self->file, &status) != 0)
        return false;
    uint8_t *out = buffer_grow(bytes, (size_t)status.st_size);
    errno = out == NULL ? ENOMEM : ENODATA;
    return out != NULL && status.st_size > 0 && disk_file_read(self->file, 0, out, (size_t)status.st_size) == OK;
}

static bool write_all(int file, struct span rest)
{
    while (rest.size > 0) {
        ssize_t written = write(file, rest.data, rest.size);
        if (written < 0 && errno != EINTR)
            return false;
        span_take(&rest, written > 0 ? (size_t)written : 0);
    }
    return fdatasync(file) == 0;
}

static int open_file(void *context, const char *directory, const char *name, struct buffer *bytes, void **out,
                     char *why, size_t why_size)
{
    struct journal_file *self = malloc(sizeof *self);
    if (self != NULL) {
        *self = (struct journal_file){-1, -1, .host = context};
        snprintf(self->name, sizeof self->name, "%s", name);
        snprintf(self->next_name, sizeof self->next_name, "%s.tmp", name);
        sem_init(&self->begun, 0, 0);
        LIST_INSERT_HEAD(&self->host->journals, self, of_host);
    }
    if (self != NULL && take_directory(self, directory) && read_all(self, bytes)) {
        *out = self;
        return OK;
    }
    int error = errno;
    if (self != NULL)
        close_file(self);
    if (error == EWOULDBLOCK) {
        snprintf(why, why_size, "options.data '%s' is in use; give each process and group its own", directory);
        return ERROR_BUSY;
    }
    snprintf(
        why, why_size,
        "options.data '%s' or its file '%s' cannot be read: %s; give a directory that this process may use or make",
        directory, name, strerror(error));
    return disk_error_from_errno(error);
}

static int write_file(void *handle, struct span bytes, bool anew)
{
    struct journal_file *self = handle;
    if (anew) {
        int old = self->file;
        self->file = -1; /* first, or the child of a fork could close a number that has another use by then */
        if (old >= 0)
            close(old);
        self->file = private_open(self->directory, self->next_name, O_WRONLY | O_CREAT | O_TRUNC);
    }
    bool done = self->file >= 0 && write_all(self->file, bytes) &&
                (!anew || (renameat(self->directory, self->next_name, self->directory, self->name) == 0 &&
                           durable_sync_directory(self->directory)));
    return done ? OK : disk_error_from_errno(errno);
}

static void write_and_tell(struct journal_file *self)
{
    self->error = write_file(self, self->bytes, self->anew);
    atomic_store(&self->ended, true);
    station_host_rouse(self->host);
}

static void *keep_writing(void *handle)
{
    struct journal_file *self = handle;
    for (;;) {
        if (sem_wait(&self->begun) != 0)
            continue;
        if (atomic_load(&self->closing))
            return NULL;
        write_and_tell(self);
    }
}

/* If the system has no thread to give, the station waits for the write. */
static void begin_write(void *handle, struct span bytes, bool anew)
{
    struct journal_file *self = handle;
    self->bytes = bytes;
    self->anew = anew;
    self->threaded = self->threaded || thread_start_deaf(&self->thread, keep_writing, self);
    if (self->threaded)
        sem_post(&self->begun);
    else
        write_and_tell(self);
}

static bool has_ended(void *handle, int *error)
{
    struct journal_file *self = handle;
    if (!atomic_exchange(&self->ended, false))
        return false;
    *error = self->error;
    return true;
}

const struct journal_door journal_files = {open_file, write_file, close_file, begin_write, has_ended};
