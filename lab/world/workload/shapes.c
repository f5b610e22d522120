/* Clients of the lessons on architecture. */
#include <stdio.h>
#include <string.h>

#include "lab/world/workload/workload.h"

/* In a command, # stands for a member, and $ for a number that the client has not used before. One that
 * begins with ^ is for the first member. */
static const struct {
    const char *protocol;
    const char *commands[16];
} lessons[] = {
    {"sockets",
     {"LISTEN", "CONNECT #", "CONNECT #", "CLOSE", "SEND $", "SEND $-is-cut-into-several-segments", "SEND $ delivery",
      "SEND $-and-more delivery", "SEND $ processing", "SEND $-and-more processing"}},
    {"tuple-space", {"OUT job $", "OUT job $", "OUT done $", "RD job ?", "IN job ?", "IN done ?", "IN ? ?"}},
    {"search-engine", {"SEARCH c", "SEARCH se", "SEARCH rp", "SEARCH tow", "SEARCH zoo", "SEARCH a1", "SEARCH dial"}},
    {"file-server",
     {"OPEN", "OPEN 7", "READ", "READ", "READ", "READ 3", "READ 20", "READ 60", "REPLACE list", "REPLACE array"}},
    {"tcp-handoff", {"GET a", "GET b", "GET c", "GET about", "GET b/a/long/name", "GET contents", "CLOSE"}},
    {"tp-monitor",
     {"^TRANSFER 2 3", "^TRANSFER 3 2", "^TRANSFER # 2 30", "^TRANSFER 2 # 30", "^TRANSFER 3 # 60", "^RESULT #",
      "BALANCE", "FORCE commit", "FORCE abort"}},
    {"tunnel", {"^TRAIN", "^TRAIN 30", "^TRAIN 10", "^TRAIN #0", "^JAM", "^JAM"}},
    {"n-version", {"^WEEKDAY 202#", "^WEEKDAY 210#", "^WEEKDAY 1#99", "^WEEKDAY #000"}},
    {"tmr-circuit",
     {"^INPUT $", "^INPUT #", "^INPUT #", "^INPUT 7", "STICK device #", "STICK voter #", "STICK none 1"}},
};

static void write_command(const struct world *world, struct client *client, const char *pattern,
                          char text[WORKLOAD_TEXT_SIZE])
{
    int before = (int)strcspn(pattern, "#$");
    uint64_t number = pattern[before] == '#' ? 1 + random_below(&client->random, world->node_count)
                                             : ++client->value_number * 100 + client->number;
    if (pattern[before] == '\0')
        snprintf(text, WORKLOAD_TEXT_SIZE, "%s", pattern);
    else
        snprintf(text, WORKLOAD_TEXT_SIZE, "%.*s%llu%s", before, pattern, (unsigned long long)number,
                 pattern + before + 1);
}

static void ask_shapes(struct world *world, struct client *client, uint32_t node, bool read)
{
    (void)read;
    for (size_t i = 0; i < sizeof lessons / sizeof *lessons; i++) {
        if (strcmp(lessons[i].protocol, world->options.protocol->name) != 0)
            continue;
        char text[WORKLOAD_TEXT_SIZE];
        uint32_t count = 0;
        while (lessons[i].commands[count] != NULL)
            count++;
        write_command(world, client, lessons[i].commands[random_below(&client->random, count)], text);
        workload_say(world, client, text[0] == '^' ? 1 : node, text + (text[0] == '^'));
    }
}

const struct workload shapes_workload = {.service = "shapes", .ask_raw = ask_shapes};
