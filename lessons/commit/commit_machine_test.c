/* The tables have the shape that Skeen 1981 asks for. */
#include "lessons/commit/commit_machine.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

/* Is there a state from which both outcomes are one move away, when nothing has failed? */
static bool can_block(const struct commit_machine *machine)
{
    uint32_t before[MACHINE_PREABORT + 1] = {0};
    for (const struct commit_move *move = machine->moves; move->note != NULL; move++)
        before[move->to] |= (uint32_t)!move->after_failure << move->from;
    return (before[MACHINE_COMMIT] & before[MACHINE_ABORT]) != 0;
}

static void only_two_phase_commit_has_a_state_next_to_both_outcomes(void **state)
{
    (void)state;
    assert_true(can_block(&two_phase_roles.coordinator) && can_block(&two_phase_roles.participant));
    assert_false(can_block(&three_phase_roles.coordinator) || can_block(&three_phase_roles.participant));
}

static void decisions_are_final_and_no_input_has_two_rows(void **state)
{
    const struct commit_roles *all[] = {&two_phase_roles, &three_phase_roles, &quorum_roles};
    (void)state;
    for (size_t i = 0; i < 2 * 3; i++) {
        const struct commit_machine *machine = i % 2 == 0 ? &all[i / 2]->coordinator : &all[i / 2]->participant;
        uint32_t inputs[MACHINE_PREABORT + 1] = {0};
        for (const struct commit_move *move = machine->moves; move->note != NULL; move++) {
            assert_int_equal(inputs[move->from] >> move->input & 1, 0);
            inputs[move->from] |= 1u << move->input;
        }
        assert_int_equal(inputs[MACHINE_COMMIT] | inputs[MACHINE_ABORT], 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_two_phase_commit_has_a_state_next_to_both_outcomes),
        cmocka_unit_test(decisions_are_final_and_no_input_has_two_rows),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
