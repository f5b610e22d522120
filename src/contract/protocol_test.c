/* Names of declared properties, and messages and timers by slot. */
#include "contract/protocol.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

static void names_are_those_of_the_literature(void **state)
{
    (void)state;
    assert_string_equal(order_name(ORDER_NONE), "none");
    assert_string_equal(order_name(ORDER_FIFO), "FIFO");
    assert_string_equal(order_name(ORDER_CAUSAL), "causal");
    assert_string_equal(order_name(ORDER_TOTAL), "total");
    assert_string_equal(failure_model_name(MASKS_NOTHING), "nothing");
    assert_string_equal(failure_model_name(MASKS_CRASH), "crash");
    assert_string_equal(failure_model_name(MASKS_OMISSION), "omission");
    assert_string_equal(failure_model_name(MASKS_TIMING), "timing");
    assert_string_equal(failure_model_name(MASKS_VALUE), "value");
    assert_string_equal(failure_model_name(MASKS_ARBITRARY), "arbitrary");
    assert_string_equal(members_for_k_name(MEMBERS_ANY), "any");
    assert_string_equal(members_for_k_name(MEMBERS_K_PLUS_1), "k+1");
    assert_string_equal(members_for_k_name(MEMBERS_2K_PLUS_1), "2k+1");
    assert_string_equal(members_for_k_name(MEMBERS_3K_PLUS_1), "3k+1");
    assert_string_equal(maturity_name(MATURITY_LAB), "lab");
    assert_string_equal(maturity_name(MATURITY_PRODUCTION), "production");
}

static const struct message_type own_types[] = {{.name = "ASK"}, {.name = NULL}, {.name = "TELL"}};
static const struct message_type part_types[] = {{.name = "BEAT"}};
static const struct timer_kind own_timers[] = {{"retry", 0, false}, {0}};
static const struct timer_kind part_timers[] = {{"beat", 0, false}, {"silence", 5, true}, {0}};
static const struct part part = {"part", {part_types, 1}, part_timers}, mute = {.name = "mute"};
static const struct protocol whole = {
    .messages = {own_types, 3}, .timers = own_timers, .parts = {[1] = &mute, [3] = &part}};

static void one_number_is_another_message_in_each_slot(void **state)
{
    (void)state;
    assert_ptr_equal(protocol_message(&whole, 0, 0), &own_types[0]);
    assert_ptr_equal(protocol_message(&whole, 3, 0), &part_types[0]);
    assert_null(protocol_message(&whole, 0, 1));
    assert_null(protocol_message(&whole, 3, 2));
    for (uint32_t slot = 1; slot <= UINT8_MAX; slot++)
        assert_true(slot == 3 || protocol_message(&whole, (uint8_t)slot, 0) == NULL);
}

static void messages_of_all_slots_are_listed_and_named(void **state)
{
    (void)state;
    struct declared_message found;
    assert_true(protocol_message_at(&whole, 1, &found) && found.slot == 0 && found.type == 2);
    assert_true(protocol_message_at(&whole, 2, &found) && found.layout == &part_types[0]);
    assert_false(protocol_message_at(&whole, 3, &found));
    assert_true(protocol_message_named(&whole, span_string("BEAT"), &found) && found.slot == 3 && found.type == 0);
    assert_false(protocol_message_named(&whole, span_string("BEA"), &found));
}

static void timers_of_parts_follow_the_own(void **state)
{
    (void)state;
    assert_int_equal(protocol_timer_place(&whole, 0, 0), 0);
    assert_int_equal(protocol_timer_place(&whole, 3, 0), 1);
    assert_int_equal(protocol_timer_place(&whole, 3, 5), 2);
    assert_int_equal(protocol_timer_place(&whole, 0, 5), -1);
    assert_ptr_equal(protocol_timer_at(&whole, 2), &part_timers[1]);
    assert_null(protocol_timer_at(&whole, 3));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(names_are_those_of_the_literature),
        cmocka_unit_test(one_number_is_another_message_in_each_slot),
        cmocka_unit_test(messages_of_all_slots_are_listed_and_named),
        cmocka_unit_test(timers_of_parts_follow_the_own),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
