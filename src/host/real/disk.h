/* The real disk: a data directory behind the door of storage/disk.h.
 *
 * Small durable writes on a fast disk are done at once, on the loop: submit() returns DISK_DONE, and nothing had to be
 * woken. Large ones, and all of them while the loop is spared or the disk is slow by a moving average of what was
 * measured, go to a thread, in order. Allocations, buffered writes, writes to value files, syncs, renames and removals
 * go to a second thread, so that no log write waits behind them. Reads that are submitted go to the kernel together
 * (disk_reads.h).
 *
 * An old file of a long log is opened again when it is used (disk_table.h). If the process can then get no descriptor
 * even by closing all other files of the log, that use fails with ERROR_BUSY. */
#ifndef LOCKSTEP_HOST_REAL_DISK_H
#define LOCKSTEP_HOST_REAL_DISK_H

#include <stddef.h>
#include <stdint.h>

#include <uv.h>

#include "base/durations.h"
#include "storage/disk.h"

struct real_disk;

struct real_disk_options {
    const char *path;           /* of the directory; it is made if it is not there */
    size_t inline_bytes_max;    /* larger durable writes go to the thread; 0: all of them */
    int64_t slow_ns;            /* from this average on all durable writes go to the thread */
    /* Called from the loop, once for each submitted operation that did not return DISK_DONE. */
    void (*complete)(void *context, uint64_t token, int status);
    void *context;
};

enum {
    REAL_DISK_INLINE_BYTES_MAX = 32 * 1024,
    REAL_DISK_SLOW_NS = 2000000,
};

struct real_disk_counters {
    uint64_t writes_inline, writes_threaded;
    int64_t average_ns; /* of a durable write, moving */
    int64_t max_ns;
    struct durations writes;
    int64_t awaited_ns; /* since when the thread is at its present durable write; 0: at none */
};

/* Opens the directory and locks it. 0, or a negative error with a sentence in `why` (ERROR_BUSY: another process has
 * it). */
int real_disk_open(struct real_disk **out, uv_loop_t *loop, const struct real_disk_options *options, char *why,
                   size_t why_size);
struct disk *real_disk_door(struct real_disk *disk);
const struct real_disk_counters *real_disk_counters(const struct real_disk *disk);
/* Handles SIGCONT, so that the time for which the process was stopped is not held against its disks. 0 on success. */
int real_disk_notice_pauses(void);
/* The counters' `awaited_ns`, or the end of a later pause. */
int64_t real_disk_awaited_ns(const struct real_disk *disk);
/* What its owner should know of the file system, as a sentence; NULL: nothing. */
const char *real_disk_caution(const struct real_disk *disk);
/* Bytes of the whole file system; 0 if it does not say. */
uint64_t real_disk_total(const struct real_disk *disk);
/* Bytes that the files of the directory take. It looks at each. */
uint64_t real_disk_held(struct real_disk *disk);
struct real_disk_space {
    uint64_t free_bytes;
    bool in_memory; /* nothing on it survives a boot */
};
struct real_disk_space real_disk_space(const struct real_disk *disk);
/* Limits the log to the descriptors that are always reserved for it, plus `unclaimed`. The limit never rises. */
void real_disk_limit_log(struct real_disk *disk, uint32_t unclaimed);
/* Operations submitted and not yet complete. */
uint32_t real_disk_pending(const struct real_disk *disk);
/* Begins the reads that were submitted. Without this call they begin in the loop's next pass. */
void real_disk_begin_reads(struct real_disk *disk);
/* Returns when the durable writes that were submitted are done. Their completions follow from the loop, as usual. */
void real_disk_await_writes(struct real_disk *disk);
/* The operations that have not begun fail, and no longer use their memory. Their completions follow as usual. */
void real_disk_drop_waiting(struct real_disk *disk);
/* Around a fork, as disk_worker_pause and disk_worker_resume. Any thread may pause while the loop does not run. */
void real_disk_pause(struct real_disk *disk);
bool real_disk_resume(struct real_disk *disk, bool forked);
/* From now on every durable write goes to the thread: who calls from its own event loop must not wait for a disk. */
void real_disk_leave_loop(struct real_disk *disk);
/* The same for as long as it is on: the loop has other work. */
void real_disk_spare_loop(struct real_disk *disk, bool on);
/* Would a durable write of that size be done on the loop now? */
bool real_disk_blocks(const struct real_disk *disk, size_t size);
/* True if a durable write of that size had better not begin before the one under way is complete. */
bool real_disk_gathers(const struct real_disk *disk, size_t size, int64_t now_ns);
/* Ends the threads: the operation that each runs is finished, those that wait are dropped, and no completion follows.
 * After that the memory that operations named may go; files stay open until real_disk_close. */
void real_disk_stop(struct real_disk *disk);
/* Stops, closes everything and unlocks the directory. The loop must run once more to close its handles; then, and not
 * before, the memory may go: real_disk_free. */
void real_disk_close(struct real_disk *disk);
void real_disk_free(struct real_disk *disk);

#endif
