/* Many reads at once (disk_reads.h). */
#define _GNU_SOURCE /* syscall */
#include "host/real/disk_reads.h"

#include <errno.h>
#include <linux/aio_abi.h>
#include <sys/eventfd.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "base/error.h"
#include "base/panic.h"

/* More would gain little, and the log's writes would wait behind them. */
enum { DEPTH = 128 };

void disk_reads_init(struct disk_reads *reads, int bell)
{
    *reads = (struct disk_reads){.bell = bell};
    disk_queue_init(&reads->waiting);
    disk_queue_init(&reads->done);
}

static void ring(void *context)
{
    const struct disk_reads *reads = context;
    (void)eventfd_write(reads->bell, 1);
}

/* ---- the thread ---- */

static void give_to_worker(struct disk_reads *reads, struct disk_job *job)
{
    if (reads->worker == nullptr && disk_worker_start(&reads->worker, ring, reads) != OK) {
        job->status = ERROR_NO_MEMORY;
        disk_queue_put(&reads->done, job);
        ring(reads);
        return;
    }
    reads->with_worker++;
    disk_worker_give(reads->worker, job);
}

static void collect_from_worker(struct disk_reads *reads)
{
    if (reads->with_worker == 0)
        return;
    for (struct disk_job *job = disk_worker_take(reads->worker), *next; job != nullptr; job = next) {
        next = job->next;
        reads->with_worker--;
        disk_queue_put(&reads->done, job);
    }
}

/* ---- the kernel ---- */

static bool has_context(struct disk_reads *reads)
{
    if (reads->context == 0 && !reads->is_refused)
        reads->is_refused = syscall(SYS_io_setup, DEPTH, &reads->context) != 0;
    return !reads->is_refused;
}

static struct iocb block_of(const struct disk_reads *reads, struct disk_job *job)
{
    return (struct iocb){.aio_data = (uintptr_t)job,
                         .aio_lio_opcode = IOCB_CMD_PREAD,
                         .aio_rw_flags = RWF_NOWAIT,
                         .aio_fildes = (uint32_t)job->fd,
                         .aio_buf = (uintptr_t)job->data,
                         .aio_nbytes = job->size,
                         .aio_offset = (int64_t)job->offset,
                         .aio_flags = IOCB_FLAG_RESFD,
                         .aio_resfd = (uint32_t)reads->bell};
}

/* The kernel stops at the first read that it refuses. */
static void give_to_kernel(struct disk_reads *reads)
{
    struct iocb blocks[DEPTH], *list[DEPTH];
    long count = 0;
    for (; reads->waiting.first != nullptr && reads->with_kernel + count < DEPTH; count++) {
        blocks[count] = block_of(reads, disk_queue_take(&reads->waiting));
        list[count] = &blocks[count];
    }
    for (long at = 0; at < count;) {
        long taken = syscall(SYS_io_submit, reads->context, count - at, list + at);
        if (taken > 0) {
            reads->with_kernel += (uint32_t)taken;
            at += taken;
        } else {
            give_to_worker(reads, (struct disk_job *)(uintptr_t)blocks[at++].aio_data);
        }
    }
}

/* A bad sector is not tried again, since it may take seconds to fail. */
static void collect_from_kernel(struct disk_reads *reads, bool waits)
{
    struct io_event events[DEPTH];
    if (reads->with_kernel == 0)
        return;
    long count = syscall(SYS_io_getevents, reads->context, (long)waits, (long)DEPTH, events,
                         waits ? nullptr : &(struct timespec){});
    invariant(count >= 0 || errno == EINTR, "the kernel tells of the reads that it has taken");
    for (long i = 0; i < count; i++) {
        struct disk_job *job = (struct disk_job *)(uintptr_t)events[i].data;
        reads->with_kernel--;
        job->status = events[i].res == (int64_t)job->size ? OK : ERROR_IO;
        if (job->status == OK || events[i].res == -EIO || events[i].res == -ENODATA)
            disk_queue_put(&reads->done, job);
        else
            give_to_worker(reads, job);
    }
}

static void await_kernel(struct disk_reads *reads)
{
    while (reads->with_kernel > 0)
        collect_from_kernel(reads, true);
}

/* ---- both ---- */

void disk_reads_give(struct disk_reads *reads, struct disk_job *job)
{
    disk_queue_put(&reads->waiting, job);
}

void disk_reads_begin(struct disk_reads *reads)
{
    if (reads->waiting.first == nullptr)
        return;
    bool is_asynchronous = has_context(reads);
    while (reads->waiting.first != nullptr && reads->with_kernel < DEPTH) {
        if (is_asynchronous)
            give_to_kernel(reads);
        else
            give_to_worker(reads, disk_queue_take(&reads->waiting));
    }
}

bool disk_reads_await(struct disk_reads *reads, uint64_t token)
{
    for (struct disk_job **link = &reads->done.first;;) {
        for (; *link != nullptr; link = &(*link)->next)
            if ((*link)->token == token)
                return (*link)->status == OK;
        disk_reads_begin(reads);
        if (reads->with_kernel > 0)
            collect_from_kernel(reads, true);
        else if (reads->with_worker > 0)
            disk_worker_await(reads->worker);
        else
            return false;
        collect_from_worker(reads);
    }
}

struct disk_job *disk_reads_take(struct disk_reads *reads)
{
    collect_from_kernel(reads, false);
    collect_from_worker(reads);
    disk_reads_begin(reads);
    struct disk_job *done = reads->done.first;
    disk_queue_init(&reads->done);
    return done;
}

/* The child of a fork inherits no context, and would not get the bytes of a read that is under way. */
void disk_reads_pause(struct disk_reads *reads)
{
    await_kernel(reads);
    if (reads->worker != nullptr)
        disk_worker_pause(reads->worker);
}

bool disk_reads_resume(struct disk_reads *reads, bool forked)
{
    if (forked)
        reads->context = 0;
    return reads->worker == nullptr || disk_worker_resume(reads->worker, forked);
}

struct disk_job *disk_reads_stop(struct disk_reads *reads)
{
    await_kernel(reads);
    if (reads->context != 0)
        (void)syscall(SYS_io_destroy, reads->context);
    if (reads->worker != nullptr) {
        disk_worker_stop(reads->worker);
        collect_from_worker(reads);
        disk_worker_free(reads->worker);
    }
    while (reads->waiting.first != nullptr) {
        struct disk_job *job = disk_queue_take(&reads->waiting);
        disk_job_give_up(job);
        disk_queue_put(&reads->done, job);
    }
    struct disk_job *done = reads->done.first;
    disk_reads_init(reads, reads->bell);
    return done;
}
