/* LATENCY: a histogram of each command's times (core/front_count.c says what they hold), and the events that took at
 * least latency-monitor-threshold, the worst of each second. */
#include "access/figure_writer.h"
#include "base/time.h"
#include "front/resp/core/front_internal.h"
#include "front/resp/core/front_text.h"

static const struct {
    const char *name, *advice;
} events[LATENCY_EVENT_COUNT] = {
    [LATENCY_COMMAND] = {"command", "SLOWLOG GET names the commands"},
    [LATENCY_FAST_COMMAND] = {"fast-command", "They waited for a disk, other nodes or a slow command"},
    [LATENCY_SYNC] = {"aof-fsync-always", "This node's disk was slow to store the log"},
};

/* ---- noting ---- */

void front_latency_turn(struct front *front)
{
    int64_t sync_ns = node_counters(front->node)->last_sync_ns;
    if (sync_ns != front->latency.sync_ns)
        front_latency_note(front, LATENCY_SYNC, sync_ns);
    front->latency.sync_ns = sync_ns;
}

void front_histograms_free(struct front *front)
{
    for (uint32_t op = 0; op < FRONT_OPS_MAX; op++)
        heap_free(front->heap, front->commands[op].histogram);
}

/* ---- events ---- */

/* Without names, all are meant. */
static bool is_meant(const struct front_call *call, const char *name)
{
    for (uint32_t i = 2; i < call->words.count; i++)
        if (front_same(call_argument(call, i), name))
            return true;
    return call->words.count == 2;
}

/* The next that is meant and has samples, from *event on. */
static struct latency_series *series_next(const struct front_call *call, uint32_t *event)
{
    for (; *event < LATENCY_EVENT_COUNT; ++*event)
        if (call->front->latency.series[*event].count > 0 && is_meant(call, events[*event].name))
            return &call->front->latency.series[*event];
    return NULL;
}

static uint32_t series_count(const struct front_call *call)
{
    uint32_t count = 0;
    for (uint32_t event = 0; series_next(call, &event) != NULL; event++)
        count++;
    return count;
}

void front_latency_latest(struct front_call *call, struct buffer *reply)
{
    const struct latency_series *series;
    (void)reply_array(reply, series_count(call));
    for (uint32_t event = 0; (series = series_next(call, &event)) != NULL; event++) {
        (void)reply_array(reply, 4);
        (void)reply_bulk(reply, span_string(events[event].name));
        (void)reply_integer(reply, series->samples[series->count - 1].at_s);
        (void)reply_integer(reply, series->samples[series->count - 1].ms);
        (void)reply_integer(reply, series->ms_max);
    }
}

void front_latency_history(struct front_call *call, struct buffer *reply)
{
    uint32_t event = 0;
    const struct latency_series *series = series_next(call, &event);
    (void)reply_array(reply, series != NULL ? series->count : 0);
    for (uint32_t i = 0; series != NULL && i < series->count; i++) {
        (void)reply_array(reply, 2);
        (void)reply_integer(reply, series->samples[i].at_s);
        (void)reply_integer(reply, series->samples[i].ms);
    }
}

void front_latency_reset(struct front_call *call, struct buffer *reply)
{
    struct latency_series *series;
    (void)reply_integer(reply, series_count(call));
    for (uint32_t event = 0; (series = series_next(call, &event)) != NULL; event++)
        series->count = series->ms_max = 0;
}

static void print_extremes(struct buffer *text, uint32_t event, const struct latency_series *series)
{
    uint32_t high = 0, low = UINT32_MAX;
    for (uint32_t i = 0; i < series->count; i++) {
        high = series->samples[i].ms > high ? series->samples[i].ms : high;
        low = series->samples[i].ms < low ? series->samples[i].ms : low;
    }
    front_print(text, "%s - high %u ms, low %u ms (all time high %u ms)\n", events[event].name, high, low,
                series->ms_max);
}

void front_latency_graph(struct front_call *call, struct buffer *reply)
{
    static const char bar[] = "##################################################";
    struct buffer *text = &call->front->text;
    uint32_t event = 0;
    const struct latency_series *series = series_next(call, &event);
    if (series == NULL) {
        (void)reply_error(reply, "ERR No samples available for event");
        return;
    }
    buffer_clear(text);
    print_extremes(text, event, series);
    for (const struct latency_sample *sample = series->samples; sample < series->samples + series->count; sample++)
        front_print(text, "%7lld s ago %7u ms %.*s\n", (long long)(call->front->wall_ns / NS_PER_S - sample->at_s),
                    sample->ms, (int)(sizeof bar * sample->ms / series->ms_max), bar);
    (void)reply_verbatim(reply, buffer_span(text));
}

void front_latency_doctor(struct front_call *call, struct buffer *reply)
{
    struct buffer *text = &call->front->text;
    const struct latency_series *series;
    buffer_clear(text);
    for (uint32_t event = 0; (series = series_next(call, &event)) != NULL; event++) {
        print_extremes(text, event, series);
        front_print(text, "    Seconds with such an event: %u. %s.\n", series->count, events[event].advice);
    }
    if (call->front->latency.threshold_ms == 0)
        front_print(text, "Nothing is noted until CONFIG SET latency-monitor-threshold <milliseconds>.\n");
    else if (text->size == 0)
        front_print(text, "Nothing has taken %u ms or more.\n", call->front->latency.threshold_ms);
    (void)reply_verbatim(reply, buffer_span(text));
}

/* ---- histograms ---- */

/* Each bound in microseconds has the calls that took at most so long. */
static void reply_histogram(struct buffer *reply, const uint64_t *histogram)
{
    uint64_t used = 0, calls = 0;
    for (int bucket = 0; bucket < LATENCY_BUCKETS; bucket++) {
        used += histogram[bucket] > 0;
        calls += histogram[bucket];
    }
    (void)reply_map(reply, 2);
    (void)reply_bulk(reply, span_string("calls"));
    (void)reply_integer(reply, (int64_t)calls);
    (void)reply_bulk(reply, span_string("histogram_usec"));
    (void)reply_map(reply, used);
    calls = 0;
    for (int bucket = 0; bucket < LATENCY_BUCKETS; bucket++) {
        if (histogram[bucket] == 0)
            continue;
        calls += histogram[bucket];
        (void)reply_integer(reply, INT64_C(1) << bucket);
        (void)reply_integer(reply, (int64_t)calls);
    }
}

/* A blocking command waits on purpose, so it is in no sum. Nested commands were counted in the first bucket. */
static void print_sum(const struct front *front, bool writes, struct buffer *out)
{
    enum { FIRST = 5, LAST = 25 }; /* the first bound is 32 us, the last 16.8 s, and the last bucket has none */
    uint64_t buckets[LAST + 1] = {0};
    int64_t sum_ns = 0;
    for (const struct command_spec *spec = NULL; (spec = command_following(spec)) != NULL;) {
        const struct command_figures *figures = &front->commands[spec->op];
        bool updates = spec->kind == COMMAND_UPDATE || spec->op == OP_EXEC || spec->op == OP_TX_COMMIT;
        if (figures->histogram == NULL || (spec->flags & CMD_BLOCKING) != 0 ||
            !(writes ? updates : spec->kind == COMMAND_READ))
            continue;
        for (int bucket = 0; bucket < LATENCY_BUCKETS; bucket++)
            buckets[bucket < FIRST ? FIRST : bucket < LAST ? bucket : LAST] += figures->histogram[bucket];
        buckets[FIRST] -= figures->nested < figures->histogram[0] ? figures->nested : figures->histogram[0];
        sum_ns += figures->time_ns;
    }
    figure_put(out, .durations->first_us, 1 << FIRST);
    figure_put(out, .durations->sum_us, sum_ns / NS_PER_US);
    FIGURES_IN (out, .durations->buckets)
        for (int bucket = FIRST; bucket <= LAST; bucket++)
            figure_write_element(out, buckets[bucket]);
}

/* It adds up what LATENCY HISTOGRAM counts anyway, so a command pays nothing for it. */
void front_latency_print(const struct front *front, struct buffer *out)
{
    FIGURES_IN (out, .latency) {
        FIGURES_IN (out, .latency.read)
            print_sum(front, false, out);
        FIGURES_IN (out, .latency.write)
            print_sum(front, true, out);
    }
}

void front_latency_histogram(struct front_call *call, struct buffer *reply)
{
    struct buffer *pairs = &call->front->text;
    uint64_t count = 0;
    buffer_clear(pairs);
    for (const struct command_spec *spec = NULL; (spec = command_following(spec)) != NULL;) {
        const uint64_t *histogram = call->front->commands[spec->op].histogram;
        const struct command_spec *container = spec->parent != 0 ? command_by_op(spec->parent) : spec;
        if (histogram == NULL || !(is_meant(call, spec->name) || is_meant(call, container->name)))
            continue;
        (void)reply_bulk(pairs, span_string(spec->name));
        reply_histogram(pairs, histogram);
        count++;
    }
    (void)reply_map(reply, count);
    (void)reply_append(reply, buffer_span(pairs));
}
