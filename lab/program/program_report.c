/* What is wrong with a run, and its report (program_run.h). */
#define _GNU_SOURCE /* vasprintf */
#include <stdlib.h>

#include "base/compare.h"
#include "base/panic.h"
#include "base/sort.h"
#include "lab/program/program_run.h"

enum { LOG_LINES = 12, TEXT_SIZE = 400 };

/* ---- saying what is wrong ---- */

const char *json_text(const json_t *value)
{
    static char texts[4][TEXT_SIZE];
    static unsigned next;
    char *text = texts[next++ % 4], *whole = json_dumps(value, JSON_COMPACT | JSON_ENCODE_ANY | JSON_ENSURE_ASCII);
    if (snprintf(text, TEXT_SIZE, "%s", whole != NULL ? whole : "nothing") >= TEXT_SIZE)
        strcpy(text + TEXT_SIZE - sizeof "...", "...");
    free(whole);
    return text;
}

char *format_text(const char *format, va_list arguments)
{
    char *text;
    invariant(vasprintf(&text, format, arguments) >= 0, "PROGRAM there is memory for a message");
    return text;
}

char *text_of(const char *format, ...)
{
    FORMAT_TEXT(text, format);
    return text;
}

void run_fail(struct run *run, uint32_t node, const char *format, ...)
{
    if (run->verdict != PROGRAM_OK)
        return;
    FORMAT_TEXT(text, format);
    run->verdict = PROGRAM_WRONG;
    run->kind = format;
    run->why = text;
    run->blamed_ns = run->blamed_ns != 0 ? run->blamed_ns : run->now_ns;
    run->blamed_node = node;
}

void run_blame(struct run *run, const struct operation *operation, const char *format, ...)
{
    if (run->verdict != PROGRAM_OK)
        return;
    FORMAT_TEXT(text, format);
    run_fail(run, operation->node, "%s\n  at %.3f s, c%u asked n%u: %s\n  the reply was: %s", text,
             (double)operation->began_ns / NS_PER_S, operation->client + 1, operation->node + 1,
             json_text(operation->request), json_text(operation->reply));
    run->kind = format;
    run->blamed_ns = operation->ended_ns != 0 ? operation->ended_ns : run->now_ns;
    free(text);
}

/* ---- judging what all workloads have in common ---- */

static void judge_liveness(struct run *run)
{
    enum { ENOUGH = 3, SILENT_S = 4 };
    FOR_OPERATIONS (each, run) {
        int64_t spoke_ns = run->nodes[each->node].spoke_ns;
        bool is_silent = each->reply == NULL && each->began_ns >= spoke_ns &&
                         run->now_ns - spoke_ns > SILENT_S * NS_PER_S;
        if (is_silent && run->faults_begun == 0)
            run_blame(run, each, "n%u hangs: it has written no message since %.3f s.", each->node + 1,
                      (double)spoke_ns / NS_PER_S);
    }
    json_t *asked = json_object(), *succeeded = json_object();
    FOR_OPERATIONS (each, run)
        if (each->outcome == OUTCOME_OK)
            json_object_set_new(succeeded, json_type_name(each->request), json_true());
    FOR_OPERATIONS (each, run) {
        const char *type = json_type_name(each->request);
        json_int_t count = json_integer_at(asked, type) + 1;
        json_object_set_new(asked, type, json_integer(count));
        if (json_object_get(succeeded, type) == NULL && (count == ENOUGH || json_object_size(succeeded) == 0))
            run_blame(run, each, "No `%s` has succeeded in the whole run.", type);
    }
    json_decref(asked);
    json_decref(succeeded);
}

static void judge_availability(struct run *run)
{
    uint32_t counts[OUTCOME_UNKNOWN + 1] = {0};
    uint64_t *latencies = heap_alloc(run->heap, (run->operation_count + 1) * sizeof *latencies);
    const struct operation *unserved = NULL;
    invariant(latencies != NULL, "PROGRAM there is memory for the latencies");
    FOR_OPERATIONS (each, run) {
        if (each->outcome == OUTCOME_OK)
            latencies[counts[OUTCOME_OK]] = (uint64_t)(each->ended_ns - each->began_ns);
        else if (unserved == NULL)
            unserved = each;
        counts[each->outcome]++;
    }
    uint32_t ok = counts[OUTCOME_OK], all = run->operation_count;
    sort_u64(latencies, ok);
    uint64_t median_ns = ok > 0 ? latencies[ok / 2] : 0;
    fprintf(run->out, "%u requests: %u succeeded, %u failed, %u have an unknown outcome\n", all, ok,
            counts[OUTCOME_FAILED], counts[OUTCOME_UNKNOWN]);
    if (ok > 0)
        fprintf(run->out, "latency of those that succeeded: median %.1f ms, longest %.1f ms\n",
                (double)median_ns / NS_PER_MS, (double)latencies[ok - 1] / NS_PER_MS);
    fprintf(run->out,
            "%llu messages between nodes, %.1f for each request; %llu with services; %llu were lost in %u faults\n",
            (unsigned long long)run->among_nodes, all > 0 ? (double)run->among_nodes / all : 0,
            (unsigned long long)run->with_services, (unsigned long long)run->dropped, run->faults_begun);
    if (unserved != NULL && !run->is_directed && ok < run->options->availability * all)
        run_blame(run, unserved, "Only %u of %u requests succeeded, and --availability asks for %g of them.", ok, all,
                  run->options->availability);
}

static void show_log(const struct run *run, uint32_t node)
{
    struct span log = buffer_span(&run->nodes[node].last_log);
    while (log.size > 0 && log.data[log.size - 1] == '\n')
        log.size--;
    if (log.size == 0 && run->options->is_virtual)
        return;
    size_t begin = log.size;
    for (int lines = 0; begin > 0 && (log.data[begin - 1] != '\n' || ++lines < LOG_LINES);)
        begin--;
    fprintf(run->out,
            log.size > 0 ? "the end of n%u's standard error:\n  " : "n%u has written nothing to its standard error",
            node + 1);
    for (size_t at = begin; at < log.size; at++)
        if (log.data[at] == '\n')
            fputs("\n  ", run->out);
        else
            fputc((log.data[at] < ' ' && log.data[at] != '\t') || log.data[at] == 0x7f ? '?' : log.data[at], run->out);
    fputc('\n', run->out);
}

/* A diagram ends at the violation, so it goes before what happened later. */
static void mark_violation(struct run *run)
{
    struct trace *trace = run->options->trace;
    char *line = strndup(run->why, strcspn(run->why, "\n"));
    invariant(line != NULL, "PROGRAM there is memory for a message");
    trace_add_mark(trace, run->now_ns, run->blamed_node + 1, WORLD_MARK_VIOLATION, line);
    free(line);
    if (trace->cut)
        return;
    struct trace_item *place = &trace->items[trace->item_count - 1], violation = *place;
    violation.at_ns = earlier(run->blamed_ns, violation.at_ns);
    for (; place > trace->items && place[-1].at_ns > violation.at_ns; place--)
        place[0] = place[-1];
    *place = violation;
}

/* Whether enough has succeeded is a question for random runs, and only if no workload's own end has asked it. */
void run_judge(struct run *run)
{
    if (run->verdict == PROGRAM_OK)
        judge_availability(run);
    FOR_OPERATIONS (each, run)
        if (each->is_final && each->outcome != OUTCOME_OK)
            run_blame(run, each, "n%u did not answer its final read, although all faults had ended.", each->node + 1);
    if (run->verdict == PROGRAM_OK && !run->is_directed && run->workload->finish == NULL)
        judge_liveness(run);
    if (run->verdict == PROGRAM_OK && run->workload->judge != NULL)
        run->workload->judge(run);
    if (run->why != NULL && run->options->trace != NULL)
        mark_violation(run);
    if (run->options->history != NULL)
        history_write(run, run->operations, run->operation_count, NULL, run->options->history);
    if (run->verdict == PROGRAM_OK || run->verdict == PROGRAM_INTERRUPTED)
        fputs(run->verdict == PROGRAM_OK ? "ok\n" : "interrupted: nothing was judged\n", run->out);
    else
        fprintf(run->out, "%s: %s\n", run->verdict == PROGRAM_WRONG ? "wrong" : "undecided", run->why);
    if (run->verdict == PROGRAM_WRONG && run->blamed_node != NOBODY)
        show_log(run, run->blamed_node);
}
