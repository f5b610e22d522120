/* The nodes' clocks for people (clock_rows.h). */
#include "tools/watch/clock_rows.h"

#include <math.h>

#include "tools/watch/survey.h"
#include "admin/table.h"

static const char *verdict_of(const json_t *node)
{
    if (!survey_answered(node))
        return "does not answer";
    if (figure(node, .clock.compared) < 2)
        return "hears no other clock";
    if (!figure_holds(node, .clock.truechimers))
        return "no majority agrees";
    return figure_holds(node, .clock.falseticker) ? "falseticker" : "truechimer";
}

void clock_rows_print(FILE *out, const json_t *nodes)
{
    struct table table = {.alignment = "lrrrr"};
    table_row(&table, "NODE\tOFFSET\tDRIFT\tBOUND\tAGREEING\tVERDICT");
    FOR_EACH (node, nodes) {
        double offset_us = figure(node, .clock.offset_us), drift_ppb = figure(node, .clock.drift_ppb);
        struct phrase offset = {"-"}, drift = {"-"}, agreeing = {"-"};
        if (figure_holds(node, .gateway))
            continue;
        if (!isnan(offset_us)) {
            offset = phrase_of("%c%s +/- %s", offset_us < 0 ? '-' : '+', amount_of_us(fabs(offset_us)).text,
                               amount_of_us(figure(node, .clock.offset_error_us)).text);
            agreeing = phrase_of("%.0f of %.0f", figure(node, .clock.truechimers), figure(node, .clock.compared));
        }
        if (!isnan(drift_ppb))
            drift = phrase_of("%+.1f +/- %.1f ppm", drift_ppb / 1000,
                              ceil(figure(node, .clock.drift_error_ppb) / 100) / 10);
        table_row(&table, "%u\t%s\t%s\t%s\t%s\t%s", figure_id(node, .node), offset.text, drift.text,
                  amount_of_us(figure(node, .clock.bound_us)).text, agreeing.text, verdict_of(node));
    }
    table_write(&table, false, out);
    table_clear(&table);
}

void clock_summary_print(FILE *out, const json_t *nodes)
{
    double bound_us = 0;
    unsigned agreeing = 0;
    FOR_EACH (node, nodes)
        if (figure_at(node, .clock.bound_us) != NULL && !figure_holds(node, .clock.falseticker)) {
            bound_us = fmax(bound_us, figure(node, .clock.bound_us));
            agreeing++;
        }
    if (agreeing > 1)
        fprintf(out, "the clocks of %u nodes are within %s of those that they compare with\n", agreeing,
                amount_of_us(bound_us).text);
}
