/* What SRM's constant C2 buys and costs (Floyd et al. 1997, on chains and stars).
 *
 * A trial is one message, and nothing else is lost. In a *star* of G members it is lost on the sender's ray, so G - 1
 * timers are uniform over C2 distances. Those within one distance of the first run out before its request arrives:
 * about 1 + (G - 2) / C2, and all of them where C2 is at most 1. The first runs out after C1 + C2 / G distances.
 *
 * In a *chain* it is lost in the middle. The member behind that link is nearest to the sender, so with C2 = 0 its
 * request always comes first, and is the only one. */
#include <math.h>
#include <string.h>

#include "base/hash.h"
#include "base/time.h"
#include "lab/light/light.h"
#include "lab/measure/measure.h"
#include "lab/measure/plot.h"
#include "admin/table.h"
#include "lib/protocol/cast/srm.h"

enum { SENDER = 1, LINK_MS = 1, HEARTBEAT_MS = 200, LOOK_MS = 50, LOOKS_MAX = 200, C1 = 2 };
enum { TRIALS = 400, QUICK_TRIALS = 40, QUICK_MEMBERS_MAX = 100, PLOTTED_MEMBERS = 50 };

static const struct row {
    bool chain;
    uint32_t members, c2;
} ROWS[] = {{false, 50, 1},   {false, 50, 2},   {false, 50, 5},    {false, 50, 10},    {false, 50, 30},
            {false, 50, 100}, {false, 50, 300}, {false, 100, 100}, {false, 1000, 100}, {true, 50, 0}};

/* Of one trial. */
struct tally {
    uint32_t delivered, requests;
    int64_t noticed_ns, asked_ns; /* when the first member knew of the loss, and when the first one asked; 0: not yet */
};

struct figures {
    struct mean requests, wait;
};

static uint32_t first_without(const struct row *row)
{
    return row->chain ? row->members / 2 + 1 : SENDER + 1;
}

/* Of the first that misses the message, from the sender. */
static double distance_ns(const struct row *row)
{
    return (row->chain ? first_without(row) - SENDER : 2) * (double)(LINK_MS * NS_PER_MS);
}

static double requests_in_theory(const struct row *row)
{
    return row->chain ? 1 : 1 + (row->members - 2.0) / row->c2;
}

static void hear(void *arg, uint32_t node, const struct event *cause, const struct effect *effect)
{
    (void)node;
    struct tally *tally = arg;
    tally->delivered += effect->kind == EFFECT_DELIVER;
    /* The first timer that a message arms is that of a request. */
    if (effect->kind == EFFECT_ARM && cause->kind == EVENT_MESSAGE && tally->noticed_ns == 0)
        tally->noticed_ns = cause->now_ns;
    if (effect->kind != EFFECT_SEND ||
        strcmp(protocol_message(&srm_protocol, 0, effect->send.type)->name, "REQUEST") != 0)
        return;
    if (tally->requests++ == 0)
        tally->asked_ns = cause->now_ns;
}

static struct light *make_network(const struct row *row, const char *settings, uint64_t seed, struct tally *tally)
{
    static uint32_t above[LIGHT_MEMBERS_MAX + 1];
    for (uint32_t node = 1; node <= row->members; node++)
        above[node] = row->chain ? node - 1 : 0;
    struct light_options options = {.protocol = &srm_protocol,
                                    .member_count = row->members,
                                    .settings = settings,
                                    .seed = seed,
                                    .network = {{.delay_ns = LINK_MS * NS_PER_MS}, above, row->members + 1},
                                    .watch = hear,
                                    .watch_arg = tally};
    spec_defaults(&options.tuning);
    options.tuning.heartbeat_ns = HEARTBEAT_MS * NS_PER_MS;
    options.tuning.append_inflight_max = 1;
    options.tuning.command_bytes_max = 128;
    return light_create(&options);
}

/* Until all have the message and its requests have died down; false: that never came. */
static bool try_once(struct light *light, const struct row *row, double loss, struct tally *tally)
{
    struct light_link *link = light_network_link(light_network(light), row->chain ? first_without(row) : SENDER);
    *tally = (struct tally){0};
    link->loss = loss;
    light_request(light, SENDER, span_string("news"));
    link->loss = 0;
    for (int looks = 0; looks < LOOKS_MAX; looks++) {
        bool all_have_it = tally->delivered == row->members;
        light_run(light, light_now_ns(light) + LOOK_MS * NS_PER_MS);
        if (all_have_it)
            return true;
    }
    return false;
}

static const char *run_trials(const struct measure_options *options, const struct row *row, struct figures *out)
{
    char settings[32];
    struct tally tally = {0};
    snprintf(settings, sizeof settings, "C1=%d C2=%u", C1, row->c2);
    struct light *light = make_network(row, settings, hash_mix(hash_mix(options->seed, row->members), row->c2), &tally);
    if (light == NULL)
        return "the system refuses the address space for so many members; raise ulimit -v, or use --quick";
    bool delivered = try_once(light, row, 0, &tally);                 /* so that there is a stream, */
    light_run(light, light_now_ns(light) + HEARTBEAT_MS * NS_PER_MS); /* and distances are known */
    while (delivered && out->requests.count < (options->quick ? QUICK_TRIALS : TRIALS)) {
        delivered = try_once(light, row, 1, &tally);
        mean_add(&out->requests, tally.requests);
        mean_add(&out->wait, (double)(tally.asked_ns - tally.noticed_ns) / distance_ns(row));
    }
    light_destroy(light);
    return delivered ? NULL : "a message did not reach all members";
}

/* Where duplicates are rare, the trials' scatter says little, so a few more or less are allowed. */
static bool fits(const struct mean *found, double theory)
{
    double slack = 0.01 * theory + 10 / (double)found->count;
    return fabs(found->value - theory) <= slack + 6 * mean_error(found) * found->value;
}

static const char *measure_row(const struct measure_options *options, const struct row *row, struct table *table,
                               struct plot plots[2])
{
    struct figures found = {0};
    const char *wrong = run_trials(options, row, &found);
    double requests = requests_in_theory(row), wait = C1 + (double)row->c2 / row->members;
    table_row(table, "%s\t%u\t%u\t%.1f\t%.1f\t%.1f\t%.1f", row->chain ? "chain" : "star", row->members, row->c2,
              found.requests.value, requests, found.wait.value, wait);
    if (!row->chain && row->members == PLOTTED_MEMBERS) {
        plot_point(&plots[0], "srm", PLOT_MEASURED, row->c2, found.requests.value);
        plot_point(&plots[0], "srm", PLOT_THEORY, row->c2, requests);
        plot_point(&plots[1], "srm", PLOT_MEASURED, row->c2, found.wait.value);
        plot_point(&plots[1], "srm", PLOT_THEORY, row->c2, wait);
    }
    return wrong != NULL || (fits(&found.requests, requests) && fits(&found.wait, wait))
               ? wrong
               : "a figure is further from theory than chance explains";
}

static const char *run(const struct measure_options *options)
{
    struct table table = {0};
    struct plot plots[] = {
        {.title = "Requests for one loss, in a star of 50", .x = {"C2", true}, .y = {"requests", true}},
        {.title = "The wait for the first of them", .x = {"C2", true}, .y = {"distances from the sender", false}}};
    const char *first_wrong = NULL;
    table_row(&table, "network\tG\tC2\trequests\ttheory\twait\ttheory");
    for (const struct row *row = ROWS; row < ROWS + sizeof ROWS / sizeof *ROWS; row++) {
        if (options->quick && row->members > QUICK_MEMBERS_MAX)
            continue;
        measure_progress(options, "%u members, C2 = %u", row->members, row->c2);
        const char *wrong = measure_row(options, row, &table, plots);
        first_wrong = first_wrong != NULL ? first_wrong : wrong;
    }
    measure_progress(options, "%s", "");
    table_write(&table, options->markdown, options->tables);
    table_clear(&table);
    if (options->plot != NULL)
        plot_write(plots, 2, options->plot);
    return first_wrong;
}

const struct measurement suppression_measurement = {
    "suppression", "SRM's requests for one loss, and the wait for the first, by the constant C2", run};
