/* Opening a data directory (disk_home.h).
 *
 * File systems differ. What is only a matter of speed or habit is done without (disk_file.c): O_DIRECT, setting blocks
 * aside, syncing a directory. Two things are not. Nobody else may use the directory: where files cannot be locked, a
 * socket's name stands in, which is taken as long as this process lives, on this machine at least. And what was written
 * must be durable and come back: a few blocks are tried first, so that a file system that cannot do it is named here
 * and not by some file that fails later. */
#define _GNU_SOURCE /* major, minor */
#include "host/real/disk_home.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/error.h"
#include "host/real/disk_file.h"
#include "host/real/durable.h"
#include "host/real/private.h"

#define GIVE_IT "give it to this user, with all its files, or choose another --data"
#define ALLOW_IT                                                                                                       \
    "allow writing there (under systemd with ReadWritePaths=, in a container with a volume), or choose another --data"

enum { SYSTEM_SIZE = 64, TRIED_SIZE = 2 * DISK_ALIGNMENT };

/* ---- what it is ---- */

/* The name of the file system that a directory is on, as the kernel lists it: "ext4", "fuse.sshfs". */
static void system_name(int directory, char out[SYSTEM_SIZE])
{
    struct stat status;
    snprintf(out, SYSTEM_SIZE, "its file system");
    FILE *mounts = fopen("/proc/self/mountinfo", "re");
    if (mounts == NULL)
        return;
    char wanted[48], *line = NULL;
    size_t size = 0;
    bool known = fstat(directory, &status) == 0;
    snprintf(wanted, sizeof wanted, "%u:%u", known ? major(status.st_dev) : 0, known ? minor(status.st_dev) : 0);
    /* 36 35 98:0 /root /mounted/at options - type source */
    while (known && getline(&line, &size, mounts) > 0) {
        char device[48], type[SYSTEM_SIZE];
        const char *rest = strstr(line, " - ");
        if (sscanf(line, "%*s %*s %47s", device) == 1 && strcmp(device, wanted) == 0 && rest != NULL &&
            sscanf(rest, " - %63s", type) == 1)
            snprintf(out, SYSTEM_SIZE, "%s", type);
    }
    free(line);
    fclose(mounts);
}

/* Until a node has stored its identity there, the directory may be new even if somebody else has made it. If its name
 * were lost in a power failure, all that the node has acknowledged would be lost with it. */
static int open_directory(struct disk_home *home, const char *path)
{
    bool good = durable_make_directory(path, PRIVATE_FOLDER_MODE) &&
                (home->directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)) >= 0 &&
                (faccessat(home->directory, "identity", F_OK, 0) == 0 || durable_sync_parents(home->directory));
    return good ? OK : disk_error_from_errno(errno);
}

/* A sandbox makes a directory read-only whoever owns it. */
static const char *advice_for(int error, const char *otherwise)
{
    if (error == EROFS)
        return ALLOW_IT;
    return disk_error_from_errno(error) == ERROR_NO_SPACE ? "make room there" : otherwise;
}

/* ---- whose it is ---- */

static long lock_owner(int lock)
{
    char text[32] = "";
    ssize_t size = pread(lock, text, sizeof text - 1, 0);
    return size > 0 ? strtol(text, NULL, 10) : 0;
}

/* A name that no other process of this machine has: taken while the socket is open. False: it is taken. */
static bool take_name(struct disk_home *home)
{
    struct stat status;
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    if (fstat(home->directory, &status) != 0)
        return true;
    /* The first byte is zero: such a name is no file. */
    snprintf(address.sun_path + 1, sizeof address.sun_path - 1, "lockstep-data-%llx-%llx",
             (unsigned long long)status.st_dev, (unsigned long long)status.st_ino);
    home->guard = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    return home->guard < 0 || bind(home->guard, (const struct sockaddr *)&address, sizeof address) == 0 ||
           errno != EADDRINUSE;
}

/* Who has the lock is for people only; the lock itself does not depend on it. */
static void write_owner(int lock)
{
    char text[32];
    int size = snprintf(text, sizeof text, "%ld\n", (long)getpid());
    if (ftruncate(lock, 0) == 0 && pwrite(lock, text, (size_t)size, 0) != size)
        (void)!ftruncate(lock, 0); /* with _FORTIFY_SOURCE, a cast alone leaves a warning */
}

static int lock_directory(struct disk_home *home, const char *path, char *why, size_t why_size)
{
    home->lock = private_open(home->directory, DISK_LOCK_NAME, O_RDWR | O_CREAT);
    if (home->lock < 0) {
        bool full = disk_error_from_errno(errno) == ERROR_NO_SPACE;
        snprintf(why, why_size, "cannot write in data directory %s: %s; %s", path, strerror(errno),
                 advice_for(errno, GIVE_IT));
        return full ? ERROR_NO_SPACE : ERROR_PERMISSION;
    }
    bool locked = flock(home->lock, LOCK_EX | LOCK_NB) == 0;
    int refusal = errno;
    bool taken = !locked && refusal == EWOULDBLOCK;
    if (!locked && !taken) {
        char system[SYSTEM_SIZE];
        system_name(home->directory, system);
        taken = !take_name(home);
        snprintf(
            home->caution, sizeof home->caution,
            "files of %s cannot be locked (%s): no other process of this machine will take data directory %s, but one of "
            "another machine or container might; start none there",
            system, strerror(refusal), path);
    }
    if (taken) {
        snprintf(why, why_size,
                 "data directory %s is in use by process %ld; stop that process first, or choose another --data", path,
                 lock_owner(home->lock));
        return ERROR_BUSY;
    }
    write_owner(home->lock);
    return OK;
}

/* ---- what it can do ---- */

static int write_and_read(int directory, uint8_t *memory, const char **what)
{
    struct disk_job job = {
        .op = DISK_ALLOCATE, .directory = directory, .fd = -1, .size = TRIED_SIZE, .name = DISK_TRIED_NAME};
    *what = "make files";
    disk_job_run(&job);
    if (job.status != OK)
        return job.status;
    *what = "open them";
    bool synced;
    int fd = disk_file_open(directory, DISK_TRIED_NAME, false, &synced);
    if (fd < 0)
        return fd;
    for (size_t i = 0; i < TRIED_SIZE; i++)
        memory[i] = (uint8_t)(i / DISK_ALIGNMENT + i % 251);
    *what = "make what is written durable";
    job = (struct disk_job){.op = DISK_WRITE_DURABLE, .fd = fd, .synced = synced, .data = memory, .size = TRIED_SIZE};
    disk_job_run(&job);
    int status = job.status;
    if (status == OK) {
        *what = "read what was written";
        memset(memory, 0, TRIED_SIZE);
        status = disk_file_read(fd, 0, memory, TRIED_SIZE);
    }
    for (size_t i = 0; status == OK && i < TRIED_SIZE; i++)
        status = memory[i] == (uint8_t)(i / DISK_ALIGNMENT + i % 251) ? OK : ERROR_CORRUPT;
    close(fd);
    return status;
}

/* A full disk says nothing of what its file system can do; that is told in its own time. */
static int try_system(const struct disk_home *home, const char *path, char *why, size_t why_size)
{
    void *memory = NULL;
    if (posix_memalign(&memory, DISK_ALIGNMENT, TRIED_SIZE) != 0)
        return ERROR_NO_MEMORY;
    const char *what;
    int status = write_and_read(home->directory, memory, &what);
    free(memory);
    (void)unlinkat(home->directory, DISK_TRIED_NAME, 0); /* it is tried again under the same name */
    if (status == OK || status == ERROR_NO_SPACE)
        return OK;
    if (status == ERROR_PERMISSION) {
        snprintf(why, why_size, "cannot write in data directory %s: %s; " GIVE_IT, path, error_text(status));
        return status;
    }
    char system[SYSTEM_SIZE];
    system_name(home->directory, system);
    snprintf(why, why_size,
             "data directory %s is on %s, which cannot %s (%s); choose a --data on a local disk (ext4, xfs, btrfs)",
             path, system, what, error_text(status));
    return status;
}

/* ---- all of it ---- */

int disk_home_open(struct disk_home *out, const char *path, char *why, size_t why_size)
{
    *out = (struct disk_home){.directory = -1, .lock = -1, .guard = -1};
    int status = open_directory(out, path);
    if (status != OK)
        snprintf(why, why_size, "cannot open data directory %s: %s; %s", path, strerror(errno),
                 advice_for(errno, "choose another --data"));
    if (status == OK)
        status = lock_directory(out, path, why, why_size);
    if (status == OK)
        status = try_system(out, path, why, why_size);
    if (status != OK)
        disk_home_close(out);
    return status;
}

void disk_home_close(struct disk_home *home)
{
    const int files[] = {home->directory, home->lock, home->guard};
    for (size_t i = 0; i < sizeof files / sizeof files[0]; i++)
        if (files[i] >= 0)
            close(files[i]);
    home->directory = home->lock = home->guard = -1;
}
