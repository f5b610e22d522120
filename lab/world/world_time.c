/* What time it was when commands were executed, against the clocks of the members.
 *
 * A group's time may be ahead only by what a majority's clocks once said, and what has passed since. After everything
 * healed it must go on: a little slower than the world, where it is ahead of it. Each command is looked at where it is
 * executed first. */
#include "base/time.h"
#include "lab/world/world_state.h"

enum {
    TOLERANCE_MS = 5000, /* clocks drift and freeze, and are heard of through a network that may be cut */
    SLOWEST_PERCENT = 80,
    KNOWN_STALE_MS = 5000, /* others may go by what a clock said before it was set, until they have asked again */
};

static bool agrees_on_time(const struct world *world)
{
    return protocol_is_consensus(world->options.protocol) && !world->raw;
}

/* The latest that others may believe of a clock. */
static int64_t believed_ns(const struct world *world, uint32_t place)
{
    const struct world_time *time = &world->time;
    int64_t now_ns = process_wall_ns(&world->processes[place], world->now_ns);
    int64_t since_ns = world->now_ns - time->stepped_at_ns[place], before_ns = time->before_ns[place] + since_ns;
    return since_ns < KNOWN_STALE_MS * NS_PER_MS && before_ns > now_ns ? before_ns : now_ns;
}

/* In a cluster with shards, fewer nodes than have founded the group may vote in it. */
static uint32_t fewest_voters(const struct world *world)
{
    uint32_t fewest = world_founders(&world->options);
    for (const struct process *at = world->processes; at < world->processes + world->member_count; at++) {
        const struct group_spec *spec = process_spec(at);
        if (at->up && spec->instance > 0 && spec->member_count < fewest)
            fewest = spec->member_count;
    }
    return fewest;
}

/* The latest time that a majority's clocks have reached. */
static int64_t reached_ns(const struct world *world)
{
    int64_t reached = INT64_MIN, clocks_ns[WORLD_NODES_MAX];
    uint32_t voters = fewest_voters(world);
    for (uint32_t i = 0; i < world->member_count; i++)
        clocks_ns[i] = believed_ns(world, i);
    for (uint32_t i = 0; i < world->member_count; i++) {
        int64_t clock_ns = clocks_ns[i];
        uint32_t later = 0;
        for (uint32_t j = 0; j < world->member_count; j++)
            later += clocks_ns[j] >= clock_ns;
        if (2 * later > voters && clock_ns > reached)
            reached = clock_ns;
    }
    return reached;
}

void time_note(struct world *world)
{
    struct world_time *time = &world->time;
    int64_t reached = reached_ns(world);
    time->most_ns += world->now_ns - time->at_ns;
    time->at_ns = world->now_ns;
    time->most_ns = time->most_ns > reached ? time->most_ns : reached;
}

void time_set(struct process *process)
{
    struct world *world = process->world;
    int64_t before_ns = believed_ns(world, process->place);
    time_note(world);
    world->time.before_ns[process->place] = before_ns;
    world->time.stepped_at_ns[process->place] = world->now_ns;
}

static int64_t tolerated_ns(const struct world *world)
{
    int64_t lies_ns = 0;
    for (uint32_t i = 0; i < world->member_count; i++)
        if (world->processes[i].turned)
            lies_ns = TIME_AHEAD_S_MAX * NS_PER_S;
    return TOLERANCE_MS * NS_PER_MS + lies_ns;
}

void time_applied(const struct process *process, const struct delivery *delivery)
{
    struct world *world = process->world;
    struct world_time *time = &world->time;
    if (delivery->read || delivery->index <= time->index || process->turned || !agrees_on_time(world))
        return;
    time->index = delivery->index;
    time_note(world);
    int64_t ahead_ns = delivery->time_ns - time->most_ns;
    if (ahead_ns > tolerated_ns(world))
        world_fail(world, "TIME",
                   "command %llu was executed at a time that is %lld ms later than a majority's clocks ever said",
                   (unsigned long long)delivery->index, (long long)(ahead_ns / NS_PER_MS));
    if (!world->healed)
        return;
    if (time->healed_ns == 0) {
        time->healed_ns = delivery->time_ns;
        time->healed_at_ns = world->now_ns;
    }
    int64_t passed_ns = world->now_ns - time->healed_at_ns, went_ns = delivery->time_ns - time->healed_ns;
    if (went_ns < passed_ns * SLOWEST_PERCENT / 100 - tolerated_ns(world))
        world_fail(world, "TIME", "%lld ms after everything healed the group's time has gone on by %lld ms",
                   (long long)(passed_ns / NS_PER_MS), (long long)(went_ns / NS_PER_MS));
}
