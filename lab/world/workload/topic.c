/* Clients of a topic publish messages. */
#include <stdio.h>

#include "lab/world/workload/workload.h"

enum { BURST_MAX = 3 };

/* Several at one instant, at any nodes: only messages that are under way together can get out of order. */
void workload_publish(struct world *world, struct client *client, uint32_t node, bool read)
{
    (void)read;
    for (uint64_t left = 1 + random_below(&client->random, BURST_MAX); left > 0; left--) {
        char text[WORKLOAD_TEXT_SIZE];
        snprintf(text, sizeof text, "PUBLISH news %u.%llu", client->number, (unsigned long long)++client->value_number);
        workload_say(world, client, node, text);
        node = (uint32_t)random_below(&client->random, world->node_count) + 1;
    }
}

const struct workload topic_workload = {.service = "topic", .ask_raw = workload_publish};
