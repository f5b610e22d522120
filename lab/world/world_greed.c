/* Greedy runs (world_greed.h). */
#include "lab/world/world_greed.h"

#include "lab/world/workload/workload.h"

bool greed_is_drawn(const struct world *world)
{
    const struct world_options *options = &world->options;
    return options->greedy || (options->workload == WORKLOAD_ALL && !options->calm &&
                               world_key(options->seed, KEY_CLIENTS, 1, 2) % 3 == 0);
}

void greed_equip(struct process *process)
{
    if (!greed_is_drawn(process->world))
        return;
    process->options.memory_bytes = GREED_MEMORY_BYTES;
    process->spec.tuning.work_factor = GREED_WORK_FACTOR;
    /* Some features give four times the memory. If the service's heap then limited the data, a node would refuse writes
     * that succeed when a backup or `follow` executes the log again, with a larger heap. */
    process->spec.tuning.service_heap_bytes *= process->world->options.greedy ? 2 : 1;
}

void greed_turned(struct process *process)
{
    struct node_load load = node_load(process->node);
    /* The count begins anew with each start, and falls when a group is dropped. */
    int64_t took_ns = load.steps > process->steps_seen ? (int64_t)(load.steps - process->steps_seen) * GREED_STEP_NS
                                                       : 0;
    process->steps_seen = load.steps;
    process->disk.spent_ns += took_ns;
    uint64_t machine_bytes = process->machine_bytes != 0 ? process->machine_bytes : process->options.memory_bytes;
    if (load.heap_bytes > machine_bytes)
        world_fail(process->world, "MEMORY", "node %u takes %llu bytes for its data, and its machine has %llu",
                   process->id, (unsigned long long)load.heap_bytes, (unsigned long long)machine_bytes);
}

/* ---- asking ---- */

#define ENDLESS "EVAL redis.call('SETRANGE','greedy',200000,'x');repeat(redis.call)('BITCOUNT','greedy')until(false)"

static void say(struct world *world, struct client *client, uint32_t node, const char *text, uint64_t times)
{
    while (times-- > 0)
        workload_say(world, client, node, text);
}

void greed_ask_for_memory(struct world *world, struct client *client, uint32_t node)
{
    static const char *const alone[] = {
        "SETBIT greedy-a 40000000 1", "SETBIT greedy-a 12000000 1", "SETRANGE greedy-b 900000 x",
        "COPY greedy-a greedy-c",     "BITOP NOT greedy-c greedy-b", "DEL greedy-a greedy-b greedy-c",
    };
    say(world, client, node, alone[random_below(&client->random, sizeof alone / sizeof alone[0])], 1);
}

void greed_ask(struct world *world, struct client *client, uint32_t node)
{
    uint64_t drawn = random_below(&client->random, 16);
    if (drawn == 0) {
        say(world, client, node, ENDLESS " 0", 1 + random_below(&client->random, 3));
    } else if (drawn < 3) {
        say(world, client, node, "MULTI", 1);
        say(world, client, node, "DEL greedy-b", 1);
        say(world, client, node, "SETBIT greedy-b 12000000 1", 1);
        /* Beside other keys, the script must declare its own, which may be in another shard. */
        say(world, client, node, drawn == 1 ? "SETBIT greedy-c 12000000 1" : ENDLESS " 1 greedy", 1);
        say(world, client, node, "EXEC", 1);
    } else {
        greed_ask_for_memory(world, client, node);
    }
}
