/* Files of a data directory (disk_file.h).
 *
 * Measured on a virtio disk: overwriting blocks of an O_DIRECT|O_DSYNC file makes 4 KiB durable in 102 µs, while a file
 * that grows, or whose blocks were merely reserved, takes 181 to 188 µs. So log files are written with zeros from end
 * to end before they are used for small writes. */
#define _GNU_SOURCE /* O_DIRECT, sync_file_range */
#include "host/real/disk_file.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <unistd.h>

#include "base/error.h"
#include "host/real/clock.h"
#include "host/real/durable.h"
#include "host/real/private.h"

enum {
    WRITE_BEHIND_SIZE = 32 * 1024,
    FETCHED_SIZE = 64 * 1024, /* one read of a fetch */
    FREED_SIZE = 1 << 20,     /* of a removed file at a time */
    ZEROS_SIZE = 256 * 1024,  /* one write of an allocation: large enough to be fast, small enough to let others in */
};

int disk_error_from_errno(int error)
{
    switch (error) {
    case ENOSPC:
    case EDQUOT:
    case EFBIG:
        return ERROR_NO_SPACE;
    case ENOENT:
        return ERROR_NOT_FOUND;
    case EEXIST:
        return ERROR_EXISTS;
    case EACCES:
    case EPERM:
    case EROFS:
        return ERROR_PERMISSION;
    case EINVAL:
        return ERROR_INVALID;
    case ENOMEM:
        return ERROR_NO_MEMORY;
    default:
        return ERROR_IO;
    }
}

bool disk_name_is_valid(const char *name)
{
    size_t size = strnlen(name, DISK_NAME_SIZE_MAX);
    return size > 0 && size < DISK_NAME_SIZE_MAX && name[0] != '.' && strchr(name, '/') == NULL;
}

bool disk_name_is_temporary(const char *name)
{
    size_t length = strlen(name);
    return length > 4 && strcmp(name + length - 4, ".tmp") == 0;
}

bool disk_name_is_values(const char *name)
{
    return strncmp(name, "values-", strlen("values-")) == 0;
}

bool disk_name_is_log(const char *name)
{
    return strncmp(name, "log-", 4) == 0;
}

/* Opens without the page cache where that can be. */
static int open_direct(int directory, const char *name, int flags)
{
    int fd = private_open(directory, name, flags | O_DIRECT);
    if (fd < 0 && (errno == EINVAL || errno == ENOTSUP))
        fd = private_open(directory, name, flags);
    return fd;
}

/* Some file systems take O_DIRECT when a file is opened, and refuse the first read or write. True: it is off now. */
static bool direct_ended(int fd)
{
    int flags = fcntl(fd, F_GETFL);
    return flags >= 0 && (flags & O_DIRECT) != 0 && fcntl(fd, F_SETFL, flags & ~O_DIRECT) == 0;
}

/* False: the file system has no O_DIRECT, or it was on already. */
static bool direct_begun(int fd)
{
    int flags = fcntl(fd, F_GETFL);
    return flags >= 0 && (flags & O_DIRECT) == 0 && fcntl(fd, F_SETFL, flags | O_DIRECT) == 0;
}

static int open_error(void)
{
    return errno == EMFILE || errno == ENFILE ? ERROR_BUSY : disk_error_from_errno(errno);
}

static int sync_directory(int directory)
{
    return durable_sync_directory(directory) ? OK : disk_error_from_errno(errno);
}

/* When the disk fails to write a page, Linux keeps the page in its cache and treats it as clean. Only after this do
 * reads show what the disk really has. Pages that still wait to be written are not affected. */
static int drop_cache(int fd)
{
    int error = posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
    return error == 0 || error == ENOSYS || error == EINVAL ? OK : disk_error_from_errno(error);
}

int disk_file_open(int directory, const char *name, bool create, bool *synced)
{
    int flags = O_RDWR | O_CLOEXEC | (create ? O_CREAT : 0);
    *synced = disk_name_is_log(name);
    int fd = *synced || disk_name_is_values(name) ? open_direct(directory, name, flags | (*synced ? O_DSYNC : 0))
                                                  : private_open(directory, name, flags);
    if (fd < 0)
        return open_error();
    /* The door promises that a created file's name is durable when open returns; a temporary one is renamed later. */
    int status = create && !disk_name_is_temporary(name) ? sync_directory(directory) : OK;
    /* Without O_DIRECT, the cache may still show a write of the log that failed and ended the previous process. */
    if (status == OK && *synced)
        status = drop_cache(fd);
    if (status == OK)
        return fd;
    close(fd);
    return status;
}

int disk_file_read(int fd, uint64_t offset, void *data, size_t size)
{
    size_t done = 0;
    while (done < size) {
        ssize_t count = pread(fd, (char *)data + done, size - done, (off_t)(offset + done));
        if (count < 0 && (errno == EINTR || (errno == EINVAL && direct_ended(fd))))
            continue;
        if (count < 0)
            return disk_error_from_errno(errno);
        if (count == 0)
            return ERROR_INVALID;
        done += (size_t)count;
    }
    return OK;
}

static int write_all(int fd, const void *data, size_t size, uint64_t offset)
{
    size_t done = 0;
    while (done < size) {
        ssize_t count = pwrite(fd, (const char *)data + done, size - done, (off_t)(offset + done));
        if (count < 0 && (errno == EINTR || (errno == EINVAL && direct_ended(fd))))
            continue;
        if (count < 0)
            return disk_error_from_errno(errno);
        done += (size_t)count;
    }
    return OK;
}

static int sync_file(int fd)
{
    return fdatasync(fd) == 0 ? OK : disk_error_from_errno(errno);
}

/* Sets the blocks aside, in one extent if that can be. ERROR_INVALID: the file system does not know how. */
static int reserve(int fd, uint64_t size)
{
    while (fallocate(fd, 0, 0, (off_t)size) != 0)
        if (errno != EINTR)
            return errno == EIO || disk_error_from_errno(errno) == ERROR_NO_SPACE ? disk_error_from_errno(errno)
                                                                                  : ERROR_INVALID;
    return OK;
}

/* Writing zeros until there is no more room would take it from everybody for a while. */
static bool has_room(int fd, uint64_t size)
{
    struct statfs status;
    return fstatfs(fd, &status) != 0 || status.f_blocks == 0 || size / (uint64_t)status.f_bsize <= status.f_bavail;
}

/* The file is empty: later it cannot be changed. */
static void write_in_place(int fd)
{
    struct statfs status;
    int flags;
    if (fstatfs(fd, &status) != 0 || status.f_type != BTRFS_SUPER_MAGIC || ioctl(fd, FS_IOC_GETFLAGS, &flags) != 0)
        return;
    flags |= FS_NOCOW_FL;
    (void)ioctl(fd, FS_IOC_SETFLAGS, &flags); /* without it a full disk is waited for, as any that is slow */
}

/* Leaves nothing behind after a failure. */
static int allocate_end(struct disk_job *job, int status)
{
    job->remains = false;
    if (status == OK && fsync(job->remains_fd) != 0)
        status = disk_error_from_errno(errno);
    if (close(job->remains_fd) != 0 && status == OK)
        status = disk_error_from_errno(errno);
    if (status == OK)
        return sync_directory(job->directory);
    (void)unlinkat(job->directory, job->name, 0);
    return status;
}

/* Creates the file with its blocks set aside. They remain to be written if that was asked, or is the only way. */
static int allocate_begin(struct disk_job *job)
{
    int flags = O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC;
    int fd = job->size % DISK_ALIGNMENT == 0 ? open_direct(job->directory, job->name, flags)
                                             : private_open(job->directory, job->name, flags);
    if (fd < 0)
        return open_error();
    write_in_place(fd);
    int status = reserve(fd, job->size);
    if (status == ERROR_INVALID && !has_room(fd, job->size))
        status = ERROR_NO_SPACE;
    job->offset = 0;
    job->remains_fd = fd;
    job->remains = status == ERROR_INVALID || (status == OK && job->op == DISK_ALLOCATE);
    return job->remains ? OK : allocate_end(job, status);
}

/* A durable write of the log empties the disk's cache, and so waits for all zeros that went there before it. */
static int allocate_piece(struct disk_job *job)
{
    static _Alignas(DISK_ALIGNMENT) uint8_t zeros[ZEROS_SIZE]; /* not const, which would put them into the program */
    uint64_t rest = job->size - job->offset;
    size_t size = rest < ZEROS_SIZE ? (size_t)rest : ZEROS_SIZE;
    int status = write_all(job->remains_fd, zeros, size, job->offset);
    job->offset += size;
    return status == OK && job->offset < job->size ? OK : allocate_end(job, status);
}

static int rename_file(int directory, const char *name, const char *name_to)
{
    if (renameat(directory, name, directory, name_to) != 0)
        return disk_error_from_errno(errno);
    /* Never ERROR_NO_SPACE from here on: after that error, callers go on using the file under its old name. */
    return durable_sync_directory(directory) ? OK : ERROR_IO;
}

static int remove_file(int directory, const char *name)
{
    if (unlinkat(directory, name, 0) != 0)
        return errno == ENOENT ? OK : disk_error_from_errno(errno);
    return sync_directory(directory);
}

int disk_file_hold(int directory, const char *name)
{
    return openat(directory, name, O_WRONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
}

/* A lease is granted only to who has a file open alone. */
bool disk_file_is_abandoned(int fd, uint64_t *size)
{
    struct stat status;
    if (fstat(fd, &status) != 0 || status.st_nlink > 0)
        return false;
    *size = (uint64_t)status.st_size;
    /* Should the lease be broken in this instant, SIGURG is ignored, where SIGIO would end the process. */
    return fcntl(fd, F_SETSIG, SIGURG) == 0 && fcntl(fd, F_SETLEASE, F_WRLCK) == 0 &&
           fcntl(fd, F_SETLEASE, F_UNLCK) == 0;
}

/* Freeing a large file at once holds the log's writes up for as long as the disk takes to discard its blocks. So the
 * name goes first, and then a piece with each call. */
static int remove_gradually(struct disk_job *job)
{
    int status = OK;
    if (job->remains) {
        job->size -= FREED_SIZE;
        job->remains = ftruncate(job->remains_fd, (off_t)job->size) == 0;
    } else {
        job->remains_fd = disk_file_hold(job->directory, job->name);
        status = remove_file(job->directory, job->name);
        job->remains = status == OK && job->remains_fd >= 0 && disk_file_is_abandoned(job->remains_fd, &job->size);
    }
    job->remains = job->remains && job->size > FREED_SIZE;
    if (!job->remains && job->remains_fd >= 0)
        close(job->remains_fd);
    return status;
}

void disk_job_give_up(struct disk_job *job)
{
    if (job->remains && disk_op_creates(job->op))
        (void)allocate_end(job, ERROR_CLOSED);
    else if (job->remains)
        close(job->remains_fd);
    job->remains = false;
    job->status = ERROR_CLOSED;
}

/* What is written without being synced goes to the disk at once, a piece at a time: left to one sync at the end, a
 * large checkpoint would flood the disk, and the log's writes would wait behind all of it.
 *
 * Linux reports a failed write once for each open file, to the first call that waits for it. That is this call, so the
 * later DISK_SYNC would succeed.
 *
 * Aligned pieces of any size bypass the cache, since fetch would drop their pages anyway. So the disk has the
 * inventory's note at rest when this returns. */
static int write_behind(const struct disk_job *job)
{
    bool aligned = ((uintptr_t)job->data | job->offset | job->size) % DISK_ALIGNMENT == 0;
    bool direct = aligned && direct_begun(job->fd);
    int status = write_all(job->fd, job->data, (size_t)job->size, job->offset);
    bool bypassed = direct && direct_ended(job->fd);
    if (status != OK || (job->size < WRITE_BEHIND_SIZE && (bypassed || !aligned)))
        return status;
    unsigned flags = SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER;
    return durable_write_out(job->fd, job->offset, job->size, flags) ? OK : disk_error_from_errno(errno);
}

/* A file that is no log goes through the cache. Its callers read it back, and after a failure they read it to learn
 * which of its copies is the older one. Both must see the disk. */
static int write_durably(const struct disk_job *job)
{
    int status = write_all(job->fd, job->data, (size_t)job->size, job->offset);
    if (job->synced)
        return status;
    if (status == OK)
        status = sync_file(job->fd);
    int dropped = drop_cache(job->fd);
    return status != OK ? status : dropped;
}

/* Filling the cache would cost a copy and fresh pages, and push out what other programs need. */
static int fetch_directly(const struct disk_job *job)
{
    bool direct = !job->synced && direct_begun(job->fd);
    int status = disk_file_read(job->fd, job->offset, job->fetched, (size_t)job->size);
    if (direct)
        (void)direct_ended(job->fd);
    return status;
}

/* Brings the range from the disk into memory, so that the event loop does not wait when it reads it. The cache is
 * dropped once for the whole file, because Linux keeps a large page that lies only partly in a range. */
static int fetch(const struct disk_job *job)
{
    uint8_t unused[FETCHED_SIZE];
    int status = job->offset == 0 ? drop_cache(job->fd) : OK;
    if (status == OK && job->fetched != NULL)
        return fetch_directly(job);
    for (uint64_t done = 0; status == OK && done < job->size; done += sizeof unused) {
        size_t size = job->size - done < sizeof unused ? (size_t)(job->size - done) : sizeof unused;
        status = disk_file_read(job->fd, job->offset + done, unused, size);
    }
    return status;
}

static int run(struct disk_job *job)
{
    switch (job->op) {
    case DISK_WRITE_DURABLE:
        return write_durably(job);
    case DISK_FETCH:
        return fetch(job);
    case DISK_READ:
        return disk_file_read(job->fd, job->offset, (void *)(uintptr_t)job->data, (size_t)job->size);
    case DISK_WRITE:
        return write_behind(job);
    case DISK_SYNC:
        return sync_file(job->fd);
    case DISK_ALLOCATE:
    case DISK_RESERVE:
        return job->remains ? allocate_piece(job) : allocate_begin(job);
    case DISK_RENAME:
        return rename_file(job->directory, job->name, job->name_to);
    case DISK_REMOVE:
        return job->gradual ? remove_gradually(job) : remove_file(job->directory, job->name);
    }
    return ERROR_INVALID;
}

void disk_job_run(struct disk_job *job)
{
    job->begun_ns = clock_monotone_ns();
    do
        job->status = run(job);
    while (job->remains && !job->gradual);
    job->elapsed_ns = clock_monotone_ns() - job->begun_ns;
}
