/* Queues under all faults and across restarts, with the clients and the properties of sites/workers.h.
 *
 * `world_queues_test FIRST LAST` runs those seeds. */
#include "lab/world/sites/workers.h"
#include "lab/world/world_sites_testing.h"
#include "service/directory/kv_groups.h"

enum { LEASE_ROUND_TRIPS = 4 };

static bool is_brief; /* no seeds were given, so the longest kind of run is made only once */

/* The world knows for its first group alone how small a disk may be, and which one may stay full. */
static void make_room(struct world *world)
{
    for (uint32_t place = 0; place < world->node_count; place++)
        world->processes[place].disk.capacity_bytes = 64 << 20;
    if (world->healed)
        world_undo(world, PLAN_DISK_FULL, 0);
}

/* A lease runs while the job travels to its worker and the acknowledgement travels back. */
static void serve(struct world *world, struct line *line)
{
    workers.travel_ms = (int)(LEASE_ROUND_TRIPS * world_round_trip_ns(world) / NS_PER_MS);
    workers_serve(world, line);
}

static struct world_result run_seed(uint64_t seed, enum workers_mode mode)
{
    struct world_options options = sites_stormy(seed);
    workers_begin(mode);
    if (workers_are_routed()) { /* the leases of a route that has failed must end in time */
        options.heal_at_ns = 14 * NS_PER_S;
        options.time_ns = 36 * NS_PER_S;
    }
    if (workers.spans) {
        options.faults &= ~(uint32_t)WORLD_AMNESIA;
        options.service = &kv_groups_service;
        options.groups_max = 2;
    }
    return sites_run(
        options,
        (struct sites_plot){.serve = serve, .attend = workers.spans ? make_room : NULL, .restarts = seed % 5 != 0});
}

static void each_job_is_done_once(void **state)
{
    unsigned long long jobs = 0, redeliveries = 0, refusals = 0, dead_letters = 0;
    (void)state;
    for (uint64_t round = CARELESS * first_seed; round < CARELESS * (last_seed + 1); round++) {
        uint64_t seed = round / CARELESS;
        if (round % CARELESS == BRIDGED && is_brief && seed > first_seed)
            continue;
        sites_expect_sound("world_queues_test", seed, run_seed(seed, (enum workers_mode)(round % CARELESS)));
        if (!workers.is_counted)
            fail_msg("seed %llu, mode %d: MQ-1 the queue of %d jobs is not drained", (unsigned long long)seed,
                     workers.mode, workers.count);
        jobs += (unsigned)workers.count;
        redeliveries += workers.redeliveries;
        dead_letters += workers.dead_letters;
        refusals += workers.refusals;
    }
    print_message("%llu jobs, %llu redeliveries, %llu dead letters, %llu late receipts\n", jobs, redeliveries,
                  dead_letters, refusals);
    assert_true(jobs > 0 && redeliveries > 0 && dead_letters > 0 && refusals > 0);
}

/* With a round trip of 300 ms, PBFT orders an acknowledgement about 600 ms after the lease began. */
static void distant_workers_acknowledge_within_their_leases(void **state)
{
    (void)state;
    sites_expect_sound("world_queues_test", 11, run_seed(11, ONE_GROUP));
    assert_true(workers.is_counted);
    assert_true(workers.travel_ms > 0);
}

static void the_write_must_be_in_the_transaction_of_the_acknowledgement(void **state)
{
    uint64_t seed = 1;
    (void)state;
    while (strncmp(run_seed(seed, CARELESS).property, "MQ-", 3) != 0)
        assert_true(seed++ < 10);
}

int main(int argc, char **argv)
{
    last_seed = 3; /* one for each protocol */
    is_brief = argc == 1;
    sites_take_seeds(argc, argv);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_job_is_done_once),
        cmocka_unit_test(distant_workers_acknowledge_within_their_leases),
        cmocka_unit_test(the_write_must_be_in_the_transaction_of_the_acknowledgement),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
