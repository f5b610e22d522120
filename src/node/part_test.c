/* What the list of parts must satisfy as a whole. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/kernel/node_parts.h"

static void no_two_parts_receive_the_same_message(void **state)
{
    (void)state;
    /* The kernel has those of greetings and of fetching checkpoints, and REST. */
    uint64_t taken = (MESSAGE_BIT(5) - 1) | MESSAGE_BIT(NODE_REST);
    for (int i = 0; i < PART_COUNT; i++) {
        const struct node_part *part = node_parts[i];
        assert_int_equal(taken & part->messages, 0);
        assert_int_equal((part->messages_of_gateways | part->messages_unproven) & ~part->messages, 0);
        assert_int_equal(part->messages != 0, part->receive != NULL);
        taken |= part->messages;
    }
}

static void no_two_parts_execute_the_same_command(void **state)
{
    (void)state;
    for (unsigned op = 0; op <= OP_SERVICE_FIRST; op++) {
        int owners = op == OP_TICK || op == OP_RESUME || op == OP_SERVICE_FIRST; /* the service's */
        for (int i = 0; i < PART_COUNT; i++)
            owners += node_parts[i]->execute != NULL && op >= node_parts[i]->op_first && op <= node_parts[i]->op_last;
        assert_in_range(owners, 0, 1);
    }
}

/* Otherwise it would act only when something else happens to cause a turn, and it would count as idle. */
static void a_part_that_takes_turns_has_deadlines(void **state)
{
    (void)state;
    for (int i = 0; i < PART_COUNT; i++) {
        const struct node_part *part = node_parts[i];
        for (int moment = TURN_BEGINS; moment <= TURN_ENDS; moment++)
            assert_true(part->on_node[moment] == NULL || part->next_ns != NULL);
        for (int moment = MEMBER_UNSTARTED; moment <= MEMBER_TURN_ENDS; moment++)
            assert_true(part->on_member[moment] == NULL || part->member_next_ns != NULL ||
                        part->member_poll_ns != NULL);
        assert_true(part->wants_turn == NULL || part->next_ns != NULL);
        for (int need = NEEDS_TURN_NOW; need <= NEEDS_EVERY_TURN; need++)
            assert_true(part->busy[need] == NULL || part->member_next_ns != NULL || part->member_poll_ns != NULL);
    }
}

/* Such a part keeps nothing, and nothing depends on what it does. */
static bool only_fetches(const struct node_part *part)
{
    return part->stores != NULL && part->node_state_size + part->member_state_size + part->peer_state_size == 0;
}

static void every_part_has_invariants(void **state)
{
    (void)state;
    for (int i = 0; i < PART_COUNT; i++)
        assert_true(node_parts[i]->check != NULL || node_parts[i]->member_check != NULL || only_fetches(node_parts[i]));
}

static void every_part_has_a_rule_to_switch_off(void **state)
{
    (void)state;
    for (int i = 0; i < PART_COUNT; i++)
        assert_true((node_parts[i]->rules != NULL && node_parts[i]->rules[0] != NULL) || only_fetches(node_parts[i]));
}

static void a_part_loads_what_it_saves(void **state)
{
    (void)state;
    for (int i = 0; i < PART_COUNT; i++)
        assert_int_equal(node_parts[i]->save != NULL, node_parts[i]->load != NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_two_parts_receive_the_same_message),
        cmocka_unit_test(no_two_parts_execute_the_same_command),
        cmocka_unit_test(a_part_that_takes_turns_has_deadlines),
        cmocka_unit_test(every_part_has_invariants),
        cmocka_unit_test(every_part_has_a_rule_to_switch_off),
        cmocka_unit_test(a_part_loads_what_it_saves),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
