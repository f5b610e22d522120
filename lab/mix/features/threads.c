/* Some nodes execute commands through the code that --threads uses, and the others do not, so that digests compare the
 * two. The jobs of a turn run on one thread, in a drawn order. */
#include "lab/mix/feature.h"

static void run_jobs(void *context, node_job *job, void *job_context, uint32_t count)
{
    (void)context;
    for (uint32_t first = count > 0 ? draw(count) : 0, left = count; left > 0; left--)
        job(job_context, (first + left) % count);
}

static void start(struct mix *mix)
{
    for (uint32_t place = 0; place < mix->world->node_count; place++)
        if (place == 0 || draw(2) == 0)
            mix->world->processes[place].options.crew = (struct crew_door){.run = run_jobs, .always = true};
}

static bool has_executed_in_a_job(const struct process *process)
{
    return node_counters(process->node)->executed_ahead > 0;
}

static bool has_occurred(const struct mix *mix)
{
    return mix_any_node(mix, has_executed_in_a_job);
}

const struct feature threads_feature = {.name = "threads",
                                        .evidence = "a command was executed in a job",
                                        .percent = 50,
                                        .lasts = true,
                                        .start = start,
                                        .has_occurred = has_occurred};
