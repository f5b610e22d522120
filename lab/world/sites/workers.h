/* Producers and consumers of a queue, at sites. They check what docs/using/queues.md promises.
 *
 * Each connection puts numbered jobs under ONCE, and takes jobs, at times from the dead letters. It gives some back,
 * extends or oversleeps the leases of others, and does the rest in a transaction or script that counts the job and
 * acknowledges it. In some runs the counters are in another group than the queue. In others the jobs are put to a queue
 * of another group, and come by a route. Or one route publishes them by MQTT, and another subscribes to them. A
 * worker whose node does not serve the counters gives its jobs back.
 *
 *     MQ-1  each job is done in the end, and then the queue is empty
 *     MQ-3  no attempt at a job is given out twice, and none is acknowledged after a later one was seen
 *     MQ-5  no job is counted twice
 *     BK-1  the routes put each job exactly once
 *
 * A run has ended well once workers.is_counted is set. */
#ifndef LOCKSTEP_HOST_WORLD_SITES_WORKERS_H
#define LOCKSTEP_HOST_WORLD_SITES_WORKERS_H

#include "lab/world/sites/sites.h"

enum { WORKERS_JOBS_MAX = 512 };

struct workers_job {
    bool put;
    uint64_t attempts; /* a bit for each of the first 64 that was given out */
    int latest;
};

enum workers_mode { ONE_GROUP, TWO_GROUPS, ROUTED, BRIDGED, CARELESS };

extern struct workers_state {
    struct workers_job jobs[WORKERS_JOBS_MAX];
    int count;
    int travel_ms;        /* by which leases are longer, so that distant nodes can acknowledge in time */
    int64_t fresh_job_ns; /* when a job was last given out for the first time */
    enum workers_mode mode;
    bool spans, has_group, has_route, has_subscriber, is_empty, is_counted;
    uint64_t redeliveries, refusals, dead_letters;
    struct worker *list; /* SITE_LINES for each place */
} workers;

void workers_begin(enum workers_mode mode);
bool workers_are_routed(void);
void workers_serve(struct world *world, struct line *line);

#endif
