/* A disk's jobs in the order in which they came, linked by `next`. */
#ifndef LOCKSTEP_HOST_REAL_DISK_QUEUE_H
#define LOCKSTEP_HOST_REAL_DISK_QUEUE_H

#include "host/real/disk_file.h"

struct disk_queue {
    struct disk_job *first, **end;
};

static inline void disk_queue_init(struct disk_queue *queue)
{
    queue->first = nullptr;
    queue->end = &queue->first;
}

static inline void disk_queue_put(struct disk_queue *queue, struct disk_job *job)
{
    job->next = nullptr;
    *queue->end = job;
    queue->end = &job->next;
}

/* The queue is not empty. */
static inline struct disk_job *disk_queue_take(struct disk_queue *queue)
{
    struct disk_job *job = queue->first;
    queue->first = job->next;
    if (queue->first == nullptr)
        queue->end = &queue->first;
    return job;
}

#endif
