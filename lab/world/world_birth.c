/* A cluster that begins by itself: its members start with empty disks and --init in their start command, at every
 * start, as operators do who leave it there for ever. They find out from each other that they are new
 * (node/identity/node_arrive.c).
 *
 * Once one member has started, all nodes have stored the cluster's first list: so nobody may begin a second one, a disk
 * that is lost is one like any other, and the rest hold all that there is to remember. Before that, the others may wait
 * for ever for a node that loses its disk, which then has an operator begin anew; so nothing is drawn that costs a
 * disk, makes a member say what is wrong, or lasts. */
#include "base/hash.h"
#include "base/time.h"
#include "lab/world/world_state.h"

enum {
    COME_WITHIN_DOUBLINGS = 6, /* of 128 ms */
    BEGINS_WITHIN_MS = 16,     /* once all are there */
    DISK_LOST_DOUBLINGS = 12,  /* of a millisecond, since then */
};

void birth_draw(struct world *world)
{
    const struct world_options *options = &world->options;
    struct random dice = world_dice(options->seed, KEY_BIRTH, 0, 0);
    bool fits = options->protocol->traits.one_log && options->protocol->durable && !world->raw && !options->calm &&
                options->dead == 0 && options->founders == 0 && faults_drawn(world, WORLD_AMNESIA);
    if (!fits || !random_chance(&dice, 1, 2))
        return;
    int64_t within_ns = 128 * NS_PER_MS << random_below(&dice, COME_WITHIN_DOUBLINGS + 1), last_ns = 0;
    if (within_ns > world->heal_at_ns) /* nothing has healed while a founder is yet to come */
        within_ns = world->heal_at_ns;
    world_do(world, &(struct plan_item){.kind = PLAN_BIRTH, .duration_ns = within_ns, .draw = random_u64(&dice)});
    for (uint32_t i = 0; i < world->member_count; i++)
        last_ns = world->processes[i].comes_at_ns > last_ns ? world->processes[i].comes_at_ns : last_ns;
    faults_birth(world, last_ns + random_between(&dice, 0, BEGINS_WITHIN_MS * NS_PER_MS));
}

bool birth_begin(struct world *world, const struct plan_item *item)
{
    for (uint32_t i = 0; i < world->member_count; i++)
        if (world->processes[i].boots > 0)
            return false;
    world->unborn = true;
    for (uint32_t i = 0; i < world->member_count; i++) {
        struct process *process = &world->processes[i];
        struct random dice;
        random_seed(&dice, hash_mix(item->draw, i));
        process->options.founds = true;
        process->comes_at_ns = world->now_ns + (item->draw != 0 ? random_between(&dice, 0, item->duration_ns) : 0);
        schedule_push(&world->schedule, process->comes_at_ns, WORLD_BOOT, i, NULL);
    }
    trace_mark(world, NULL, WORLD_MARK_NOTE, "the members are new, and are to begin their cluster by themselves");
    return true;
}

static void begun(struct world *world, uint64_t cluster)
{
    world->unborn = false;
    world->cluster = cluster;
    for (uint32_t i = 0; i < world->member_count; i++)
        world->processes[i].newborn = true;
    if (faults_drawn(world, WORLD_AMNESIA))
        faults_birth(world, NS_PER_MS << random_below(&world->faults.random, DISK_LOST_DOUBLINGS + 1));
}

void birth_started(struct process *process)
{
    struct world *world = process->world;
    if (!process->options.founds || process->turned)
        return;
    struct greeting greeting;
    node_greeting_of(process->node, &greeting);
    if (world->unborn)
        begun(world, greeting.card.cluster);
    if (greeting.card.cluster != world->cluster)
        world_fail(world, "BIRTH", "node %u takes part in a second cluster, beside the one that has begun",
                   process->id);
}
