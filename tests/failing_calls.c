/* Preloaded by system_errors_test.py. It notes some system calls in the file CALLS_MADE, as lines of "CALL PATH", and
 * fails with EIO those whose line matches the pattern in the file CALLS_FAILING. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

/* Both stay open, because a test takes all other descriptors away. */
static int made, failing;

__attribute__((constructor)) static void open_files(void)
{
    made = open(getenv("CALLS_MADE"), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
    failing = open(getenv("CALLS_FAILING"), O_RDONLY | O_CLOEXEC);
}

static bool fails(const char *call, int fd)
{
    char link[64], path[PATH_MAX] = "", line[PATH_MAX + 64], pattern[PATH_MAX] = "";
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    if (readlink(link, path, sizeof path - 1) < 0 || pread(failing, pattern, sizeof pattern - 1, 0) < 0)
        return false;
    snprintf(line, sizeof line, "%s %s", call, path);
    dprintf(made, "%s\n", line);
    errno = EIO;
    return fnmatch(pattern, line, 0) == 0;
}

int fsync(int fd)
{
    return fails("fsync", fd) ? -1 : (int)syscall(SYS_fsync, fd);
}

int fdatasync(int fd)
{
    return fails("fdatasync", fd) ? -1 : (int)syscall(SYS_fdatasync, fd);
}

int sync_file_range(int fd, off_t offset, off_t size, unsigned flags)
{
    return fails("sync_file_range", fd) ? -1 : (int)syscall(SYS_sync_file_range, fd, offset, size, flags);
}

/* A failure here stands for a write that was lost without any error: without the cache, the file has a hole. */
int posix_fadvise(int fd, off_t offset, off_t size, int advice)
{
    static const char hole[512];
    if (advice == POSIX_FADV_DONTNEED && fails("uncache", fd) && pwrite(fd, hole, sizeof hole, 8192) < 0)
        return errno;
    return syscall(SYS_fadvise64, fd, offset, size, advice) == 0 ? 0 : errno;
}

int listen(int fd, int backlog)
{
    return fails("listen", fd) ? -1 : (int)syscall(SYS_listen, fd, backlog);
}

int accept4(int fd, __SOCKADDR_ARG address, socklen_t *size, int flags)
{
    int accepted = (int)syscall(SYS_accept4, fd, address.__sockaddr__, size, flags), error = errno;
    if (accepted < 0 && error == EMFILE)
        (void)fails("accept", fd);
    errno = error;
    return accepted;
}
