/* The threads of --threads, and the node's door to them.
 *
 * Groups execute on them only while that saves the loop time: short work is done before a thread is awake, and on a
 * full machine none wakes. After a try that saved too little the next ones are left out, more of them each time. */
#include <stdatomic.h>
#include <stdio.h>

#include "base/error.h"
#include "host/real/clock.h"
#include "host/real/host_internal.h"

enum {
    SAVED_US_MIN = 30, /* beside an eighth of the time: noting results and taking them costs something too */
    REST_MAX = 127,
};

struct timed_jobs {
    node_job *job;
    void *context;
    atomic_int_fast64_t cpu_ns;
};

static void run_timed(void *context, uint32_t place, bool helps)
{
    (void)helps;
    struct timed_jobs *jobs = context;
    int64_t begun_ns = clock_processor_ns(CLOCK_THREAD_CPUTIME_ID);
    jobs->job(jobs->context, place);
    atomic_fetch_add(&jobs->cpu_ns, clock_processor_ns(CLOCK_THREAD_CPUTIME_ID) - begun_ns);
}

static void run(void *context, node_job *job, void *job_context, uint32_t count)
{
    struct host_crew *crew = context;
    struct timed_jobs jobs = {.job = job, .context = job_context};
    int64_t begun_ns = clock_monotone_ns();
    crew->jobs_helped += crew_run(crew->threads, run_timed, &jobs, count, 1);
    int64_t took_ns = clock_monotone_ns() - begun_ns;
    bool paid = jobs.cpu_ns - took_ns > SAVED_US_MIN * NS_PER_US + took_ns / 8;
    crew->rest = crew->rest_left = paid ? 0 : (2 * crew->rest + 1) & REST_MAX;
}

static bool pays(void *context)
{
    struct host_crew *crew = context;
    if (crew->rest_left == 0)
        return true;
    crew->rest_left--;
    return false;
}

int host_crew_open(struct real_host *host, char *why, size_t why_size)
{
    if (host->options.threads <= 1 || (host->crew.threads = crew_create(host->options.threads)) != NULL)
        return OK;
    snprintf(why, why_size, "the system does not start %u threads; lower --threads, or raise `ulimit -u`",
             host->options.threads);
    return ERROR_NO_MEMORY;
}

struct crew_door host_crew_door(struct real_host *host)
{
    /* Each job takes address space for its answers, and each thread some for scripts. */
    if (host->crew.threads == NULL || host->node_options.regions_bytes_max != 0)
        return (struct crew_door){0};
    return (struct crew_door){.context = &host->crew, .run = run, .pays = pays};
}
