/* The machines of the feature `memory` begin with four times their memory. Then the limit of one after the other falls,
 * as when pods are resized, and only after that does the client ask for too much. A node that kept to its first limit
 * would then pass the new one, which violates MEMORY.
 *
 *     LIMIT  each node tells its groups the share that its new limit allows */
#include "front/resp/core/front_resize.h"
#include "lab/mix/feature.h"
#include "node/memory_margin.h"
#include "node/node_maxmemory.h"
#include "node/node_memory_limit.h"

enum { FIRST_FACTOR = 4, FALLS_MS = 100, SLACK_PARTS = 32 };

static struct {
    uint64_t final_bytes[MIX_NODES_MAX];
    uint32_t next_place;  /* the limits of the nodes before it have fallen */
    uint32_t heeded;      /* a bit for each place */
    bool fell_under_node; /* that was running */
} run;

static void configure(struct mix *mix)
{
    memset(&run, 0, sizeof run);
    mix->memory_will_fall = true;
}

/* A node that was started with a wrong list of members runs on a copy of its options. */
static void set_limit(struct process *process, uint64_t bytes)
{
    process->options.memory_bytes = process->slip.options.memory_bytes = bytes;
}

static void start(struct mix *mix)
{
    for (uint32_t place = 0; place < mix->world->node_count; place++) {
        struct process *process = &mix->world->processes[place];
        run.final_bytes[place] = process->options.memory_bytes;
        set_limit(process, FIRST_FACTOR * run.final_bytes[place]);
    }
}

static void lower_limit(struct world *world, struct process *process)
{
    set_limit(process, run.final_bytes[process->place]);
    trace_mark(world, process, WORLD_MARK_FAULT, "its memory limit falls");
    if (!process->up)
        return;
    run.fell_under_node = true;
    node_follow_memory_limit(process->node);
    node_announce_memory_limit(process->node);
    for (uint32_t i = 0; i < process->resp_count; i++)
        front_follow_memory_limit(process->fronts[i].state);
    process_wake(process, world->now_ns);
}

/* Only members that vote have a say in a group's share. If a group has had no leader yet, a share of the first limit
 * may still be on its way. */
static bool has_told_groups(const struct process *process)
{
    uint64_t most = memory_for_data(process->options.memory_bytes);
    struct node_group_status status;
    for (uint32_t i = 0, group; node_group_number(process->node, i, &group); i++) {
        if (!node_group_status(process->node, group, &status) || !status.member.voter)
            continue;
        uint64_t own_bytes = node_shares(process->node, group).own_bytes;
        if (own_bytes > most + most / SLACK_PARTS || (own_bytes == 0 && status.pending_updates > 0))
            return false;
    }
    return true;
}

/* A write that is ordered before a node's new share may stop that node, so the client waits for all of them. */
static void act(struct mix *mix)
{
    struct world *world = mix->world;
    if (run.next_place < world->node_count && (world->healed || mix_is_due(FALLS_MS)))
        lower_limit(world, &world->processes[run.next_place++]);
    if (run.next_place < world->node_count || !mix->memory_will_fall)
        return;
    for (uint32_t place = 0; place < world->node_count; place++) {
        const struct process *process = &world->processes[place];
        if (process->up ? has_told_groups(process) : process->life == 0 || process->removed || world->healed)
            run.heeded |= 1u << place;
    }
    mix->memory_will_fall = run.heeded != (1u << world->node_count) - 1;
}

static bool holds_much(const struct process *process)
{
    return node_data_bytes(process->node) > process->options.memory_bytes / 4;
}

static bool has_occurred(const struct mix *mix)
{
    return run.fell_under_node && !mix->memory_will_fall && mix_any_node(mix, holds_much);
}

static bool has_settled(struct mix *mix)
{
    return !mix->memory_will_fall || UNSETTLED("LIMIT node %u still allows a group what its first memory limit allowed",
                                               mix->world->processes[__builtin_ctz(~run.heeded)].id);
}

const struct feature limits_feature = {.name = "limits",
                                       .evidence = "data took a quarter of a memory limit that had fallen",
                                       .percent = 50,
                                       .needs = FEATURE_BIT(memory),
                                       .configure = configure,
                                       .start = start,
                                       .act = act,
                                       .has_occurred = has_occurred,
                                       .has_settled = has_settled};
