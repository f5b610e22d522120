/* The TP monitor: its queue, its readers, and its limits. */
#include "lessons/shape/tp_monitor.h"

#include "lessons/shape/shape_testing.h"

static void requests_wait_for_a_writer_and_outlast_restarts(void **state)
{
    (void)state;
    begin(&tp_monitor_protocol, 3, "");
    isolate(3);
    for (int i = 0; i < MONITOR_QUEUE_MAX; i++)
        assert_int_equal(ask(1, SHAPE_OP_TRANSFER, "2 3")[0], ':');
    fails(1, TRANSFER, "2 3", "holds 16 requests");
    fails(2, BALANCE, "", "TRYAGAIN");
    restart(1);
    restart(2);
    answers(1, RESULT, "1", "queued");
    isolate(0);
    pass(5 * (int64_t)TICK_MS);
    answers(1, RESULT, "10", "committed");
    answers(1, RESULT, "11", "aborted");
    answers(2, BALANCE, "", ":0");
    answers(3, BALANCE, "", ":200");
    end();
}

static void a_reader_can_refuse_and_can_be_replaced(void **state)
{
    (void)state;
    begin(&tp_monitor_protocol, 5, "");
    answers(1, TRANSFER, "2 3 51", ":1");
    answers(1, RESULT, "1", "aborted");
    isolate(5);
    answers(1, TRANSFER, "2 3 50", ":2");
    answers(1, RESULT, "2", "queued");
    pass(6 * (int64_t)TICK_MS);
    answers(1, RESULT, "2", "committed");
    end();
}

static void bad_commands_are_refused(void **state)
{
    (void)state;
    begin(&tp_monitor_protocol, 3, "");
    fails(1, TRANSFER, "1 2", "between two servers");
    fails(1, TRANSFER, "2 4", "no such member");
    fails(1, TRANSFER, "2 3 0", "from 1 to 1000000");
    fails(2, TRANSFER, "2 3", "the monitor, takes TRANSFER");
    fails(1, RESULT, "1", "last 32 requests");
    fails(2, FORCE, "abort", "not READY");
    fails(2, FORCE, "both", "commit or abort");
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(requests_wait_for_a_writer_and_outlast_restarts),
        cmocka_unit_test(a_reader_can_refuse_and_can_be_replaced),
        cmocka_unit_test(bad_commands_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
