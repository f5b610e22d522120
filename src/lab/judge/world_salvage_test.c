/* A recovery from the disks of a deposed leader and of a node that has followed its successor. The mixed campaign tries
 * recoveries under all faults (lab/mix/features/recoveries.c). */
#include "host/world/sites/survivors_testing.h"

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

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(what_the_successor_has_acknowledged_is_kept)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
