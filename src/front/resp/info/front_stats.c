/* What the node did for its clients, for INFO: the figures of core/front_count.c as text, and how much a second. */
#include "base/time.h"
#include "base/compare.h"
#include "front/resp/core/front_internal.h"
#include "front/resp/core/front_text.h"
#include "front/resp/info/info_state.h"
#include "front/resp/log/audit.h"
#include "node/node_members.h"

enum { RATE_SPAN_MS = 1600, RATE_STEP_MS = 100 }; /* what a rate is averaged over, and how often it is noted */

/* ---- commands ---- */

void front_print_commands(const struct front *front, struct buffer *out)
{
    for (const struct command_spec *spec = NULL; (spec = command_following(spec)) != NULL;) {
        const struct command_figures *figures = &front->commands[spec->op];
        if (figures->calls + figures->rejected == 0)
            continue;
        int64_t us = figures->time_ns / NS_PER_US;
        front_print(out, "cmdstat_%s:calls=%llu,usec=%lld,usec_per_call=%.2f,rejected_calls=%llu,failed_calls=%llu\r\n",
                    spec->name, (unsigned long long)figures->calls, (long long)us,
                    figures->calls == 0 ? 0.0 : (double)us / (double)figures->calls,
                    (unsigned long long)figures->rejected, (unsigned long long)figures->failed);
    }
}

/* ---- errors ---- */

void front_print_errors(const struct front *front, struct buffer *out)
{
    for (uint32_t i = 0; i < ERROR_WORDS_MAX && front->error_words[i].count > 0; i++) {
        front_print(out, "errorstat_"); /* a script can make up the word */
        front_print_escaped(out, span_string(front->error_words[i].word), ":,=");
        front_print(out, ":count=%llu\r\n", (unsigned long long)front->error_words[i].count);
    }
}

/* ---- rates ---- */

static struct rate_mark mark_now(const struct front *front)
{
    return (struct rate_mark){.at_ns = front->now_ns,
                              .commands = front->counters.commands,
                              .bytes_in = front->counters.bytes_in,
                              .bytes_out = front->counters.bytes_out};
}

int64_t front_rates_due_ns(const struct front *front)
{
    return info_of(front)->marks[info_of(front)->mark_place].at_ns + RATE_STEP_MS * NS_PER_MS;
}

void front_rates_turn(struct front *front)
{
    if (front->now_ns < front_rates_due_ns(front))
        return;
    front_memory_look(front); /* as often as Redis does */
    info_of(front)->mark_place = (info_of(front)->mark_place + 1) % RATE_MARKS;
    info_of(front)->marks[info_of(front)->mark_place] = mark_now(front);
}

static double a_second(uint64_t now, uint64_t then, int64_t ns)
{
    return now < then ? 0 : (double)(now - then) * (double)NS_PER_S / (double)ns; /* less: they were set back */
}

struct front_rates front_rates_now(const struct front *front)
{
    struct rate_mark now = mark_now(front), since = info_of(front)->marks[info_of(front)->mark_place];
    /* The youngest that is old enough, else the oldest that there is. */
    for (uint32_t i = 1; i < RATE_MARKS && now.at_ns - since.at_ns < RATE_SPAN_MS * NS_PER_MS; i++) {
        const struct rate_mark *mark =
            &info_of(front)->marks[(info_of(front)->mark_place + RATE_MARKS - i) % RATE_MARKS];
        if (mark->at_ns == 0)
            break;
        since = *mark;
    }
    int64_t ns = now.at_ns - since.at_ns;
    if (ns <= 0)
        return (struct front_rates){0};
    return (struct front_rates){.commands = a_second(now.commands, since.commands, ns),
                                .bytes_in = a_second(now.bytes_in, since.bytes_in, ns),
                                .bytes_out = a_second(now.bytes_out, since.bytes_out, ns)};
}

/* ---- keys ---- */

static uint64_t since(uint64_t now, uint64_t before)
{
    return now > before ? now - before : 0; /* a group that has gone takes its figures along */
}

static bool figures_sum(const struct front *front, struct service_figures *out)
{
    *out = (struct service_figures){0};
    bool any = false;
    uint32_t group;
    for (uint32_t place = 0; node_group_number(front->node, place, &group); place++) {
        struct service_figures figures;
        const struct directory_group *listed = directory_find_number(node_directory(front->node), group);
        bool copies_parent = listed != NULL && listed->shard.standing == SHARD_RESERVED;
        if (copies_parent || !node_service_figures(front->node, group, &figures))
            continue;
        any = true;
        out->awaited += figures.awaited;
        out->needed += figures.needed;
        /* The groups have copies of the same scripts, and run them one at a time. */
        out->scripts = larger(out->scripts, figures.scripts);
        out->script_bytes = larger(out->script_bytes, figures.script_bytes);
        out->changes += figures.changes;
        out->discarded += figures.discarded;
        out->freed += figures.freed;
        out->hits += figures.hits;
        out->misses += figures.misses;
        out->expired += figures.expired;
        out->evicted += figures.evicted;
        for (uint32_t db = 0; db < KV_DATABASES; db++)
            front_database_add(&out->databases[db], &figures.databases[db]);
    }
    return any;
}

bool front_service_figures(const struct front *front, struct service_figures *out)
{
    const struct service_figures *before = &info_of(front)->figures_before;
    bool any = figures_sum(front, out);
    out->freed = since(out->freed, before->freed);
    out->hits = since(out->hits, before->hits);
    out->misses = since(out->misses, before->misses);
    out->expired = since(out->expired, before->expired);
    out->evicted = since(out->evicted, before->evicted);
    return any;
}

/* ---- memory ---- */

void front_memory_look(struct front *front)
{
    uint64_t used = node_data_bytes(front->node) + heap_used(front->heap);
    info_of(front)->memory_peak = used > info_of(front)->memory_peak ? used : info_of(front)->memory_peak;
}

static void begin_counting(struct front *front)
{
    (void)figures_sum(front, &info_of(front)->figures_before);
    front->counters = (struct front_counters){.clients = front->counters.clients};
    info_of(front)->marks[info_of(front)->mark_place] = mark_now(front);
}

void front_stats_init(struct front *front)
{
    for (const struct command_spec *spec = NULL; (spec = command_following(spec)) != NULL;)
        if (strncmp(spec->complexity, "O(1)", 4) != 0 || audit_covers(spec->op) || command_wraps(spec->op))
            front->takes_long[spec->op / 64] |= UINT64_C(1) << spec->op % 64;
    info_of(front)->memory_at_start = heap_used(front->heap);
    begin_counting(front);
}

void front_stats_reset(struct front *front)
{
    front_histograms_free(front);
    memset(front->commands, 0, sizeof front->commands);
    memset(front->error_words, 0, sizeof front->error_words);
    memset(info_of(front)->marks, 0, sizeof info_of(front)->marks);
    front->errors = 0;
    begin_counting(front);
}

void front_config_resetstat(struct front_call *call, struct buffer *reply)
{
    front_stats_reset(call->front);
    (void)reply_simple(reply, "OK");
}
