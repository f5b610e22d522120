#include "base/number_long.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <float.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/random.h"
#include "base/test_seed.h"

static uint64_t steps;

static bool parses(const char *text, struct long_float *out)
{
    return long_float_parse(span_string(text), out, &steps);
}

static const char *printed(struct long_float value)
{
    static char text[LONG_FLOAT_SIZE_MAX];
    text[long_float_print(text, value, &steps)] = '\0';
    return text;
}

static void sums_are_those_of_redis(void **state)
{
    (void)state;
    static const char *const sums[][3] = {
        {"0.1", "0.2", "0.3"},
        {"1.1", "-1", "0.1"},
        {"9007199254740993", "0", "9007199254740993"},
        {"18446744073709551615", "2", "18446744073709551616"},
        {"1234.5", "0.1", "1234.59999999999999998"},
        {"-1e-18", "0", "0"},
        {"0x1.8p3", "-.5E1", "7"},
        {"1e30", "1", "1000000000000000000024696061952"},
    };
    for (size_t i = 0; i < sizeof sums / sizeof sums[0]; i++) {
        struct long_float a, b;
        assert_true(parses(sums[i][0], &a) && parses(sums[i][1], &b));
        assert_string_equal(printed(long_float_add(a, b)), sums[i][2]);
    }
    assert_int_equal(strlen(printed(LONG_FLOAT_MAX)), 4933);
    assert_false(long_float_is_finite(long_float_add(LONG_FLOAT_MAX, LONG_FLOAT_MAX)));
}

static void what_is_no_number_is_refused(void **state)
{
    (void)state;
    static const char *const texts[] = {"",          " 1",        "1 ",       ".",       "-",
                                        "1e",        "1.2.3",     "nan",      "0x",      "0xg",
                                        "1a",        "infinit",   "1.2e4932", "1e-4951", "1e99999999999999999999",
                                        "0x1p16384", "0x1p-16446"};
    struct long_float value;
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
        assert_false(parses(texts[i], &value));
    assert_true(parses("-Infinity", &value) && !long_float_is_finite(value) && value.negative);
    assert_true(parses("0e99999999999999999999", &value) && value.mantissa == 0);
}

static void the_longest_texts_fit_and_count_as_work(void **state)
{
    (void)state;
    char text[LONG_FLOAT_SIZE_MAX + 1] = {0};
    struct long_float value;
    memset(text, '9', LONG_FLOAT_SIZE_MAX - 1);
    memcpy(text + LONG_FLOAT_SIZE_MAX - 8, "e-10062", 7);
    steps = 0;
    assert_true(parses(text, &value) && value.mantissa == 3);
    assert_true(steps > 100000);
    memset(text, '0', LONG_FLOAT_SIZE_MAX);
    assert_false(parses(text, &value));
    assert_true(parses(text + 1, &value));
    steps = 0;
    assert_true(parses("1234.59999999999999998", &value));
    (void)printed(value);
    assert_int_equal(steps, 0);
}

#if LDBL_MANT_DIG == 64
static void assert_same(struct long_float ours, long double theirs, const char *text)
{
    uint8_t bytes[sizeof theirs];
    memcpy(bytes, &theirs, sizeof bytes);
    if (load_u64(bytes) != ours.mantissa || load_u16(bytes + 8) != (ours.negative << 15 | ours.exponent))
        fail_msg("%s should give %La", text, theirs);
}

/* Amounts, long digits, the ends of the range, and what lies on or beside the middle between two long floats. */
static void draw_text(struct random *random, char text[LONG_FLOAT_SIZE_MAX])
{
    static const int centres[] = {0, 0, 0, 0, 0, 0, 0, 0, 0, 20, -20, 300, 4915, -4950};
    int centre = centres[random_below(random, sizeof centres / sizeof centres[0])];
    int exponent = centre + (int)random_below(random, 40) - 20;
    uint64_t kind = random_below(random, 5), bits = random_u64(random) | UINT64_C(1) << 63;
    text += sprintf(text, "%s", random_below(random, 2) == 0 ? "-" : "");
    if (kind == 0) {
        static const char *const tails[] = {"", "8", "80000000000000001", "7ffffffffffffffff"};
        bits = random_below(random, 4) == 0 ? UINT64_MAX << random_below(random, 64) : bits;
        sprintf(text, "0x%llx.%sp%d", (unsigned long long)bits, tails[random_below(random, 4)], exponent * 332 / 100);
    } else if (kind == 1) {
        static const char *const tails[] = {"5", "50000000000000000000001", "4999999999999999999"};
        sprintf(text, "%llu.%s", (unsigned long long)bits, tails[random_below(random, 3)]);
    } else {
        uint64_t count = 1 + random_below(random, kind == 2 ? 60 : 12), point = random_below(random, count + 1);
        for (uint64_t i = 0; i < count; i++)
            text += sprintf(text, "%s%d", i == point ? "." : "", (int)random_below(random, 10));
        if (kind != 4)
            sprintf(text, "e%d", exponent);
    }
}

static bool draw(struct random *random, struct long_float *ours, long double *theirs)
{
    char text[LONG_FLOAT_SIZE_MAX];
    draw_text(random, text);
    errno = 0;
    *theirs = strtold(text, NULL);
    bool is_valid = errno != ERANGE || (*theirs != 0 && __builtin_isfinite(*theirs));
    if (parses(text, ours) != is_valid)
        fail_msg("%s should be %s", text, is_valid ? "read" : "refused");
    if (is_valid)
        assert_same(*ours, *theirs, text);
    return is_valid;
}

static void assert_printed_alike(struct long_float ours, long double theirs)
{
    char text[LONG_FLOAT_SIZE_MAX];
    int size = snprintf(text, sizeof text, "%.17Lf", theirs);
    while (text[size - 1] == '0')
        size--;
    text[size - (text[size - 1] == '.')] = '\0';
    assert_string_equal(printed(ours), strcmp(text, "-0") == 0 ? "0" : text);
}

static void all_agrees_with_this_processor(void **state)
{
    (void)state;
    struct random random;
    random_seed(&random, test_seed("number_long_test"));
    unsigned subnormal = 0;
    for (int round = 0; round < 30000; round++) {
        struct long_float a, b;
        long double x, y;
        if (!draw(&random, &a, &x) || !draw(&random, &b, &y))
            continue;
        if (random_below(&random, 4) == 0) { /* neighbours, which cancel out or carry */
            uint8_t bytes[sizeof y];
            b = (struct long_float){a.mantissa ^ (a.mantissa != 0 ? random_below(&random, 4) : 0), a.exponent,
                                    b.negative};
            memcpy(bytes, &y, sizeof y);
            store_u64(bytes, b.mantissa);
            store_u16(bytes + 8, (uint16_t)(b.negative << 15 | b.exponent));
            memcpy(&y, bytes, sizeof y);
        }
        struct long_float sum = long_float_add(a, b);
        assert_same(sum, x + y, "a sum");
        assert_int_equal(long_float_is_less(a, b), x < y);
        subnormal += sum.exponent == 0 && sum.mantissa != 0;
        if (long_float_is_finite(sum) && (sum.exponent < 20000 || round % 16 == 0))
            assert_printed_alike(sum, x + y);
    }
    assert_true(subnormal > 0);
}
#else
static void all_agrees_with_this_processor(void **state)
{
    (void)state;
    skip();
}
#endif

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(sums_are_those_of_redis),
        cmocka_unit_test(what_is_no_number_is_refused),
        cmocka_unit_test(the_longest_texts_fit_and_count_as_work),
        cmocka_unit_test(all_agrees_with_this_processor),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
