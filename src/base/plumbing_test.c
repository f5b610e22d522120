/* Tests of hex.h, utf8.h and sorted.h. */
#include <setjmp.h>
#include <stdarg.h>

#include "base/hex.h"
#include "base/sorted.h"
#include "base/utf8.h"

#include <cmocka.h>

static void digits_are_read_in_either_case(void **state)
{
    (void)state;
    char text[7] = "";
    int digit_count = 0;
    hex_write(text, span_string("\x01\xaf\xf0"));
    assert_string_equal(text, "01aff0");
    for (int character = 0; character <= UINT8_MAX; character++)
        digit_count += hex_value((uint8_t)character) >= 0;
    assert_int_equal(digit_count, 22);
    assert_int_equal(hex_byte("aF"), 0xaf);
    assert_true(hex_byte("") < 0 && hex_byte("a") < 0 && hex_byte("g0") < 0);
}

static void characters_and_marks_have_their_sizes(void **state)
{
    (void)state;
    assert_int_equal(utf8_size(span_string("\xef\xbf\xbf")), 3);
    assert_int_equal(utf8_printable_size(span_string("\xef\xbf\xbf")), 0);
    assert_int_equal(utf8_printable_size(span_string("\xef\xbf\xbd!")), 3);
    assert_int_equal(utf8_printable_size(span_string("\xed\xa0\x80")), 0);
    assert_int_equal(utf8_printable_size(span_string("\t")), 0);
    assert_int_equal(utf8_mark_size(span_string("\xef\xbb\xbf")), 3);
    assert_int_equal(utf8_mark_size(span_of("\xef\xbb\xbf", 2)), 0);
}

static void equal_elements_keep_their_order(void **state)
{
    (void)state;
    int numbers[] = {31, 12, 30, 11, 25, 13}, expected[] = {12, 11, 13, 25, 31, 30};
    for (size_t i = 1; i < 6; i++)
        sorted_insert(numbers, i, numbers[i], listed / 10 > added / 10);
    assert_memory_equal(numbers, expected, sizeof numbers);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(digits_are_read_in_either_case),
        cmocka_unit_test(characters_and_marks_have_their_sizes),
        cmocka_unit_test(equal_elements_keep_their_order),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
