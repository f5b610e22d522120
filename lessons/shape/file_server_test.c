/* The file server: its modules, lost answers, and bad commands. */
#include "lessons/shape/file_server.h"

#include "lessons/shape/shape_testing.h"

static void open_files_outlast_replacements_and_the_module_a_restart(void **state)
{
    (void)state;
    begin(&file_server_protocol, 3, "");
    answers(3, OPEN, "30", "OK");
    answers(1, OPEN, "10", "OK");
    answers(2, REPLACE, "array", ":2");
    answers(1, READ, "", ":10");
    answers(2, REPLACE, "list", ":2");
    answers(3, READ, "", ":30");
    answers(2, REPLACE, "array", ":2");
    answers(1, READ, "", ":11");
    restart(2);
    expect_in(printed(2), "module=array open=0");
    fails(1, READ, "", "server has restarted");
    end();
}

static void after_a_read_without_an_answer_the_position_is_unknown(void **state)
{
    (void)state;
    begin(&file_server_protocol, 2, "");
    answers(1, OPEN, "", "OK");
    answers(1, READ, "20", "");
    isolate(1);
    pass(GIVE_UP_MS);
    expect_in(group.answers[1], "CLUSTERDOWN");
    isolate(0);
    fails(1, READ, "", "position is unknown");
    answers(1, OPEN, "0", "OK");
    answers(1, READ, "", ":0");
    end();
}

static void bad_commands_are_refused(void **state)
{
    (void)state;
    begin(&file_server_protocol, 2, "");
    fails(1, READ, "", "not open");
    fails(1, OPEN, "-1", "from 0 to 1000000000");
    fails(1, READ, "401", "from 0 to 400");
    fails(1, REPLACE, "array", "not the server");
    fails(2, REPLACE, "tree", "no such module");
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(open_files_outlast_replacements_and_the_module_a_restart),
        cmocka_unit_test(after_a_read_without_an_answer_the_position_is_unknown),
        cmocka_unit_test(bad_commands_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
