/* Means, tables and plots, and a formula that `lockstep measure` itself judges too mildly. */
#include "lab/measure/measure.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "lab/measure/detection.h"
#include "lab/measure/plot.h"
#include "admin/table.h"

static char written[16384];

static FILE *paper(void)
{
    return fmemopen(written, sizeof written, "w");
}

static void a_mean_knows_its_standard_error(void **state)
{
    (void)state;
    struct mean mean = {0};
    mean_add(&mean, 8);
    assert_true(mean_error(&mean) > 1);
    mean_add(&mean, 12);
    assert_float_equal(mean.value, 10, 1e-6);
    assert_float_equal(mean_error(&mean), 0.2, 1e-6);
}

static void a_table_aligns_figures_to_the_right(void **state)
{
    (void)state;
    struct table table = {0};
    table_row(&table, "name\tcount");
    table_row(&table, "φ\t%d", 12);
    FILE *out = paper();
    table_write(&table, false, out);
    table_write(&table, true, out);
    table_clear(&table);
    fclose(out);
    assert_string_equal(written, "name  count\nφ        12\n| name | count |\n|---|---:|\n| φ | 12 |\n");
}

static void a_short_row_runs_across_the_columns(void **state)
{
    (void)state;
    struct table table = {.alignment = "lr", .indent = 1};
    table_row(&table, "id\tterm\trole");
    table_row(&table, "1\t7\tleader");
    table_row(&table, "200\tdoes not answer");
    FILE *out = paper();
    table_write(&table, false, out);
    table_clear(&table);
    fclose(out);
    assert_string_equal(written, " id   term  role\n 1       7  leader\n 200  does not answer\n");
}

static void a_log_axis_gives_each_decade_the_same_room(void **state)
{
    (void)state;
    struct plot plot = {.title = "title", .x = {"x", false}, .y = {"y", true}};
    plot_point(&plot, "line", PLOT_MEASURED, 0, 1);
    plot_point(&plot, "line", PLOT_MEASURED, 1, 0);
    plot_point(&plot, "line", PLOT_MEASURED, 2, 10);
    plot_point(&plot, "line", PLOT_THEORY, 0, 1);
    plot_point(&plot, "line", PLOT_THEORY, 4, 100);
    FILE *out = paper();
    plot_write(&plot, 1, out);
    fclose(out);
    assert_non_null(strstr(written, "M90.0 306.0L252.5 171.0' stroke='#0072b2'/>"));
    assert_non_null(strstr(written, "M90.0 306.0L415.0 36.0' stroke='#0072b2' stroke-width='3' stroke-dasharray"));
}

/* Four hours have 720 pauses, so the count of accusations scatters by 1 %. */
static void lifeguard_accuses_the_paused_as_often_as_theory_says(void **state)
{
    (void)state;
    const struct detection_condition pauses = {"pauses", .pauses = true};
    const struct detection_setting setting = {DETECTION_LIFEGUARD, 0, &pauses, 8, 3600, 0};
    struct detection_figures found, theory = detection_theory(&setting);
    assert_true(detection_measure(&setting, 4, 1, &found));
    double accusations = found.accusations / theory.accusations, messages = found.messages / theory.messages;
    print_message("%.0f accusations an hour; theory says %.0f\n", found.accusations, theory.accusations);
    assert_float_equal(accusations, 1, 0.03);
    assert_float_equal(messages, 1, 0.02);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_mean_knows_its_standard_error),
        cmocka_unit_test(a_table_aligns_figures_to_the_right),
        cmocka_unit_test(a_short_row_runs_across_the_columns),
        cmocka_unit_test(a_log_axis_gives_each_decade_the_same_room),
        cmocka_unit_test(lifeguard_accuses_the_paused_as_often_as_theory_says),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
