/* Threads beside the loop (crew.h). */
#define _GNU_SOURCE /* SCHED_BATCH, pthread_setname_np */
#include "host/real/crew.h"

#include <semaphore.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "host/real/clock.h"
#include "host/real/thread.h"

enum {
    CALLS = 2,         /* threads that one wakes; they wake the next */
    LAST_LOOKS = 2000, /* for the last job, some microseconds, before the loop sleeps */
    SAVED_US_MIN = 10, /* of a list that pays */
    REST_US_MIN = 250,
};

struct crew {
    /* Whoever has taken a job may read these: they stay until all are finished. */
    crew_job *job;
    void *context;
    uint32_t count;
    atomic_int untaken, unfinished;
    atomic_int_fast64_t cpu_ns; /* that the finished ones took */
    atomic_int asleep;          /* and not called yet */
    atomic_int wanted;          /* threads that are still to be called for this list */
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

/* How many it did; `last`: it was the last to finish. */
static uint32_t work(struct crew *crew, bool helps, bool *last)
{
    int done = 0;
    for (int i = 0; i < CALLS && take(&crew->wanted) > 0 && take(&crew->asleep) > 0; i++)
        sem_post(&crew->called);
    int64_t begun_ns = clock_processor_ns(CLOCK_THREAD_CPUTIME_ID);
    for (int left; (left = take(&crew->untaken)) > 0; done++)
        crew->job(crew->context, crew->count - (uint32_t)left, helps);
    if (done > 0)
        atomic_fetch_add(&crew->cpu_ns, clock_processor_ns(CLOCK_THREAD_CPUTIME_ID) - begun_ns);
    *last = done > 0 && atomic_fetch_sub(&crew->unfinished, done) == done;
    return (uint32_t)done;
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

/* Shared work takes more of the processors than it would take the loop alone, so it must save a quarter more. */
void crew_account_note(struct crew_account *account, int64_t now_ns, int64_t took_ns, int64_t cpu_ns)
{
    if (cpu_ns - took_ns > SAVED_US_MIN * NS_PER_US + took_ns / 4) {
        account->rest_ns /= 2;
        return;
    }
    int64_t longer_ns = 2 * account->rest_ns + REST_US_MIN * NS_PER_US;
    account->until_ns = now_ns + account->rest_ns;
    account->rest_ns = longer_ns < CREW_REST_MS_MAX * NS_PER_MS ? longer_ns : CREW_REST_MS_MAX * NS_PER_MS;
}

bool crew_pays(struct crew_account *account)
{
    if (account->until_ns != 0 && account->until_ns <= clock_monotone_ns())
        account->until_ns = 0;
    return account->until_ns == 0;
}

void crew_run(struct crew *crew, struct crew_account *account, crew_job *job, void *context, uint32_t count,
              uint32_t share)
{
    bool last;
    if (count < 2 * share) {
        for (uint32_t place = 0; place < count; place++)
            job(context, place, false);
        return;
    }
    int64_t begun_ns = clock_monotone_ns();
    crew->job = job;
    crew->context = context;
    crew->count = count;
    atomic_store(&crew->cpu_ns, 0);
    atomic_store(&crew->unfinished, (int)count);
    atomic_store(&crew->wanted, (int)(count / share) - 1);
    atomic_store(&crew->untaken, (int)count);
    account->helped += count - work(crew, false, &last);
    atomic_store(&crew->wanted, 0);
    for (int i = 0; i < LAST_LOOKS && !last; i++)
        last = sem_trywait(&crew->finished) == 0;
    if (!last)
        await(&crew->finished);
    int64_t now_ns = clock_monotone_ns();
    crew_account_note(account, now_ns, now_ns - begun_ns, atomic_load(&crew->cpu_ns));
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
