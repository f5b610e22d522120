/* Private files (private.h). */
#include "host/real/private.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

/* A file system without modes refuses the change to the owner too. Its mount options say who may read. */
static bool restrict_to_owner(int file, const struct stat *status)
{
    if ((!S_ISREG(status->st_mode) && !S_ISDIR(status->st_mode)) || (status->st_mode & (S_IRWXG | S_IRWXO)) == 0)
        return true;
    return fchmod(file, status->st_mode & S_IRWXU) == 0 || errno != EPERM || status->st_uid == geteuid() ||
           (status->st_mode & S_IRWXO) == 0;
}

bool private_keep(int file)
{
    struct stat status;
    return fstat(file, &status) == 0 && restrict_to_owner(file, &status);
}

static void close_after_failure(int file)
{
    int error = errno;
    close(file);
    errno = error;
}

int private_open(int directory, const char *path, int flags)
{
    struct stat status;
    int file = openat(directory, path, (flags & ~O_TRUNC) | O_CLOEXEC, PRIVATE_FILE_MODE);
    if (file < 0)
        return -1;
    if (fstat(file, &status) == 0 && restrict_to_owner(file, &status) &&
        ((flags & O_TRUNC) == 0 || !S_ISREG(status.st_mode) || status.st_size == 0 || ftruncate(file, 0) == 0))
        return file;
    close_after_failure(file);
    return -1;
}

FILE *private_create(const char *path)
{
    int file = private_open(AT_FDCWD, path, O_WRONLY | O_CREAT | O_TRUNC);
    FILE *out = file >= 0 ? fdopen(file, "w") : NULL;
    if (file >= 0 && out == NULL)
        close_after_failure(file);
    return out;
}
