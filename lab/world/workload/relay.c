/* Clients have messages relayed along random routes, with output on the way. */
#include "lab/world/workload/workload.h"
#include "lessons/logging/message_logging.h"

static void ask_relay(struct world *world, struct client *client, uint32_t node, bool read)
{
    (void)read;
    char text[WORKLOAD_TEXT_SIZE] = "RELAY ";
    char *step = text + strlen(text);
    for (int64_t count = random_between(&client->random, 1, RELAY_STEPS_MAX); count > 0; count--)
        *step++ = random_chance(&client->random, 1, 4) ? '!'
                                                       : (char)('1' + random_below(&client->random, world->node_count));
    workload_say(world, client, node, text);
}

const struct workload relay_workload = {.service = "relay", .ask_raw = ask_relay};
