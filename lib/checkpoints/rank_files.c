/* The files of a real directory (rank_files.h). */
#include "lib/checkpoints/rank_files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "host/real/durable.h"
#include "host/real/private.h"

static int fail_and_close(int file)
{
    int error = errno;
    close(file);
    return -error;
}

static int list_files(void *directory, void (*found)(void *context, const char *name), void *context)
{
    int file = openat(*(int *)directory, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (file < 0)
        return -errno;
    DIR *listing = fdopendir(file);
    if (listing == NULL)
        return fail_and_close(file);
    for (;;) {
        errno = 0;
        const struct dirent *entry = readdir(listing);
        if (entry == NULL)
            break;
        found(context, entry->d_name);
    }
    int error = errno;
    closedir(listing);
    return -error;
}

static int open_file(void *directory, const char *name, enum rank_open how, uint64_t *size)
{
    int flags = O_CREAT | (how == RANK_OPEN_EMPTY ? O_WRONLY | O_TRUNC : O_RDWR);
    struct stat status;
    int file = how == RANK_OPEN_READ ? openat(*(int *)directory, name, O_RDONLY | O_CLOEXEC)
                                     : private_open(*(int *)directory, name, flags);
    if (file < 0)
        return -errno;
    /* Some cluster file systems have no locks. That is no reason to refuse them. */
    if (how == RANK_OPEN_LOCKED && flock(file, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)
        return fail_and_close(file);
    if (fstat(file, &status) != 0)
        return fail_and_close(file);
    *size = (uint64_t)status.st_size;
    return file;
}

static int read_file(void *directory, int file, uint64_t offset, void *data, size_t size)
{
    (void)directory;
    for (size_t done = 0; done < size;) {
        ssize_t count = pread(file, (char *)data + done, size - done, (off_t)(offset + done));
        if (count == 0 || (count < 0 && errno != EINTR))
            return count == 0 ? -ENODATA : -errno;
        done += count > 0 ? (size_t)count : 0;
    }
    return 0;
}

static int write_file(void *directory, int file, uint64_t offset, const void *data, size_t size)
{
    (void)directory;
    for (size_t done = 0; done < size;) {
        ssize_t count = pwrite(file, (const char *)data + done, size - done, (off_t)(offset + done));
        if (count < 0 && errno != EINTR)
            return -errno;
        done += count > 0 ? (size_t)count : 0;
    }
    return 0;
}

static int sync_file(void *directory, int file)
{
    (void)directory;
    struct stat status;
    if (fdatasync(file) != 0 || fstat(file, &status) != 0)
        return -errno;
    return status.st_nlink == 0 ? -ENOENT : 0;
}

static void close_file(void *directory, int file)
{
    (void)directory;
    close(file);
}

static int rename_file(void *directory, const char *from, const char *to)
{
    return renameat(*(int *)directory, from, *(int *)directory, to) == 0 ? 0 : -errno;
}

static int remove_file(void *directory, const char *name)
{
    return unlinkat(*(int *)directory, name, 0) == 0 ? 0 : -errno;
}

static int sync_names(void *directory)
{
    return durable_sync_directory(*(int *)directory) ? 0 : -errno;
}

static int truncate_file(void *directory, int file, uint64_t size)
{
    (void)directory;
    return ftruncate(file, (off_t)size) == 0 ? 0 : -errno;
}

const struct rank_files rank_files_real = {list_files, open_file,   read_file,   write_file, sync_file,
                                           close_file, rename_file, remove_file, sync_names, truncate_file};
