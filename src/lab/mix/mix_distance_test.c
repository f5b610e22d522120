/* How much the feature `distance` lets a leader send in a round trip, in a world that is put together by hand. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lab/mix/feature.h"
#include "protocol/consensus/shared/pacing.h"

static void a_leader_may_send_8_kib_however_many_messages_may_be_unanswered(void **state)
{
    static struct world world = {.node_count = 1, .member_count = 1};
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_leader_may_send_8_kib_however_many_messages_may_be_unanswered)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
