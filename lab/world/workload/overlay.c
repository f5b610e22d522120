/* Clients of the overlays put, get and look up a few keys. */
#include <stdio.h>

#include "lab/world/workload/workload.h"

static void ask_overlay(struct world *world, struct client *client, uint32_t node, bool read)
{
    char text[WORKLOAD_TEXT_SIZE];
    unsigned key = (unsigned)random_below(&client->random, 8);
    if (read)
        snprintf(text, sizeof text, "%s k%u", random_chance(&client->random, 1, 2) ? "GET" : "LOOKUP", key);
    else
        snprintf(text, sizeof text, "PUT k%u %u", key, (unsigned)random_below(&client->random, 1000));
    workload_say(world, client, node, text);
}

const struct workload overlay_workload = {.service = "overlay", .ask_raw = ask_overlay};
