/* The commands and options of LEVEL_REDIS_8_10: what they do, and that they do nothing below that level.
 * tests/redis_compare.py compares them with the real server. */
#include "service/kv/kv_test.h"

static void batches_keep_the_order_that_is_asked_for(void **state)
{
    static const char *const cases[][2] = {
        {"LMOVEM l m LEFT LEFT COUNT 2 OBO", "*3|$1|b|$1|a|$1|x|"},
        {"LMOVEM l m LEFT LEFT COUNT 2 BULK", "*3|$1|a|$1|b|$1|x|"},
        {"LMOVEM l m LEFT RIGHT EXACTLY 2 OBO", "*3|$1|x|$1|a|$1|b|"},
        {"LMOVEM l m RIGHT LEFT COUNT 2 OBO", "*3|$1|b|$1|c|$1|x|"},
        {"LMOVEM l m RIGHT RIGHT COUNT 9 OBO", "*4|$1|x|$1|c|$1|b|$1|a|"},
        {"BLMOVEM l m RIGHT RIGHT 0 COUNT 2 BULK", "*3|$1|x|$1|b|$1|c|"},
        {"LMOVEM l m LEFT RIGHT", "*2|$1|x|$1|a|"},
        {"LMOVEM l m LEFT RIGHT EXACTLY 4 OBO", "*1|$1|x|"},
    };
    struct kv_test *test = *state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        (void)kv_test_run(test, "DEL l m");
        expect(test, "RPUSH l a b c", ":3|");
        expect(test, "RPUSH m x", ":1|");
        (void)kv_test_run(test, cases[i][0]);
        expect(test, "LRANGE m 0 -1", cases[i][1]);
    }
    expect(test, "EXPIRE l 100", ":1|");
    expect(test, "LMOVEM l l LEFT LEFT COUNT 3 OBO", "*3|$1|c|$1|b|$1|a|");
    expect(test, "LRANGE l 0 -1", "*3|$1|c|$1|b|$1|a|");
    expect(test, "TTL l", ":100|");
    expect(test, "SET text x", "+OK|");
    assert_non_null(strstr(kv_test_run(test, "LMOVEM l text LEFT LEFT COUNT 3 OBO"), "-WRONGTYPE"));
    expect(test, "LMOVEM l m LEFT LEFT COUNT 0 OBO", "-ERR count should be greater than 0|");
    expect(test, "LMOVEM l m LEFT LEFT COUNT 1", "-" KV_ERROR_SYNTAX "|");
    expect(test, "LLEN l", ":3|");
}

static void sets_are_counted_up_to_a_limit(void **state)
{
    struct kv_test *test = *state;
    expect(test, "SADD s a b c 1", ":4|");
    expect(test, "SADD t 1 2", ":2|");
    expect(test, "SUNIONCARD 3 s none t", ":5|");
    expect(test, "SUNIONCARD 2 s t APPROX", ":5|");
    expect(test, "SUNIONCARD 2 s t LIMIT 3", ":3|");
    expect(test, "SDIFFCARD 2 s t", ":3|");
    expect(test, "SDIFFCARD 2 s t LIMIT 2", ":2|");
    expect(test, "SDIFFCARD 2 s t APPROX", "-" KV_ERROR_SYNTAX "|");
}

static void what_lies_beyond_a_cap_is_not_delivered(void **state)
{
    struct kv_test *test = *state;
    expect(test, "XGROUP CREATE x g 0 MKSTREAM", "+OK|");
    expect(test, "XGROUP CREATE y g 0 MKSTREAM", "+OK|");
    expect(test, "XADD x 1-1 f v", "$3|1-1|");
    expect(test, "XADD y 1-1 f v", "$3|1-1|");
    expect(test, "XADD y 2-1 f v", "$3|2-1|");
    expect(test, "XREAD MAXSIZE 1 STREAMS x y 0 0", "*1|*2|$1|x|*1|*2|$3|1-1|*2|$1|f|$1|v|");
    expect(test, "XREAD COUNT 3 MAXCOUNT 2 STREAMS x 0", "-ERR MAXCOUNT must be greater than or equal to COUNT|");
    (void)kv_test_run(test, "XREADGROUP GROUP g c MAXCOUNT 2 STREAMS x y > >");
    expect(test, "XREADGROUP GROUP g c STREAMS x y > >", "*1|*2|$1|y|*1|*2|$3|2-1|*2|$1|f|$1|v|");
}

#define PREPARE "redis.call('himport','prepare','p','a','b');"

static void a_fieldset_lasts_as_long_as_its_script(void **state)
{
    struct kv_test *test = *state;
    expect(test, "HSET h old 1", ":1|");
    expect(test, "EXPIRE h 100", ":1|");
    expect(test, "EVAL " PREPARE "return(redis.call('himport','set','h','p',1,2)) 0", "+OK|");
    expect(test, "HMGET h old a b", "*3|_|$1|1|$1|2|");
    expect(test, "TTL h", ":-1|");
    expect(test, "EVAL return(redis.pcall('himport','set','h','p',1,2)) 0", "-ERR no such fieldset|");
    expect(test, "EVAL " PREPARE "return(redis.pcall('himport','set','h','p',1)) 0",
           "-ERR value count does not match fieldset field count|");
    expect(test, "EVAL return(redis.pcall('himport','prepare','p','a','b','a')) 0",
           "-ERR duplicate field name in fieldset|");
    expect(test, "EVAL " PREPARE PREPARE "return(redis.call('himport','discardall')) 0", ":1|");
}

/* Members of an older build give these answers, and a script can store them. */
static void below_the_level_the_answers_are_those_of_older_builds(void **state)
{
    struct kv_test *test = *state;
    test->level = LEVEL_REDIS_8_10 - 1;
    expect(test, "LMOVEM l m LEFT LEFT", "-" KV_ERROR_UNKNOWN "|");
    expect(test, "SUNIONCARD 1 s", "-" KV_ERROR_UNKNOWN "|");
    expect(test, "XREAD MAXCOUNT 1 STREAMS x 0", "-" KV_ERROR_SYNTAX "|");
    expect(test, "XREAD MAXSIZE 0 STREAMS x 0", "-" KV_ERROR_SYNTAX "|");
    expect(test, "EVAL return(redis.pcall('sdiffcard',1,'s')) 0", "-ERR Unknown command called from script|");
    expect(test, "EVAL return(redis.pcall('himport','discardall')) 0", "-ERR Unknown command called from script|");
}

static int start(void **state)
{
    *state = kv_test_start();
    return 0;
}

static int end(void **state)
{
    kv_test_free(*state);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(batches_keep_the_order_that_is_asked_for, start, end),
        cmocka_unit_test_setup_teardown(sets_are_counted_up_to_a_limit, start, end),
        cmocka_unit_test_setup_teardown(what_lies_beyond_a_cap_is_not_delivered, start, end),
        cmocka_unit_test_setup_teardown(a_fieldset_lasts_as_long_as_its_script, start, end),
        cmocka_unit_test_setup_teardown(below_the_level_the_answers_are_those_of_older_builds, start, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
