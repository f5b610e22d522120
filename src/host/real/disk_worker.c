/* A thread for the disk (disk_worker.h): three queues under one lock. */
#include "host/real/disk_worker.h"

#include <pthread.h>
#include <stdlib.h>
#include <time.h>

#include "base/error.h"
#include "host/real/clock.h"
#include "host/real/disk_queue.h"
#include "host/real/thread.h"

enum { REST_FACTOR = 3, REST_NS_MAX = 3000000 };

struct disk_worker {
    pthread_t thread;
    pthread_mutex_t lock;
    pthread_cond_t wake, idle;
    struct disk_queue waiting, resting, done; /* `resting`: jobs that have more pieces */
    int64_t rest_until_ns;
    bool running, stopping, paused;
    void (*notify)(void *context);
    void *context;
};

/* Between two pieces the disk is left to the log, and to the other jobs, for most of the time. */
static void rest_after(struct disk_worker *worker, struct disk_job *job)
{
    int64_t rest_ns = REST_FACTOR * job->elapsed_ns;
    worker->rest_until_ns = job->begun_ns + job->elapsed_ns + (rest_ns < REST_NS_MAX ? rest_ns : REST_NS_MAX);
    disk_queue_put(&worker->resting, job);
}

static void wait_at_most(struct disk_worker *worker, int64_t wait_ns)
{
    struct timespec until;
    clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_sec += (until.tv_nsec + wait_ns) / NS_PER_S;
    until.tv_nsec = (until.tv_nsec + wait_ns) % NS_PER_S;
    pthread_cond_timedwait(&worker->wake, &worker->lock, &until);
}

/* Waits until a job may run. NULL: the thread is to end. */
static struct disk_job *next_job(struct disk_worker *worker, bool follows_piece)
{
    while (!worker->stopping) {
        bool rests = worker->resting.first != NULL && !worker->paused;
        bool waits = worker->waiting.first != NULL && !worker->paused;
        int64_t rest_ns = rests ? worker->rest_until_ns - clock_monotone_ns() : INT64_MAX;
        if (waits && (rest_ns > 0 || follows_piece))
            return disk_queue_take(&worker->waiting);
        if (rest_ns <= 0)
            return disk_queue_take(&worker->resting);
        if (rests)
            wait_at_most(worker, rest_ns);
        else
            pthread_cond_wait(&worker->wake, &worker->lock);
    }
    return NULL;
}

static void give_up_all(struct disk_worker *worker, struct disk_queue *queue)
{
    while (queue->first != NULL) {
        struct disk_job *job = disk_queue_take(queue);
        disk_job_give_up(job);
        disk_queue_put(&worker->done, job);
    }
}

static void *work(void *argument)
{
    struct disk_worker *worker = argument;
    bool goes_on = false;
    pthread_mutex_lock(&worker->lock);
    for (struct disk_job *job; (job = next_job(worker, goes_on)) != NULL;) {
        worker->running = true;
        pthread_mutex_unlock(&worker->lock);
        bool unlinks = job->op == DISK_REMOVE && !job->remains;
        job->gradual = true;
        disk_job_run(job);
        goes_on = job->remains && !unlinks;
        pthread_mutex_lock(&worker->lock);
        worker->running = false;
        pthread_cond_signal(&worker->idle);
        if (goes_on) {
            rest_after(worker, job);
            continue;
        }
        disk_queue_put(&worker->done, job);
        /* Without the lock, which whoever wakes wants at once. */
        pthread_mutex_unlock(&worker->lock);
        worker->notify(worker->context);
        pthread_mutex_lock(&worker->lock);
    }
    give_up_all(worker, &worker->resting);
    give_up_all(worker, &worker->waiting);
    pthread_mutex_unlock(&worker->lock);
    return NULL;
}

static bool start_thread(struct disk_worker *worker)
{
    pthread_mutex_init(&worker->lock, NULL);
    pthread_condattr_t monotone;
    pthread_condattr_init(&monotone);
    pthread_condattr_setclock(&monotone, CLOCK_MONOTONIC);
    pthread_cond_init(&worker->wake, &monotone);
    pthread_condattr_destroy(&monotone);
    pthread_cond_init(&worker->idle, NULL);
    return thread_start_deaf(&worker->thread, work, worker);
}

int disk_worker_start(struct disk_worker **out, void (*notify)(void *context), void *context)
{
    struct disk_worker *worker = calloc(1, sizeof *worker);
    if (worker == NULL)
        return ERROR_NO_MEMORY;
    disk_queue_init(&worker->waiting);
    disk_queue_init(&worker->resting);
    disk_queue_init(&worker->done);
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
    disk_queue_put(&worker->waiting, job);
    pthread_mutex_unlock(&worker->lock);
    pthread_cond_signal(&worker->wake);
}

void disk_worker_drop(struct disk_worker *worker)
{
    pthread_mutex_lock(&worker->lock);
    struct disk_job *job = worker->waiting.first;
    disk_queue_init(&worker->waiting);
    for (struct disk_job *next; job != NULL; job = next) {
        next = job->next;
        if (!job->remains)
            disk_job_give_up(job);
        disk_queue_put(job->remains ? &worker->waiting : &worker->done, job);
    }
    pthread_mutex_unlock(&worker->lock);
    worker->notify(worker->context);
}

void disk_worker_await(struct disk_worker *worker)
{
    pthread_mutex_lock(&worker->lock);
    while (worker->running || worker->waiting.first != NULL || worker->resting.first != NULL)
        pthread_cond_wait(&worker->idle, &worker->lock);
    pthread_mutex_unlock(&worker->lock);
}

struct disk_job *disk_worker_take(struct disk_worker *worker)
{
    pthread_mutex_lock(&worker->lock);
    struct disk_job *done = worker->done.first;
    disk_queue_init(&worker->done);
    pthread_mutex_unlock(&worker->lock);
    return done;
}
