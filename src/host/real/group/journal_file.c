/* A journal on a real disk (journal_file.h). */
#include "host/real/group/journal_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/error.h"
#include "host/real/disk_file.h"
#include "host/real/durable.h"

static const char NAME[] = "calls", NEXT_NAME[] = "calls.tmp";

struct journal_file {
    int directory, file;
};

static void close_file(void *handle)
{
    struct journal_file *self = handle;
    if (self->file >= 0)
        close(self->file);
    if (self->directory >= 0)
        close(self->directory);
    free(self);
}

/* This and the next two return false with errno. */
static bool take_directory(struct journal_file *self, const char *path)
{
    if ((mkdir(path, 0700) != 0 && errno != EEXIST) ||
        (self->directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)) < 0 ||
        flock(self->directory, LOCK_EX | LOCK_NB) != 0)
        return false;
    return faccessat(self->directory, NAME, F_OK, 0) == 0 || durable_sync_parents(self->directory);
}

/* No file was ever empty, since it gets its name with its checkpoint. */
static bool read_all(struct journal_file *self, struct buffer *bytes)
{
    struct stat status;
    if ((self->file = openat(self->directory, NAME, O_RDONLY | O_CLOEXEC)) < 0)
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

static int open_file(void *context, const char *directory, struct buffer *bytes, void **out, char *why, size_t why_size)
{
    (void)context;
    struct journal_file *self = malloc(sizeof *self);
    if (self != NULL)
        *self = (struct journal_file){-1, -1};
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
        directory, NAME, strerror(error));
    return disk_error_from_errno(error);
}

static int write_file(void *handle, struct span bytes, bool anew)
{
    struct journal_file *self = handle;
    if (anew) {
        if (self->file >= 0)
            close(self->file);
        self->file = openat(self->directory, NEXT_NAME, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    }
    bool done = self->file >= 0 && write_all(self->file, bytes) &&
                (!anew || (renameat(self->directory, NEXT_NAME, self->directory, NAME) == 0 &&
                           durable_sync_directory(self->directory)));
    return done ? OK : disk_error_from_errno(errno);
}

const struct journal_door journal_files = {open_file, write_file, close_file};
