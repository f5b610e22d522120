/* Base64 is read as etcd reads it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "proto/http/base64.h"

static void line_breaks_are_passed_over(void **state)
{
    (void)state;
    const char *const texts[] = {"YWJjZA==", "YWJjZA==\n", "YWJj\r\nZA==\r\n", "YWJjZA=\n=", "YWJjZA", "YWJjZA\r\n"};
    uint8_t bytes[16];
    size_t size;
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        assert_true(base64_decode(span_string(texts[i]), bytes, &size));
        assert_true(span_equal(span_of(bytes, size), span_string("abcd")));
    }
    assert_false(base64_decode(span_string("YWJj ZA=="), bytes, &size));
    assert_false(base64_decode(span_string("YQ==\nYQ=="), bytes, &size));
    assert_false(base64_decode(span_of("YWJj\0ZA", 7), bytes, &size));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(line_breaks_are_passed_over)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
