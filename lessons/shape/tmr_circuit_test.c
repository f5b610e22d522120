/* The circuit, with every choice of stuck parts. */
#include "lessons/shape/tmr_circuit.h"

#include "lessons/shape/shape_testing.h"

/* A stuck voter makes its lane faulty in the next stage. */
static void one_faulty_lane_in_each_stage_is_masked(void **state)
{
    static const char *const parts[] = {"none 1", "device 1", "device 2", "device 3", "voter 1", "voter 2", "voter 3"};
    static const uint32_t spoils[] = {0, 1, 2, 3, 2, 3, 4};
    (void)state;
    begin(&tmr_circuit_protocol, 3, "");
    for (uint32_t choice = 0; choice < 7 * 7 * 7; choice++) {
        uint32_t faulty[5] = {0};
        bool maskable = true;
        for (uint32_t node = 1, rest = choice; node <= 3; node++, rest /= 7) {
            answers(node, STICK, parts[rest % 7], "OK");
            maskable &= ++faulty[spoils[rest % 7]] == 1 || rest % 7 == 0;
        }
        assert_int_equal(strcmp(ask(1, SHAPE_OP_INPUT, "5"), ":47") == 0, maskable);
    }
    end();
}

static void a_silent_lane_is_masked_and_bad_commands_are_refused(void **state)
{
    (void)state;
    begin(&tmr_circuit_protocol, 3, "");
    isolate(3);
    answers(1, INPUT, "0", ":7");
    fails(1, INPUT, "-1", "from 0 to 1000000000");
    fails(2, INPUT, "1", "at member 1");
    fails(2, STICK, "voter 4", "from 1 to 3");
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_faulty_lane_in_each_stage_is_masked),
        cmocka_unit_test(a_silent_lane_is_masked_and_bad_commands_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
