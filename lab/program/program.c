/* The phases of a run, and its loop (program.h). */
#include <stdlib.h>

#include "base/address_space.h"
#include "base/compare.h"
#include "base/heap_system.h"
#include "base/panic.h"
#include "lab/program/program_run.h"
#include "tools/words.h"

enum { SETUP_S = 20 };

static const struct workload *const workloads[] = {
    &echo_workload,   &ids_workload,   &broadcast_workload, &set_workload,   &counter_workload, &signed_counter_workload,
    &lin_kv_workload, &kafka_workload, &append_workload,    &write_workload, &raft_workload};

bool program_is_lua(const char *path)
{
    return words_end_with(path, ".lua");
}

/* ---- the loop ---- */

static bool goes_on(struct run *run)
{
    if (*run->options->stop && run->verdict == PROGRAM_OK)
        run->verdict = PROGRAM_INTERRUPTED;
    return run->verdict == PROGRAM_OK;
}

static bool all_are_ready(struct run *run, void *)
{
    bool are_ready = true;
    for (uint32_t place = 0; place < run->node_count; place++) {
        const struct node *node = &run->nodes[place];
        bool awaits = node->is_up && node->stage != IS_READY;
        if (awaits && !node->is_paused && run->now_ns - node->asked_ns > SETUP_S * NS_PER_S)
            run_fail(run, place, "n%u has not answered `%s` within %d s.%s", place + 1,
                     node->stage == AWAITS_INIT ? "init" : "topology", SETUP_S,
                     run->options->is_virtual
                         ? ""
                         : " Does it read one line at a time, and flush its standard output after each message?");
        are_ready &= !awaits;
    }
    return are_ready;
}

static bool is_quiet(struct run *run, void *)
{
    return all_are_ready(run, NULL) && run->open_count == 0;
}

/* It returns when faults and requests that were due have ended, and before the messages of that moment. Only a script's
 * condition ends it between two of those. */
bool run_until(struct run *run, int64_t until_ns, run_condition *holds, void *context)
{
    while (goes_on(run) && run->now_ns < until_ns && (holds == NULL || !holds(run, context))) {
        while (goes_on(run) && parcels_deliver(run))
            if (context != NULL && holds(run, context))
                return true;
        int64_t next_ns = earlier(earlier(until_ns, run->now_ns + 100 * NS_PER_MS),
                                  earlier(faults_expire(run, -1), clients_expire(run)));
        if (run->parcel_count > 0)
            next_ns = earlier(next_ns, run->parcels[0].due_ns);
        if (holds != NULL && holds(run, context))
            next_ns = run->now_ns;
        if (!goes_on(run))
            break;
        if (run->options->is_virtual)
            run->now_ns = whole_ms(later(next_ns, run->now_ns + 1));
        else
            run->host->poll(run, next_ns);
        (void)faults_expire(run, run->now_ns);
        (void)clients_expire(run);
        (void)all_are_ready(run, NULL);
    }
    return holds != NULL && holds(run, context);
}

/* ---- the beginning ---- */

/* The workload draws from dice of its own, so that a plan's run may be given what it has chosen. */
static void choose(struct run *run)
{
    struct program_options *options = &run->chosen;
    struct random dice;
    random_seed(&dice, ~options->seed);
    if (run->workload->choose != NULL)
        run->workload->choose(options, &dice);
    options->node_count = options->node_count != 0 ? options->node_count : 5;
    options->client_count = (uint32_t)smaller(
        larger(options->client_count * (options->counts_by_node ? options->node_count : 1), options->node_count),
        PROGRAM_CLIENTS_MAX);
    options->counts_by_node = false;
    options->rate = options->rate >= 0 ? options->rate : 5;
    options->faults = options->faults != PROGRAM_UNSET ? options->faults : 0;
    options->time_ns = options->time_ns >= 0 ? options->time_ns : 10 * NS_PER_S;
    options->fault_interval_ns = options->fault_interval_ns >= 0 ? options->fault_interval_ns : 10 * NS_PER_S;
    /* In virtual time nothing else makes requests overlap, or messages overtake each other. */
    if (options->latency == PROGRAM_UNSET)
        options->latency = options->is_virtual && options->latency_ns < 0 ? LATENCY_UNIFORM : LATENCY_CONSTANT;
    if (options->latency_ns < 0)
        options->latency_ns = options->is_virtual ? 5 * NS_PER_MS : 0;
}

static void write_heading(struct run *run, const char *title)
{
    const struct program_options *options = run->options;
    char heading[512], stage[32] = "";
    int length;
    const char *workload = option_word(PROGRAM_WORKLOADS, options->workload, &length);
    if (options->workload == PROGRAM_RAFT)
        snprintf(stage, sizeof stage, ", stage %u,", options->stage);
    if (title != NULL && title[0] != '\0')
        snprintf(heading, sizeof heading, "%s", title);
    else
        snprintf(heading, sizeof heading, "%.*s%s at %u node%s of %.120s, seed %llu", length, workload, stage,
                 run->node_count, run->node_count == 1 ? "" : "s", options->words[0],
                 (unsigned long long)options->seed);
    if (options->trace != NULL) {
        struct heap *heap = options->trace->heap;
        trace_free(options->trace);
        trace_init(options->trace, heap);
        trace_set_title(options->trace, heading, "program");
    }
    fputs(heading, run->out);
    if (title == NULL)
        fprintf(run->out, ", for %g s%s", (double)options->time_ns / NS_PER_S,
                options->is_virtual ? " of virtual time" : "");
    fputc('\n', run->out);
}

/* In real time there is a wait ahead, so what the report has so far is printed now. */
static void show_report(struct run *run)
{
    if (run->options->is_virtual || !goes_on(run))
        return;
    (void)fflush(run->out);
    printf("%.*s", (int)run->report_size, run->report);
    (void)fflush(stdout);
    (void)fclose(run->out);
    free(run->report);
    invariant((run->out = open_memstream(&run->report, &run->report_size)) != NULL, "PROGRAM there is memory");
}

struct run *run_begin(const struct program_options *options, const char *title, bool is_scripted)
{
    struct heap *heap = heap_create_system(address_space_share(HEAP_GIB(16), 30));
    struct run *run = heap != NULL ? heap_alloc_zero(heap, sizeof *run) : NULL;
    invariant(run != NULL && (run->out = open_memstream(&run->report, &run->report_size)) != NULL,
              "PROGRAM there is memory for a run");
    run->chosen = *options;
    run->options = &run->chosen;
    run->workload = workloads[options->workload];
    run->host = program_is_lua(options->words[0]) ? &lua_host : options->is_virtual ? &kit_host : &real_host;
    run->heap = heap;
    run->is_directed = title != NULL;
    run->is_scripted = is_scripted;
    choose(run);
    run->node_count = run->options->node_count;
    run->plan = json_array();
    run->messages = is_scripted ? json_array() : NULL;
    run->memory = json_object();
    run->views = json_object();
    run->labels = json_object();
    random_seed(&run->dice, options->seed);
    random_seed(&run->service_dice, options->seed + 1);
    clients_add(run, run->options->client_count);
    for (int kind = 0; kind < SERVICE_KINDS; kind++)
        run->stores[kind] = json_object();
    write_heading(run, title);
    run->logs = options->is_virtual ? stdout : run->out;
    for (uint32_t node = 0; node < run->node_count && goes_on(run); node++)
        node_start(run, node);
    (void)run_until(run, INT64_MAX, all_are_ready, NULL);
    if (run->workload->sent != NULL && !options->is_virtual)
        run_fail(run, NOBODY,
                 "This workload needs a program with a kit, for its timers and its stable storage. "
                 "`lockstep new exercise raft --python` writes one.");
    run->logs = goes_on(run) ? stdout : run->logs;
    show_report(run);
    return run;
}

/* ---- the end ---- */

static void read_finally(struct run *run)
{
    if (!run->options->is_virtual)
        fprintf(run->out, "the faults and the requests have ended; the final reads come in %g s\n",
                (double)run->options->recovery_ns / NS_PER_S);
    show_report(run);
    (void)run_until(run, run->now_ns + run->options->recovery_ns, NULL, NULL);
    for (uint32_t node = 0; node < run->node_count && goes_on(run); node++)
        clients_ask(run, node, node, run->workload->ask_finally(run), true, false);
    (void)run_until(run, INT64_MAX, is_quiet, NULL);
}

static void run_free(struct run *run)
{
    parcels_end(run);
    FOR_OPERATIONS (each, run) {
        json_decref(each->request);
        json_decref(each->reply);
    }
    for (uint32_t client = 0; client < run->client_count; client++)
        json_decref(run->clients[client].memory);
    for (uint32_t fault = 0; fault < run->fault_count; fault++)
        json_decref(run->faults[fault].pattern);
    for (int kind = 0; kind < SERVICE_KINDS; kind++)
        json_decref(run->stores[kind]);
    json_decref(run->views);
    json_decref(run->labels);
    json_decref(run->messages);
    json_decref(run->memory);
    free(run->why);
    heap_destroy_system(run->heap);
}

struct program_result run_end(struct run *run)
{
    int64_t ended_ns = run->now_ns;
    if (goes_on(run))
        (void)faults_expire(run, INT64_MAX);
    if (run->workload->finish != NULL && goes_on(run))
        run->workload->finish(run);
    (void)run_until(run, INT64_MAX, is_quiet, NULL);
    if (run->workload->ask_finally != NULL && goes_on(run))
        read_finally(run);
    run->is_over = true;
    nodes_end(run);
    if (run->verdict != PROGRAM_HAS_KIT)
        run_judge(run);
    (void)fclose(run->out);
    const struct program_result result = {run->verdict, run->chosen, run->report, run->kind, run->is_final,
                                          ended_ns,     run->now_ns, run->plan,   1};
    run_free(run);
    return result;
}

void program_result_free(struct program_result *result)
{
    free(result->report);
    json_decref(result->plan);
    result->report = NULL;
    result->plan = NULL;
}

/* ---- what happens in between ---- */

struct program_result program_run(const struct program_options *options)
{
    struct run *run = run_begin(options, NULL, false);
    int64_t end_ns = run->now_ns + run->options->time_ns;
    faults_schedule(run);
    run->request_ns = run->now_ns;
    while (goes_on(run) && run->now_ns < end_ns) {
        int64_t fault_ns = faults_draw(run), request_ns = clients_draw(run);
        (void)run_until(run, earlier(end_ns, earlier(fault_ns, request_ns)),
                        request_ns == INT64_MAX ? clients_one_is_free : NULL, NULL);
    }
    return run_end(run);
}

struct program_result program_replay(const struct program_options *options, const json_t *plan, int64_t end_ns)
{
    struct run *run = run_begin(options, "", false);
    const json_t *deed;
    size_t place;
    json_array_foreach (plan, place, deed) {
        (void)run_until(run, json_integer_value(json_array_get(deed, 0)) * NS_PER_MS, NULL, NULL);
        if (goes_on(run))
            (void)deed_do(run, (enum verb)json_integer_value(json_array_get(deed, 1)),
                          json_incref(json_array_get(deed, 2)), &(uint32_t){0});
    }
    (void)run_until(run, end_ns, NULL, NULL);
    return run_end(run);
}
