/* Tests the commas, brackets and escapes of figure_writer.h. */
#include "access/figure_writer.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static alignas(16) uint8_t region[1 << 14];
static struct buffer out;

static void holds(const char *expected)
{
    assert_true(buffer_append(&out, "", 1));
    assert_string_equal((const char *)out.data, expected);
    buffer_clear(&out);
}

static void the_table_decides_the_form_of_a_value(void **)
{
    FIGURES_OBJECT (&out) {
        figure_put(&out, .incarnation, UINT64_MAX);
        figure_put(&out, .voter, 2 > 1);
        FIGURES_IN (&out, .balancer)
            figure_put(&out, .balancer.automatic, true);
        figure_put_ids(&out, .shard_row->members, ((uint32_t[]){1, 2}), 2);
        figure_put(&out, .age_ms, -1);
    }
    holds("{\"incarnation\":18446744073709551615,\"voter\":true,\"balancer\":{\"automatic\":1},\"members\":[1,2],"
          "\"age_ms\":-1}");
}

static void an_empty_list_may_be_left_out(void **)
{
    FIGURES_OBJECT (&out) {
        FIGURES_IF_ANY (&out, .intents) {
        }
        FIGURES_IN (&out, .peers) {
        }
        FIGURES_IF_ANY (&out, .mirror)
            for (int side = 0; side < 2; side++)
                FIGURES_OBJECT (&out) {
                }
        FIGURES_IF_ANY (&out, .fronts) {
        }
    }
    holds("{\"peers\":[],\"mirror\":[{},{}]}");
}

static void any_bytes_are_a_name_or_a_text(void **)
{
    FIGURES_OBJECT (&out) {
        figure_write_key(&out, span_string("\"{"));
        FIGURES_OBJECT (&out) {
            figure_put(&out, .name, "\\\x1b\xc2\x9b\xff\xc3\xa9[");
            figure_put(&out, .zone, (const char *)NULL);
        }
    }
    holds("{\"\\\"{\":{\"name\":\"\\\\\\u001b\\u009b\xef\xbf\xbd\xc3\xa9[\",\"zone\":\"\"}}");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_table_decides_the_form_of_a_value),
        cmocka_unit_test(an_empty_list_may_be_left_out),
        cmocka_unit_test(any_bytes_are_a_name_or_a_text),
    };
    out.heap = heap_init(region, sizeof region);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
