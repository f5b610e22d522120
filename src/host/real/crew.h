/* Threads that share a list of jobs with the loop.
 *
 * The loop hands over the list, works on it too, and returns when all are done. So between two lists the threads touch
 * nothing, and during one the loop changes nothing that they read. The threads are of a class that takes no processor
 * away from anybody (SCHED_BATCH): where none is free, the loop does everything and waits for nobody. */
#ifndef LOCKSTEP_HOST_REAL_CREW_H
#define LOCKSTEP_HOST_REAL_CREW_H

#include <stdbool.h>
#include <stdint.h>

enum { CREW_THREADS_MAX = 64 };

struct crew;

/* Of so many threads, the caller's among them. NULL: the system has no more. */
struct crew *crew_create(uint32_t threads);
void crew_free(struct crew *crew);

/* `helps`: this is not the thread that called crew_run. */
typedef void crew_job(void *context, uint32_t place, bool helps);
/* Does the job once for each place below `count`, with a thread for each `share` of them. Returns how many other
 * threads than the caller's did. */
uint32_t crew_run(struct crew *crew, crew_job *job, void *context, uint32_t count, uint32_t share);

#endif
