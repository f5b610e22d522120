/* What the node did for its clients, for INFO: a row of figures for each command, one for each word that errors begin
 * with, and how much a second. Counted where an answer is given, in arrays, so that it costs next to nothing.
 *
 * A command's time runs from the turn that took it to its answer, so it holds what clients wait for: the disks and the
 * other members. A turn tells one time to all that it does; what may work for long by itself has its end measured. */
#include "base/time.h"
#include "front/resp/core/front_internal.h"
#include "front/resp/core/front_text.h"
#include "node/node_members.h"

enum { RATE_SPAN_MS = 1600, RATE_STEP_MS = 100 }; /* what a rate is averaged over, and how often it is noted */

/* ---- commands ---- */

bool front_takes_long(const struct front *front, uint16_t op)
{
    return (front->takes_long[op / 64] >> op % 64 & 1) != 0;
}

int64_t front_clock_ns(const struct front *front, int64_t turn_ns)
{
    const struct front_host *host = &front->options.host;
    return host->clock_ns == NULL ? turn_ns : host->clock_ns(host->context);
}

void front_count_command(struct front *front, uint16_t op, enum front_fate fate, int64_t took_ns)
{
    struct command_figures *figures = &front->commands[op];
    if (fate == FATE_REJECTED) {
        figures->rejected++;
        return;
    }
    front->counters.commands++;
    figures->calls++;
    figures->failed += fate == FATE_FAILED;
    figures->time_ns += took_ns;
    front_latency_count(front, op, took_ns);
}

void front_count_nested(struct front *front, uint16_t op, enum front_fate fate)
{
    front_count_command(front, op, fate, 0);
    front->commands[op].nested += fate != FATE_REJECTED;
}

enum front_fate front_fate_of(struct span value)
{
    static const char no_memory[] = "-OOM";
    if (value.size == 0 || value.data[0] != '-')
        return FATE_DONE;
    bool refused = value.size >= sizeof no_memory && memcmp(value.data, no_memory, sizeof no_memory - 1) == 0;
    return refused ? FATE_REJECTED : FATE_FAILED; /* Redis looks at the memory before it executes */
}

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

/* An error's first word, as in "-WRONGTYPE Operation against …". */
void front_count_error(struct front *front, struct span error)
{
    front->errors++;
    front->audit.uncertain = audit_is_uncertain(error);
    size_t size = 0;
    while (size + 1 < error.size && error.data[size + 1] > ' ')
        size++;
    for (uint32_t i = 0; i < ERROR_WORDS_MAX; i++) {
        struct error_figure *figure = &front->error_words[i];
        if (figure->count == 0) {
            size = size < sizeof figure->word ? size : sizeof figure->word - 1;
            memcpy(figure->word, error.data + 1, size);
            figure->word[size] = '\0';
        } else if (!span_equal(span_string(figure->word), span_of(error.data + 1, size))) {
            continue;
        }
        figure->count++;
        return;
    }
}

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

void front_rates_turn(struct front *front)
{
    if (front->now_ns - front->marks[front->mark_place].at_ns < RATE_STEP_MS * NS_PER_MS)
        return;
    front_memory_look(front); /* as often as Redis does */
    front->mark_place = (front->mark_place + 1) % RATE_MARKS;
    front->marks[front->mark_place] = mark_now(front);
}

static double a_second(uint64_t now, uint64_t then, int64_t ns)
{
    return now < then ? 0 : (double)(now - then) * (double)NS_PER_S / (double)ns; /* less: they were set back */
}

struct front_rates front_rates_now(const struct front *front)
{
    struct rate_mark now = mark_now(front), since = front->marks[front->mark_place];
    /* The youngest that is old enough, else the oldest that there is. */
    for (uint32_t i = 1; i < RATE_MARKS && now.at_ns - since.at_ns < RATE_SPAN_MS * NS_PER_MS; i++) {
        const struct rate_mark *mark = &front->marks[(front->mark_place + RATE_MARKS - i) % RATE_MARKS];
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

void front_database_add(struct database_figures *sum, const struct database_figures *part)
{
    sum->keys += part->keys;
    sum->expiring += part->expiring;
    if (part->expiring > 0)
        sum->left_ms +=
            (int64_t)((double)(part->left_ms - sum->left_ms) * ((double)part->expiring / (double)sum->expiring));
}

static uint64_t sum_or_max(uint64_t one, uint64_t other, bool max)
{
    return !max ? one + other : one > other ? one : other;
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
        /* Shards have copies of the same scripts, and run them one at a time. */
        bool copies = listed != NULL && directory_is_shard(listed);
        out->scripts = sum_or_max(out->scripts, figures.scripts, copies);
        out->script_bytes = sum_or_max(out->script_bytes, figures.script_bytes, copies);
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
    const struct service_figures *before = &front->figures_before;
    bool any = figures_sum(front, out);
    out->freed = since(out->freed, before->freed);
    out->hits = since(out->hits, before->hits);
    out->misses = since(out->misses, before->misses);
    out->expired = since(out->expired, before->expired);
    out->evicted = since(out->evicted, before->evicted);
    return any;
}

/* ---- memory ---- */

uint64_t front_data_bytes(const struct front *front)
{
    return node_data_bytes(front->node);
}

void front_memory_look(struct front *front)
{
    uint64_t used = front_data_bytes(front) + heap_used(front->heap);
    front->memory_peak = used > front->memory_peak ? used : front->memory_peak;
}

void front_stats_init(struct front *front)
{
    for (const struct command_spec *spec = NULL; (spec = command_following(spec)) != NULL;)
        if (strncmp(spec->complexity, "O(1)", 4) != 0 || audit_covers(spec->op) || command_wraps(spec->op))
            front->takes_long[spec->op / 64] |= UINT64_C(1) << spec->op % 64;
    front->memory_at_start = heap_used(front->heap);
    front_stats_reset(front);
}

void front_stats_reset(struct front *front)
{
    front_histograms_free(front);
    memset(front->commands, 0, sizeof front->commands);
    memset(front->error_words, 0, sizeof front->error_words);
    memset(front->marks, 0, sizeof front->marks);
    front->errors = 0;
    (void)figures_sum(front, &front->figures_before);
    front->counters = (struct front_counters){.clients = front->counters.clients};
    front->marks[front->mark_place] = mark_now(front);
}
