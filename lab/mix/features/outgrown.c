/* The machines are small, and their data outgrows their memory until it fills the disks. One client writes strings and
 * a long list, reads them back, asks for too much at once, and deletes some. Once all has healed, it makes room.
 *
 *     OUTGROWN  the heaps stay within the memory, and no group refuses a plain DEL for lack of room */
#include <stdio.h>

#include "lab/mix/feature.h"
#include "lab/world/world_greed.h"

enum {
    DISK_BYTES = 20 << 20, /* of which a node grants a little more than its whole memory */
    STRINGS = 170,
    STRING_BYTES = 24 << 10,
    WRITES_AT_ONCE = 40,
};

static struct {
    bool is_on, keeps_own_caches;
    uint32_t written;
} run;

/* These fill the memory themselves, take a refusal for a loss, have larger values than a command may hold here, or run
 * a node that has no value files. `oversized` leaves itself out beside shards. Between distant nodes, a split of so
 * much data in the small pieces of this world takes longer than a run may last. */
static bool is_left_out(const struct mix *mix)
{
    return (mix->features & (FEATURE_BIT(memory) | FEATURE_BIT(reserves) | FEATURE_BIT(large) | FEATURE_BIT(mqtt) |
                             FEATURE_BIT(backups))) != 0 ||
           mix_has(mix, mix_has(mix, FEATURE_shards) ? FEATURE_distance : FEATURE_oversized);
}

static void configure(struct mix *mix)
{
    memset(&run, 0, sizeof run);
    run.is_on = !is_left_out(mix);
    run.keeps_own_caches = mix_setting(mix, FEATURE_outgrown, 4) == 0;
    mix->options.greedy |= run.is_on;
}

static void heard(struct world *world, struct client *, const struct expected *expected, struct span answer)
{
    bool is_full = span_begins_with(answer, "-OOM command not allowed") ||
                   span_begins_with(answer, "-ERR nothing was executed: while");
    if (is_full && expected->kind == EXPECTED_ANSWER && span_begins_with(expected->request, "DEL outgrown"))
        world_fail(world, "OUTGROWN", "a full group has refused the request %.*s", (int)expected->request.size,
                   (const char *)expected->request.data);
}

static const struct dialogue listener = {.heard = heard};

static void start(struct mix *mix)
{
    if (!run.is_on)
        return;
    mix->workload.dialogue = &listener;
    clients.may_lack_memory = true;
    for (uint32_t place = 0; place < mix->world->node_count; place++) {
        struct process *process = &mix->world->processes[place];
        process->spec.tuning.work_factor = 0;
        process->options.cache.halt = mix->world->processes[0].options.cache.halt;
        process->options.cache.disk_bytes = DISK_BYTES + (uint64_t)place * (DISK_BYTES / 16);
        if (place >= mix->world->node_count - mix->replicas)
            process->options.cache.disk_bytes *= 2; /* a replica holds the shards of all nodes */
        process->options.cache.heap_bytes = run.keeps_own_caches ? process->options.cache.heap_bytes : UINT64_MAX;
        /* After a fault a member may execute much at once, and no value goes cold while the disk has its last batch. */
        process->machine_bytes = 2 * process->options.memory_bytes;
    }
}

static void write_more(struct world *world, struct client *client, uint32_t node)
{
    char line[128];
    for (int i = 0; i < WRITES_AT_ONCE; i++) {
        (void)snprintf(line, sizeof line, "SETRANGE outgrown-%u %d x", run.written++ % STRINGS, STRING_BYTES);
        workload_say(world, client, node, line);
    }
    workload_say(world, client, node,
                 "EVAL for\ti=1,100\tdo\tredis.call('RPUSH',KEYS[1],string.rep('x',1000))end 1 outgrown-list");
}

static bool holds_much(const struct process *process)
{
    return node_data_bytes(process->node) > process->options.memory_bytes / 4 * 3;
}

/* The other clients must get their work done. */
static bool make_room(struct world *world, struct client *client, uint32_t node)
{
    char line[64];
    if (!mix_any_node(&(struct mix){.world = world}, holds_much))
        return false;
    workload_say(world, client, node, "DEL outgrown-list");
    for (int i = 0; i < WRITES_AT_ONCE; i++) {
        (void)snprintf(line, sizeof line, "DEL outgrown-%u", run.written++ % STRINGS);
        workload_say(world, client, node, line);
    }
    return true;
}

static bool ask(struct world *world, struct client *client, uint32_t node)
{
    static const char *const others[] = {"LRANGE outgrown-list 0 -1", "LRANGE outgrown-list 40 42",
                                         "LREM outgrown-list 0 y", "LTRIM outgrown-list 50 -1",
                                         "DEL outgrown-1 outgrown-2 outgrown-3"};
    char line[64];
    if (!run.is_on || world->healed)
        return run.is_on && make_room(world, client, node);
    uint32_t drawn = draw(8);
    (void)snprintf(line, sizeof line, "GETRANGE outgrown-%u -2 -1", draw(STRINGS));
    if (drawn < 4)
        write_more(world, client, node);
    else
        workload_say(world, client, node, drawn == 4 ? line : others[draw(sizeof others / sizeof others[0])]);
    return true;
}

static void act(struct mix *mix)
{
    for (uint32_t place = 0; run.is_on && place < mix->world->node_count; place++) {
        struct process *process = &mix->world->processes[place];
        if (!run.keeps_own_caches)
            process->options.cache.heap_bytes = UINT64_MAX; /* the feature `cold` may just have set it */
        uint64_t bytes = process->up && mix->faults == 0 ? node_load(process->node).heap_bytes : 0;
        if (bytes > process->options.memory_bytes)
            world_fail(mix->world, "OUTGROWN", "node %u takes %llu bytes for its data, and has %llu", process->id,
                       (unsigned long long)bytes, (unsigned long long)process->options.memory_bytes);
    }
}

static bool has_outgrown(const struct process *process)
{
    return holds_much(process) && node_load(process->node).heap_bytes < process->options.memory_bytes / 8 * 5;
}

static bool has_occurred(const struct mix *mix)
{
    return run.is_on && mix_any_node(mix, has_outgrown);
}

const struct feature outgrown_feature = {.name = "outgrown",
                                         .evidence = "a node held half as much data again as its memory allows",
                                         .percent = 90,
                                         .needs = FEATURE_BIT(cold),
                                         .configure = configure,
                                         .start = start,
                                         .client_count = 1,
                                         .ask = ask,
                                         .act = act,
                                         .has_occurred = has_occurred};
