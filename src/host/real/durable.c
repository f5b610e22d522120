/* Making names and files durable (durable.h). */
#define _GNU_SOURCE /* sync_file_range */
#include "host/real/durable.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "host/real/private.h"

enum { WRITE_BEHIND_STEP = 2 << 20 };

static bool copy_path(char out[PATH_MAX], const char *path, const char *ending)
{
    if (snprintf(out, PATH_MAX, "%s%s", path, ending) < PATH_MAX)
        return true;
    errno = ENAMETOOLONG;
    return false;
}

/* Returns `done`, and keeps the errno that goes with it. */
static bool close_after(int fd, bool done)
{
    int error = errno;
    close(fd);
    errno = error;
    return done;
}

/* ---- directories ---- */

bool durable_sync_directory(int directory)
{
    return fsync(directory) == 0 || errno == EINVAL || errno == ENOTSUP;
}

/* A process can sync only a directory that it may read. Any other one is left to the file system. */
static bool sync_directory_at(int base, const char *path)
{
    int directory = openat(base, path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return directory >= 0 ? close_after(directory, durable_sync_directory(directory)) : errno == EACCES;
}

bool durable_sync_name(const char *path)
{
    char copy[PATH_MAX];
    return copy_path(copy, path, "") && sync_directory_at(AT_FDCWD, dirname(copy));
}

bool durable_sync_parents(int directory)
{
    char path[PATH_MAX] = "..";
    struct stat below, above;
    if (fstat(directory, &below) != 0)
        return false;
    for (size_t size = strlen(path); size + sizeof "/.." <= sizeof path; size += strlen("/..")) {
        if (fstatat(directory, path, &above, 0) != 0)
            return errno == EACCES;
        if (above.st_dev != below.st_dev || above.st_ino == below.st_ino)
            break;
        if (!sync_directory_at(directory, path) && errno != EROFS)
            return false;
        below = above;
        memcpy(path + size, "/..", sizeof "/..");
    }
    return true;
}

static bool make_one(const char *path, mode_t mode)
{
    if (mkdir(path, mode) != 0)
        return errno == EEXIST;
    if (durable_sync_name(path))
        return true;
    int error = errno;
    (void)rmdir(path); /* so that the next attempt does not take it for a durable one */
    errno = error;
    return false;
}

bool durable_make_directory(const char *path, mode_t mode)
{
    char part[PATH_MAX];
    if (!copy_path(part, path, ""))
        return false;
    for (char *slash = strchr(part + strspn(part, "/"), '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        if (slash[strspn(slash, "/")] == '\0')
            break;
        *slash = '\0';
        if (!make_one(part, PRIVATE_FOLDER_MODE))
            return false;
        *slash = '/';
    }
    return make_one(path, mode);
}

/* ---- files ---- */

static bool write_all(int fd, struct span rest)
{
    while (rest.size > 0) {
        ssize_t written = write(fd, rest.data, rest.size);
        if (written < 0 && errno != EINTR)
            return false;
        span_take(&rest, written > 0 ? (size_t)written : 0);
    }
    return true;
}

/* Closes the file. Some file systems report a failed write only then. */
static bool fill(int fd, struct span bytes)
{
    bool done = write_all(fd, bytes) && fsync(fd) == 0;
    return done ? close(fd) == 0 : close_after(fd, false);
}

bool durable_replace(const char *path, struct span bytes, mode_t mode)
{
    char target[PATH_MAX], beside[PATH_MAX];
    if ((realpath(path, target) == NULL && !copy_path(target, path, "")) || !copy_path(beside, target, ".new"))
        return false;
    (void)unlink(beside); /* if one is left from a crash and stays, creating it fails */
    int fd = open(beside, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
    if (fd < 0)
        return false;
    if (fill(fd, bytes) && rename(beside, target) == 0)
        return durable_sync_name(target);
    int error = errno;
    (void)unlink(beside);
    errno = error;
    return false;
}

/* The system lacks sync_file_range, or does not allow it. Nothing is lost by that. */
static bool is_unsupported(int error)
{
    return error == ENOSYS || error == ENOTSUP || error == EINVAL || error == ESPIPE || error == EPERM;
}

bool durable_write_out(int fd, uint64_t offset, uint64_t size, unsigned flags)
{
    while (sync_file_range(fd, (off_t)offset, (off_t)size, flags) != 0)
        if (errno != EINTR)
            return is_unsupported(errno);
    return true;
}

/* It waits only for the previous step, so the disk writes this one while the caller produces the next. */
bool durable_write_behind(int fd, size_t written, size_t *cached)
{
    *cached += written;
    if (*cached < WRITE_BEHIND_STEP)
        return true;
    *cached = 0;
    return durable_write_out(fd, 0, 0, SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE);
}
