/* System calls that can give up on a disk (watched.h).
 *
 * Nothing can interrupt a call that waits for a disk, so its thread is left behind. That thread uses only its own copy
 * of the arguments, since the caller's memory may be gone when the call returns. */
#define _GNU_SOURCE /* sync_file_range */
#include "tools/backup/pieces/watched.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "base/heap.h"
#include "tools/backup/pieces/pieces.h"
#include "host/real/durable.h"
#include "host/real/private.h"

enum {
    PATIENCE_S = 5,                  /* less than the nodes keep their logs for a backup that does not ask */
    SYNCED_BYTES_A_SECOND = 8 << 20, /* a sync gets more time for what has been written */
    CALL_BYTES_MAX = STRIPE_SIZE_MAX,
    CLOSING_MAX = 8, /* a writer has two files and a directory open on a disk */
};

enum call_kind {
    CALL_OPEN,
    CALL_CLOSE,
    CALL_STAT,
    CALL_FSTAT,
    CALL_UNLINK,
    CALL_LOCK,
    CALL_LIST,
    CALL_READ,
    CALL_WRITE,
    CALL_CUT,
    CALL_WRITE_OUT,
    CALL_SYNC,
    CALL_SYNC_NAME,
};

struct call {
    enum call_kind kind;
    int file, flags;
    const void *in; /* a path or bytes */
    void *out;
    size_t in_size, out_size;
    uint64_t offset;
};

struct worker {
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    enum { WORKER_IDLE, WORKER_AWAITED, WORKER_GIVEN_UP } state;
    struct call call;
    ssize_t result;
    int error;
    int closing[CLOSING_MAX]; /* files that were closed while it hung */
    uint32_t closing_count;
    uint64_t unsynced_bytes;
    uint8_t in[CALL_BYTES_MAX];
    _Alignas(struct stat) uint8_t out[CALL_BYTES_MAX];
};

static struct {
    uint32_t spare_count; /* 0: calls are made by their callers */
    uint64_t lost;
    struct worker *workers[PIECES_MAX]; /* they last as long as the process */
} watch;

static int sync_and_drop(int file)
{
    if (fdatasync(file) != 0)
        return -1;
    errno = posix_fadvise(file, 0, 0, POSIX_FADV_DONTNEED);
    return errno == 0 || errno == ENOSYS || errno == EINVAL ? 0 : -1;
}

static ssize_t perform(const struct call *call)
{
    switch (call->kind) {
    case CALL_OPEN:
        return open(call->in, call->flags | O_CLOEXEC, PRIVATE_FILE_MODE);
    case CALL_CLOSE:
        return close(call->file);
    case CALL_STAT:
        return stat(call->in, call->out);
    case CALL_FSTAT:
        return fstat(call->file, call->out);
    case CALL_UNLINK:
        return unlink(call->in);
    case CALL_LOCK:
        return flock(call->file, LOCK_EX | LOCK_NB);
    case CALL_LIST:
        return syscall(SYS_getdents64, call->file, call->out, call->out_size);
    case CALL_READ:
        return pread(call->file, call->out, call->out_size, (off_t)call->offset);
    case CALL_WRITE: /* when it was opened, the file was not yet known to be a piece */
        return private_keep(call->file) ? pwrite(call->file, call->in, call->in_size, (off_t)call->offset) : -1;
    case CALL_CUT:
        return ftruncate(call->file, (off_t)call->offset);
    case CALL_WRITE_OUT:
        return sync_file_range(call->file, (off_t)call->offset, 0, SYNC_FILE_RANGE_WRITE);
    case CALL_SYNC:
        return sync_and_drop(call->file);
    case CALL_SYNC_NAME:
        break;
    }
    return durable_sync_name(call->in) ? 0 : -1;
}

/* ---- a disk's thread ---- */

static void *work(void *argument)
{
    struct worker *worker = argument;
    pthread_mutex_lock(&worker->mutex);
    for (;;) {
        while (worker->state == WORKER_IDLE)
            pthread_cond_wait(&worker->changed, &worker->mutex);
        pthread_mutex_unlock(&worker->mutex);
        ssize_t result = perform(&worker->call);
        int error = errno;
        pthread_mutex_lock(&worker->mutex);
        worker->result = result;
        worker->error = error;
        if (worker->state == WORKER_GIVEN_UP && worker->call.kind == CALL_OPEN && result >= 0) {
            worker->call = (struct call){.kind = CALL_CLOSE, .file = (int)result};
        } else if (worker->closing_count > 0) {
            worker->call = (struct call){.kind = CALL_CLOSE, .file = worker->closing[--worker->closing_count]};
        } else {
            worker->state = WORKER_IDLE;
            pthread_cond_broadcast(&worker->changed);
        }
    }
    return NULL;
}

static struct worker *worker_of(uint32_t disk)
{
    if (watch.workers[disk] != NULL)
        return watch.workers[disk];
    /* Its thread never ends, so it cannot lie in a heap that may. */
    struct worker *worker = watch.workers[disk] = calloc(1, sizeof *worker);
    if (worker == NULL)
        moving_fail("there is no memory for the thread of a piece's disk");
    pthread_condattr_t attributes;
    pthread_t thread;
    pthread_mutex_init(&worker->mutex, NULL);
    pthread_condattr_init(&attributes);
    pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
    pthread_cond_init(&worker->changed, &attributes);
    pthread_condattr_destroy(&attributes);
    int error = pthread_create(&thread, NULL, work, worker);
    if (error != 0)
        moving_fail("cannot start a thread for a piece's disk: %s", strerror(error));
    pthread_detach(thread);
    return worker;
}

/* ---- waiting for it ---- */

void watched_begin(uint32_t spare_count)
{
    watch.spare_count = spare_count;
}

void watched_note_lost(uint64_t disks)
{
    watch.lost = disks;
}

bool watched_hangs(uint32_t disk)
{
    struct worker *worker = watch.workers[disk];
    if (worker == NULL)
        return false;
    pthread_mutex_lock(&worker->mutex);
    bool hangs = worker->state == WORKER_GIVEN_UP;
    pthread_mutex_unlock(&worker->mutex);
    return hangs;
}

/* A disk that is needed is waited for, since it may only be slow. */
static bool can_do_without(uint32_t disk)
{
    uint32_t missing = 0;
    for (uint32_t other = 0; other < PIECES_MAX; other++)
        missing += other != disk && ((watch.lost >> other & 1) != 0 || watched_hangs(other));
    return missing < watch.spare_count;
}

static void hand_over(struct worker *worker, struct call call)
{
    if (call.in_size > 0)
        memcpy(worker->in, call.in, call.in_size);
    worker->call = call;
    worker->call.in = worker->in;
    worker->call.out = worker->out;
    worker->unsynced_bytes += call.kind == CALL_WRITE ? call.in_size : 0;
    worker->state = WORKER_AWAITED;
    pthread_cond_broadcast(&worker->changed);
}

/* The time is counted in seconds of waiting, so that a process that was stopped does not blame the disk. */
static void await(struct worker *worker, uint32_t disk)
{
    uint64_t patience_s = PATIENCE_S + worker->unsynced_bytes / SYNCED_BYTES_A_SECOND;
    for (uint64_t waited_s = 0; worker->state == WORKER_AWAITED;) {
        struct timespec until;
        clock_gettime(CLOCK_MONOTONIC, &until);
        until.tv_sec++;
        if (waited_s >= patience_s && can_do_without(disk))
            worker->state = WORKER_GIVEN_UP;
        else
            waited_s += pthread_cond_timedwait(&worker->changed, &worker->mutex, &until) == ETIMEDOUT;
    }
}

static ssize_t make(uint32_t disk, struct call call)
{
    if (watch.spare_count == 0)
        return perform(&call);
    struct worker *worker = worker_of(disk);
    pthread_mutex_lock(&worker->mutex);
    if (worker->state == WORKER_IDLE) {
        hand_over(worker, call);
        await(worker, disk);
    } else if (call.kind == CALL_CLOSE && worker->closing_count < CLOSING_MAX) {
        worker->closing[worker->closing_count++] = call.file;
    }
    bool has_returned = worker->state == WORKER_IDLE;
    ssize_t result = has_returned ? worker->result : -1;
    int error = has_returned ? worker->error : ETIMEDOUT;
    if (result >= 0 && call.out != NULL)
        memcpy(call.out, worker->out,
               call.kind == CALL_READ || call.kind == CALL_LIST ? (size_t)result : call.out_size);
    if (call.kind == CALL_SYNC || call.kind == CALL_CLOSE)
        worker->unsynced_bytes = 0;
    pthread_mutex_unlock(&worker->mutex);
    errno = error;
    return result;
}

/* ---- the calls ---- */

static size_t within_call(size_t size)
{
    return size < CALL_BYTES_MAX ? size : CALL_BYTES_MAX;
}

static int make_on_path(uint32_t disk, const char *path, struct call call)
{
    call.in = path;
    call.in_size = within_call(strlen(path) + 1); /* the system refuses a path long before that */
    return (int)make(disk, call);
}

int watched_open(uint32_t disk, const char *path, int flags)
{
    return make_on_path(disk, path, (struct call){.kind = CALL_OPEN, .flags = flags});
}

void watched_close(uint32_t disk, int file)
{
    (void)make(disk, (struct call){.kind = CALL_CLOSE, .file = file});
}

int watched_stat(uint32_t disk, const char *path, struct stat *out)
{
    return make_on_path(disk, path, (struct call){.kind = CALL_STAT, .out = out, .out_size = sizeof *out});
}

int watched_fstat(uint32_t disk, int file, struct stat *out)
{
    return (int)make(disk, (struct call){.kind = CALL_FSTAT, .file = file, .out = out, .out_size = sizeof *out});
}

int watched_unlink(uint32_t disk, const char *path)
{
    return make_on_path(disk, path, (struct call){.kind = CALL_UNLINK});
}

int watched_lock(uint32_t disk, int file)
{
    return (int)make(disk, (struct call){.kind = CALL_LOCK, .file = file});
}

ssize_t watched_getdents(uint32_t disk, int directory, void *out, size_t size)
{
    return make(disk, (struct call){.kind = CALL_LIST, .file = directory, .out = out, .out_size = within_call(size)});
}

ssize_t watched_pread(uint32_t disk, int file, void *out, size_t size, uint64_t offset)
{
    return make(
        disk,
        (struct call){.kind = CALL_READ, .file = file, .out = out, .out_size = within_call(size), .offset = offset});
}

ssize_t watched_pwrite(uint32_t disk, int file, const void *bytes, size_t size, uint64_t offset)
{
    return make(
        disk,
        (struct call){.kind = CALL_WRITE, .file = file, .in = bytes, .in_size = within_call(size), .offset = offset});
}

int watched_ftruncate(uint32_t disk, int file, uint64_t size)
{
    return (int)make(disk, (struct call){.kind = CALL_CUT, .file = file, .offset = size});
}

void watched_write_out(uint32_t disk, int file, uint64_t offset)
{
    (void)make(disk, (struct call){.kind = CALL_WRITE_OUT, .file = file, .offset = offset});
}

int watched_sync(uint32_t disk, int file)
{
    return (int)make(disk, (struct call){.kind = CALL_SYNC, .file = file});
}

int watched_sync_name(uint32_t disk, const char *path)
{
    return make_on_path(disk, path, (struct call){.kind = CALL_SYNC_NAME});
}
