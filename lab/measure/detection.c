/* lockstep measure detectors: which trials are made (detection.h), how they are held against theory, and the tables. */
#include "lab/measure/detection.h"

#include <math.h>
#include <stdlib.h>

#include "lab/measure/measure.h"
#include "lab/measure/plot.h"
#include "admin/table.h"
#include "protocol/detect/swim.h"

#define COUNT(array) (uint32_t)(sizeof(array) / sizeof *(array))

enum { HOUR_S = 3600, RUNS_IN_DOUBT = 12 };
enum { EVENTS_WANTED = 1600 }; /* of so many, 10 % are four standard errors */
static const double TOLERANCE = 0.1;

static const char *const names[DETECTION_KINDS] = {"heartbeat", "ping", "adaptive",  "phi-accrual",
                                                   "gossip",    "plain swim", "swim", "fuse"};

enum { CALM, LOSS_5, LOSS_10, LOSS_20, TAILS, PAUSES, CONDITIONS };
static const struct detection_condition conditions[CONDITIONS] = {
    {.name = "calm"},
    {"loss 5 %", .loss = 0.05},
    {"loss 10 %", .loss = 0.1},
    {"loss 20 %", .loss = 0.2},
    {"heavy tails", .tail_s = 0.6},
    {"pauses", .pauses = true},
};

enum { BY_LOSS_TIME, BY_LOSS_MISTAKES, BY_SIZE_TIME, PANELS };

struct report {
    const struct measure_options *options;
    struct table table;
    struct plot plots[PANELS];
    bool astray, no_room;
};

struct cell {
    char text[48];
};

static struct cell number(double value)
{
    struct cell cell = {"-"};
    if (!isnan(value))
        snprintf(cell.text, sizeof cell.text, "%.*f", value >= 100 || value == 0 ? 0 : value >= 10 ? 1 : 2, value);
    return cell;
}

/* "measured (theory)". Where events are counted, `hours` says for how long, and chance is allowed for if they were few.
 */
static struct cell beside(struct report *report, double measured, double theory, double hours, bool bound)
{
    if (isnan(theory) || isnan(measured))
        return number(measured);
    double off = bound ? measured - theory : fabs(measured - theory), events = theory * hours;
    bool near = off <= TOLERANCE * theory + 1e-9;
    bool by_chance = hours > 0 && events < EVENTS_WANTED && off * hours <= 4 * sqrt(events) + 1;
    struct cell cell;
    snprintf(cell.text, sizeof cell.text, "%.12s (%s%.12s)%s", number(measured).text, bound && theory > 0 ? "< " : "",
             number(bound && theory > 0 ? fmax(theory, 0.01)
                    : theory < 0.005    ? 0
                                        : theory)
                 .text,
             near || off < 0.005 ? ""
             : by_chance         ? " ~"
                                 : " !");
    report->astray |= !near && !by_chance;
    return cell;
}

static struct detection_figures measured(struct report *report, const struct detection_setting *setting, uint32_t runs)
{
    struct detection_figures figures;
    measure_progress(report->options, "%s, %u members, %s", names[setting->kind], setting->members,
                     setting->condition->name);
    report->no_room |= !detection_measure(setting, runs, report->options->seed, &figures);
    return figures;
}

static void write_table(struct report *report, const char *title)
{
    measure_progress(report->options, "%s", "");
    fprintf(report->options->tables, "%s\n\n", title);
    table_write(&report->table, report->options->markdown, report->options->tables);
    fputc('\n', report->options->tables);
    table_clear(&report->table);
}

static void draw(struct plot *plot, enum detection_kind kind, double x, double found, double theory)
{
    plot_point(plot, names[kind], PLOT_MEASURED, x, found);
    if (!isnan(theory))
        plot_point(plot, names[kind], PLOT_THEORY, x, theory);
}

static bool is_epidemic(enum detection_kind kind)
{
    return kind == DETECTION_GOSSIP || kind == DETECTION_SWIM || kind == DETECTION_LIFEGUARD;
}

/* The last columns of the first two tables. */
#define FIGURE_HEADS "detection, s\tfalse suspicions/h\taccusations/h\tmessages/s"

static void add_row(struct report *report, const struct detection_setting *setting, uint32_t runs,
                    const struct detection_figures *found, const struct detection_figures *theory, const char *end)
{
    double hours = (double)runs * setting->watched_s / HOUR_S;
    table_row(&report->table, "%s\t%u\t%s\t%s\t%s\t%s\t%s%s", names[setting->kind], setting->members,
              setting->condition->name, beside(report, found->detection_s, theory->detection_s, 0, false).text,
              beside(report, found->mistakes, theory->mistakes, hours, is_epidemic(setting->kind)).text,
              beside(report, found->accusations, theory->accusations, hours, false).text,
              beside(report, found->messages, theory->messages, 0, false).text, end);
}

static bool is_astray(struct report *report, const struct detection_setting *setting, uint32_t runs,
                      const struct detection_figures *found, const struct detection_figures *theory)
{
    double hours = (double)runs * setting->watched_s / HOUR_S;
    bool before = report->astray;
    report->astray = false;
    beside(report, found->detection_s, theory->detection_s, 0, false);
    beside(report, found->mistakes, theory->mistakes, hours, is_epidemic(setting->kind));
    beside(report, found->accusations, theory->accusations, hours, false);
    bool astray = report->astray;
    report->astray = before;
    return astray;
}

/* One run has 30 crashes, and the adaptive detector has learned only 16 timeouts in it. So its detection time scatters
 * by 5 %, and is now and then beyond the tolerance by chance. A row that seems astray is judged by more runs. */
static void under_condition(struct report *report, enum detection_kind kind, uint32_t condition)
{
    bool quick = report->options->quick;
    uint32_t watched_s = report->options->brief ? HOUR_S / 12 : HOUR_S;
    struct detection_setting setting = {kind, 0, &conditions[condition], quick ? 8 : 16, watched_s, 30};
    struct detection_figures theory = detection_theory(&setting);
    double events = is_epidemic(kind) ? theory.accusations : theory.mistakes;
    uint32_t runs = quick ? 1 : events > 1 ? (uint32_t)fmax(2, fmin(8, ceil(EVENTS_WANTED / events))) : 2;
    struct detection_figures found = measured(report, &setting, runs);
    if (runs < RUNS_IN_DOUBT && is_astray(report, &setting, runs, &found, &theory))
        found = measured(report, &setting, runs = RUNS_IN_DOUBT);
    add_row(report, &setting, runs, &found, &theory, "");
    if (condition > LOSS_20 || kind == DETECTION_FUSE)
        return;
    double percent = 100 * setting.condition->loss;
    draw(&report->plots[BY_LOSS_TIME], kind, percent, found.detection_s, theory.detection_s);
    if (!is_epidemic(kind) && condition != CALM)
        draw(&report->plots[BY_LOSS_MISTAKES], kind, percent, found.mistakes, theory.mistakes);
}

/* The brief form leaves out the adaptive detector, whose theory is for a whole hour, and FUSE, which has none there. */
static bool is_wanted(const struct measure_options *options, enum detection_kind kind, uint32_t condition)
{
    if (options->brief)
        return condition == LOSS_20 && kind != DETECTION_ADAPTIVE && kind != DETECTION_SWIM && kind != DETECTION_FUSE;
    return !options->quick || (condition != LOSS_5 && condition != LOSS_10);
}

static void by_condition(struct report *report)
{
    table_row(&report->table, "detector\tmembers\tcondition\t" FIGURE_HEADS);
    for (uint32_t condition = 0; condition < CONDITIONS; condition++)
        for (enum detection_kind kind = 0; kind < DETECTION_KINDS; kind++)
            if (is_wanted(report->options, kind, condition))
                under_condition(report, kind, condition);
    write_table(report, "Each detector under each condition, with T = 1 s and D = 2 s; theory in brackets.");
}

static void add_large_row(struct report *report, const struct detection_setting *setting,
                          const struct detection_figures *found, const struct detection_figures *theory)
{
    double first = isnan(theory->first_periods) ? NAN : found->first_periods;
    char end[2 * sizeof(struct cell)];
    snprintf(end, sizeof end, "\t%.12s\t%s", number(found->bytes).text,
             beside(report, first, theory->first_periods, 0, false).text);
    add_row(report, setting, 1, found, theory, end);
}

static void of_size(struct report *report, enum detection_kind kind, uint32_t members, uint32_t condition)
{
    bool gossips = kind == DETECTION_GOSSIP; /* whose work grows as the square of the group */
    uint32_t crashes = gossips ? 20 : condition == CALM ? 300 : 20, rounds = 1 + (crashes - 1) / (members / 50);
    uint32_t watched_s = gossips || condition == CALM ? 40 : (report->options->quick ? 20000 : 400000) / members;
    struct detection_setting setting = {kind, 0, &conditions[condition], members, watched_s, rounds};
    struct detection_figures theory = detection_theory(&setting), found = measured(report, &setting, 1);
    add_large_row(report, &setting, &found, &theory);
    if (condition == CALM)
        draw(&report->plots[BY_SIZE_TIME], kind, members, found.detection_s, theory.detection_s);
}

/* More news than messages can carry, of which the theory knows nothing. */
static void overloaded(struct report *report)
{
    const struct detection_setting setting = {DETECTION_LIFEGUARD, 0, &conditions[LOSS_20], 1000, 60, 1};
    const struct detection_figures unknown = {NAN, NAN, NAN, NAN, NAN, NAN}, found = measured(report, &setting, 1);
    add_large_row(report, &setting, &found, &unknown);
}

static void by_size(struct report *report)
{
    static const uint32_t sizes[] = {50, 250, 1000};
    static const enum detection_kind kinds[] = {DETECTION_GOSSIP, DETECTION_LIFEGUARD};
    table_row(&report->table, "detector\tmembers\tcondition\t" FIGURE_HEADS "\tbytes/s\tfirst probed in period");
    for (uint32_t condition = CALM; condition <= LOSS_5; condition++)
        for (uint32_t k = 0; k < COUNT(kinds); k++)
            for (uint32_t i = 0; i < (report->options->quick ? 1 : COUNT(sizes)); i++)
                of_size(report, kinds[k], sizes[i], condition);
    if (!report->options->quick)
        overloaded(report);
    write_table(report, "Large groups.");
}

/* There is no formula: the paper measured too. All three together must spare nine mistakes of ten. */
static void by_refinement(struct report *report)
{
    enum { HEALTH = 1 << SWIM_NO_LOCAL_HEALTH, CONFIRMATIONS = 1 << SWIM_NO_CONFIRMATIONS, BUDDY = 1 << SWIM_NO_BUDDY };
    static const char *const rules[] = {"none", "local health", "confirmations", "buddy", "all three"};
    static const uint32_t off[] = {HEALTH | CONFIRMATIONS | BUDDY, CONFIRMATIONS | BUDDY, HEALTH | BUDDY,
                                   HEALTH | CONFIRMATIONS, 0};
    static const struct detection_condition ill = {"ill members", .loss = 0.05, .ill = 4};
    bool quick = report->options->quick;
    double mistakes[COUNT(off)];
    table_row(&report->table, "rules of Lifeguard\t" FIGURE_HEADS);
    for (uint32_t i = 0; i < COUNT(off); i++) {
        struct detection_setting setting = {DETECTION_LIFEGUARD,      off[i],        &ill, 64,
                                            quick ? 150 : HOUR_S / 2, quick ? 1 : 30};
        struct detection_figures found = measured(report, &setting, 1);
        table_row(&report->table, "%s\t%s\t%s\t%s\t%s", rules[i], number(found.detection_s).text,
                  number(found.mistakes).text, number(found.accusations).text, number(found.messages).text);
        mistakes[i] = found.mistakes;
    }
    report->astray |= 10 * mistakes[COUNT(off) - 1] >= mistakes[0];
    write_table(report, "SWIM with 64 members and 5 % loss; 4 of them hear nothing for 20 s of every 30.");
}

static const char *run(const struct measure_options *options)
{
    if (options->brief && options->plot != NULL)
        return "detectors --brief has nothing to draw; leave out --plot, or use --quick";
    struct report *report = calloc(1, sizeof *report);
    if (report == NULL)
        return "there is no memory for the tables";
    report->options = options;
    const struct plot_axis loss = {"loss, %", false}, seconds = {"seconds", false};
    report->plots[BY_LOSS_TIME] = (struct plot){.title = "Detection time", .x = loss, .y = seconds};
    report->plots[BY_LOSS_MISTAKES] = (struct plot){.title = "False suspicions", .x = loss, .y = {"an hour", true}};
    report->plots[BY_SIZE_TIME] =
        (struct plot){.title = "Detection in large groups", .x = {"members", true}, .y = seconds};
    by_condition(report);
    if (!options->brief) {
        by_size(report);
        by_refinement(report);
    }
    fputs("~ more than 10 % from theory, but within four standard errors of the few events that were counted\n",
          options->tables);
    if (options->plot != NULL)
        plot_write(report->plots, PANELS, options->plot);
    const char *wrong = report->no_room ? "there is no memory for so many members; --quick takes fewer"
                        : report->astray
                            ? "a figure that is marked with ! is too far from theory, or Lifeguard does not help"
                            : NULL;
    free(report);
    return wrong;
}

const struct measurement detection_measurement = {
    "detectors", "failure detectors: detection time, false suspicions and messages", run};
