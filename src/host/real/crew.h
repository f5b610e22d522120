/* Threads that share a list of jobs with the loop.
 *
 * The loop hands over the list, works on it too, and returns when all are done. So between two lists the threads touch
 * nothing, and during one the loop changes nothing that they read.
 *
 * The threads are of a class that takes no processor away from anybody (SCHED_BATCH). Still they cost time where none
 * is free, since the loop waits for one that has lost its processor within a job, and where a list is done before they
 * are awake. So each kind of work has an account, which says when the loop had better do it alone. */
#ifndef LOCKSTEP_HOST_REAL_CREW_H
#define LOCKSTEP_HOST_REAL_CREW_H

#include <stdbool.h>
#include <stdint.h>

enum { CREW_THREADS_MAX = 64, CREW_REST_MS_MAX = 128 };

struct crew;

/* Of so many threads, the caller's among them. NULL: the system has no more. */
struct crew *crew_create(uint32_t threads);
void crew_free(struct crew *crew);

/* All zeros at first. */
struct crew_account {
    uint64_t helped;  /* jobs that the loop did not do itself */
    int64_t until_ns; /* no list is worth trying before; 0: any is */
    int64_t rest_ns;  /* after the next one that does not pay. Doubled by each such, halved by the others */
};

/* For crew_run: a list has taken `took_ns` until now, and `cpu_ns` of all processors. */
void crew_account_note(struct crew_account *account, int64_t now_ns, int64_t took_ns, int64_t cpu_ns);
bool crew_pays(struct crew_account *account);

/* `helps`: this is not the thread that called crew_run. */
typedef void crew_job(void *context, uint32_t place, bool helps);
/* Does the job once for each place below `count`, with a thread for each `share` of them. */
void crew_run(struct crew *crew, struct crew_account *account, crew_job *job, void *context, uint32_t count,
              uint32_t share);

#endif
