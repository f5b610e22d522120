/* The text of settings, and how a specification has its protocol check them. */
#include "contract/settings.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/error.h"
#include "contract/service.h"
#include "contract/text.h"

static void settings_are_found_by_name_in_any_case(void **state)
{
    (void)state;
    char settings[SETTINGS_SIZE] = "";
    struct span value;
    assert_null(settings_add(settings, span_string("votes"), span_string("2,1,1")));
    assert_null(settings_add_all(settings, span_string("R=2 W=3")));
    assert_string_equal(settings, "votes=2,1,1 R=2 W=3");
    assert_true(settings_find(settings, "w", &value) && span_equal(value, span_string("3")));
    assert_true(settings_find(settings, "VOTES", &value) && span_equal(value, span_string("2,1,1")));
    assert_false(settings_find(settings, "vote", &value));
    assert_false(settings_find(NULL, "votes", &value));
}

static void malformed_settings_change_nothing(void **state)
{
    (void)state;
    static const char *const malformed[] = {"W", "W=", "=3", "W=3=4", "W=\"3\"", " W=3", "r=1"};
    char settings[SETTINGS_SIZE] = "R=2", longest[SETTINGS_SIZE];
    for (size_t i = 0; i < sizeof malformed / sizeof malformed[0]; i++)
        assert_non_null(settings_add_all(settings, span_string(malformed[i])));
    assert_non_null(settings_add(settings, span_string("W"), span_string("3 4")));
    assert_non_null(settings_add(settings, span_string("W"), span_of("3\0", 2)));
    memset(longest, '1', sizeof longest);
    size_t room = SETTINGS_SIZE - sizeof "R=2 W=";
    assert_non_null(settings_add(settings, span_string("W"), span_of(longest, room + 1)));
    assert_string_equal(settings, "R=2");
    assert_null(settings_add(settings, span_string("W"), span_of(longest, room)));
    assert_int_equal(strlen(settings), SETTINGS_SIZE - 1);
}

static bool refuse_red(const struct group_spec *spec, struct text *why)
{
    struct span colour;
    text_add(why, "red is taken");
    return !settings_find(spec->settings, "colour", &colour) || !span_equal(colour, span_string("red"));
}

static void the_protocol_checks_names_and_values(void **state)
{
    (void)state;
    struct protocol protocol = {.name = "paint"};
    struct group_spec spec = {.name = "g", .members = (const uint32_t[]){1}, .member_count = 1, .protocol = &protocol};
    char why[160];
    spec.settings = "colour=red";
    assert_int_equal(spec_check(&spec, why, sizeof why), ERROR_INVALID);
    assert_string_equal(why, "group g: protocol paint has no setting 'colour'; it takes none");
    protocol.settings = (const char *const[]){"colour", "size", NULL};
    protocol.check_settings = refuse_red;
    assert_int_equal(spec_check(&spec, why, sizeof why), ERROR_INVALID);
    assert_string_equal(why, "group g: red is taken");
    spec.settings = "COLOUR=blue weight=1";
    assert_int_equal(spec_check(&spec, why, sizeof why), ERROR_INVALID);
    assert_string_equal(why, "group g: protocol paint has no setting 'weight'; it takes colour, size");
    spec.settings = "COLOUR=blue";
    assert_int_equal(spec_check(&spec, why, sizeof why), OK);
    assert_string_equal(why, "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(settings_are_found_by_name_in_any_case),
        cmocka_unit_test(malformed_settings_change_nothing),
        cmocka_unit_test(the_protocol_checks_names_and_values),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
