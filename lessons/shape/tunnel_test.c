/* The tunnel: trains pass one at a time, whatever becomes of messages. */
#include "lessons/shape/tunnel.h"

#include "lessons/shape/shape_testing.h"

static void trains_outlast_lost_messages_and_restarts(void **state)
{
    (void)state;
    begin(&tunnel_protocol, 3, "");
    isolate(2);
    answers(1, TRAIN, "", "enters");
    for (int i = 1; i < TUNNEL_TRAINS_MAX; i++)
        answers(1, TRAIN, "10", "waits");
    fails(1, TRAIN, "", "8 trains");
    fails(1, JAM, "", "shows stop");
    for (uint32_t node = 1; node <= 3; node++) {
        isolate(node);
        pass(2 * (int64_t)TICK_MS);
        restart(node);
    }
    isolate(0);
    pass(20 * (int64_t)TICK_MS);
    assert_string_equal(printed(1), "signal=clear waiting=0 passed=8");
    assert_string_equal(printed(3), "passed=8");
    end();
}

static void bad_commands_are_refused(void **state)
{
    (void)state;
    begin(&tunnel_protocol, 3, "");
    fails(1, TRAIN, "60001", "1 to 60000");
    fails(3, TRAIN, "", "come to the first");
    end();
    begin(&tunnel_protocol, 2, "");
    fails(1, TRAIN, "", "three members");
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(trains_outlast_lost_messages_and_restarts),
        cmocka_unit_test(bad_commands_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
