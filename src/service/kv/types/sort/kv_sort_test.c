/* SORT: what tests/redis_compare.py cannot hold against Redis. */
#include "service/kv/kv_test.h"

static void patterns_do_not_find_what_has_expired(void **state)
{
    (void)state;
    struct kv_test *test = kv_test_start();
    expect(test, "SADD s 1 2 3", ":3|");
    expect(test, "HSETEX h1 PX 5 FIELDS 1 f b", ":1|");
    expect(test, "HSET h2 f a", ":1|");
    expect(test, "SORT_RO s BY h*->f ALPHA GET # GET h*->f", "*6|$1|3|_|$1|2|$1|a|$1|1|$1|b|");
    kv_test_pass(test, 5);
    expect(test, "SORT s BY h*->f ALPHA GET # GET h*->f", "*6|$1|1|_|$1|3|_|$1|2|$1|a|");
    kv_test_free(test);
}

static void a_product_of_elements_and_patterns_is_refused(void **state)
{
    (void)state;
    enum { COUNT = 6000 };
    static char add[8 * COUNT], sort[8 * COUNT];
    struct kv_test *test = kv_test_start();
    char *add_end = add + sprintf(add, "SADD s"), *sort_end = sort + sprintf(sort, "SORT s STORE s");
    for (int i = 0; i < COUNT; i++) {
        add_end += sprintf(add_end, " %d", i);
        sort_end += sprintf(sort_end, " GET #");
    }
    expect(test, add, ":6000|");
    expect(test, sort, "-ERR SORT fetches at most 512 MiB with GET|");
    expect(test, "SORT s DESC LIMIT 1000 2", "*2|$4|4999|$4|4998|");
    expect(test, "TYPE s", "+set|");
    kv_test_free(test);
}

/* Each element leads to the same long value, or through the same long pattern. */
static void work_that_the_data_do_not_explain_is_ended(void **state)
{
    (void)state;
    enum { COUNT = 2000, SIZE = 20000 };
    static char line[2 * SIZE];
    static const char *const sorts[] = {"SORT l BY w* LIMIT 0 1", "SORT l BY w* ALPHA LIMIT 0 1", line};
    struct kv_test *test = kv_test_start();
    char *end = stpcpy(line, "RPUSH l");
    for (int i = 0; i < COUNT; i++)
        end = stpcpy(end, " a");
    expect(test, line, ":2000|");
    sprintf(line, "SET wa %0*d", SIZE, 1);
    expect(test, line, "+OK|");
    expect(test, "CONFIGURE script-max-steps 100000", "+OK|");
    sprintf(line, "SORT l BY nothing GET %0*d STORE out", SIZE, 1);
    for (size_t i = 0; i < sizeof sorts / sizeof sorts[0]; i++)
        assert_non_null(strstr(kv_test_run(test, sorts[i]), "-ERR the command took far more work"));
    expect(test, "EXISTS out", ":0|");
    expect(test, "SORT l BY v* GET u* STORE out", ":2000|");
    test->level = LEVEL_REDIS_8;
    expect(test, sorts[1], "*1|$1|a|");
    kv_test_free(test);
}

static void a_store_that_is_stopped_for_its_work_says_so(void **state)
{
    (void)state;
    enum { COUNT = 2000 };
    static char line[3 * COUNT];
    struct kv_test *test = kv_test_start();
    char *end = stpcpy(line, "RPUSH l");
    for (int i = 0; i < COUNT; i++)
        end = stpcpy(end, " a");
    expect(test, line, ":2000|");
    expect(test, "CONFIGURE script-max-steps 100000", "+OK|");
    end = stpcpy(line, "SORT l BY nothing STORE out");
    for (int i = 0; i < 500; i++)
        end = stpcpy(end, " GET #");
    assert_non_null(strstr(kv_test_run(test, line), "-ERR the command took far more work"));
    expect(test, "EXISTS out", ":0|");
    test->level = LEVEL_REDIS_8;
    expect(test, line, "-" KV_ERROR_MEMORY "|");
    kv_test_free(test);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(patterns_do_not_find_what_has_expired),
        cmocka_unit_test(a_product_of_elements_and_patterns_is_refused),
        cmocka_unit_test(work_that_the_data_do_not_explain_is_ended),
        cmocka_unit_test(a_store_that_is_stopped_for_its_work_says_so),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
