/* What scripts must compute on every processor, though C leaves it open. tests/arm64_test.py has many more cases. */
#include "service/kv/script/lua51_numbers.h"
#include "service/kv/script/script_test.h"

static void expect_text(struct kv_test *test, const char *expression, const char *text)
{
    char source[512], part[128];
    snprintf(source, sizeof source, "local inf, nan = 1 / 0, -(0 / 0) return table.concat({%s}, ' ')", expression);
    snprintf(part, sizeof part, "\n%s\r", text);
    expect_part(test, "EVAL @ 0", source, part);
}

static void scripts_compute_as_on_x86(void **state)
{
    (void)state;
    struct kv_test *test = kv_test_start();
    expect_text(test, "1.1 % 0.1, '1.1' % '0.1', 1e18 % 7", "0 0 0"); /* no fused multiply-add */
    expect_text(test, "0 / 0, nan, inf - inf, inf * 0, 1 % 0, nan + 1, 1 - nan", "-nan nan -nan -nan -nan nan nan");
    expect_text(test, "math.sqrt(-1), math.log(-1), math.sin(inf), math.fmod(1, 0), (-1) ^ 0.5",
                "-nan -nan -nan -nan -nan");
    expect_text(test, "nan + -nan, -nan * nan, nan ^ -nan, math.atan2(nan, -nan)", "nan -nan nan -nan");
    expect_text(test, "('%x %d %u'):format(-1, 1e30, inf)", "ffffffffffffffff -9223372036854775808 0");
    expect_text(test, "('abc'):sub(1e30), cjson.encode({[2 ^ 40] = 1})", "abc {\"1099511627776\":1}");
    expect_part(test, "EVAL @ 0", "return math.pow()", "bad argument #2");
    kv_test_free(test);
}

#ifdef __x86_64__
static void the_conversions_are_those_of_the_processor(void **state)
{
    (void)state;
    static const double edges[] = {0, 0.5, 1, 0x1p31 - 0.5, 0x1p31, 0x1p31 + 0.5, 0x1p31 + 1, 0x1p63 - 1024, 0x1p63,
                                   0x1p63 + 2048, 0x1p64, 1e300, INFINITY, NAN};
    for (size_t i = 0; i < 2 * sizeof edges / sizeof edges[0]; i++) {
        double x = i % 2 == 0 ? edges[i / 2] : -edges[i / 2];
        int32_t narrow;
        int64_t wide;
        __asm__("cvttsd2si %1, %0" : "=r"(narrow) : "x"(x));
        __asm__("cvttsd2si %1, %0" : "=r"(wide) : "x"(x));
        assert_int_equal(x86_int32(x), narrow);
        assert_int_equal(x86_int64(x), wide);
    }
    assert_int_equal(x86_uint64(-1), UINT64_MAX);
    assert_int_equal(x86_uint64(0x1p63 + 2048), (UINT64_C(1) << 63) + 2048);
    assert_int_equal(x86_uint64(0x1p64), 0);
}
#endif

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(scripts_compute_as_on_x86),
#ifdef __x86_64__
        cmocka_unit_test(the_conversions_are_those_of_the_processor),
#endif
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
