/* Offset, drift and error bound of this node's clock against the others' (node/node_clocks.h).
 *
 * The samples are the round trips of node_clock.c, and protocol/clock/ntp_filter.h has NTP's rules. An NTP server says
 * how far it may be from UTC. A node cannot, so each clock's interval is widened by half of CLOCK_TOLERANCE_MS instead.
 * Samples compare the other wall clock with the monotonic one here, so they stay valid when this node's clock is set.
 *
 * The drift is the slope between two samples that are one to two windows apart. A sample that lies off that line shows
 * that the clock was set or has changed its rate, and the measurement begins again. */
#include <stdlib.h>

#include "base/time.h"
#include "node/node_clocks.h"
#include "node/time/time_internal.h"
#include "node/time/time_rules.h"

enum {
    PRECISION_NS = 1000,   /* a host reads its two clocks one after the other */
    ERROR_MS_MAX = 1000,   /* a clock that is known less exactly is not compared (NTP's MAXDIST) */
    DRIFT_SAMPLES_MIN = 3, /* two cannot tell a drift from a step */
    DRIFT_SPAN_MS_MIN = 2500,
    DRIFT_WINDOW_S = 64,
};

/* ---- one other clock ---- */

/* Not known if the samples are too near, or so far apart in time or offset that the slope means nothing. */
static struct clock_figure slope_of(struct ntp_sample from, struct ntp_sample to)
{
    int64_t span_ns = to.asked_ns + to.error_ns - (from.asked_ns + from.error_ns);
    int64_t gained_ns = to.offset_ns - from.offset_ns, error_ns = from.error_ns + to.error_ns;
    if (span_ns < 100 * NS_PER_MS || span_ns > 10 * DRIFT_WINDOW_S * NS_PER_S || llabs(gained_ns) > span_ns / 2 ||
        error_ns > span_ns / 4)
        return (struct clock_figure){0};
    int64_t span_us = span_ns / NS_PER_US, rate_ppb = gained_ns * 1000000 / span_us;
    /* The clock was read anywhere within each round trip, so the span is as uncertain as the gain. */
    int64_t error_ppb = (error_ns + ntp_drift_ns(error_ns, llabs(rate_ppb))) * 1000000 /
                        (span_us - error_ns / NS_PER_US);
    return (struct clock_figure){rate_ppb, error_ppb + llabs(rate_ppb) / span_us + 2, true};
}

static bool continues(const struct clock_line *line, struct ntp_sample sample)
{
    struct clock_figure before = slope_of(line->first, line->last), since = slope_of(line->last, sample);
    int64_t span_ns = sample.asked_ns - line->last.asked_ns;
    if (!since.known) /* then only a step can be told */
        return span_ns < DRIFT_WINDOW_S * NS_PER_S &&
               llabs(sample.offset_ns - line->last.offset_ns) <= sample.error_ns + line->last.error_ns + span_ns / 2;
    return !before.known ||
           llabs(since.value - before.value) <= since.error + before.error + ntp_divergence_ppb(CLOCK_DRIFT_PPB);
}

/* Slow answers, which would blur the line, do not become its end unless they last. */
static void extend(struct clock_line *line, struct ntp_sample sample)
{
    if (line->count == 0 || !continues(line, sample)) {
        *line = (struct clock_line){sample, sample, sample, 1};
        return;
    }
    if (sample.asked_ns - line->first.asked_ns < NODE_CLOCK_ASK_MS * NS_PER_MS / 2 ||
        sample.error_ns < line->first.error_ns / 16) {
        if (sample.error_ns < line->first.error_ns)
            *line = (struct clock_line){sample, sample, sample, 1};
        return;
    }
    if (sample.error_ns / 4 > line->last.error_ns && sample.asked_ns - line->last.asked_ns < NTP_SAMPLES * NS_PER_S)
        return;
    line->last = sample;
    line->count += line->count < DRIFT_SAMPLES_MIN;
    if (sample.asked_ns - line->middle.asked_ns >= DRIFT_WINDOW_S * NS_PER_S) {
        line->first = line->middle;
        line->middle = sample;
    }
}

void node_clock_sample(struct node *node, struct peer *peer, int64_t asked_ns, int64_t wall_ns)
{
    struct peer_clock *clock = peer_clock_of(node, peer);
    struct ntp_sample sample;
    if (ntp_sample_of(asked_ns, wall_ns, node->now_ns, &sample) && ntp_filter_add(&clock->filter, sample))
        extend(&clock->line, sample);
}

static struct clock_reading reading_of(const struct node *node, const struct peer *peer)
{
    struct clock_reading reading = {0};
    if (peer == NULL || !node_clock_is_told(node, peer) || node->wall_ns < 0 || node->wall_ns > NTP_TIME_NS_MAX)
        return reading;
    const struct peer_clock *clock = peer_clock_of(node, peer);
    const struct clock_line *line = &clock->line;
    if (line->count == DRIFT_SAMPLES_MIN && line->last.asked_ns - line->first.asked_ns >= DRIFT_SPAN_MS_MIN * NS_PER_MS)
        reading.drift_ppb = slope_of(line->first, line->last);
    reading.drift_age_ns = node->now_ns - line->first.asked_ns;
    int64_t divergence_ppb = ntp_divergence_ppb(CLOCK_DRIFT_PPB);
    reading.drifts = llabs(reading.drift_ppb.value) - reading.drift_ppb.error > divergence_ppb;
    if (reading.drifts)
        divergence_ppb = llabs(reading.drift_ppb.value) + reading.drift_ppb.error;
    if (rule_is_off(&node->options->groups[0], SAFEGUARD_BOUND_GROWS))
        divergence_ppb = 0;
    struct ntp_sample best;
    if (!ntp_filter_read(&clock->filter, node->now_ns, divergence_ppb, &best) ||
        best.error_ns > ERROR_MS_MAX * NS_PER_MS)
        return reading;
    reading.offset_ns = (struct clock_figure){best.offset_ns - (node->wall_ns - node->now_ns),
                                              best.error_ns + PRECISION_NS, true};
    reading.offset_age_ns = node->now_ns - best.asked_ns;
    return reading;
}

struct clock_reading node_clock_reading(const struct node *node, uint32_t id)
{
    return reading_of(node, node_peer_of(node, id));
}

/* ---- all of them ---- */

static struct ntp_interval interval_of(struct clock_figure offset_ns)
{
    int64_t reach_ns = offset_ns.error + CLOCK_TOLERANCE_MS * NS_PER_MS / 2;
    return (struct ntp_interval){offset_ns.value - reach_ns, offset_ns.value + reach_ns};
}

bool node_clock_is_false(const struct clock_report *report, const struct clock_reading *reading)
{
    return report->truechimers > 0 && reading->offset_ns.known &&
           !ntp_overlap(interval_of(reading->offset_ns), (struct ntp_interval){report->low_ns, report->high_ns});
}

struct figures {
    int64_t lows[NTP_CLOCKS_MAX], highs[NTP_CLOCKS_MAX];
    uint32_t count;
};

static void gather(struct figures *figures, struct clock_figure figure)
{
    figures->lows[figures->count] = figure.value - figure.error;
    figures->highs[figures->count++] = figure.value + figure.error;
}

/* The true median lies between that of the lower ends and that of the upper ends. */
static struct clock_figure against_median(struct figures *figures)
{
    int64_t low = ntp_median(figures->lows, figures->count), high = ntp_median(figures->highs, figures->count);
    return (struct clock_figure){-(low + (high - low) / 2), (high - low) / 2 + 2, true};
}

struct clock_report node_clock_report_in_full(const struct node *node, uint32_t *ids, struct clock_reading *readings)
{
    struct ntp_interval intervals[NTP_CLOCKS_MAX], common;
    struct clock_report report = {.compared = 1};
    ids[0] = node->options->id;
    readings[0] = (struct clock_reading){.offset_ns.known = true, .drift_ppb.known = true};
    for (uint32_t i = 0; i < node->peer_count && report.compared < NTP_CLOCKS_MAX; i++) {
        ids[report.compared] = node->peers[i].id;
        readings[report.compared] = reading_of(node, &node->peers[i]);
        report.compared += readings[report.compared].offset_ns.known;
    }
    for (uint32_t i = 0; i < report.compared; i++)
        intervals[i] = interval_of(readings[i].offset_ns);
    if (report.compared == 1 || 2 * ntp_intersect(intervals, report.compared, &common) <= report.compared)
        return report;
    report.low_ns = common.low;
    report.high_ns = common.high;
    report.falseticker = !ntp_overlap(intervals[0], common);
    const struct clock_figure any_drift_ppb = {0, NS_PER_S, true};
    struct figures offsets, drifts;
    offsets.count = drifts.count = 0;
    for (uint32_t i = 0; i < report.compared; i++) {
        if (!ntp_overlap(intervals[i], common))
            continue;
        gather(&offsets, readings[i].offset_ns);
        gather(&drifts, readings[i].drift_ppb.known ? readings[i].drift_ppb : any_drift_ppb);
        int64_t far_ns = llabs(readings[i].offset_ns.value) + readings[i].offset_ns.error;
        report.bound_ns = far_ns > report.bound_ns ? far_ns : report.bound_ns;
    }
    report.truechimers = offsets.count;
    report.offset_ns = against_median(&offsets);
    report.drift_ppb = against_median(&drifts);
    report.drift_ppb.known = report.drift_ppb.error < any_drift_ppb.error / 8;
    return report;
}

struct clock_report node_clock_report(const struct node *node)
{
    uint32_t ids[NTP_CLOCKS_MAX];
    struct clock_reading readings[NTP_CLOCKS_MAX];
    return node_clock_report_in_full(node, ids, readings);
}
