/* Retries with and without jitter, and the verdicts that they give on faults (RED-5), beside theory.
 *
 * Clients that fail together and wait equally long come back together. The server then serves one tick's worth of each
 * wave and idles in between, so backoff alone makes nothing better but the average load. */
#include <math.h>

#include "lab/measure/measure.h"
#include "lab/measure/plot.h"
#include "admin/table.h"
#include "lab/redundancy/retry.h"

enum { CLIENTS = 1000, CAPACITY = 10, ATTEMPTS = 12, PLOT_STEP = 25, PLOT_TICKS = 800 };
enum { OPERATIONS = 10, WATCH_ATTEMPTS = 5 };

/* ---- storms ---- */

static const struct {
    const char *name;
    struct retry_policy policy;
} POLICIES[] = {
    {"in the next tick", {ATTEMPTS, 1, false}},
    {"backoff", {ATTEMPTS, RETRY_WAIT_MAX, false}},
    {"backoff with jitter", {ATTEMPTS, RETRY_WAIT_MAX, true}},
};

struct storm_figures {
    double calls, served, late_peak;
};

/* The peak leaves out the first waves, in which the waits are too short to spread anything. */
static struct storm_figures figures_of(const struct storm *storm)
{
    struct storm_figures out = {storm->calls / CLIENTS, CLIENTS - storm->gave_up, 0};
    for (uint32_t tick = 100; tick < RETRY_TICKS; tick++)
        out.late_peak = fmax(out.late_peak, storm->calls_at[tick]);
    return out;
}

static void draw(struct plot *plot, const char *name, enum plot_kind kind, const struct storm *storm)
{
    double served = 0;
    for (uint32_t tick = 0; tick <= PLOT_TICKS; tick++) {
        served += storm->served_at[tick];
        if (tick % PLOT_STEP == 0)
            plot_point(plot, name, kind, tick, served);
    }
}

static bool add_policy(struct table *table, struct plot *plot, size_t which, uint32_t runs, struct random *random)
{
    const struct retry_policy *policy = &POLICIES[which].policy;
    struct storm storm;
    struct mean calls = {0}, served = {0}, peak = {0};
    for (uint32_t i = 0; i < runs; i++) {
        storm_simulate(&storm, policy, CLIENTS, CAPACITY, random);
        const struct storm_figures found = figures_of(&storm);
        mean_add(&calls, found.calls);
        mean_add(&served, found.served);
        mean_add(&peak, found.late_peak);
    }
    draw(plot, POLICIES[which].name, PLOT_MEASURED, &storm);
    storm_predict(&storm, policy, CLIENTS, CAPACITY);
    draw(plot, POLICIES[which].name, PLOT_THEORY, &storm);
    const struct storm_figures expected = figures_of(&storm);
    table_row(table, "%s\t%.2f (%.2f)\t%.0f (%.0f)\t%.0f", POLICIES[which].name, calls.value, expected.calls,
              served.value, expected.served, peak.value);
    double tolerance = policy->jitter ? 0.02 : 1e-9;
    return fabs(calls.value / expected.calls - 1) < tolerance && fabs(served.value / expected.served - 1) < tolerance;
}

static bool show_storms(const struct measure_options *options, struct random *random)
{
    struct plot plot = {.title = "1,000 clients retry", .x = {"ticks", false}, .y = {"clients served", false}};
    struct table table = {0};
    bool agrees = true;
    fprintf(options->tables, "%d clients call at once, up to %d times each. The server serves %d calls in a tick.\n\n",
            CLIENTS, ATTEMPTS, CAPACITY);
    table_row(&table, "retry\tcalls of a client\tclients served\tmost calls in a tick, from tick 100 on");
    for (size_t i = 0; i < sizeof POLICIES / sizeof *POLICIES; i++)
        agrees &= add_policy(&table, &plot, i, options->quick ? 10 : 200, random);
    table_write(&table, options->markdown, options->tables);
    table_clear(&table);
    if (options->plot != NULL)
        plot_write(&plot, 1, options->plot);
    return agrees;
}

/* ---- verdicts ---- */

static const struct retry_policy WATCH_POLICY = {WATCH_ATTEMPTS, RETRY_WAIT_MAX, false};

static const struct fault_case {
    const char *name;
    uint32_t outage_max; /* it lasts from 1 to that many ticks; 0: there is none */
    uint32_t failing_percent;
} FAULTS[] = {
    {"transient: down for up to 20 ticks", 20, 0}, {"transient: down for up to 60 ticks", 60, 0},
    {"intermittent: 10 % of calls fail", 0, 10},   {"intermittent: 50 % of calls fail", 0, 50},
    {"permanent: all calls fail", 0, 100},
};

static void predict_verdicts(const struct fault_case *fault, double out[FAULT_VERDICTS])
{
    double fails = fault->failing_percent / 100.0, exhausts = pow(fails, WATCH_ATTEMPTS), patience = 0;
    for (uint32_t failures = 1; failures < WATCH_ATTEMPTS; failures++)
        patience += retry_longest_wait(&WATCH_POLICY, failures);
    if (fault->outage_max > 0) {
        out[FAULT_NONE] = 0;
        out[FAULT_TRANSIENT] = fmin(1, patience / fault->outage_max);
        out[FAULT_PERMANENT] = 1 - out[FAULT_TRANSIENT];
    } else {
        out[FAULT_NONE] = pow(1 - fails, OPERATIONS);
        out[FAULT_TRANSIENT] = OPERATIONS * (fails - exhausts) * pow(1 - fails, OPERATIONS - 1);
        out[FAULT_PERMANENT] = 1 - pow(1 - exhausts, OPERATIONS);
    }
    out[FAULT_INTERMITTENT] = fmax(0, 1 - out[FAULT_NONE] - out[FAULT_TRANSIENT] - out[FAULT_PERMANENT]);
}

static bool add_fault(struct table *table, const struct fault_case *kind, uint32_t trials, struct random *random)
{
    double found[FAULT_VERDICTS] = {0}, expected[FAULT_VERDICTS];
    char cells[FAULT_VERDICTS][40];
    bool agrees = true;
    for (uint32_t trial = 0; trial < trials; trial++) {
        struct retry_fault fault = {.failing_percent = kind->failing_percent};
        if (kind->outage_max > 0)
            fault.down_until = 1 + (uint32_t)random_below(random, kind->outage_max);
        const struct retry_watch watch = retry_watch(&WATCH_POLICY, &fault, OPERATIONS, false, random);
        found[watch.verdict]++;
        agrees &= watch.attempts_most <= WATCH_ATTEMPTS;
    }
    predict_verdicts(kind, expected);
    for (size_t verdict = 0; verdict < FAULT_VERDICTS; verdict++) {
        agrees &= measure_share_fits(found[verdict] / trials, expected[verdict], trials);
        snprintf(cells[verdict], sizeof cells[verdict], "%.1f (%.1f)", 100 * found[verdict] / trials,
                 100 * expected[verdict]);
    }
    table_row(table, "%s\t%s\t%s\t%s\t%s", kind->name, cells[0], cells[1], cells[2], cells[3]);
    return agrees;
}

static bool show_verdicts(const struct measure_options *options, uint32_t trials, struct random *random)
{
    struct table table = {0};
    bool agrees = true;
    fprintf(options->tables, "\nThe verdicts in %% of a client that tries each of %d operations up to %d times.\n\n",
            OPERATIONS, WATCH_ATTEMPTS);
    table_row(&table, "fault\tnone\ttransient\tintermittent\tpermanent");
    for (size_t i = 0; i < sizeof FAULTS / sizeof *FAULTS; i++)
        agrees &= add_fault(&table, &FAULTS[i], trials, random);
    table_write(&table, options->markdown, options->tables);
    table_clear(&table);
    return agrees;
}

/* ---- effects ---- */

static bool show_effects(const struct measure_options *options, uint32_t trials, struct random *random)
{
    const struct retry_fault fault = {.failing_percent = 30, .loses_replies = true};
    struct mean plain = {0}, keyed = {0};
    double lost = fault.failing_percent / 100.0, expected = (1 - pow(lost, WATCH_ATTEMPTS)) / (1 - lost);
    for (uint32_t trial = 0; trial < trials; trial++) {
        mean_add(&plain, retry_watch(&WATCH_POLICY, &fault, 1, false, random).effects);
        mean_add(&keyed, retry_watch(&WATCH_POLICY, &fault, 1, true, random).effects);
    }
    fprintf(options->tables,
            "\nIf %u %% of the replies are lost, an operation takes effect %.3f (%.3f) times.\n"
            "With a key that the server remembers, it takes effect %.3f (1.000) times.\n",
            fault.failing_percent, plain.value, expected, keyed.value);
    return fabs(plain.value / expected - 1) < 6 * mean_error(&plain) && keyed.value == 1 && keyed.squares == 0;
}

static const char *run(const struct measure_options *options)
{
    struct random random;
    uint32_t trials = options->quick ? 10000 : 1000000;
    random_seed(&random, options->seed);
    bool agrees = show_storms(options, &random);
    agrees &= show_verdicts(options, trials, &random);
    agrees &= show_effects(options, trials, &random);
    return agrees ? NULL : "retries do not do what theory says (TR-1, TR-2)";
}

const struct measurement retries_measurement = {
    "retries", "retries with and without jitter, and the verdict transient, intermittent or permanent", run};
