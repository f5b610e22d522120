/* The phases of a run, and its report (program.h). */
#define _GNU_SOURCE /* vasprintf */
#include <stdarg.h>
#include <stdlib.h>
#include <time.h>

#include "base/address_space.h"
#include "base/compare.h"
#include "base/heap_system.h"
#include "base/panic.h"
#include "base/sort.h"
#include "lab/program/program_run.h"

enum { SETUP_S = 20, LOG_LINES = 12, TEXT_SIZE = 400 };

static const struct workload *const workloads[] = {
    &echo_workload,           &ids_workload,      &broadcast_workload, &set_workload,    &counter_workload,
    &signed_counter_workload, &lin_kv_workload, &kafka_workload,     &append_workload, &write_workload};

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

[[gnu::format(printf, 1, 0)]] static char *format_text(const char *format, va_list arguments)
{
    char *text;
    invariant(vasprintf(&text, format, arguments) >= 0, "PROGRAM there is memory for a message");
    return text;
}

#define FORMAT_TEXT(text, format)                                                                                      \
    va_list arguments;                                                                                                 \
    va_start(arguments, format);                                                                                       \
    char *text = format_text(format, arguments);                                                                       \
    va_end(arguments)

void run_mark(struct run *run, uint32_t node, enum world_mark mark, const char *format, ...)
{
    if (run->options->trace == NULL || (run->verdict != PROGRAM_OK && mark != WORLD_MARK_VIOLATION))
        return;
    FORMAT_TEXT(text, format);
    trace_add_mark(run->options->trace, run->now_ns, node == NOBODY ? 0 : node + 1, mark, text);
    free(text);
}

void run_fail(struct run *run, uint32_t node, const char *format, ...)
{
    if (run->verdict != PROGRAM_OK)
        return;
    FORMAT_TEXT(text, format);
    run->verdict = PROGRAM_WRONG;
    run->why = text;
    run->blamed_node = node;
    run_mark(run, node, WORLD_MARK_VIOLATION, "%.*s", (int)strcspn(text, "\n"), text);
}

void run_blame(struct run *run, const struct operation *operation, const char *format, ...)
{
    if (run->verdict != PROGRAM_OK)
        return;
    FORMAT_TEXT(text, format);
    run_fail(run, operation->node, "%s\n  at %.3f s, c%u asked n%u: %s\n  the reply was: %s", text,
             (double)operation->began_ns / NS_PER_S, operation->client + 1, operation->node + 1,
             json_text(operation->request), json_text(operation->reply));
    run->blamed_ns = operation->ended_ns;
    free(text);
}

/* ---- phases ---- */

static bool goes_on(struct run *run)
{
    if (*run->options->stop && run->verdict == PROGRAM_OK)
        run->verdict = PROGRAM_INTERRUPTED;
    return run->verdict == PROGRAM_OK;
}

static bool all_are_ready(struct run *run)
{
    bool are_ready = true;
    for (uint32_t node = 0; node < run->node_count; node++) {
        const struct process *process = &run->processes[node];
        bool awaits = process->pid != 0 && process->stage != IS_READY;
        if (awaits && !process->is_paused && run->now_ns - process->asked_ns > SETUP_S * NS_PER_S)
            run_fail(run, node,
                     "n%u has not answered `%s` within %d s. Does it read one line at a time, and flush its standard "
                     "output after each message?",
                     node + 1, process->stage == AWAITS_INIT ? "init" : "topology", SETUP_S);
        are_ready &= !awaits;
    }
    return are_ready;
}

/* Until then, and until all nodes are ready and all requests have ended. */
static void pass(struct run *run, int64_t until_ns, bool is_busy)
{
    while (goes_on(run)) {
        int64_t next_ns = run->now_ns + 100 * NS_PER_MS;
        bool is_over = run->now_ns >= until_ns;
        if (is_busy && !is_over)
            next_ns = earlier(next_ns, faults_turn(run));
        next_ns = earlier(next_ns, clients_turn(run, is_busy && !is_over));
        uint32_t open_count = run->open_count;
        next_ns = earlier(next_ns, parcels_turn(run));
        bool are_ready = all_are_ready(run);
        if (is_over && (is_busy || (are_ready && run->open_count == 0)))
            return;
        processes_poll(run, run->open_count < open_count ? 0 : is_over ? next_ns : earlier(next_ns, until_ns));
    }
}

static void run_phases(struct run *run)
{
    const struct program_options *options = run->options;
    for (uint32_t node = 0; node < run->node_count && goes_on(run); node++)
        process_start(run, node);
    pass(run, 0, false);
    faults_begin(run);
    run->request_ns = run->now_ns;
    pass(run, run->now_ns + options->time_ns, true);
    if (goes_on(run))
        faults_end(run);
    pass(run, 0, false);
    if (run->workload->ask_finally == NULL || !goes_on(run))
        return;
    printf("the faults and the requests have ended; the final reads come in %g s\n",
           (double)options->recovery_ns / NS_PER_S);
    (void)fflush(stdout);
    pass(run, run->now_ns + options->recovery_ns, false);
    if (goes_on(run))
        clients_ask_finally(run);
    pass(run, 0, false);
}

/* ---- judging what all workloads have in common ---- */

static void judge_liveness(struct run *run)
{
    enum { ENOUGH = 3, SILENT_S = 4 };
    FOR_OPERATIONS (each, run) {
        if (each->is_final && each->outcome != OUTCOME_OK)
            run_blame(run, each, "n%u did not answer its final read, although all faults had ended.", each->node + 1);
        int64_t spoke_ns = run->processes[each->node].spoke_ns;
        bool is_silent = each->reply == NULL && each->began_ns >= spoke_ns &&
                         run->now_ns - spoke_ns > SILENT_S * NS_PER_S;
        if (is_silent && run->fault_count == 0)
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
    printf("%u requests: %u succeeded, %u failed, %u have an unknown outcome\n", all, ok, counts[OUTCOME_FAILED],
           counts[OUTCOME_UNKNOWN]);
    if (ok > 0)
        printf("latency of those that succeeded: median %.1f ms, longest %.1f ms\n", (double)median_ns / NS_PER_MS,
               (double)latencies[ok - 1] / NS_PER_MS);
    printf("%llu messages between nodes, %.1f for each request; %llu with services; %llu were lost in %u faults\n",
           (unsigned long long)run->among_nodes, all > 0 ? (double)run->among_nodes / all : 0,
           (unsigned long long)run->with_services, (unsigned long long)run->dropped, run->fault_count);
    if (unserved != NULL && ok < run->options->availability * all)
        run_blame(run, unserved, "Only %u of %u requests succeeded, and --availability asks for %g of them.", ok, all,
                  run->options->availability);
}

static void show_log(const struct run *run, uint32_t node)
{
    struct span log = buffer_span(&run->processes[node].last_log);
    while (log.size > 0 && log.data[log.size - 1] == '\n')
        log.size--;
    size_t begin = log.size;
    for (int lines = 0; begin > 0 && (log.data[begin - 1] != '\n' || ++lines < LOG_LINES);)
        begin--;
    printf(log.size > 0 ? "the end of n%u's standard error:\n  " : "n%u has written nothing to its standard error",
           node + 1);
    for (size_t at = begin; at < log.size; at++)
        if (log.data[at] == '\n')
            fputs("\n  ", stdout);
        else
            putchar((log.data[at] < ' ' && log.data[at] != '\t') || log.data[at] == 0x7f ? '?' : log.data[at]);
    putchar('\n');
}

/* A diagram ends at the violation, which is the trace's last item until now. */
static void date_violation(struct trace *trace, int64_t at_ns)
{
    struct trace_item *place = &trace->items[trace->item_count - 1], violation = *place;
    violation.at_ns = earlier(at_ns, violation.at_ns);
    for (; place > trace->items && place[-1].at_ns > at_ns; place--)
        place[0] = place[-1];
    *place = violation;
}

static void report(struct run *run)
{
    if (run->verdict == PROGRAM_OK) {
        judge_availability(run);
        judge_liveness(run);
    }
    if (run->verdict == PROGRAM_OK && run->workload->judge != NULL)
        run->workload->judge(run);
    if (run->blamed_ns != 0 && run->options->trace != NULL && !run->options->trace->cut)
        date_violation(run->options->trace, run->blamed_ns);
    if (run->options->history != NULL)
        history_write(run, run->operations, run->operation_count, NULL, run->options->history);
    if (run->verdict == PROGRAM_OK || run->verdict == PROGRAM_INTERRUPTED)
        puts(run->verdict == PROGRAM_OK ? "ok" : "interrupted: nothing was judged");
    else
        printf("%s: %s\n", run->verdict == PROGRAM_WRONG ? "wrong" : "undecided", run->why);
    if (run->verdict == PROGRAM_WRONG && run->blamed_node != NOBODY)
        show_log(run, run->blamed_node);
}

static void run_free(struct run *run)
{
    parcels_end(run);
    FOR_OPERATIONS (each, run) {
        json_decref(each->request);
        json_decref(each->reply);
    }
    for (uint32_t client = 0; client < run->options->client_count; client++)
        json_decref(run->clients[client].memory);
    for (int kind = 0; kind < SERVICE_KINDS; kind++)
        json_decref(run->stores[kind]);
    json_decref(run->views);
    json_decref(run->memory);
    free(run->why);
    heap_destroy_system(run->heap);
}

enum program_verdict program_run(const struct program_options *options)
{
    struct heap *heap = heap_create_system(address_space_share(HEAP_GIB(16), 30));
    struct run *run = heap != NULL ? heap_alloc_zero(heap, sizeof *run) : NULL;
    struct client *clients = run != NULL ? heap_alloc(heap, options->client_count * sizeof *clients) : NULL;
    invariant(clients != NULL, "PROGRAM there is memory for a run");
    run->options = options;
    run->workload = workloads[options->workload];
    run->heap = heap;
    run->node_count = options->node_count;
    run->clients = clients;
    run->memory = json_object();
    run->views = json_object();
    random_seed(&run->dice, options->seed);
    for (uint32_t client = 0; client < options->client_count; client++)
        clients[client] = (struct client){NOBODY, client, json_object()};
    for (int kind = 0; kind < SERVICE_KINDS; kind++)
        run->stores[kind] = json_object();
    run_phases(run);
    processes_end(run);
    report(run);
    enum program_verdict verdict = run->verdict;
    run_free(run);
    return verdict;
}
