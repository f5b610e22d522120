/* When the feature `scrub` ends the scrubbing, in a world that is put together by hand. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lab/mix/feature.h"

static void scrubbing_ends_at_a_node_that_was_started_with_a_wrong_list_of_members(void **state)
{
    static struct world world = {.options = {.scrub = SCRUB_SOUND}, .node_count = 1, .healed = true};
    static struct process process = {.world = &world, .id = 1};
    const struct feature *scrub = mix_features[FEATURE_scrub];
    struct mix mix = {.world = &world};
    (void)state;
    world.processes = &process;
    world.member_count = world.node_count;
    scrub_equip(&process);
    process.slip.options = process.options;

    scrub->act(&mix);
    assert_false(is_over(&world));
    assert_true(process.options.scrub_interval_ns > 0);
    assert_true(process.slip.options.scrub_interval_ns > 0);

    world.now_ns = clients.spanning_ns = NS_PER_S;
    scrub->act(&mix);
    assert_true(is_over(&world));
    assert_int_equal(process.options.scrub_interval_ns, 0);
    assert_int_equal(process.options.scrub_slice_bytes, 0);
    assert_int_equal(process.slip.options.scrub_interval_ns, 0);
    assert_int_equal(process.slip.options.scrub_slice_bytes, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(scrubbing_ends_at_a_node_that_was_started_with_a_wrong_list_of_members)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
