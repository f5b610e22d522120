/* Clients of the lessons on naming. They use two entities or a few labels, so that they meet. */
#include <stdio.h>
#include <string.h>

#include "lab/world/workload/workload.h"

static unsigned draw(struct client *client, uint32_t count)
{
    return (unsigned)random_below(&client->random, count);
}

static void write_locating(const struct world *world, struct client *client, char text[WORKLOAD_TEXT_SIZE])
{
    const char *protocol = world->options.protocol->name;
    char entity = "aae"[draw(client, 3)];
    unsigned action = draw(client, 40);
    if (action < 16)
        snprintf(text, WORKLOAD_TEXT_SIZE, "MOVE %c %u", entity, 1 + draw(client, world->node_count));
    else if (action == 16 && (strcmp(protocol, "broadcast-location") == 0 || strcmp(protocol, "home-agent") == 0))
        snprintf(text, WORKLOAD_TEXT_SIZE, "SPOOF e");
    else if (action < 22 && strcmp(protocol, "hierarchical-location") == 0)
        snprintf(text, WORKLOAD_TEXT_SIZE, "%s e", action < 18 ? "COPY" : "DROP");
    else
        snprintf(text, WORKLOAD_TEXT_SIZE, "LOCATE %c", entity);
}

/* In each name space m is a mount point, d a directory, s a symbolic link, and x a leaf. */
static void write_resolution(const struct world *world, struct client *client, char text[WORKLOAD_TEXT_SIZE])
{
    static const char *const changes[] = {"MKDIR /d",       "LINK /d/x /x",   "LINK /d/d /d", "SYMLINK /s /m/d",
                                          "SYMLINK /s /m/s", "SYMLINK /s /d", "UNLINK /s",    "UNLINK /m",
                                          "UNLINK /d/x",     "CD /m"};
    static const char *const names[] = {"/m/x", "/m/x",   "/m/m/x", "/m/m/x", "x.m", "x.m.m",
                                        "m/x",  "/m/d/x", "/s/x",   "/m/s/x", "/m/m"};
    unsigned action = draw(client, 20);
    bool mounts_directory = action >= 3 && action < 5 && draw(client, 8) == 0;
    if (action < 3)
        snprintf(text, WORKLOAD_TEXT_SIZE, "BIND /x %u.%llu", client->number,
                 (unsigned long long)++client->value_number);
    else if (action < 5)
        snprintf(text, WORKLOAD_TEXT_SIZE, "MOUNT /m %u%s", 1 + draw(client, world->node_count),
                 mounts_directory ? " /d" : "");
    else if (action < 8)
        snprintf(text, WORKLOAD_TEXT_SIZE, "%s", changes[draw(client, sizeof changes / sizeof *changes)]);
    else
        snprintf(text, WORKLOAD_TEXT_SIZE, "RESOLVE %s", names[draw(client, sizeof names / sizeof *names)]);
}

static void ask_naming(struct world *world, struct client *client, uint32_t node, bool read)
{
    (void)read;
    char text[WORKLOAD_TEXT_SIZE];
    (strstr(world->options.protocol->name, "resolution") != NULL ? write_resolution : write_locating)(world, client,
                                                                                                      text);
    /* A client does not know where an entity is, so it asks every member to move it. */
    for (uint32_t asked = 1; asked <= world->node_count; asked++)
        if (asked == node || strncmp(text, "MOVE", 4) == 0)
            workload_say(world, client, asked, text);
}

const struct workload naming_workload = {.service = "naming", .ask_raw = ask_naming};
