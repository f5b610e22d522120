/* Sockets: buffers, the end of a connection, and bad commands. */
#include "lessons/shape/sockets.h"

#include "lessons/shape/shape_testing.h"

#define LONGEST "012345678901234567890123456789012345678901234567890123456789012"

static void connect_with(const char *settings)
{
    begin(&sockets_protocol, 2, settings);
    answers(2, LISTEN, "", "OK");
    answers(1, CONNECT, "2", "OK");
}

static void the_longest_message_arrives_whole_in_segments_of_one_byte(void **state)
{
    (void)state;
    connect_with("segment=1");
    answers(1, SEND, LONGEST " delivery", "OK");
    answers(2, RECEIVED, "", "nil");
    pass(5);
    answers(2, RECEIVED, "", LONGEST);
    end();
}

static void a_send_blocks_while_the_buffer_is_full(void **state)
{
    (void)state;
    connect_with("");
    isolate(2);
    answers(1, SEND, LONGEST, "OK");
    answers(1, SEND, LONGEST, "OK");
    answers(1, SEND, "last", "");
    isolate(0);
    pass(3 * (int64_t)TICK_MS);
    assert_string_equal(group.answers[1], "OK");
    answers(2, RECEIVED, "", "last");
    expect_in(printed(2), "processed=3");
    end();
}

static void what_was_sent_before_a_close_is_still_processed(void **state)
{
    (void)state;
    connect_with("");
    answers(1, SEND, "one", "OK");
    answers(1, SEND, "two", "OK");
    answers(1, CLOSE, "", "OK");
    answers(1, CONNECT, "2", "");
    pass(TICK_MS);
    assert_string_equal(group.answers[1], "OK");
    answers(2, RECEIVED, "", "two");
    end();
}

static void bad_commands_are_refused(void **state)
{
    (void)state;
    connect_with("");
    fails(1, CONNECT, "2", "connected already");
    fails(2, CONNECT, "3", "no such member");
    fails(2, CONNECT, "1", "does not listen");
    fails(2, SEND, "x", "not connected");
    fails(1, SEND, "x later", "submission, delivery or processing");
    fails(1, OUT, "x y", "takes only");
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_longest_message_arrives_whole_in_segments_of_one_byte),
        cmocka_unit_test(a_send_blocks_while_the_buffer_is_full),
        cmocka_unit_test(what_was_sent_before_a_close_is_still_processed),
        cmocka_unit_test(bad_commands_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
