/* The session guarantees: a server that cannot keep one does not answer. */
#include "lessons/replica/copies/session_guarantees.h"

#include "lessons/replica/copies/copies_testing.h"

static void a_server_that_cannot_fetch_a_write_does_not_answer_without_it(void **state)
{
    (void)state;
    begin(&session_guarantees_protocol, 3, "");
    expect(1, SET, "x a", "OK");
    isolate(2);
    expect(1, MOVE, "3", "OK");
    expect(1, GET, "x", "");
    pass(GIVE_UP_MS);
    expect_in(group.answers[1], "CLUSTERDOWN");
    expect(3, GET, "x", "nil");
    isolate(0);
    pass(TICK_MS);
    expect(1, GET, "x", "a");
    end();
}

static void the_later_write_of_a_session_wins_at_all_servers(void **state)
{
    (void)state;
    begin(&session_guarantees_protocol, 3, "guarantees=MW");
    expect(1, SET, "x a", "OK");
    expect(1, SET, "x b", "OK");
    expect(1, MOVE, "3", "OK");
    expect(1, SET, "x c", "OK");
    pass(TICK_MS);
    expect(2, GET, "x", "c");
    expect(3, GET, "x", "c");
    expect_in(state_of(1), "copies=[] server=3 R=[0,0,0] W=[0,2,1]");
    end();
}

static void a_notebook_can_write_as_many_keys_as_a_server(void **state)
{
    (void)state;
    begin(&session_guarantees_protocol, 2, "");
    for (int i = 0; i < COPIES_KEYS_MAX; i++) {
        char arguments[16];
        snprintf(arguments, sizeof arguments, "k%d a", i);
        expect(1, SET, arguments, "OK");
    }
    refuses(1, SET, "x a", "at most 64 keys");
    end();
}

static void only_servers_can_be_moved_to(void **state)
{
    (void)state;
    begin(&session_guarantees_protocol, 3, "");
    refuses(1, MOVE, "1", "the id of a server");
    refuses(1, MOVE, "4", "the id of a server");
    refuses(1, MOVE, "B", "must be an integer");
    end();
}

static void settings_name_guarantees(void **state)
{
    (void)state;
    static const char *const wrong[] = {"guarantees=all", "guarantees=MR,", "guarantees=,MR", "guarantees=MR,none"};
    struct text why = text_begin(NULL, 0);
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++)
        assert_false(session_guarantees_protocol.check_settings(&(struct group_spec){.settings = wrong[i]}, &why));
    assert_true(
        session_guarantees_protocol.check_settings(&(struct group_spec){.settings = "guarantees=WFR,MR"}, &why));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_server_that_cannot_fetch_a_write_does_not_answer_without_it),
        cmocka_unit_test(the_later_write_of_a_session_wins_at_all_servers),
        cmocka_unit_test(a_notebook_can_write_as_many_keys_as_a_server),
        cmocka_unit_test(only_servers_can_be_moved_to),
        cmocka_unit_test(settings_name_guarantees),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
