/* A trace shows the events of the group `default` alone. These notes show where the other groups stood at its end. */
#include "lab/mix/mix_state.h"

#include "node/node_maxmemory.h"
#include "node/node_suspended.h"

enum { SEATS_SIZE = 120 };

static void write_seats(const struct node *node, uint32_t group, char out[SEATS_SIZE])
{
    struct roster roster = {0};
    size_t used = 0;
    out[0] = '\0';
    (void)node_roster(node, group, &roster);
    for (const struct seat *seat = roster.seats; seat < roster.seats + roster.seat_count && used < SEATS_SIZE; seat++)
        used += (size_t)snprintf(
            out + used, SEATS_SIZE - used, " %u%s%s%s", seat->node, (seat->flags & SEAT_MEMBER) != 0 ? "" : "(learner)",
            (seat->flags & SEAT_PLANNED) != 0 ? "(planned)" : "", (seat->flags & SEAT_LEAVES) != 0 ? "(leaves)" : "");
}

static void trace_group(struct world *world, const struct process *process, uint32_t group)
{
    struct node_group_status status;
    char seats[SEATS_SIZE];
    if (node_has_suspended(process->node, group))
        trace_line(world, process, "group %u: suspended", group);
    if (!node_group_status(process->node, group, &status))
        return;
    const struct node_shares shares = node_shares(process->node, group);
    write_seats(process->node, group, seats);
    trace_line(world, process, "group %u (%s): %s%s%s, instance %u, led by %u, index %llu, seats%s", group,
               status.spec->name, status.member.role, status.member.voter ? "" : " without a vote",
               status.adopting ? ", adopting" : "", status.spec->instance, status.member.orderer,
               (unsigned long long)status.state_index, seats);
    trace_line(world, process, "group %u: %llu updates and %llu reads wait, %llu of %llu bytes are used%s", group,
               (unsigned long long)status.pending_updates, (unsigned long long)status.pending_reads,
               (unsigned long long)status.bytes_used, (unsigned long long)shares.group_bytes,
               shares.refuses ? ", refuses writes" : "");
}

void mix_trace_state(struct world *world)
{
    for (const struct process *process = world->processes; process < world->processes + world->node_count; process++) {
        if (!process->up) {
            trace_line(world, process, "is down");
            continue;
        }
        const struct directory *directory = node_directory(process->node);
        trace_group(world, process, WORLD_GROUP);
        for (uint32_t i = 0; i < directory->count; i++)
            trace_group(world, process, directory->groups[i].number);
    }
}
