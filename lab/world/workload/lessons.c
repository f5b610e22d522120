/* Clients play processes that send messages and take checkpoints, or order coffee. */
#include <stdio.h>

#include "lab/world/workload/workload.h"

static void ask_letters(struct world *world, struct client *client, uint32_t node, bool read)
{
    (void)read;
    char text[WORKLOAD_TEXT_SIZE] = "CHECKPOINT";
    if (world->node_count > 1 && !random_chance(&client->random, 1, 8))
        snprintf(text, sizeof text, "SEND %u",
                 1 + (node + (unsigned)random_below(&client->random, world->node_count - 1)) % world->node_count);
    workload_say(world, client, node, text);
}

static void ask_coffee(struct world *world, struct client *client, uint32_t node, bool read)
{
    (void)read;
    static const char *const machines[] = {"works", "spills", "broken"};
    char text[WORKLOAD_TEXT_SIZE];
    uint64_t drawn = random_below(&client->random, 12);
    snprintf(text, sizeof text, "ORDER %s %s", drawn < 3 ? "declined" : "good", machines[drawn % 3]);
    workload_say(world, client, node, text);
}

const struct workload letters_workload = {.service = "letters", .ask_raw = ask_letters};
const struct workload coffee_workload = {.service = "coffee", .ask_raw = ask_coffee};
