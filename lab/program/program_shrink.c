/* From a wrong run to a short scenario (program.h), by delta debugging over its deeds. Then the time before each deed
 * is shortened. */
#include <time.h>

#include "base/compare.h"
#include "base/heap_system.h"
#include "base/panic.h"
#include "lab/program/program_json.h"
#include "lab/program/program_run.h"
#include "lab/scenario/scenario_time.h"
#include "lab/search/shrink.h"

enum { RUNS_MAX = 2000, SLACK_MS = 1000, PROGRESS_S = 5 };

struct shrinking {
    struct program_options options;
    const char *kind;
    json_t *all;  /* the deeds that delta debugging chooses from */
    json_t *plan; /* the shortest so far, which ends at: */
    int64_t end_ns, wrong_ns;
    uint32_t run_count;
    time_t told;
};

static int64_t time_of(const json_t *deed)
{
    return json_integer_value(json_array_get(deed, 0)) * NS_PER_MS;
}

/* Takes over the plan. If it is as wrong, what of it happened before that is the shortest so far. */
static bool try_plan(struct shrinking *shrinking, json_t *plan, int64_t end_ns)
{
    struct program_result result = {0};
    if (shrinking->run_count++ < RUNS_MAX && !*shrinking->options.stop)
        result = program_replay(&shrinking->options, plan, end_ns);
    bool is_wrong = result.verdict == PROGRAM_WRONG && result.kind == shrinking->kind;
    if (is_wrong) {
        json_decref(shrinking->plan);
        shrinking->plan = json_incref(result.plan);
        shrinking->end_ns = earlier(end_ns, result.passed_ns + SLACK_MS * NS_PER_MS);
        shrinking->wrong_ns = result.passed_ns;
    }
    if (time(NULL) >= shrinking->told + PROGRESS_S) {
        fprintf(stderr, "shrinking: %zu deeds are left after %u runs\n", json_array_size(shrinking->plan),
                shrinking->run_count);
        shrinking->told = time(NULL);
    }
    program_result_free(&result);
    json_decref(plan);
    return is_wrong;
}

static bool fails_with(void *context, const bool *kept)
{
    struct shrinking *shrinking = context;
    json_t *plan = json_array(), *deed;
    size_t place;
    json_array_foreach (shrinking->all, place, deed)
        if (kept[place])
            json_array_append(plan, deed);
    return try_plan(shrinking, plan, shrinking->end_ns);
}

static void take_out(struct shrinking *shrinking)
{
    uint32_t count = (uint32_t)json_array_size(shrinking->plan);
    struct heap *heap = heap_create_system(HEAP_REGION_SIZE_MIN + 4 * (size_t)count + (1 << 20));
    bool *kept = heap != NULL ? heap_alloc(heap, count + 1) : NULL;
    invariant(kept != NULL, "PROGRAM there is memory for shrinking");
    memset(kept, true, count);
    shrinking->all = json_incref(shrinking->plan);
    shrink_ddmin(heap, kept, count, fails_with, shrinking);
    json_decref(shrinking->all);
    heap_destroy_system(heap);
}

/* Moves that deed and all later ones forward, by most of the gap before it or else by half. */
static void hasten(struct shrinking *shrinking, size_t first)
{
    int64_t gap_ms = (time_of(json_array_get(shrinking->plan, first)) -
                      (first > 0 ? time_of(json_array_get(shrinking->plan, first - 1)) : NS_PER_MS)) /
                     NS_PER_MS;
    const int64_t tries_ms[] = {gap_ms - 10, gap_ms / 2};
    for (size_t at = 0; gap_ms > 50 && at < sizeof tries_ms / sizeof tries_ms[0]; at++) {
        json_t *plan = json_deep_copy(shrinking->plan);
        for (size_t place = first; place < json_array_size(plan); place++) {
            json_t *deed = json_array_get(plan, place);
            json_array_set_new(deed, 0, json_integer(time_of(deed) / NS_PER_MS - tries_ms[at]));
        }
        if (try_plan(shrinking, plan, shrinking->end_ns - tries_ms[at] * NS_PER_MS))
            return;
    }
}

/* ---- the scenario ---- */

static void write_word(const char *name, const char *words, uint32_t place, FILE *out)
{
    int length;
    const char *word = option_word(words, place, &length);
    fprintf(out, "%s = \"%.*s\", ", name, length, word);
}

static void write_wait(int64_t time_ns, FILE *out)
{
    if (time_ns > 0)
        fprintf(out, "wait \"%lldms\"\n", (long long)(whole_ms(time_ns) / NS_PER_MS));
}

static void write_scenario(const struct shrinking *shrinking, FILE *out)
{
    const struct program_options *options = &shrinking->options;
    char latency[SCENARIO_TIME_SIZE], recovery[SCENARIO_TIME_SIZE];
    (void)scenario_time_print(options->latency_ns, latency);
    (void)scenario_time_print(options->recovery_ns, recovery);
    fputs("group { ", out);
    write_word("workload", PROGRAM_WORKLOADS, options->workload, out);
    if (options->workload == PROGRAM_RAFT)
        fprintf(out, "stage = %u, ", options->stage);
    fprintf(out, "nodes = %u, seed = %llu, concurrency = %u,\n        latency = \"%s\", ", options->node_count,
            (unsigned long long)options->seed, options->client_count, latency);
    write_word("latency_dist", PROGRAM_LATENCIES, options->latency, out);
    if (options->topology != TOPOLOGY_GRID)
        write_word("topology", PROGRAM_TOPOLOGIES, options->topology, out);
    if (strcmp(options->models, PROGRAM_MODELS) != 0)
        fprintf(out, "consistency_models = \"%s\", ", options->models);
    fprintf(out, "recovery_time = \"%s\" }\n", recovery);

    struct program_result idle = program_replay(options, NULL, 0);
    int64_t now_ns = idle.ended_ns;
    json_t *deed, *argument;
    size_t place, at;
    program_result_free(&idle);
    json_array_foreach (shrinking->plan, place, deed) {
        write_wait(time_of(deed) - now_ns, out);
        now_ns = time_of(deed);
        fprintf(out, "%s(", verb_names[json_integer_value(json_array_get(deed, 1))]);
        json_array_foreach (json_array_get(deed, 2), at, argument) {
            fputs(at > 0 ? ", " : "", out);
            json_write_lua(argument, out);
        }
        fputs(")\n", out);
    }
    write_wait(earlier(shrinking->end_ns, shrinking->wrong_ns + NS_PER_MS) - now_ns, out);
}

bool program_shrink(const struct program_result *wrong, FILE *out)
{
    struct shrinking shrinking = {.options = wrong->options, .kind = wrong->kind, .told = time(NULL)};
    struct program_options *options = &shrinking.options;
    options->shows_logs = options->shows_sent = options->shows_received = false;
    options->history = NULL;
    options->trace = NULL;
    options->transcript = NULL;
    if (!try_plan(&shrinking, json_incref(wrong->plan), wrong->ended_ns + (wrong->ended_ns == wrong->passed_ns)))
        return false;
    for (size_t before = SIZE_MAX; json_array_size(shrinking.plan) < before;) {
        before = json_array_size(shrinking.plan);
        take_out(&shrinking);
        for (size_t place = 0; place < json_array_size(shrinking.plan); place++)
            hasten(&shrinking, place);
    }
    write_scenario(&shrinking, out);
    json_decref(shrinking.plan);
    return true;
}
