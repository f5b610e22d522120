/* Which errors a task accepts as the answer to its request. */
#include "lab/world/sites/tasks.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define NO_ANSWER "-CLUSTERDOWN no answer in time; it has not been executed\r\n"
#define NO_DATABASE "-ERR no database is selected, since the last SELECT of this connection was refused\r\n"
#define NO_USERS "-CLUSTERDOWN too few nodes have answered since this one started\r\n"
#define DONE "+OK\r\n"

static void hear_no_success(struct task *task, struct span reply)
{
    (void)task, (void)reply;
    fail();
}

static bool accepts_for(const char *request, const char *replies)
{
    static struct world_result result;
    static struct world world = {.result = &result};
    static struct process process = {.world = &world};
    static struct site site;
    static struct task list[1][SITE_LINES];
    struct line *line = &site.lines[0];
    result.violated = false;
    site.process = &process;
    line->site = &site;
    line->sent.size = 0;
    tasks.list = list;
    task_of(line)->line = line;
    task_say(task_of(line), hear_no_success, "%s", request);
    site_bytes_add(&line->received, span_string(replies));
    assert_false(task_goes_on(line));
    assert_int_equal(line->received.size, 0);
    return !result.violated;
}

static bool accepts(const char *replies)
{
    return accepts_for("SELECT 2\nSET a 1\nSELECT 0\n", replies);
}

static void only_a_refused_select_explains_a_missing_database(void **state)
{
    (void)state;
    assert_true(accepts(NO_ANSWER NO_DATABASE DONE));
    assert_false(accepts(DONE NO_DATABASE DONE));
    assert_false(accepts("-ERR DB index is out of range\r\n" NO_DATABASE DONE));
    assert_false(accepts(NO_ANSWER "-ERR syntax error\r\n" DONE));
}

/* A node checks a command's rights before its database, and cannot do so until it knows the users. */
static void a_refused_select_explains_it_behind_another_error(void **state)
{
    static const char request[] = "SELECT 2\nSET a 1\nGET a\nSELECT 0\n";
    (void)state;
    assert_true(accepts_for(request, NO_ANSWER NO_USERS NO_DATABASE DONE));
    assert_false(accepts_for(request, DONE NO_USERS NO_DATABASE DONE));
    assert_false(accepts_for(request, "-ERR DB index is out of range\r\n" NO_USERS NO_DATABASE DONE));
    assert_false(accepts_for(request, NO_ANSWER "-ERR syntax error\r\n" NO_DATABASE DONE));
}

static void a_legal_error_does_not_hide_an_earlier_one(void **state)
{
    static const char request[] = "SELECT 2\nSET a 1\nGET a\nSELECT 0\n";
    (void)state;
    assert_true(accepts_for(request, DONE NO_ANSWER NO_ANSWER DONE));
    assert_false(accepts_for(request, DONE "-ERR syntax error\r\n" NO_ANSWER DONE));
    assert_false(accepts_for(request, DONE NO_DATABASE NO_ANSWER DONE));
    assert_false(accepts_for(request, NO_ANSWER "-ERR syntax error\r\n" NO_DATABASE NO_ANSWER));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_refused_select_explains_a_missing_database),
        cmocka_unit_test(a_refused_select_explains_it_behind_another_error),
        cmocka_unit_test(a_legal_error_does_not_hide_an_earlier_one),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
