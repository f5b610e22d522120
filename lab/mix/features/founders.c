/* Now and then all founders start with empty disks and --init, and a node that has joined greets them, before or after
 * they have found each other. The cluster would not survive that, so it happens beside the run: the founders have their
 * own memory, disks and network, and only the greetings are those of the run's node.
 *
 *     FOUNDED  founders that were greeted in time found no cluster, and the others stop when they are greeted */
#include "base/error.h"
#include "base/heap_system.h"
#include "base/panic.h"
#include "lab/mix/feature.h"
#include "node/backup/revival.h"
#include "node/node_arrival.h"
#include "node/node_founding.h"

enum { BETWEEN_MS = 2000, TRIALS_MAX = 2, DISK_BYTES = 4 << 20, ROUNDS = 30, ROUND_MS = 10 };

struct founder {
    struct world_disk disk;
    struct group_spec spec;
    struct node_options options;
    uint32_t peers[MIX_FOUNDERS - 1];
    struct node *node;
};

static uint32_t trials;

static void configure(struct mix *mix)
{
    (void)mix;
    trials = 0;
}

static void start_empty(struct founder *founder, const struct process *process, struct heap *heap)
{
    const struct world *world = process->world;
    char why[200];
    world_disk_init(&founder->disk, heap, 0, DISK_BYTES, NULL, NULL);
    founder->disk.door.submit = disk_submit_at_once;
    founder->spec = process->spec;
    founder->spec.members = world->members;
    founder->spec.member_count = MIX_FOUNDERS;
    founder->spec.k = world_k_of(founder->spec.protocol, MIX_FOUNDERS);
    for (uint32_t i = 0; i < MIX_FOUNDERS - 1; i++)
        founder->peers[i] = i + 1 + (i + 1 >= process->id);
    struct node_options *options = &founder->options;
    *options = process->options;
    options->cache = (struct node_cache){0};
    options->groups = &founder->spec;
    options->disk = &founder->disk.door;
    options->peers = founder->peers;
    options->peer_count = MIX_FOUNDERS - 1;
    options->init = options->checks_members = false;
    options->founds = true;
    options->memory_bytes = 0;
    options->last_resort = NULL;
    options->crew = (struct crew_door){0};
    options->wall_ns = process_wall_ns(process, world->now_ns);
    void *region = heap_alloc(heap, process->region_size);
    invariant(region != NULL, "there is room for the founders");
    int error = node_create(&founder->node, heap_init(region, process->region_size), options, why, sizeof why);
    invariant(error == OK, "a founder starts with an empty disk");
}

/* As the real host does when `from` has dialled. */
static void greet(const struct node *from, struct founder *to)
{
    uint8_t bytes[NODE_GREETING_SIZE_MAX];
    struct span said = span_of(bytes, node_greeting(from, to->options.id, bytes));
    struct greeting greeting;
    char why[8];
    if (node_greeting_read(to->node, said, &greeting, why, sizeof why) > 0)
        node_peer_connected(to->node, &greeting);
    else
        (void)node_meet_stranger(to->node, said);
}

static void turn(struct founder *founders, struct founder *founder, int64_t elapsed_ns)
{
    node_turn(founder->node, founder->options.now_ns + elapsed_ns, founder->options.wall_ns + elapsed_ns);
    (void)node_write(founder->node);
    for (uint32_t i = 0; i < MIX_FOUNDERS - 1; i++) {
        uint32_t to = founder->peers[i];
        struct span bytes = node_output(founder->node, to);
        int64_t taken = bytes.size > 0
                            ? node_receive(founders[to - 1].node, founder->options.id, bytes.data, bytes.size)
                            : 0;
        if (taken > 0)
            node_output_sent(founder->node, to, (size_t)taken);
    }
}

/* Returns how many of them have founded a cluster. */
static uint32_t let_them_meet(struct founder *founders)
{
    uint32_t count = 0;
    for (struct founder *founder = founders; founder < founders + MIX_FOUNDERS; founder++)
        for (uint32_t i = 0; i < MIX_FOUNDERS - 1; i++)
            greet(founder->node, &founders[founder->peers[i] - 1]);
    for (int64_t round = 0; round < ROUNDS; round++)
        for (uint32_t place = 0; place < MIX_FOUNDERS; place++)
            turn(founders, &founders[place], round * ROUND_MS * NS_PER_MS);
    for (uint32_t place = 0; place < MIX_FOUNDERS; place++)
        count += node_arrival(founders[place].node) != ARRIVAL_PENDING;
    return count;
}

static void try_early(struct world *world, struct founder *founders, const struct process *survivor)
{
    uint32_t place = draw(MIX_FOUNDERS);
    greet(survivor->node, &founders[place]);
    if (let_them_meet(founders) > 0)
        world_fail(world, "FOUNDED", "empty founders begin a cluster, although node %u has greeted node %u",
                   survivor->id, place + 1);
}

static void try_late(struct world *world, struct founder *founders, const struct process *survivor)
{
    if (let_them_meet(founders) < MIX_FOUNDERS)
        world_fail(world, "PROGRESS", "empty founders that nobody has greeted begin no cluster");
    for (uint32_t place = 0; place < MIX_FOUNDERS && !world->stopped; place++) {
        greet(survivor->node, &founders[place]);
        if (node_failure(founders[place].node) == NULL)
            world_fail(world, "FOUNDED", "node %u serves an empty cluster, although node %u has greeted it", place + 1,
                       survivor->id);
    }
}

static void act(struct mix *mix)
{
    struct world *world = mix->world;
    if (trials == TRIALS_MAX || !mix_is_due(BETWEEN_MS))
        return;
    const struct process *survivor = &world->processes[MIX_FOUNDERS + draw(world->node_count - MIX_FOUNDERS)];
    if (!survivor->up || node_arrival(survivor->node) == ARRIVAL_PENDING)
        return;
    struct heap *heap = heap_create_sparse(MIX_FOUNDERS * (2 * DISK_BYTES + world->processes[0].region_size));
    struct founder *founders = heap != NULL ? heap_alloc_zero(heap, MIX_FOUNDERS * sizeof *founders) : NULL;
    invariant(founders != NULL, "there is address space for the founders (see ulimit -v)");
    for (uint32_t place = 0; place < MIX_FOUNDERS; place++)
        start_empty(&founders[place], &world->processes[place], heap);
    (draw(2) == 0 ? try_early : try_late)(world, founders, survivor);
    heap_destroy_system(heap);
    trials++;
}

static bool has_occurred(const struct mix *mix)
{
    (void)mix;
    return trials > 0;
}

const struct feature founders_feature = {.name = "founders",
                                         .evidence = "a node with data greeted founders with empty disks",
                                         .percent = 20,
                                         .needs = FEATURE_BIT(followers),
                                         .configure = configure,
                                         .act = act,
                                         .has_occurred = has_occurred};
