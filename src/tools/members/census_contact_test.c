/* How long a census waits for its nodes. They are stand-ins, and their time is only counted. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#define cluster_ask ask_stand_in
#include "tools/members/census.c"
#include "tools/members/member_view.c"

static struct census census;
static int waited_ms;

/* An address is the number of milliseconds that its node takes to answer, or "refuses". */
enum cluster_outcome ask_stand_in(struct cluster_link *link, const char *const *words, struct resp_value *out)
{
    static const char list[] = "{\"node\":1,\"groups\":[{\"group\":0,\"seats\":[{\"node\":1,\"member\":true}]}]}";
    (void)words;
    *out = (struct resp_value){.type = '_'};
    if (strcmp(link->address, "refuses") == 0)
        return CLUSTER_UNREACHABLE;
    int takes_ms = (int)strtol(link->address, NULL, 10);
    waited_ms += takes_ms < link->login.timeout_ms ? takes_ms : link->login.timeout_ms;
    if (takes_ms > link->login.timeout_ms)
        return CLUSTER_TIMEOUT;
    *out = (struct resp_value){.type = '$', .text = strdup(list), .size = strlen(list)};
    return CLUSTER_OK;
}

static enum asked begin(const char *contact)
{
    memset(&census, 0, sizeof census);
    census.contact = contact;
    waited_ms = 0;
    return census_take(&census);
}

static void a_slow_contact_is_waited_for_each_time(void **state)
{
    (void)state;
    assert_int_equal(begin("5000,refuses"), ASKED_DONE);
    assert_int_equal(census_take(&census), ASKED_DONE);
    const char *const words[] = {"MEMBER.DISMISS", "2", NULL};
    assert_int_equal(census_command(&census, census_group(&census, 0), words), ASKED_DONE);
}

static void a_contact_that_hangs_is_passed_over_quickly(void **state)
{
    (void)state;
    assert_int_equal(begin("999999,1"), ASKED_DONE);
    assert_in_range(waited_ms, 1, 2000);
}

static void waiting_has_an_end(void **state)
{
    (void)state;
    assert_int_equal(begin("999999"), ASKED_AGAIN);
    assert_in_range(waited_ms, 1, 10000);
    assert_int_equal(begin("refuses"), ASKED_AGAIN);
    assert_int_equal(waited_ms, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_slow_contact_is_waited_for_each_time),
        cmocka_unit_test(a_contact_that_hangs_is_passed_over_quickly),
        cmocka_unit_test(waiting_has_an_end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
