/* Threads beside the loop (crew.h). */
#define _GNU_SOURCE /* SCHED_BATCH, pthread_setname_np */
#include "host/real/crew.h"

#include <semaphore.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "host/real/thread.h"

enum {
    CALLS = 2,         /* threads that one wakes; they wake the next */
    LAST_LOOKS = 2000, /* for the last job, some microseconds, before the loop sleeps */
};

struct crew {
    /* Whoever has taken a job may read these: they stay until all are finished. */
    crew_job *job;
    void *context;
    uint32_t count;
    atomic_int untaken, unfinished;
    atomic_int asleep; /* and not called yet */
    atomic_int wanted; /* threads that are still to be called for this list */
    atomic_bool ends;
    sem_t called, finished;
    uint32_t thread_count;
    pthread_t threads[CREW_THREADS_MAX];
};

/* Counts down, but not below 0; what it was before. */
static int take(atomic_int *counter)
{
    int left = atomic_load(counter);
    while (left > 0 && !atomic_compare_exchange_weak(counter, &left, left - 1))
        continue;
    return left;
}

static void await(sem_t *semaphore)
{
    while (sem_wait(semaphore) != 0)
        continue;
}

/* How many it did; `last`: the one that finished last was among them. */
static uint32_t work(struct crew *crew, bool helps, bool *last)
{
    uint32_t done = 0;
    for (int i = 0; i < CALLS && take(&crew->wanted) > 0 && take(&crew->asleep) > 0; i++)
        sem_post(&crew->called);
    *last = false;
    for (int left; !*last && (left = take(&crew->untaken)) > 0; done++) {
        crew->job(crew->context, crew->count - (uint32_t)left, helps);
        *last = atomic_fetch_sub(&crew->unfinished, 1) == 1;
    }
    return done;
}

static void *run(void *context)
{
    struct crew *crew = context;
    (void)pthread_setschedparam(pthread_self(), SCHED_BATCH, &(struct sched_param){0});
    (void)pthread_setname_np(pthread_self(), "lockstep-io");
    for (bool last;;) {
        atomic_fetch_add(&crew->asleep, 1);
        await(&crew->called);
        if (atomic_load(&crew->ends))
            return NULL;
        (void)work(crew, true, &last);
        if (last)
            sem_post(&crew->finished);
    }
}

uint32_t crew_run(struct crew *crew, crew_job *job, void *context, uint32_t count, uint32_t share)
{
    bool last;
    if (count == 0)
        return 0;
    crew->job = job;
    crew->context = context;
    crew->count = count;
    atomic_store(&crew->unfinished, (int)count);
    atomic_store(&crew->wanted, (int)(count / share) - 1);
    atomic_store(&crew->untaken, (int)count);
    uint32_t own = work(crew, false, &last);
    atomic_store(&crew->wanted, 0);
    for (int i = 0; i < LAST_LOOKS && !last; i++)
        last = sem_trywait(&crew->finished) == 0;
    if (!last)
        await(&crew->finished);
    return count - own;
}

struct crew *crew_create(uint32_t threads)
{
    struct crew *crew = threads <= CREW_THREADS_MAX ? calloc(1, sizeof *crew) : NULL;
    if (crew == NULL)
        return NULL;
    sem_init(&crew->called, 0, 0);
    sem_init(&crew->finished, 0, 0);
    for (; crew->thread_count + 1 < threads; crew->thread_count++) {
        if (!thread_start_deaf(&crew->threads[crew->thread_count], run, crew)) {
            crew_free(crew);
            return NULL;
        }
    }
    return crew;
}

void crew_free(struct crew *crew)
{
    if (crew == NULL)
        return;
    atomic_store(&crew->ends, true);
    for (uint32_t i = 0; i < crew->thread_count; i++)
        sem_post(&crew->called);
    for (uint32_t i = 0; i < crew->thread_count; i++)
        pthread_join(crew->threads[i], NULL);
    sem_destroy(&crew->called);
    sem_destroy(&crew->finished);
    free(crew);
}
