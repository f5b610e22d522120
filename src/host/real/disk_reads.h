/* DISK_READ, by Linux's asynchronous I/O. A disk answers many reads at once much faster than one after the other, and
 * one system call begins them all. io_uring is hardly faster, and containers often forbid it.
 *
 * The kernel is told not to wait while it begins a read. A thread does what the kernel therefore declines, such as a
 * read from a file that is being extended, or from a file system without direct I/O. It does all reads if the system
 * has no asynchronous I/O to offer. Neither exists before it is needed. */
#ifndef LOCKSTEP_HOST_REAL_DISK_READS_H
#define LOCKSTEP_HOST_REAL_DISK_READS_H

#include "host/real/disk_queue.h"
#include "host/real/disk_worker.h"

struct disk_reads {
    int bell;              /* an eventfd, which is rung when a job is done */
    unsigned long context; /* the kernel's; 0: there is none */
    bool is_refused;       /* and there will be none */
    struct disk_worker *worker;
    struct disk_queue waiting, done;
    uint32_t with_kernel, with_worker;
};

/* It must not move afterwards. */
void disk_reads_init(struct disk_reads *reads, int bell);

/* The job waits until disk_reads_begin, which begins as many as the disk should have at once. */
void disk_reads_give(struct disk_reads *reads, struct disk_job *job);
void disk_reads_begin(struct disk_reads *reads);
/* Waits for the job with that token, and leaves it to be taken. True: it has succeeded. */
bool disk_reads_await(struct disk_reads *reads, uint64_t token);
/* The jobs that are done, linked by `next`. Others may begin in their stead. */
struct disk_job *disk_reads_take(struct disk_reads *reads);

/* As those of a worker. */
void disk_reads_pause(struct disk_reads *reads);
bool disk_reads_resume(struct disk_reads *reads, bool forked);
/* Waits for what has begun, gives up the rest, and returns all jobs. */
struct disk_job *disk_reads_stop(struct disk_reads *reads);

#endif
