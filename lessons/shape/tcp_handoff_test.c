/* TCP handoff: segments, and connections that are lost. */
#include "lessons/shape/tcp_handoff.h"

#include "lessons/shape/shape_testing.h"

static void names_of_any_length_get_through_in_groups_of_any_size(void **state)
{
    (void)state;
    for (uint32_t nodes = 1; nodes <= 3; nodes++) {
        const char owner[] = {':', (char)('0' + nodes), '\0'};
        begin(&tcp_handoff_protocol, nodes, nodes == 2 ? "replies=relayed" : "");
        answers(1, GET, "123456789012345", owner);
        answers(1, GET, "1234", owner);
        answers(1, GET, "123", owner);
        fails(1, GET, "1234567890123456", "at most 15 bytes");
        end();
    }
}

static void a_back_end_never_adopts_a_connection_again(void **state)
{
    (void)state;
    begin(&tcp_handoff_protocol, 3, "");
    answers(1, GET, "a", ":3");
    const struct handoff_end own = ((const struct tcp_handoff *)member_of(1))->plain.own;
    restart(3);
    arrives(3, 2, "HANDOFF", &(struct handoff_message){.text = 'a', .connection = own.connection, .first = own.first});
    expect_in(printed(3), "adopted=0");
    fails(1, GET, "a", "RESET");
    answers(1, GET, "a", ":3");
    end();
}

static void a_connection_that_nobody_has_is_reset(void **state)
{
    (void)state;
    begin(&tcp_handoff_protocol, 4, "");
    answers(1, GET, "a", ":3");
    restart(2);
    restart(3);
    fails(1, GET, "a", "RESET");
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(names_of_any_length_get_through_in_groups_of_any_size),
        cmocka_unit_test(a_back_end_never_adopts_a_connection_again),
        cmocka_unit_test(a_connection_that_nobody_has_is_reset),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
