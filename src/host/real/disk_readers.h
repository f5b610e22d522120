/* The threads that do DISK_READ. A disk answers many reads at once much faster than one after the other. A thread is
 * started only when all others are busy, so a node without cold values has none. */
#ifndef LOCKSTEP_HOST_REAL_DISK_READERS_H
#define LOCKSTEP_HOST_REAL_DISK_READERS_H

#include "host/real/disk_worker.h"

enum { DISK_READERS_MAX = 16 };

/* The owner sets the first two, as for disk_worker_start, and zeros the rest. */
struct disk_readers {
    void (*notify)(void *context);
    void *context;
    uint32_t count;
    struct disk_reader {
        struct disk_worker *worker;
        uint32_t jobs; /* that have not been taken back */
    } list[DISK_READERS_MAX];
};

/* False: no thread could be started. */
bool disk_readers_give(struct disk_readers *readers, struct disk_job *job);
/* The jobs that are done, linked by `next`. */
struct disk_job *disk_readers_take(struct disk_readers *readers);

/* As those of a worker. */
void disk_readers_pause(struct disk_readers *readers);
bool disk_readers_resume(struct disk_readers *readers, bool forked);
/* Ends and frees all threads, and returns all jobs. */
struct disk_job *disk_readers_stop(struct disk_readers *readers);

#endif
