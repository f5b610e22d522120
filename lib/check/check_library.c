/* The checkers for other programs (lockstep_check.h). Each call has a heap of its own, which ends with it. */
#include "lockstep_check.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/address_space.h"
#include "base/heap_system.h"
#include "base/time.h"
#include "lib/check/check.h"
#include "lib/check/promise/read_observations.h"

_Static_assert((int)LOCKSTEP_VERDICT_OK == VERDICT_OK && (int)LOCKSTEP_VERDICT_ILLEGAL == VERDICT_ILLEGAL &&
                   (int)LOCKSTEP_VERDICT_UNKNOWN == VERDICT_UNKNOWN,
               "verdicts have the same numbers inside and outside");

static enum lockstep_verdict unknown(const char *sentence, char *why, size_t why_size)
{
    snprintf(why, why_size, "%s", sentence);
    return LOCKSTEP_VERDICT_UNKNOWN;
}

static enum lockstep_verdict check_history(struct record *record, struct span text,
                                           const struct lockstep_check_options *options, char *why, size_t why_size)
{
    struct read_options reading = {.keys = options->independent ? READ_KEYS_IN_VALUES : READ_KEYS_GUESS};
    struct read_problem problem;
    if (options->format != NULL && !read_format_find(options->format, &reading.format))
        return unknown("options.format is none of jsonl, json and edn", why, why_size);
    if (!read_history(record, text, &reading, &problem)) {
        snprintf(why, why_size, "it is no history: line %" PRIu64 ": %s", problem.line, problem.why);
        return LOCKSTEP_VERDICT_UNKNOWN;
    }
    const struct verdict_bounds bounds = {.work_max = options->work_max != 0 ? options->work_max : CHECK_WORK_USUAL,
                                          .time_ns_max = (int64_t)options->seconds_max * NS_PER_S};
    const char *model = options->model != NULL ? options->model : "kv", *initial = options->initial;
    struct verdict verdict = {.kind = VERDICT_UNKNOWN};
    struct check_choice choice;
    bool examined;
    if (check_find(model, options->consistency, record, &choice, verdict.reason, sizeof verdict.reason) &&
        (initial == NULL || check_begin_with(&choice, record, initial, verdict.reason, sizeof verdict.reason)))
        check_run(&choice, record, &bounds, record->heap, &verdict, &examined);
    snprintf(why, why_size, "%s", verdict.reason);
    return (enum lockstep_verdict)verdict.kind;
}

enum lockstep_verdict lockstep_check_history(const char *text, size_t size,
                                             const struct lockstep_check_options *options, char *why, size_t why_size)
{
    static const struct lockstep_check_options usual = LOCKSTEP_CHECK_OPTIONS;
    options = options != NULL ? options : &usual;
    if (options->size != sizeof usual)
        return unknown("options.size is not this library's: begin with LOCKSTEP_CHECK_OPTIONS", why, why_size);
    if (text == NULL)
        return unknown("the text is NULL", why, why_size);
    size_t memory_size = options->memory_mib_max != 0 ? (size_t)options->memory_mib_max << 20 : CHECK_MEMORY_USUAL;
    memory_size = address_space_share(memory_size, 50); /* the program may have other threads that need the rest */
    struct heap *heap = heap_create_system(memory_size < HEAP_REGION_SIZE_MAX ? memory_size : HEAP_REGION_SIZE_MAX);
    struct record *record = heap != NULL ? record_create(heap) : NULL;
    enum lockstep_verdict verdict = record != NULL ? check_history(record, span_of(text, size), options, why, why_size)
                                                   : unknown("there is not enough memory", why, why_size);
    heap_destroy_system(heap);
    return verdict;
}

/* One promise, or with NULL all. */
static enum lockstep_verdict check_promises(struct heap *heap, struct span text, const struct promise *only, char *why,
                                            size_t why_size)
{
    struct observations observations;
    struct read_problem problem;
    observations_init(&observations, heap, 0);
    if (!read_observations(&observations, text, READ_GUESS, &problem)) {
        snprintf(why, why_size, "line %" PRIu64 ": %s", problem.line, problem.why);
        return LOCKSTEP_VERDICT_UNKNOWN;
    }
    for (const struct promise *promise = promise_list(); promise->name != NULL; promise++) {
        struct verdict verdict = {.kind = VERDICT_OK};
        if (only == NULL || promise == only)
            promise->check(&observations, heap, &verdict);
        if (verdict.kind != VERDICT_OK) {
            snprintf(why, why_size, "%s: %s%s%s", promise->name, verdict.anomaly,
                     verdict.anomaly[0] != '\0' ? ": " : "", verdict.reason);
            return (enum lockstep_verdict)verdict.kind;
        }
        verdict_clear(&verdict, heap);
    }
    if (why_size > 0)
        why[0] = '\0';
    return LOCKSTEP_VERDICT_OK;
}

enum lockstep_verdict lockstep_check_promise(const char *text, size_t size, const char *promise, char *why,
                                             size_t why_size)
{
    if (text == NULL || promise == NULL)
        return unknown(text == NULL ? "the text is NULL" : "the promise is NULL", why, why_size);
    const struct promise *only = promise_find(span_string(promise));
    if (only == NULL && strcmp(promise, "all") != 0) {
        snprintf(why, why_size, "there is no promise '%s'", promise);
        return LOCKSTEP_VERDICT_UNKNOWN;
    }
    struct heap *heap = heap_create_system(address_space_share(CHECK_MEMORY_USUAL, 50));
    enum lockstep_verdict verdict = heap != NULL ? check_promises(heap, span_of(text, size), only, why, why_size)
                                                 : unknown("there is not enough memory", why, why_size);
    heap_destroy_system(heap);
    return verdict;
}
