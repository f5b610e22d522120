/* Clients propose values for one agreement. */
#include <stdio.h>

#include "lab/world/workload/workload.h"

enum { PROPOSALS = 5 };

/* Few values, so that members often propose the same. */
static void ask_proposal(struct world *world, struct client *client, uint32_t node, bool read)
{
    (void)read;
    char text[WORKLOAD_TEXT_SIZE];
    snprintf(text, sizeof text, "PROPOSE %llu", (unsigned long long)random_below(&client->random, PROPOSALS));
    workload_say(world, client, node, text);
}

const struct workload proposal_workload = {.service = "proposal", .ask_raw = ask_proposal};
