/* What the features allow for between distant nodes, in a world that is put together by hand. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lab/world/sites/workers.h"
#include "lab/world/workload/workload.h"
#include "lab/mix/feature.h"
#include "protocol/consensus/shared/pacing.h"

static void a_leader_may_send_8_kib_however_many_messages_may_be_unanswered(void **state)
{
    static const struct workload workload = {.model = MODEL_KEYSPACE};
    static struct world world = {.node_count = 1, .member_count = 1, .workload = &workload};
    static struct process process = {.world = &world, .id = 1};
    struct mix mix = {.world = &world};
    (void)state;
    world.processes = &process;
    random_seed(&sites.random, 1);
    for (uint32_t messages = 1; messages <= 16; messages++) {
        world.tuning = (struct tuning){.append_bytes_max = 64, .append_inflight_max = messages};
        mix_features[FEATURE_distance]->start(&mix);
        assert_true(process.spec.tuning.append_bytes_max * messages >= 8 << 10);
        assert_true(process.spec.tuning.append_bytes_max * PACING_FULL_FLIGHTS >= 8 << 10);
    }
}

static void after_the_faults_a_lease_outlasts_the_turns_of_all_workers(void **state)
{
    enum { NODES = 7, ROUND_TRIP_MS = 300, TURN_MS = 4 * ROUND_TRIP_MS };
    static struct world world = {.node_count = NODES, .network.distance_ns = ROUND_TRIP_MS * NS_PER_MS / 2};
    static struct process process = {.world = &world};
    static struct site site = {.process = &process};
    static struct line line = {.site = &site, .number = SITE_LINES - 1, .parked = true};
    struct mix mix = {.world = &world};
    (void)state;
    random_seed(&sites.random, 1);
    workers_begin(TWO_GROUPS);

    assert_true(mix_features[FEATURE_queues]->serve(&mix, &line));
    assert_true(workers.travel_ms < NODES * TURN_MS);

    world.healed = true;
    assert_true(mix_features[FEATURE_queues]->serve(&mix, &line));
    assert_true(workers.travel_ms >= NODES * TURN_MS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_leader_may_send_8_kib_however_many_messages_may_be_unanswered),
        cmocka_unit_test(after_the_faults_a_lease_outlasts_the_turns_of_all_workers)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
