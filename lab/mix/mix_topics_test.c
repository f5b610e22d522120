/* When the publishers of the feature `topics` rest, in a world that is put together by hand. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lab/world/sites/subscribers.h"
#include "lab/mix/feature.h"

static void hear_all_at(uint32_t place)
{
    for (uint32_t role = HEARS_SAFE; role < SUBSCRIBER_ROLES; role++)
        subscribers.served[role] |= place_set_of(place);
}

static void publishers_go_on_for_a_node_that_joins_while_they_rest(void **state)
{
    static struct world world = {.options = {.followers = true, .founders = 1}, .node_count = 2, .healed = true};
    static struct process processes[] = {{.world = &world, .place = 0}, {.world = &world, .place = 1}};
    const struct feature *topics = mix_features[FEATURE_topics];
    struct mix mix = {.world = &world};
    (void)state;
    world.processes = processes;
    world.member_count = world.node_count;
    topics->configure(&mix);

    hear_all_at(0);
    assert_true(topics->has_settled(&mix));
    assert_true(subscribers.publishers_rest);

    processes[1].life = 1;
    assert_false(topics->has_settled(&mix));
    assert_false(subscribers.publishers_rest);

    hear_all_at(1);
    assert_true(topics->has_settled(&mix));
    assert_true(subscribers.publishers_rest);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(publishers_go_on_for_a_node_that_joins_while_they_rest)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
