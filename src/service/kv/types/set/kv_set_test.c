/* Sets: what depends on chance or on the layout. tests/redis_compare.py has the rest. */
#include "service/kv/kv_test.h"

static void integers_ascend_at_every_width(void **state)
{
    (void)state;
    struct kv_test *test = kv_test_start();
    expect(test, "SADD s 127", ":1|");
    uint64_t bytes = test->kv->bytes;
    expect(test, "SADD s -128", ":1|");
    assert_int_equal(test->kv->bytes, bytes + 1);
    expect(test, "SADD s 128 -32769 9223372036854775807 -9223372036854775808 128", ":4|");
    expect(test, "SREM s 127 0128 x", ":1|");
    expect(test, "SMEMBERS s", "~5|$20|-9223372036854775808|$6|-32769|$4|-128|$3|128|$19|9223372036854775807|");
    expect(test, "SSCAN s 0 MATCH *128", "*2|$1|0|*2|$4|-128|$3|128|");
    kv_test_free(test);
}

static void encodings_follow_the_settings(void **state)
{
    (void)state;
    static const struct {
        const char *line, *count;
        enum kv_encoding encoding;
    } cases[] = {
        {"SADD s 1 2 3 400", ":4|", ENCODING_INTEGERS}, {"SADD s 1 2 3 4 5", ":5|", ENCODING_INDEXED},
        {"SADD s 1 2 ab", ":3|", ENCODING_PACKED},      {"SADD s 1 2 3 a", ":4|", ENCODING_INDEXED},
        {"SADD s 1 200 a", ":3|", ENCODING_INDEXED},    {"SADD s a 1 abc", ":3|", ENCODING_INDEXED},
    };
    struct kv_test *test = kv_test_start();
    expect(test, "CONFIGURE set-max-intset-entries 4 set-max-listpack-entries 3 set-max-listpack-value 2", "+OK|");
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        expect(test, cases[i].line, cases[i].count);
        expect(test, cases[i].line, ":0|");
        assert_int_equal(kv_store_find(test->kv, 0, span_string("s")).entry->encoding, cases[i].encoding);
        expect(test, "DEL s", ":1|");
    }
    kv_test_free(test);
}

/* Each ordered pair of four members is expected 100 times, with a standard deviation below 10. */
static void check_pairs(const char *line, bool repeats)
{
    struct kv_test *test = kv_test_start();
    unsigned seen[4][4] = {{0}};
    for (test->random = 0; test->random < (repeats ? 1600u : 1200u); test->random++) {
        char first, second;
        (void)kv_test_run(test, "SADD s 0 1 2 3");
        assert_int_equal(sscanf(kv_test_run(test, line), "%*c2|$1|%c|$1|%c|", &first, &second), 2);
        seen[first - '0'][second - '0']++;
    }
    for (int i = 0; i < 4; i++)
        for (int j = 0; j < 4; j++)
            assert_true(i == j && !repeats ? seen[i][j] == 0 : seen[i][j] > 60 && seen[i][j] < 140);
    kv_test_free(test);
}

static void draws_are_fair(void **state)
{
    (void)state;
    check_pairs("SRANDMEMBER s 2", false);
    check_pairs("SRANDMEMBER s -2", true);
    check_pairs("SPOP s 2", false);
}

static void huge_counts_end_at_once(void **state)
{
    (void)state;
    struct kv_test *test = kv_test_start();
    expect(test, "SADD s a", ":1|");
    expect(test, "SRANDMEMBER s 1000000000000000000", "*1|$1|a|");
    expect(test, "SRANDMEMBER s -1000001",
           "-ERR value is out of range, a negative count draws at most 1000000 members and 512 MiB|");
    expect(test, "SPOP s 1000000000000000000", "~1|$1|a|");
    expect(test, "EXISTS s", ":0|");
    kv_test_free(test);
}

static void a_difference_with_many_small_sets(void **state)
{
    (void)state;
    struct kv_test *test = kv_test_start();
    expect(test, "SADD s 1 2 3 4", ":4|");
    expect(test, "SADD t 1", ":1|");
    expect(test, "SADD u 3 x", ":2|");
    expect(test, "SDIFFSTORE s s t none none none u", ":2|");
    expect(test, "SMEMBERS s", "~2|$1|2|$1|4|");
    kv_test_free(test);
}

/* Each pair of steps gives another distance between the members that one set has of the other. */
static void large_sets_of_any_density_are_combined(void **state)
{
    (void)state;
    enum { END = 6000 };
    static const unsigned steps[] = {1, 2, 3, 7, 40, 1500};
    struct kv_test *test = kv_test_start();
    char line[64], answer[16];
    expect(test, "CONFIGURE set-max-listpack-entries 0", "+OK|");
    for (size_t i = 0; i < 6; i++)
        for (unsigned number = 0; number < END; number += steps[i]) {
            snprintf(line, sizeof line, "SADD s%u m%u", steps[i], number);
            expect(test, line, ":1|");
        }
    for (size_t pair = 0; pair < 36; pair++) {
        unsigned one = steps[pair / 6], other = steps[pair % 6], both = 0, only = 0;
        for (unsigned number = 0; number < END; number += one)
            ++*(number % other == 0 ? &both : &only);
        snprintf(line, sizeof line, "SINTERCARD 3 s%u s1 s%u", one, other);
        snprintf(answer, sizeof answer, ":%u|", both);
        expect(test, line, answer);
        snprintf(line, sizeof line, "SDIFFSTORE result s%u s%u", one, other);
        snprintf(answer, sizeof answer, ":%u|", only);
        expect(test, line, answer);
    }
    kv_test_free(test);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(integers_ascend_at_every_width),
        cmocka_unit_test(encodings_follow_the_settings),
        cmocka_unit_test(draws_are_fair),
        cmocka_unit_test(huge_counts_end_at_once),
        cmocka_unit_test(a_difference_with_many_small_sets),
        cmocka_unit_test(large_sets_of_any_density_are_combined),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
