/* Clients of the lessons on replication. They use few keys, so that they meet, and never write a value twice. */
#include <stdio.h>
#include <string.h>

#include "base/time.h"
#include "lab/world/workload/workload.h"

/* Each action is a sequence of commands, a letter each: Get, Set, Add, Multiply, sYnc, Lock, Unlock and moVe. */
static const struct {
    const char *protocol, *actions[4];
} habits[] = {
    {"dynamic-replication", {"G", "G", "GGGGGG", "SG"}},
    {"active-replication", {"G", "S", "SG", "AM"}},
    {"conits", {"G", "A", "AG", "M"}},
    {"weak-consistency", {"G", "S", "SG", "SYG"}},
    {"entry-consistency", {"G", "LU", "LSU", "LSU"}},
    {"session-guarantees", {"VG", "VS", "SVG", "SVSG"}},
    {NULL, {"G", "GG", "S", "SG"}},
};

static void write_set(const struct world *world, struct client *client, char key, char text[WORKLOAD_TEXT_SIZE])
{
    snprintf(text, WORKLOAD_TEXT_SIZE, "SET %c %u.%s%llu", key, client->number, world->healed ? "h" : "",
             (unsigned long long)++client->value_number);
}

/* Three sessions seldom meet like this by chance: one posts at a server, one reads the post there and replies at
 * another server, and the third looks at both keys there. The commands are spaced, because reads and updates that come
 * at one instant are not kept in order. */
static void post_and_reply(struct world *world, struct client *client)
{
    static const struct {
        uint32_t node;
        const char *text;
    } steps[] = {{2, "MOVE 2"}, {3, "MOVE 2"}, {1, "MOVE 3"}, {2, "SET x"}, {3, "GET x"}, {3, "MOVE 3"},
                 {3, "SET y"},  {1, "GET y"},  {1, "GET y"},  {1, "GET y"}, {1, "GET x"}};
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        char text[WORKLOAD_TEXT_SIZE];
        snprintf(text, sizeof text, "%s", steps[i].text);
        if (text[0] == 'S')
            write_set(world, client, steps[i].text[4], text);
        world_do(world, &(struct plan_item){.kind = PLAN_REQUEST,
                                            .at_ns = world->now_ns + (int64_t)i * NS_PER_MS,
                                            .client = client->number,
                                            .node = steps[i].node,
                                            .text = span_string(text)});
    }
}

static void ask_copies(struct world *world, struct client *client, uint32_t node, bool read)
{
    (void)read;
    size_t habit = 0;
    while (habits[habit].protocol != NULL && strcmp(habits[habit].protocol, world->options.protocol->name) != 0)
        habit++;
    if (strchr(habits[habit].actions[0], 'V') != NULL && world->node_count >= 3 &&
        random_chance(&client->random, 1, 10)) {
        post_and_reply(world, client);
        return;
    }
    bool counts = strchr(habits[habit].actions[1], 'A') != NULL; /* else sums go to keys that are not read */
    char key = "xxy"[random_below(&client->random, 3)];
    /* A RELEASE can get BUSY or time out, and then the lock rightly stays. These clients do not read their answers, so
     * after healing they free the other key in any case. An action with a lock frees its own key. */
    if (world->healed && strchr(habits[habit].actions[1], 'U') != NULL)
        workload_say(world, client, node, key == 'x' ? "RELEASE y" : "RELEASE x");
    for (const char *letter = habits[habit].actions[random_below(&client->random, 4)]; *letter != '\0'; letter++) {
        char text[WORKLOAD_TEXT_SIZE] = "SYNC";
        unsigned drawn = (unsigned)random_below(&client->random, 840);
        if (*letter == 'G' || *letter == 'L' || *letter == 'U')
            snprintf(text, sizeof text, "%s %c", *letter == 'G' ? "GET" : *letter == 'L' ? "ACQUIRE" : "RELEASE", key);
        else if (*letter == 'S')
            write_set(world, client, key, text);
        else if (*letter == 'A')
            snprintf(text, sizeof text, "ADD %c %d", counts ? key : 'n', (int)(drawn % 12) - 5);
        else if (*letter == 'M')
            snprintf(text, sizeof text, "MULTIPLY %s %d", counts ? "y x" : "n n", drawn % 2 == 0 ? 1 : -1);
        else if (*letter == 'V')
            snprintf(text, sizeof text, "MOVE %u", world->node_count > 1 ? 2 + drawn % (world->node_count - 1) : 1);
        workload_say(world, client, node, text);
    }
}

const struct workload copies_workload = {.service = "copies", .ask_raw = ask_copies};
