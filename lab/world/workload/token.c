/* Clients count the circulating tokens, at one node or with a snapshot of all. */
#include "lab/world/workload/workload.h"

static void ask_token(struct world *world, struct client *client, uint32_t node, bool read)
{
    workload_say(world, client, node, read ? "COUNT" : "SNAPSHOT");
}

/* Tokens never stop moving. On a fast network a minute would have millions of events. */
const struct workload token_workload = {.service = "token", .ask_raw = ask_token, .latency_factor = 100};
