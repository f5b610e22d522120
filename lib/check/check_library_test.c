/* The checkers as other programs call them: each option arrives, and what is wrong with a call is said. */
#include "lockstep_check.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#define WRITES_1 "{:process 0 :type :invoke :f :write :value 1} {:process 0 :type :ok :f :write :value 1}\n"
#define READS(value) "{:process 1 :type :invoke :f :read} {:process 1 :type :ok :f :read :value " #value "}\n"
#define DECIDES(process, value) "{:process " #process " :type :decide :instance 1 :value " #value "}\n"
#define WITH(...) (&(struct lockstep_check_options){.size = sizeof(struct lockstep_check_options), __VA_ARGS__})

static char why[LOCKSTEP_CHECK_WHY_SIZE];

static enum lockstep_verdict history(const char *text, const struct lockstep_check_options *options)
{
    return lockstep_check_history(text, strlen(text), options, why, sizeof why);
}

static enum lockstep_verdict promise(const char *text, const char *name)
{
    return lockstep_check_promise(text, strlen(text), name, why, sizeof why);
}

static void is(enum lockstep_verdict verdict, enum lockstep_verdict expected, const char *words)
{
    if (verdict != expected || strstr(why, words) == NULL)
        fail_msg("%d '%s' instead of %d '%s'", verdict, why, expected, words);
}

static void options_decide(void **state)
{
    (void)state;
    is(history(WRITES_1 READS(1), WITH(.model = "register")), LOCKSTEP_VERDICT_OK, "");
    is(history(WRITES_1 READS(nil), WITH(.model = "register")), LOCKSTEP_VERDICT_ILLEGAL, "read");
    is(history(WRITES_1 READS(nil), WITH(.model = "register", .consistency = "sequential")), LOCKSTEP_VERDICT_OK, "");
    is(history(READS(0), WITH(.model = "register")), LOCKSTEP_VERDICT_ILLEGAL, "");
    is(history(READS(0), WITH(.model = "register", .initial = "0")), LOCKSTEP_VERDICT_OK, "");
    is(history(WRITES_1, WITH(.model = "register", .format = "json")), LOCKSTEP_VERDICT_UNKNOWN, "line 1");
    is(history(WRITES_1, WITH(.model = "register", .independent = 1)), LOCKSTEP_VERDICT_UNKNOWN, "line 1");
    is(history("", NULL), LOCKSTEP_VERDICT_OK, "");
}

static void promises_are_kept_or_broken(void **state)
{
    (void)state;
    is(promise(DECIDES(1, 5) DECIDES(2, 5), "uniform-agreement"), LOCKSTEP_VERDICT_OK, "");
    is(promise(DECIDES(1, 5) DECIDES(2, 6), "uniform-agreement"), LOCKSTEP_VERDICT_ILLEGAL, "uniform-agreement: ");
    is(promise(DECIDES(1, 5) DECIDES(2, 6), "all"), LOCKSTEP_VERDICT_ILLEGAL, "");
}

static void a_wrong_call_is_never_ok(void **state)
{
    (void)state;
    is(history(WRITES_1, WITH(.model = "teapot")), LOCKSTEP_VERDICT_UNKNOWN, "no model 'teapot'");
    is(history(WRITES_1, WITH(.format = "xml")), LOCKSTEP_VERDICT_UNKNOWN, "options.format");
    is(history(WRITES_1, &(struct lockstep_check_options){0}), LOCKSTEP_VERDICT_UNKNOWN, "options.size");
    is(promise("", "love"), LOCKSTEP_VERDICT_UNKNOWN, "no promise 'love'");
    is(promise("", NULL), LOCKSTEP_VERDICT_UNKNOWN, "NULL");
    is(promise(WRITES_1, "all"), LOCKSTEP_VERDICT_UNKNOWN, "line 1");
    assert_int_equal(lockstep_check_history(NULL, 0, NULL, NULL, 0), LOCKSTEP_VERDICT_UNKNOWN);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(options_decide),
        cmocka_unit_test(promises_are_kept_or_broken),
        cmocka_unit_test(a_wrong_call_is_never_ok),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
