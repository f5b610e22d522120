/* The search engine, however it is arranged. */
#include "lessons/shape/search_engine.h"

#include "lessons/shape/shape_testing.h"

static void every_shape_gives_the_same_answers_in_groups_of_any_size(void **state)
{
    (void)state;
    static const char *const shapes[] = {"shape=layers", "shape=objects", "shape=events", "shape=a",
                                         "shape=b",      "shape=c",       "shape=d",      "shape=e"};
    for (uint32_t i = 0; i < 3 * sizeof shapes / sizeof *shapes; i++) {
        uint32_t nodes = 1 + i % 3;
        begin(&search_engine_protocol, nodes, shapes[i / 3]);
        answers(1, SEARCH, "c", "clock");
        answers(nodes, SEARCH, "wamilder", "middleware");
        answers(1, SEARCH, "ce", "client");
        answers(1, SEARCH, "cz", "nil");
        fails(1, SEARCH, "cZ", "1 to 8 letters");
        fails(1, SEARCH, "middlewar", "1 to 8 letters");
        end();
    }
}

static void a_terminal_types_again_what_its_server_has_lost(void **state)
{
    (void)state;
    begin(&search_engine_protocol, 2, "shape=a");
    isolate(2);
    answers(1, SEARCH, "kt", "");
    const struct clerk *client = member_of(1);
    arrives(1, 2, "ECHO", &(struct search_message){.done = 2, .ticket = client->ticket});
    isolate(0);
    pass(TICK_MS);
    assert_string_equal(group.answers[1], "socket");
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_shape_gives_the_same_answers_in_groups_of_any_size),
        cmocka_unit_test(a_terminal_types_again_what_its_server_has_lost),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
