/* Values of CONFIG's parameters, at whole nodes in simulated time. */
#include "front/resp/core/front_nodes_test.h"

/* For a size, m is a million. */
static void times_may_have_units(void **state)
{
    (void)state;
    start_all();
    struct connection *client = connect_to(1);
    ask(client, "CONFIG SET timeout 5m;CONFIG GET timeout", "+OK * 300");
    ask(client, "CONFIG SET timeout 1k;CONFIG GET timeout", "+OK * 1000");
    ask(client, "CONFIG SET timeout 500ms;CONFIG SET timeout 5124095576030432h", "-ERR* -ERR*");
    ask(client, "CONFIG SET latency-monitor-threshold 2S;CONFIG GET latency-monitor-threshold", "+OK * 2000");
    ask(client, "CONFIG SET lfu-decay-time 1h stream-idmp-duration 2m hash-max-listpack-value 1m", "+OK");
    ask(client, "CONFIG GET lfu-decay-time", "* 60");
    ask(client, "CONFIG GET stream-idmp-duration", "* 120");
    ask(client, "CONFIG GET hash-max-listpack-value", "* 1000000");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test_teardown(times_may_have_units, tear_down)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
