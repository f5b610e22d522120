/* A disk of nameless files (scratch.h). It is a door for value files alone. */
#include "tools/backup/scratch.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <uv.h>

#include "base/error.h"
#include "base/memory_limit.h"
#include "host/real/disk_file.h"
#include "node/backup/revival.h"
#include "node/memory_margin.h"
#include "tools/common/moving.h"

enum { CACHE_BYTES_MIN = 8 << 20, VALUE_BYTES_MIN = 128 };

static const char *directory;

void scratch_set_directory(const char *path)
{
    directory = path;
}

static const char *path_of_directory(void)
{
    const char *path = directory != nullptr ? directory : getenv("TMPDIR");
    return path != nullptr && path[0] != '\0' ? path : "/var/tmp";
}

static void require(bool is_done)
{
    if (!is_done)
        moving_fail("the data is larger than the memory, and the rest cannot be kept in %s: %s; %s",
                    path_of_directory(), strerror(errno),
                    directory != nullptr ? "make room there" : "name a directory with room for it in TMPDIR");
}

static int open_file(struct disk *, const char *, bool create, uint32_t *handle)
{
    if (!create)
        return ERROR_NOT_FOUND;
    char path[PATH_MAX];
    (void)snprintf(path, sizeof path, "%s/lockstep-values-XXXXXX", path_of_directory());
    int descriptor = mkstemp(path);
    require(descriptor >= 0 && unlink(path) == 0 && fcntl(descriptor, F_SETFD, FD_CLOEXEC) == 0);
    *handle = (uint32_t)descriptor;
    return OK;
}

static void close_file(struct disk *, uint32_t handle)
{
    close((int)handle);
}

static int write_now(struct disk *, const struct disk_request *request)
{
    for (size_t done = 0; request->op == DISK_WRITE_DURABLE && done < request->size;) {
        ssize_t count = pwrite((int)request->handle, (const char *)request->data + done, request->size - done,
                               (off_t)(request->offset + done));
        require(count >= 0 || errno == EINTR);
        done += count > 0 ? (size_t)count : 0;
    }
    return request->op == DISK_WRITE_DURABLE || request->op == DISK_REMOVE ? OK : ERROR_INVALID;
}

static int read_now(struct disk *, uint32_t handle, uint64_t offset, void *data, size_t size)
{
    return disk_file_read((int)handle, offset, data, size);
}

static int list_nothing(struct disk *, void (*)(void *context, const char *name), void *)
{
    return OK;
}

static uint64_t unknown_room(struct disk *)
{
    return UINT64_MAX;
}

struct disk *scratch_disk(void)
{
    static struct disk disk = {.submit = disk_submit_at_once,
                               .now = write_now,
                               .open = open_file,
                               .close = close_file,
                               .read = read_now,
                               .list = list_nothing,
                               .room = unknown_room};
    return &disk;
}

static void halt(void *, const char *why)
{
    moving_fail("%s", why);
}

struct node_cache scratch_cache(void)
{
    size_t used = 0;
    (void)uv_resident_set_memory(&used);
    return (struct node_cache){.halt = halt,
                               .value_bytes_min = VALUE_BYTES_MIN,
                               .heap_bytes = larger(beyond(memory_for_data(memory_limit()), used), CACHE_BYTES_MIN)};
}
