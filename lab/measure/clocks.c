/* What it costs to keep clocks synchronised, and how wrong a corrected clock is, beside theory.
 *
 * All machines' clocks are exact here, so a member's correction is its whole error. A link takes a fixed time and a
 * random one on top, which makes the two ways of a round trip differ. A multicast counts once for each receiver. */
#include <stdlib.h>

#include "base/time.h"
#include "lab/light/light.h"
#include "lab/measure/measure.h"
#include "lab/measure/plot.h"
#include "admin/table.h"
#include "lessons/clock/clock_sync.h"

enum { MEMBERS = 8, LINK_MS = 1, LOOK_MS = 1000 };

static const int JITTERS_MS[] = {0, 2, 8};

static const struct way {
    const struct protocol *protocol;
    const char *settings;
    const char *formula; /* of the messages in a round, */
    int messages;        /* and its value */
    int correctors;      /* members that correct their clocks in a round */
} WAYS[] = {
    {&cristian_protocol, "rho=50 delta=20", "2(n - 1)", 2 * (MEMBERS - 1), MEMBERS - 1},
    {&ntp_protocol, "rho=50 delta=20 servers=3", "2s(n - s)", 2 * 3 * (MEMBERS - 3), MEMBERS - 3},
    {&berkeley_protocol, "rho=50 delta=20", "3(n - 1)", 3 * (MEMBERS - 1), MEMBERS},
};

struct found {
    double messages; /* in a round */
    double interval_s;
    struct mean error_ms;
    double worst_ms;
};

/* Berkeley follows the master's clock, wherever the averages have taken that. A server's correction is 0. */
static void look(const struct light *light, struct found *found)
{
    const struct sync_member *first = light_member(light, 1);
    for (uint32_t node = 2; node <= MEMBERS; node++) {
        const struct sync_member *member = light_member(light, node);
        double error_ms = (double)llabs(member->correction_ns - first->correction_ns) / NS_PER_MS;
        if (member->corrections == 0)
            continue;
        mean_add(&found->error_ms, error_ms);
        found->worst_ms = error_ms > found->worst_ms ? error_ms : found->worst_ms;
    }
}

static uint64_t corrections(const struct light *light)
{
    uint64_t sum = 0;
    for (uint32_t node = 1; node <= MEMBERS; node++)
        sum += ((const struct sync_member *)light_member(light, node))->corrections;
    return sum;
}

static const char *measure_way(const struct way *way, int jitter_ms, const struct measure_options *options,
                               struct found *found)
{
    struct light_options setup = {
        way->protocol,
        MEMBERS,
        .settings = way->settings,
        .seed = options->seed,
        .network = {.link = {.delay_ns = LINK_MS * NS_PER_MS, .jitter_ns = jitter_ms * NS_PER_MS}},
        .checks = true};
    spec_defaults(&setup.tuning);
    struct light *light = light_create(&setup);
    if (light == NULL)
        return "the system refuses the address space for the members";
    int64_t seconds = options->quick ? 4 * 3600 : 24 * 3600;
    *found = (struct found){0};
    while (light_now_ns(light) < seconds * NS_PER_S) {
        light_run(light, light_now_ns(light) + LOOK_MS * NS_PER_MS);
        look(light, found);
    }
    double rounds = (double)corrections(light) / way->correctors;
    found->messages = (double)light_count(light, NULL).copies / rounds;
    found->interval_s = (double)seconds / rounds;
    const char *wrong = light_violation(light);
    light_destroy(light);
    if (wrong == NULL && (found->messages < way->messages || found->messages > 1.02 * way->messages))
        return "the messages of a round differ from theory";
    return wrong;
}

static const char *run(const struct measure_options *options)
{
    struct plot plot = {.title = "The error of a corrected clock",
                        .x = {"jitter of a link, ms", false},
                        .y = {"mean error, ms", false}};
    struct table table = {.alignment = "lrrlrrrr"};
    const char *wrong = NULL;
    table_row(&table, "protocol\tjitter, ms\tmessages in a round\tin theory\ts between rounds\tmean error, ms\t"
                      "worst\tat most");
    for (const struct way *way = WAYS; way < WAYS + sizeof WAYS / sizeof *WAYS; way++) {
        for (size_t i = 0; i < sizeof JITTERS_MS / sizeof *JITTERS_MS; i++) {
            /* An estimate is wrong by half the difference between the two ways, and by some nanoseconds of rounding. */
            double most_ms = JITTERS_MS[i] / 2.0;
            struct found found = {0};
            const char *failure = measure_way(way, JITTERS_MS[i], options, &found);
            if (failure == NULL && found.worst_ms > most_ms + 0.001)
                failure = "a clock is more wrong than theory allows";
            wrong = wrong != NULL ? wrong : failure;
            plot_point(&plot, way->protocol->name, PLOT_MEASURED, JITTERS_MS[i], found.error_ms.value);
            if (way->protocol == &cristian_protocol) /* two uniform draws differ by a third of their range */
                plot_point(&plot, way->protocol->name, PLOT_THEORY, JITTERS_MS[i], most_ms / 3);
            table_row(&table, "%s\t%d\t%.1f\t%s = %d\t%.0f\t%.2f\t%.2f\t%.2f", way->protocol->name, JITTERS_MS[i],
                      found.messages, way->formula, way->messages, found.interval_s, found.error_ms.value,
                      found.worst_ms, most_ms);
        }
    }
    table_write(&table, options->markdown, options->tables);
    table_clear(&table);
    if (options->plot != NULL)
        plot_write(&plot, 1, options->plot);
    return wrong;
}

const struct measurement clocks_measurement = {"clocks",
                                               "messages and errors of Cristian's algorithm, NTP and Berkeley", run};
