/* Disks that are lost: in half of the runs one now and then, in the others all of them, one after the other and again
 * and again, as when somebody replaces them.
 *
 * Those that remember are a majority at every moment. In a round the disk of who orders is the last: then the others
 * hold checkpoints that it wrote, and it may get one of its own back. When all are whole again the power fails, and one
 * more disk does not survive that. */
#include "base/time.h"
#include "lab/world/world_disk_file.h"
#include "lab/world/world_state.h"

enum { REPLACED_OFTENER = 16 };

void faults_draw_disks(struct world *world)
{
    struct faults *faults = &world->faults;
    faults->disks_replaced = (world_key(world->options.seed, KEY_FAULTS, 1, 0) & 1) != 0;
    faults->disks_replaced &= world->options.founders == 0; /* a round would wait for those who have left */
    faults->disks_left = place_set_below(world->member_count);
    if (faults->disks_replaced)
        faults->mean_ns[FAULT_AMNESIA] /= REPLACED_OFTENER;
}

/* False: those that remember would be no majority, or too many members be faulty. */
static bool may_lose(const struct world *world, uint32_t place)
{
    const struct process *process = &world->processes[place];
    return process->up && whole_without(process) && faults_may_strike(world, place);
}

/* All of a disk, what was written last or since a copy was made, or some of its files, if it says which there must be
 * (storage/inventory.h). */
static enum plan_kind loss(struct process *process, uint64_t draw)
{
    uint64_t drawn = hash_mix(draw, 1) % 4;
    if (drawn == 0)
        return PLAN_DAMAGE_END;
    if (drawn == 1 && past_is_known(process))
        return PLAN_PUT_BACK;
    return (draw & 1) == 0 && world_disk_find(&process->disk, "inventory") != NULL ? PLAN_LOSE_FILES : PLAN_AMNESIA;
}

static void lose(struct world *world, uint32_t place, int64_t outage_ns)
{
    uint64_t draw = faults_crash_draw(world);
    world_do(world, &(struct plan_item){.kind = loss(&world->processes[place], draw),
                                        .at_ns = world->now_ns,
                                        .node = place + 1,
                                        .duration_ns = outage_ns,
                                        .draw = draw});
    /* Of somebody, as it may be that one's turn later. */
    world_do(world, &(struct plan_item){.kind = PLAN_SNAPSHOT,
                                        .at_ns = world->now_ns,
                                        .node = 1 + (uint32_t)(hash_mix(draw, 2) % world->member_count)});
}

static uint32_t next_place(struct world *world)
{
    place_set left = world->faults.disks_left;
    place_set others = left & ~place_set_of(faults_orderer(world));
    place_set set = others != 0 ? others : left;
    for (uint64_t skip = random_below(&world->faults.random, place_set_count(set)); skip > 0; skip--)
        set &= set - 1;
    return place_set_count(~set & (set - 1));
}

static void fail_power(struct world *world)
{
    uint32_t place = faults_any_member(world);
    if (whole_others(world, NULL) < world->member_count || !may_lose(world, place))
        return;
    lose(world, place, faults_log(world, 10 * NS_PER_MS, 2 * NS_PER_S));
    for (uint32_t i = 0; i < world->node_count; i++)
        if (i != place)
            world_do(world, &(struct plan_item){.kind = PLAN_CRASH,
                                                .at_ns = world->now_ns,
                                                .node = i + 1,
                                                .duration_ns = faults_log(world, 10 * NS_PER_MS, 2 * NS_PER_S),
                                                .draw = faults_crash_draw(world)});
    world->faults.disks_left = place_set_below(world->member_count);
}

void faults_strike_disk_of(struct world *world, uint32_t place)
{
    if (may_lose(world, place))
        lose(world, place, faults_outage(world));
}

void faults_strike_disk(struct world *world)
{
    struct faults *faults = &world->faults;
    if (world->member_count < 3)
        return; /* those that remember must be a majority */
    if (faults->disks_replaced && faults->disks_left == 0) {
        fail_power(world);
        return;
    }
    uint32_t place = faults->disks_replaced ? next_place(world) : faults_any_member(world);
    if (!may_lose(world, place))
        return;
    lose(world, place,
         faults->disks_replaced ? faults_log(world, 10 * NS_PER_MS, 500 * NS_PER_MS) : faults_outage(world));
    faults->disks_left &= ~place_set_of(place);
}
