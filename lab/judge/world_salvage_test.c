/* A recovery from the disks of a deposed leader and of a node that has followed its successor, and from each disk
 * alone. The mixed campaign tries recoveries under all faults (lab/mix/features/recoveries.c). */
#include "lab/world/sites/survivors_testing.h"
#include "node/kernel/node_internal.h"

static void judge_chosen_copy(const struct survivors *survivors)
{
    struct revival *chosen = salvage_of_group(&survivors->salvage, WORLD_GROUP)->revival;
    assert_true(revival_has_key(survivors, chosen, "acknowledged"));
}

static void what_the_successor_has_acknowledged_is_kept(void **state)
{
    (void)state;
    with_deposed_leader(judge_chosen_copy);
}

static uint32_t compared;

static void recover_alone(struct world *world, const struct process *process)
{
    const struct member *member = process->up ? node_member_of(process->node, WORLD_GROUP) : NULL;
    struct survivors survivors;
    /* Unlike `lockstep recover` (tools/rebuild/sources/lost_identity.h), survivors_open leaves out a disk without an
     * identity.
     */
    if (member == NULL || member->state_index == 0 || process->node->identity.standing != STANDING_MEMBER ||
        wal_stored_position(process->node->wal, WORLD_GROUP) + 1 != wal_next_position(process->node->wal, WORLD_GROUP))
        return;
    survivors_open(&survivors, world, place_set_of(process->place));
    const struct salvaged_copy *copy = salvage_of_group(&survivors.salvage, WORLD_GROUP);
    uint64_t index = copy != NULL ? copy->status.index : 0;
    if (index < member->state_index)
        world_fail(world, "SALVAGE", "node %u has executed %llu commands, and a recovery from its disk gets %llu",
                   process->id, (unsigned long long)member->state_index, (unsigned long long)index);
    compared++;
    survivors_close(&survivors);
}

static void recover_next(void *context, struct world *world, uint64_t number)
{
    (void)context;
    recover_alone(world, &world->processes[number % world->node_count]);
    world_alarm(world, world->now_ns + 100 * NS_PER_MS, number + 1);
}

/* The mixed campaign cannot show this: it has no PBFT, and asks for all writes only of all disks together. */
static void a_single_survivor_gives_all_that_it_has_executed(void **state)
{
    (void)state;
    for (uint64_t seed = first_seed; seed <= last_seed; seed++) {
        struct world_options options = sites_stormy(seed);
        struct world_result result;
        struct world *world;
        options.service = &kv_groups_service;
        options.node_count = sites_fewest(options.protocol);
        options.groups_max = 1;
        options.client_count = 2;
        options.time_ns = 4 * NS_PER_S;
        options.heal_at_ns = PLAN_FOREVER;
        options.faults &= ~(uint32_t)WORLD_DISK; /* under PBFT a full disk stores no order that it was only told */
        options.alarm.rings = recover_next;
        size_t size = world_region_size(&options);
        void *region = sites_map(NULL, 0, size);
        world_run(region, size, &options, &result, &world);
        munmap(region, size);
        sites_expect_sound("world_salvage_test", seed, result);
    }
    assert_true(compared > 0);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(what_the_successor_has_acknowledged_is_kept),
                                       cmocka_unit_test(a_single_survivor_gives_all_that_it_has_executed)};
    sites_take_seeds(argc, argv);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
