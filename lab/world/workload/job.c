/* Clients ask the first member to run the group's parallel program, again and again. */
#include "lab/world/workload/workload.h"

static void ask_job(struct world *world, struct client *client, uint32_t node, bool read)
{
    (void)read;
    if (node == 1)
        workload_say(world, client, node, "RUN");
}

const struct workload job_workload = {.service = "job", .ask_raw = ask_job};
