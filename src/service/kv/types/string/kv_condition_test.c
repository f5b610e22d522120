/* The commands and options of LEVEL_REDIS_8 for strings, bitmaps and sorted sets: what they do, and that they do
 * nothing below that level. tests/redis_compare.py compares them with the real servers. */
#include "service/kv/kv_test.h"

static void digests_are_those_of_redis(void **state)
{
    (void)state;
    struct kv_test *test = kv_test_start();
    expect(test, "SET a hello", "+OK|");
    expect(test, "DIGEST a", "$16|9555e8555c62dcfd|");
    expect(test, "SET a b IFDNE 9555E8555C62DCFD", "_|");
    expect(test, "SET a b IFDEQ 9555 GET", "-ERR must be exactly 16 hexadecimal characters|");
    expect(test, "DELEX a IFNE hello", ":0|");
    expect(test, "DELEX a IFDEQ 9555e8555c62dcfd", ":1|");
    expect(test, "SET a b IFNE b", "+OK|");
    kv_test_free(test);
}

static void a_refused_increment_changes_nothing(void **state)
{
    (void)state;
    struct kv_test *test = kv_test_start();
    expect(test, "INCREX n BYINT 5 UBOUND 3 EX 10", "*2|:0|:0|");
    expect(test, "EXISTS n", ":0|");
    expect(test, "INCREX n BYINT 5 UBOUND 3 SATURATE EX 10", "*2|:3|:3|");
    expect(test, "INCREX n BYINT 9223372036854775807 PERSIST", "*2|:3|:0|");
    expect(test, "INCREX n EX 99 ENX", "*2|:4|:1|");
    expect(test, "TTL n", ":10|");
    expect(test, "INCREX f BYFLOAT 0.1", "*2|,0.1|,0.1|");
    expect(test, "INCREX f BYFLOAT 0.2", "*2|,0.3|,0.2|");
    test->level = LEVEL_LONG_FLOATS - 1;
    expect(test, "INCREX old BYFLOAT 0.1", "*2|,0.1|,0.1|");
    expect(test, "INCREX old BYFLOAT 0.2", "*2|,0.30000000000000004|,0.2|");
    kv_test_free(test);
}

/* Members of an older build give these answers, and a script can store them. */
static void below_the_level_the_answers_are_those_of_older_builds(void **state)
{
    (void)state;
    static const char *const commands[] = {"MSETEX 1 a b", "DELEX a", "DIGEST a", "INCREX a", "knows_redis_8"};
    static const char *const options[] = {"SET a b IFNE c", "SET a b IFDEQ c", "SET a b IFDNE c", "BITOP ONE a b",
                                          "BITOP DIFF a b c", "ZUNIONSTORE a 1 b AGGREGATE COUNT",
                                          "GEOSEARCHSTORE a b BYPOLYGON 3 0 0 1 1 0 1"};
    struct kv_test *test = kv_test_start();
    test->level = LEVEL_REDIS_8 - 1;
    for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++)
        expect(test, commands[i], "-" KV_ERROR_UNKNOWN "|");
    for (size_t i = 0; i < sizeof options / sizeof options[0]; i++)
        expect(test, options[i], "-" KV_ERROR_SYNTAX "|");
    expect(test, "EVAL return(redis.pcall('increx','a')) 0", "-ERR Unknown command called from script|");
    expect(test, "EVAL return(redis.pcall('client','capa','x')) 0", "-ERR Unknown command called from script|");
    expect(test, "EVAL return(redis.pcall('backup.mark','x')) 0",
           "-ERR Wrong number of args calling command from script|");
    expect(test, "EVAL return(redis.pcall('client','token')) 0", "-ERR Unknown command called from script|");
    expect(test, "EVAL return(redis.pcall('client','consistency')) 0", "-ERR Unknown command called from script|");
    expect(test, "EVAL return(redis.pcall('group.drop','x','force')) 0",
           "-ERR Wrong number of args calling command from script|");
    expect(test, "DBSIZE", ":0|");
    test->level = LEVEL_REDIS_8;
    expect(test, "EVAL return(redis.pcall('increx','a')) 0", "*2|:1|:1|");
    kv_test_free(test);
}

/* The settings are read again after CONFIGURE and after every rollback. Work decides for how long a group is busy, and
 * that time is part of its state. The number is the one that builds without level 9 count. */
static void the_newer_settings_add_no_work(void **state)
{
    (void)state;
    struct kv_test *test = kv_test_start();
    test->level = LEVEL_REDIS_8 - 1;
    expect(test, "CONFIGURE maxmemory-samples 7", "+OK|");
    assert_int_equal(test->usage.work, 86);
    kv_test_free(test);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(digests_are_those_of_redis),
        cmocka_unit_test(a_refused_increment_changes_nothing),
        cmocka_unit_test(below_the_level_the_answers_are_those_of_older_builds),
        cmocka_unit_test(the_newer_settings_add_no_work),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
