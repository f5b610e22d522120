/* Lookups in the overlays, by the number of members N, at rest and under churn; and how often Chord's ring breaks.
 *
 * An overlay grows to N members by joins, and is left until its survey finds nothing. Under churn, one member in 500
 * fails in each period and another joins, so a member stays for 83 minutes on average. It must settle again afterwards.
 *
 * Theory. Chord takes log2(N) / 2 hops to the key's predecessor, and one more. That is for large rings with one
 * candidate for each finger, and others save a part of a hop. CAN takes d N^(1/d) / 4, if its zones are equal. Random
 * joins make them unequal, and greedy routing then does better, so a CAN is compared with a model of the zones that its
 * joins should have made (can_model.h).
 * A search among superpeers takes 3 hops, less one for each of seeker and holder that is a superpeer, less one if both
 * have the same superpeer, and none if the seeker is the holder. */
#include <math.h>

#include "base/hash.h"
#include "contract/lesson_ops.h"
#include "lab/measure/can_model.h"
#include "lab/measure/plot.h"
#include "lab/measure/swarm.h"
#include "admin/table.h"
#include "lessons/overlay/can.h"
#include "lessons/overlay/chord.h"
#include "lessons/overlay/superpeers.h"

enum { FOUNDERS = 4, LOOKUPS = 2000, LOOKUP_PERIODS = 20, LIFE_PERIODS = 500, QUICK_MEMBERS_MAX = 100 };
enum { RING_MEMBERS = 16, RING_TRIALS = 1000, QUICK_RING_TRIALS = 100, RING_SLICES = 40 };
static const double TOLERANCE = 0.04; /* the mean of the lookups has a standard error of about 1 % */
enum { JOINS_MAX = 100, JOIN_MEMBERS_MIN = 100 };
static const double JOIN_TOLERANCE = 0.3; /* the smallest ring has only ten joins */

static const uint32_t SIZES[] = {30, 100, 1000, 10000};
static const struct design {
    const char *name, *settings;
    const struct protocol *protocol;
    overlay_survey *survey;
    double dimensions;
    double saved_max; /* hops by which it may beat theory */
} DESIGNS[] = {{"chord", "", &chord_protocol, chord_survey, 0, 0.3},
               {"chord, proximity", "candidates=4", &chord_protocol, chord_survey, 0, 0.55},
               {"can, d=2", "dimensions=2", &can_protocol, can_survey, 2, 0},
               {"can, d=3", "dimensions=3", &can_protocol, can_survey, 3, 0},
               {"superpeers", "", &superpeers_protocol, superpeers_survey, 0, 0}};

#define COUNT_OF(list) (sizeof(list) / sizeof(list)[0])

struct report {
    struct table rest, zones, churn, joins;
    struct plot plots[2];
};

static double hops_in_theory(const struct design *design, const struct swarm *swarm, double members)
{
    if (design->protocol == &chord_protocol)
        return log2(members) / 2 + 1;
    if (design->protocol == &can_protocol)
        return design->dimensions * pow(members, 1 / design->dimensions) / 4;
    double superpeers = 0, together = 0;
    for (uint32_t place = 0; place < swarm->count; place++) {
        const struct superpeers *member = swarm->members[place];
        if (member != NULL && member->superpeer == member->overlay.node) {
            superpeers++;
            together += pow((member->entry_count + 1) / members, 2);
        }
    }
    return 3 - 2 * superpeers / members - together - 2 * (members - superpeers) / (members * members);
}

static uint32_t hops_of_most(const struct swarm_tally *tally)
{
    uint32_t hops = 0;
    for (uint32_t sum = tally->by_hops[0]; 100.0 * sum < 99.0 * tally->right; sum += tally->by_hops[hops])
        hops++;
    return hops;
}

/* Among superpeers each member has one key, which is named after it. */
static void start(struct swarm *swarm, uint32_t node)
{
    char key[32];
    if (swarm->members[node - 1] == NULL)
        swarm_set_up(swarm, node, true);
    snprintf(key, sizeof key, "k%u", node);
    if (swarm->protocol == &superpeers_protocol)
        swarm_ask(swarm, node, OVERLAY_OP_PUT, key);
}

static void grow(struct swarm *swarm, uint32_t members)
{
    for (uint32_t node = 1; node <= members; node++) {
        start(swarm, node);
        swarm_run(swarm, 4.0 / (node + FOUNDERS));
    }
    swarm_run(swarm, 5);
}

/* A member that has joined, with no request open. Under superpeers it then has its key. */
static uint32_t draw_idle(struct swarm *swarm)
{
    for (;;) {
        uint32_t node = swarm_draw(swarm, true);
        const struct overlay *member = swarm->members[node - 1];
        if (member->joined && member->requests[0].number == 0 && swarm->asked_ns[node - 1] == 0)
            return node;
        swarm_run(swarm, 0.001);
    }
}

/* `changes` members fail, and as many join, evenly spread among the lookups. */
static void look_up(struct swarm *swarm, uint32_t changes, double periods)
{
    swarm->tally = (struct swarm_tally){0};
    for (uint32_t i = 0; i < LOOKUPS; i++) {
        char key[32];
        if ((i + 1) * changes / LOOKUPS > i * changes / LOOKUPS) {
            swarm_set_up(swarm, swarm_draw(swarm, true), false);
            start(swarm, swarm_draw(swarm, false));
        }
        snprintf(key, sizeof key, "k%u", swarm->protocol == &superpeers_protocol ? draw_idle(swarm) : i);
        swarm_ask(swarm, draw_idle(swarm), OVERLAY_OP_LOOKUP, key);
        swarm_run(swarm, periods / LOOKUPS);
    }
    swarm_run(swarm, 1);
}

static const char *measure_at_rest(const struct design *design, struct swarm *swarm, uint32_t members,
                                   struct report *report)
{
    const struct swarm_tally *tally = &swarm->tally;
    uint64_t before = light_count(swarm->light, NULL).copies;
    swarm_run(swarm, OVERLAY_PROBE_EVERY);
    double upkeep = (double)(light_count(swarm->light, NULL).copies - before) / OVERLAY_PROBE_EVERY / members;
    double theory = hops_in_theory(design, swarm, members);
    /* A member is asked about once in a period. If most were busy, the quick ones would be drawn too often. */
    look_up(swarm, 0, ceil((double)LOOKUPS / members));
    table_row(&report->rest, "%s\t%u\t%.2f\t%.2f\t%u\t%.1f\t%.0f ms\t%.1f", design->name, members, tally->hops.value,
              theory, hops_of_most(tally), (double)tally->messages / tally->asked, tally->delay_ms.value, upkeep);
    plot_point(&report->plots[0], design->name, PLOT_MEASURED, members, tally->hops.value);
    plot_point(&report->plots[0], design->name, PLOT_THEORY, members, theory);
    plot_point(&report->plots[1], design->name, PLOT_MEASURED, members, tally->delay_ms.value);
    if (tally->right != tally->asked)
        return "a lookup in a settled overlay did not reach the key's owner";
    if (design->protocol == &can_protocol) {
        struct can_hops model;
        if (!can_model((uint32_t)design->dimensions, swarm->points, swarm->point_count, members, &model))
            return SWARM_NO_MEMORY;
        table_row(&report->zones, "%s\t%u\t%.2f\t%.2f\t%.2f\t%.2f", design->name, members, theory, model.straight,
                  model.greedy, tally->hops.value);
        theory = model.greedy;
    }
    double least = theory * (1 - TOLERANCE) - design->saved_max;
    bool fits = tally->hops.value >= least && tally->hops.value <= theory * (1 + TOLERANCE);
    return fits ? NULL : "the hops are too far from theory";
}

static const char *measure_churn(const struct design *design, struct swarm *swarm, uint32_t members,
                                 struct report *report)
{
    const struct swarm_tally *tally = &swarm->tally;
    uint32_t changes = members * LOOKUP_PERIODS / LIFE_PERIODS, periods;
    look_up(swarm, changes, LOOKUP_PERIODS);
    const char *wrong = swarm_settle(swarm, design->survey, &periods);
    swarm_run(swarm, periods < 10 ? 10 - periods : 0);
    table_row(&report->churn, "%s\t%u\t%u\t%.2f\t%.1f %%\t%.1f %%\t%u", design->name, members, changes,
              tally->hops.value, 100.0 * tally->right / tally->asked, 100.0 * tally->answered / tally->asked, periods);
    return wrong;
}

/* A newcomer looks up its own place, and then about L = log2(N) different fingers. The lookup of a finger that is 2^j
 * members away halves the distance j times, and takes a last hop and an answer. */
static const char *measure_joins(struct swarm *swarm, uint32_t members, struct report *report)
{
    uint32_t count = members / 10 < JOINS_MAX ? members / 10 : JOINS_MAX, periods;
    swarm->tally = (struct swarm_tally){0};
    for (uint32_t i = 0; i < count; i++)
        swarm_set_up(swarm, swarm_draw(swarm, false), true);
    const char *wrong = swarm_settle(swarm, chord_survey, &periods);
    double enter = (double)swarm->tally.to_enter / count, fill = (double)swarm->tally.to_fill / count;
    double log = log2(members), theory = log * log / 2 + 2 * log + 2;
    table_row(&report->joins, "chord\t%u\t%.1f\t%.1f\t%.1f\t%.1f", members, enter, fill, enter + fill, theory);
    if (wrong == NULL && fabs((enter + fill) / theory - 1) > JOIN_TOLERANCE)
        return "the messages of a join are too far from theory";
    return wrong;
}

static const char *measure_one(const struct measure_options *options, const struct design *design, uint32_t members,
                               struct report *report)
{
    uint32_t periods;
    measure_progress(options, "%s, %u members", design->name, members);
    struct swarm *swarm = swarm_create(design->protocol, design->settings, 0, members + members / 10, FOUNDERS,
                                       hash_mix(options->seed, members));
    if (swarm == NULL)
        return SWARM_NO_MEMORY;
    grow(swarm, members);
    const char *wrong = swarm_settle(swarm, design->survey, &periods);
    if (wrong == NULL) {
        wrong = measure_at_rest(design, swarm, members, report);
        const char *later = options->brief ? NULL : measure_churn(design, swarm, members, report);
        wrong = wrong != NULL ? wrong : later;
    }
    if (wrong == NULL && design == &DESIGNS[0] && members >= JOIN_MEMBERS_MIN)
        wrong = measure_joins(swarm, members, report);
    swarm_destroy(swarm);
    return wrong;
}

/* ---- the two ways to maintain Chord's ring ---- */

/* Twelve members join within four periods, while r - 1 = 2 members of the ring fail. */
static void shake(struct swarm *swarm)
{
    uint64_t first = random_below(&swarm->random, RING_SLICES), second = random_below(&swarm->random, RING_SLICES);
    for (uint32_t slice = 0, next = FOUNDERS + 1; slice < RING_SLICES; slice++) {
        if (slice % 3 == 0 && next <= RING_MEMBERS)
            swarm_set_up(swarm, next++, true);
        swarm_run(swarm, 4.0 / RING_SLICES);
        for (int failures = (slice == first) + (slice == second); failures > 0; failures--) {
            uint32_t victim = 0, inside = 0;
            for (uint32_t place = 0; place < swarm->count; place++) {
                const struct overlay *member = swarm->members[place];
                if (member != NULL && member->joined && random_below(&swarm->random, ++inside) == 0)
                    victim = place + 1;
            }
            if (inside > 1)
                swarm_set_up(swarm, victim, false);
        }
    }
}

static const char *measure_maintenance(const struct measure_options *options, struct table *table)
{
    static const char *const names[] = {"corrected", "lists-late", "ring-of-one", "both, as published"};
    uint32_t trials = options->quick ? QUICK_RING_TRIALS : RING_TRIALS;
    const char *wrong = NULL;
    for (uint32_t version = 0; version < COUNT_OF(names); version++) {
        uint32_t ablations = (version & 1) << CHORD_LISTS_LATE | (version >> 1) << CHORD_RING_OF_ONE;
        uint32_t broken = 0, never = 0, periods;
        for (uint32_t trial = 0; trial < trials; trial++) {
            struct swarm *swarm = swarm_create(&chord_protocol, "rescue=no", ablations * ABLATION_PROTOCOL_FIRST,
                                               RING_MEMBERS, FOUNDERS, hash_mix(options->seed, trial));
            if (swarm == NULL)
                return SWARM_NO_MEMORY;
            shake(swarm);
            broken += chord_survey_whole(swarm->members, swarm->count) != NULL;
            never += swarm_settle(swarm, chord_survey, &periods) != NULL;
            swarm_destroy(swarm);
        }
        table_row(table, "%s\t%u\t%u\t%u", names[version], trials, broken, never);
        if ((version == 0) != (broken + never == 0))
            wrong = version == 0 ? "the corrected maintenance has lost a ring" : "a published rule has lost no ring";
    }
    return wrong;
}

static const char *run(const struct measure_options *options)
{
    if (options->brief && options->plot != NULL)
        return "overlays --brief has nothing to draw; leave out --plot, or use --quick";
    struct report report = {.plots = {{.title = "Hops of a lookup", .x = {"members", true}, .y = {"hops", true}},
                                      {.title = "Time of a lookup", .x = {"members", true}, .y = {"ms", true}}}};
    struct table rings = {0};
    table_row(&report.rest, "at rest\tmembers\thops\ttheory\t99 %% within\tmessages\ttime\tupkeep");
    table_row(&report.zones, "CAN's hops\tmembers\tequal zones\tstraight line\tgreedy model\tmeasured");
    table_row(&report.churn, "under churn\tmembers\treplaced\thops\tanswered at once\tin the end\tperiods to settle");
    table_row(&report.joins, "messages of a join\tmembers\tto find its place\tto find its fingers\ttogether\ttheory");
    table_row(&rings, "Chord's maintenance\ttrials\tring broken\tnever ideal again");
    const char *first_wrong = options->brief ? NULL : measure_maintenance(options, &rings);
    for (size_t i = 0; i < COUNT_OF(DESIGNS) * COUNT_OF(SIZES); i++) {
        uint32_t members = SIZES[i % COUNT_OF(SIZES)];
        if ((options->quick && members > QUICK_MEMBERS_MAX) || (options->brief && members > SIZES[0]))
            continue;
        const char *wrong = measure_one(options, &DESIGNS[i / COUNT_OF(SIZES)], members, &report);
        first_wrong = first_wrong != NULL ? first_wrong : wrong;
    }
    measure_progress(options, "%s", "");
    struct table *tables[] = {&report.rest, &report.zones, &report.churn, &report.joins, &rings};
    for (size_t i = 0; i < COUNT_OF(tables); i++) {
        if (i == 0 || !options->brief) {
            fputs(i > 0 ? "\n" : "", options->tables);
            table_write(tables[i], options->markdown, options->tables);
        }
        table_clear(tables[i]);
    }
    if (options->plot != NULL)
        plot_write(report.plots, COUNT_OF(report.plots), options->plot);
    return first_wrong;
}

const struct measurement overlays_measurement = {
    "overlays", "hops in Chord, in CAN and among superpeers, with up to 10,000 members, at rest and under churn", run};
