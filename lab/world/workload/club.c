/* Clients of a club publish messages, and make their nodes join and leave. */
#include "lab/world/workload/workload.h"

/* Goodbyes end with the faults, so that the group comes to rest. */
static void ask_club(struct world *world, struct client *client, uint32_t node, bool read)
{
    uint64_t drawn = random_below(&client->random, 100);
    if (drawn < 20)
        workload_say(world, client, node, drawn < 4 && !world->healed ? "LEAVE" : "JOIN");
    else
        workload_publish(world, client, node, read);
}

const struct workload club_workload = {.service = "club", .ask_raw = ask_club};
