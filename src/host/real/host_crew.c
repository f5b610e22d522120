/* The threads of --threads, and the node's door to them. */
#include <stdio.h>

#include "base/error.h"
#include "host/real/host_internal.h"

struct node_jobs {
    node_job *job;
    void *context;
};

static void run_one(void *context, uint32_t place, bool helps)
{
    (void)helps;
    const struct node_jobs *jobs = context;
    jobs->job(jobs->context, place);
}

static void run(void *context, node_job *job, void *job_context, uint32_t count)
{
    struct host_crew *crew = context;
    crew_run(crew->threads, &crew->groups, run_one, &(struct node_jobs){job, job_context}, count, 1);
}

static bool pays(void *context)
{
    struct host_crew *crew = context;
    return crew_pays(&crew->groups);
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
