/* A client at each node follows its writes with WAIT.
 *
 *     WAIT  the count of copies is more than the k failures that the key's group masks, and includes no node that was
 *           down or paused all along, and no read replica
 *
 * Once all has healed, a client at a node that votes in the key's group must be told of three copies. */
#include "access/route.h"
#include "lab/mix/feature.h"

enum { THINK_MS = 600, OTHERS = MIX_FOUNDERS - 1, K_MIN = OTHERS / 2 };

/* What a node knows of a key's group. It may be behind, but it can promise only what it knows. */
struct promise {
    uint64_t group_changes;
    uint32_t instance, k;
};

struct waiter {
    const char *tag;        /* of its key */
    struct promise promise; /* of its node, when it asked */
    uint32_t awaited;       /* replies */
    bool has_written;
    int64_t asked_ns;
    int64_t paused_until_ns[MIX_NODES_MAX]; /* of each node, when it asked */
    uint64_t lives[MIX_NODES_MAX];
};

static struct {
    struct waiter waiters[MIX_NODES_MAX];
    bool fell_short, all_have_it;
} run;

static void configure(struct mix *mix)
{
    (void)mix;
    memset(&run, 0, sizeof run);
}

static uint32_t nodes_that_may_have_it(const struct mix *mix, const struct waiter *waiter)
{
    uint32_t count = 0;
    for (uint32_t place = 0; place < mix->world->node_count - mix->replicas; place++) {
        const struct process *process = &mix->world->processes[place];
        bool was_down = !process->up && process->died_at_ns < waiter->asked_ns;
        bool was_paused = process->up && process->life == waiter->lives[place] &&
                          waiter->paused_until_ns[place] > mix->world->now_ns &&
                          process->paused_until_ns == waiter->paused_until_ns[place];
        count += !was_down && !was_paused;
    }
    return count;
}

static struct promise promise_of(const struct process *process, const char *tag)
{
    struct node_group_status status;
    struct roster roster;
    if (!process->up)
        return (struct promise){0};
    uint32_t group = route_group_of_key(node_directory(process->node), span_string(tag));
    if (node_group_status(process->node, group, &status))
        return (struct promise){node_group_changes(process->node), status.spec->instance, status.spec->k};
    if (node_roster(process->node, group, &roster))
        return (struct promise){node_group_changes(process->node), roster.instance, roster.k};
    return (struct promise){0};
}

/* If the groups or their members have changed meanwhile, the write may have gone to a group of the smallest size. A
 * node that has restarted goes through such changes again. */
static uint32_t others_promised(const struct process *process, const struct waiter *waiter)
{
    const struct promise then = waiter->promise, now = promise_of(process, waiter->tag);
    bool has_lasted = process->life == waiter->lives[process->place] && now.group_changes == then.group_changes &&
                      now.instance == then.instance && now.k == then.k;
    return has_lasted && now.k > K_MIN ? now.k : K_MIN;
}

static void hear_count(struct mix *mix, const struct process *process, const char *reply)
{
    uint32_t others = 0, most = nodes_that_may_have_it(mix, &run.waiters[process->place]);
    if (sscanf(reply, ":%u", &others) != 1)
        return;
    uint32_t least = others_promised(process, &run.waiters[process->place]);
    if (others < least)
        world_fail(mix->world, "WAIT", "node %u counts %u more copies of a write, although %u are promised",
                   process->id, others, least);
    else if (others >= most)
        world_fail(mix->world, "WAIT", "node %u counts %u more copies of a write, which %u nodes may have", process->id,
                   others, most);
    run.fell_short |= others < OTHERS;
    run.all_have_it |= others >= OTHERS && mix->world->healed;
}

static void ask(const struct world *world, struct line *line, struct waiter *waiter)
{
    *waiter = (struct waiter){.awaited = 2, .asked_ns = world->now_ns};
    for (uint32_t place = 0; place < world->node_count; place++) {
        waiter->paused_until_ns[place] = world->processes[place].paused_until_ns;
        waiter->lives[place] = world->processes[place].life;
    }
    waiter->tag = prefixes[draw(GROUPS)];
    waiter->promise = promise_of(line->site->process, waiter->tag);
    int64_t timeout_ms = 100 + 2 * world_round_trip_ns(world) / NS_PER_MS;
    line_say(line, "INCR %swaited\nWAIT %u %lld\n", waiter->tag, OTHERS + draw(2), (long long)timeout_ms);
}

static void talk(struct mix *mix, struct line *line, uint32_t which)
{
    struct waiter *waiter = &run.waiters[line->site->process->place];
    (void)which;
    for (char reply[SITE_ANSWER_SIZE]; line_hear(line, reply);)
        if (--waiter->awaited > 0)
            waiter->has_written = reply[0] == ':';
        else if (waiter->has_written)
            hear_count(mix, line->site->process, reply);
    if (line_connects(line))
        waiter->awaited = 0;
    if (line_is_open(line) && waiter->awaited == 0 && !run.all_have_it && mix_is_due(THINK_MS))
        ask(mix->world, line, waiter);
}

static bool has_occurred(const struct mix *mix)
{
    (void)mix;
    return run.fell_short;
}

static bool has_settled(struct mix *mix)
{
    for (uint32_t place = 0; place < mix->world->node_count; place++)
        if (run.waiters[place].awaited > 0 && !process_is_shunned(&mix->world->processes[place]))
            return UNSETTLED("PROGRESS node %u does not answer WAIT", place + 1);
    return run.all_have_it || UNSETTLED("PROGRESS WAIT never counts three copies");
}

const struct feature waits_feature = {.name = "waits",
                                      .evidence = "a WAIT ended with fewer than three copies",
                                      .percent = 15,
                                      .configure = configure,
                                      .line_count = 1,
                                      .talk = talk,
                                      .has_occurred = has_occurred,
                                      .has_settled = has_settled};
