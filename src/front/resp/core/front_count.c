/* What is counted of commands and errors, for INFO and LATENCY: a row of figures for each command, and one for each
 * word that errors begin with. It is counted where an answer is given, in arrays, so that it costs next to nothing.
 *
 * A command's time runs from the turn that took it to its answer, so it holds what clients wait for: the disks and the
 * other members. A turn tells one time to all that it does; what may work for long by itself has its end measured. */
#include "base/time.h"
#include "contract/reply_read.h"
#include "front/resp/core/front_internal.h"
#include "front/resp/core/front_wrapper.h"

bool front_takes_long(const struct front *front, uint16_t op)
{
    return (front->takes_long[op / 64] >> op % 64 & 1) != 0;
}

int64_t front_clock_ns(const struct front *front, int64_t turn_ns)
{
    const struct front_host *host = &front->options.host;
    return host->clock_ns == NULL ? turn_ns : host->clock_ns(host->context);
}

void front_latency_note(struct front *front, enum latency_event event, int64_t took_ns)
{
    if (front->latency.threshold_ms == 0 || took_ns / NS_PER_MS < front->latency.threshold_ms)
        return;
    struct latency_series *series = &front->latency.series[event];
    struct latency_sample sample = {(uint32_t)(front->wall_ns / NS_PER_S), (uint32_t)(took_ns / NS_PER_MS)};
    if (sample.ms > series->ms_max)
        series->ms_max = sample.ms;
    if (series->count > 0 && series->samples[series->count - 1].at_s == sample.at_s) {
        if (series->samples[series->count - 1].ms >= sample.ms)
            return;
        series->count--;
    } else if (series->count == LATENCY_SAMPLES) {
        memmove(series->samples, series->samples + 1, --series->count * sizeof sample);
    }
    series->samples[series->count++] = sample;
}

static void count_latency(struct front *front, uint16_t op, int64_t took_ns)
{
    uint64_t **histogram = &front->commands[op].histogram;
    if (*histogram == NULL)
        *histogram = heap_alloc_zero(front->heap, LATENCY_BUCKETS * sizeof **histogram);
    int bucket = took_ns <= NS_PER_US ? 0 : 64 - __builtin_clzll((uint64_t)((took_ns - 1) / NS_PER_US));
    if (*histogram != NULL)
        (*histogram)[bucket < LATENCY_BUCKETS ? bucket : LATENCY_BUCKETS - 1]++;
    if (front->latency.threshold_ms == 0)
        return;
    uint32_t flags = command_of_service(op)->flags;
    if ((flags & CMD_BLOCKING) == 0)
        front_latency_note(front, (flags & CMD_FAST) != 0 ? LATENCY_FAST_COMMAND : LATENCY_COMMAND, took_ns);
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
    count_latency(front, op, took_ns);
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

bool front_error_is_uncertain(struct span error)
{
    static const char word[] = "-INDETERMINATE";
    return error.size >= strlen(word) && memcmp(error.data, word, strlen(word)) == 0;
}

/* An error's first word, as in "-WRONGTYPE Operation against …". */
void front_count_error(struct front *front, struct span error)
{
    front->errors++;
    front->error_was_uncertain = front_error_is_uncertain(error);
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

void front_count_transaction(struct front *front, struct command exec, struct span answer)
{
    uint64_t count;
    size_t head_size;
    if (!resp_aggregate(answer, &count, &head_size))
        return; /* null: nothing was executed */
    (void)command_unwrap(&exec, &exec);
    if (exec.op != OP_EXEC)
        return;
    struct span results = span_from(answer, head_size);
    struct span rest = exec.arguments, argument;
    (void)argument_next(&rest, &argument); /* what is watched */
    for (struct command inner;
         count > 0 && results.size > 0 && argument_next(&rest, &argument) && command_next(&argument, &inner); count--) {
        struct span result = span_of(results.data, resp_value_size(results));
        results = span_of(results.data + result.size, results.size - result.size);
        front_count_nested(front, inner.op, front_fate_of(result));
        if (front_fate_of(result) != FATE_DONE)
            front_count_error(front, result);
    }
}
