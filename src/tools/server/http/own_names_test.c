/* Which values of the header Host get the dashboard. */
#include "tools/server/http/own_names.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/error.h"

static void only_addresses_and_given_names_are_own(void **state)
{
    (void)state;
    const struct host_options options = {
        .listen = "0.0.0.0:7001", .advertise = "node-1:7001", .http_names = "db.example, *.pods.example."};
    const char *const own[] = {NULL,     "127.0.0.1:8081", "[::1]:8081",     "LocalHost:8081",
                               "node-1", "DB.example.:80", "a.pods.example", "a.b.pods.example:1"};
    const char *const foreign[] = {"other.example",  "127.0.0.1.other.example", "localhost.other.example",
                                   "node-1.example", "mydb.example",            "db.example.org",
                                   "pods.example",   "mypods.example"};
    for (size_t i = 0; i < sizeof own / sizeof own[0]; i++)
        assert_true(own_names_include(&options, own[i]));
    for (size_t i = 0; i < sizeof foreign / sizeof foreign[0]; i++) {
        assert_false(own_names_include(&options, foreign[i]));
        assert_true(own_names_include(&(struct host_options){.http_names = "*"}, foreign[i]));
    }
}

static int check(const char *names)
{
    char why[256];
    return own_names_check(&(struct host_options){.http_names = names}, why, sizeof why);
}

static void slips_in_the_list_are_refused(void **state)
{
    (void)state;
    assert_int_equal(check(NULL), OK);
    assert_int_equal(check("db.example,*.pods.example,*"), OK);
    const char *const slips[] = {"https://db.example", "a,db.example:8081", "*db.example", "db.*", ".example", "*."};
    for (size_t i = 0; i < sizeof slips / sizeof slips[0]; i++)
        assert_int_equal(check(slips[i]), ERROR_INVALID);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_addresses_and_given_names_are_own),
        cmocka_unit_test(slips_in_the_list_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
