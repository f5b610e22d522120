/* A thread for the disk (disk_worker.h): two queues under one lock. */
#include "host/real/disk_worker.h"

#include <pthread.h>
#include <stdlib.h>
#include <time.h>

#include "base/error.h"
#include "host/real/thread.h"

enum { REST_FACTOR = 3, REST_NS_MAX = 3000000 };

struct queue {
    struct disk_job *first, **end;
};

struct disk_worker {
    pthread_t thread;
    pthread_mutex_t lock;
    pthread_cond_t wake, idle;
    struct queue waiting, done;
    bool running, stopping, paused;
    void (*notify)(void *context);
    void *context;
};

static void queue_init(struct queue *queue)
{
    queue->first = NULL;
    queue->end = &queue->first;
}

static void queue_put(struct queue *queue, struct disk_job *job)
{
    job->next = NULL;
    *queue->end = job;
    queue->end = &job->next;
}

static struct disk_job *queue_take(struct queue *queue)
{
    struct disk_job *job = queue->first;
    queue->first = job->next;
    if (queue->first == NULL)
        queue->end = &queue->first;
    return job;
}

/* Between the pieces of a job the disk is left to the log for most of the time. */
static void rest_after(const struct disk_job *job)
{
    int64_t rest_ns = REST_FACTOR * job->elapsed_ns;
    (void)nanosleep(&(struct timespec){.tv_nsec = rest_ns < REST_NS_MAX ? rest_ns : REST_NS_MAX}, NULL);
}

static void *work(void *argument)
{
    struct disk_worker *worker = argument;
    pthread_mutex_lock(&worker->lock);
    for (;;) {
        while ((worker->waiting.first == NULL || worker->paused) && !worker->stopping)
            pthread_cond_wait(&worker->wake, &worker->lock);
        if (worker->stopping)
            break;
        struct disk_job *job = queue_take(&worker->waiting);
        worker->running = true;
        pthread_mutex_unlock(&worker->lock);
        job->gradual = true;
        disk_job_run(job);
        if (job->remains)
            rest_after(job);
        pthread_mutex_lock(&worker->lock);
        queue_put(job->remains ? &worker->waiting : &worker->done, job);
        worker->running = false;
        pthread_cond_signal(&worker->idle);
        if (job->remains)
            continue;
        /* Without the lock, which whoever wakes wants at once. */
        pthread_mutex_unlock(&worker->lock);
        worker->notify(worker->context);
        pthread_mutex_lock(&worker->lock);
    }
    while (worker->waiting.first != NULL) {
        struct disk_job *job = queue_take(&worker->waiting);
        disk_job_give_up(job);
        queue_put(&worker->done, job);
    }
    pthread_mutex_unlock(&worker->lock);
    return NULL;
}

static bool start_thread(struct disk_worker *worker)
{
    pthread_mutex_init(&worker->lock, NULL);
    pthread_cond_init(&worker->wake, NULL);
    pthread_cond_init(&worker->idle, NULL);
    return thread_start_deaf(&worker->thread, work, worker);
}

int disk_worker_start(struct disk_worker **out, void (*notify)(void *context), void *context)
{
    struct disk_worker *worker = calloc(1, sizeof *worker);
    if (worker == NULL)
        return ERROR_NO_MEMORY;
    queue_init(&worker->waiting);
    queue_init(&worker->done);
    worker->notify = notify;
    worker->context = context;
    if (!start_thread(worker)) {
        disk_worker_free(worker);
        return ERROR_NO_MEMORY;
    }
    *out = worker;
    return OK;
}

void disk_worker_stop(struct disk_worker *worker)
{
    pthread_mutex_lock(&worker->lock);
    worker->stopping = true;
    pthread_cond_signal(&worker->wake);
    pthread_mutex_unlock(&worker->lock);
    pthread_join(worker->thread, NULL);
}

void disk_worker_free(struct disk_worker *worker)
{
    pthread_cond_destroy(&worker->wake);
    pthread_cond_destroy(&worker->idle);
    pthread_mutex_destroy(&worker->lock);
    free(worker);
}

void disk_worker_pause(struct disk_worker *worker)
{
    pthread_mutex_lock(&worker->lock);
    worker->paused = true;
    while (worker->running)
        pthread_cond_wait(&worker->idle, &worker->lock);
    pthread_mutex_unlock(&worker->lock);
    worker->notify(worker->context); /* so that an owner who sleeps comes to resume it */
}

bool disk_worker_resume(struct disk_worker *worker, bool forked)
{
    if (forked && !start_thread(worker))
        return false;
    pthread_mutex_lock(&worker->lock);
    worker->paused = false;
    pthread_mutex_unlock(&worker->lock);
    pthread_cond_signal(&worker->wake);
    return true;
}

void disk_worker_give(struct disk_worker *worker, struct disk_job *job)
{
    pthread_mutex_lock(&worker->lock);
    queue_put(&worker->waiting, job);
    pthread_mutex_unlock(&worker->lock);
    pthread_cond_signal(&worker->wake);
}

void disk_worker_await(struct disk_worker *worker)
{
    pthread_mutex_lock(&worker->lock);
    while (worker->running || worker->waiting.first != NULL)
        pthread_cond_wait(&worker->idle, &worker->lock);
    pthread_mutex_unlock(&worker->lock);
}

struct disk_job *disk_worker_take(struct disk_worker *worker)
{
    pthread_mutex_lock(&worker->lock);
    struct disk_job *done = worker->done.first;
    queue_init(&worker->done);
    pthread_mutex_unlock(&worker->lock);
    return done;
}
