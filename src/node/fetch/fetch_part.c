/* Reads the cold values of many commands together (node/node_cold.h).
 *
 * A front holds its own client's command back until the values are there. A command in the log cannot be held back, so
 * its values are fetched from the moment when it is stored, while it is being replicated.
 *
 * Other commands come without warning: those that a learner is sent, those that a start executes again, and the reads
 * of other nodes. Once one of them has waited for the disk, the values of the next ones are fetched. So the node waits
 * about twice for all of them, and commands that find their values in memory are not looked at. */
#include "node/node_cold.h"
#include "node/part.h"

enum { STORED_COMMANDS_MAX = 512, NEXT_COMMANDS_MAX = 128 };

static void fetch_for(struct member *member, struct span commands, uint32_t count_max)
{
    struct command command;
    for (uint32_t count = 0; count < count_max && command_next(&commands, &command); count++)
        (void)node_fetch(member->node, member->spec->group, &command);
}

static void fetch_for_stored(struct member *member, struct span bulk)
{
    struct bundle bundle;
    if (member->memory != nullptr && member->memory->cache.places > 0 && bundle_open(bulk, &bundle))
        fetch_for(member, bundle.commands, STORED_COMMANDS_MAX);
}

static void fetch_for_next(struct member *member, struct span commands)
{
    fetch_for(member, commands, NEXT_COMMANDS_MAX);
}

static int64_t idle_until_ns(const struct node *)
{
    return PART_IDLE;
}

static int64_t member_idle_until_ns(const struct member *)
{
    return PART_IDLE;
}

const struct node_part fetch_part = {
    .name = "fetch",
    .idle_until_ns = idle_until_ns,
    .member_idle_until_ns = member_idle_until_ns,
    .stores = fetch_for_stored,
    .has_waited = fetch_for_next,
};
