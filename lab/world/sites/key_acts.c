/* Checking the promise of each consistency level (key_acts.h). */
#include "lab/world/sites/key_acts.h"

#include <stdlib.h>

#include "base/heap_system.h"
#include "lib/check/causal/causal.h"
#include "lib/check/object/object.h"

struct key_acts key_acts;
struct order_searches order_searches;

static struct consistency promise_of(const struct key_act *act, struct pretence pretence)
{
    return act->level.kind == pretence.kind ? pretence.as : act->level;
}

static uint32_t act_invoke(struct record *record, const struct key_act *act, uint32_t process)
{
    return record_invoke(
        record, record_process(record, process), record_text(record, span_string(act->writes ? "write" : "read")),
        record_integer(record, act->key), act->writes ? record_integer(record, act->value) : VALUE_NONE, act->begun_ns);
}

static void act_end(struct record *record, const struct key_act *act, uint32_t operation)
{
    uint32_t value = act->value != 0 ? record_integer(record, act->value) : record_null(record);
    record_end(record, operation, RECORD_OK, value, act->ended_ns);
}

/* ---- in real time ---- */

struct moment {
    int64_t at_ns;
    bool ends;
    uint32_t act;
};

/* What touches counts as concurrent. */
static int moments_compare(const void *one, const void *other)
{
    const struct moment *a = one, *b = other;
    if (a->at_ns != b->at_ns)
        return a->at_ns < b->at_ns ? -1 : 1;
    return a->ends != b->ends ? a->ends - b->ends : a->act < b->act ? -1 : 1;
}

/* When the clock of the read's node showed the bound less than at the read's beginning. */
static int64_t earliest_ns(const struct key_act *act, int64_t bound_ns)
{
    return bound_ns == 0 ? act->begun_ns : clock_log_before_ns(act->clock, bound_ns);
}

/* The writes, the linearizable reads, and the reads of one more level from that act on. Each is a process. */
static void record_in_time(struct record *record, struct pretence pretence, enum consistency_kind also,
                           uint32_t first_read)
{
    static struct moment moments[2 * ACTS_MAX];
    static uint32_t operations[ACTS_MAX];
    size_t count = 0;
    for (uint32_t i = 0; i < key_acts.count; i++) {
        const struct key_act *act = &key_acts.list[i];
        struct consistency level = promise_of(act, pretence);
        bool counts = act->answered && i >= first_read &&
                      (level.kind == CONSISTENCY_LINEARIZABLE || level.kind == also);
        if (act->writes || counts)
            moments[count++] = (struct moment){earliest_ns(act, act->writes ? 0 : level.bound_ms * NS_PER_MS), false,
                                               i};
        if (act->writes ? act->answered : counts)
            moments[count++] = (struct moment){act->ended_ns, true, i};
    }
    qsort(moments, count, sizeof *moments, moments_compare);
    for (const struct moment *at = moments; at < moments + count; at++) {
        if (at->ends)
            act_end(record, &key_acts.list[at->act], operations[at->act]);
        else
            operations[at->act] = act_invoke(record, &key_acts.list[at->act], at->act);
    }
}

/* ---- by sessions ---- */

/* The reads of sessions, and all writes. With `with_others` also the other reads, each as a session of its own. A write
 * of no session that nobody has read could stand at the end of any order, so it is left out. */
static void record_sessions(struct record *record, struct pretence pretence, uint32_t tag, bool with_others)
{
    static bool was_read[ACTS_MAX + 1][KEYS], counts[ACTS_MAX], in_session[ACTS_MAX];
    memset(was_read, 0, sizeof was_read);
    for (uint32_t i = 0; i < key_acts.count; i++) {
        const struct key_act *act = &key_acts.list[i];
        in_session[i] = act->answered && act->session != NOBODY &&
                        (act->writes || promise_of(act, pretence).kind <= CONSISTENCY_SESSION);
        counts[i] = in_session[i] || (!act->writes && act->answered && with_others);
        if (counts[i] && !act->writes && act->value <= ACTS_MAX)
            was_read[act->value][act->key] = true;
    }
    for (uint32_t i = 0; i < key_acts.count; i++) {
        const struct key_act *act = &key_acts.list[i];
        if ((tag != ALL_TAGS && act->key % TAGS != tag) ||
            !(counts[i] || (act->writes && was_read[act->value][act->key])))
            continue;
        uint32_t operation = act_invoke(record, act, in_session[i] ? act->session : NOBODY + i);
        if (act->answered)
            act_end(record, act, operation);
    }
}

/* ---- verdicts ---- */

struct court {
    struct heap *heap;
    struct record *record;
    struct world_result *result;
};

static const struct verdict_bounds NO_BOUNDS = {0};

static struct court court_open(struct world_result *result)
{
    struct heap *heap = heap_create_system(1 << 30);
    return (struct court){heap, record_create(heap), result};
}

/* A checker that cannot decide confirms nothing, so that counts as a violation too. */
static void court_hear(struct court *court, const char *property, struct verdict *verdict)
{
    struct world_result *result = court->result;
    if (verdict->kind != VERDICT_OK && !result->violated) {
        result->violated = true;
        snprintf(result->property, sizeof result->property, "%s",
                 verdict->kind == VERDICT_ILLEGAL ? property : "UNDECIDED");
        snprintf(result->sentence, sizeof result->sentence, "%.255s", verdict->reason);
    }
    verdict_clear(verdict, court->heap);
}

static void check_in_time(struct court *court, struct pretence pretence, enum consistency_kind also,
                          const char *property)
{
    struct verdict verdict;
    record_clear(court->record);
    record_in_time(court->record, pretence, also, 0);
    object_decide(court->record, OBJECT_REGISTER, &NO_BOUNDS, court->heap, &verdict);
    court_hear(court, property, &verdict);
}

static void check_causal(struct court *court, enum causal_level level, const char *property)
{
    struct verdict verdict;
    causal_check(court->record, level, &NO_BOUNDS, court->heap, &verdict);
    court_hear(court, property, &verdict);
}

static void check_one_group(struct court *court, struct pretence pretence, uint32_t tag)
{
    struct verdict verdict;
    record_clear(court->record);
    record_sessions(court->record, pretence, tag, false);
    check_causal(court, CAUSAL_LEVEL_MONOTONIC_WRITES, "SEQUENTIAL");
    check_causal(court, CAUSAL_LEVEL_WRITES_FOLLOW_READS, "SEQUENTIAL");
    check_causal(court, CAUSAL_LEVEL_CAUSAL_CONVERGENCE, "SEQUENTIAL");
    if (court->result->violated)
        return;
    object_check(court->record, OBJECT_REGISTER, OBJECT_SEQUENTIAL, &(struct verdict_bounds){.work_max = 50000},
                 court->heap, &verdict);
    order_searches.count++;
    order_searches.undecided += verdict.kind == VERDICT_UNKNOWN;
    if (verdict.kind != VERDICT_UNKNOWN)
        court_hear(court, "SEQUENTIAL", &verdict);
}

void key_acts_judge(struct world_result *result, struct pretence pretence, bool sharded)
{
    struct court court = court_open(result);
    check_in_time(&court, pretence, CONSISTENCY_LINEARIZABLE, "LINEARIZABLE");
    check_in_time(&court, pretence, CONSISTENCY_BOUNDED, "BOUNDED");
    record_clear(court.record);
    record_sessions(court.record, pretence, ALL_TAGS, true);
    check_causal(&court, CAUSAL_LEVEL_READ_YOUR_WRITES, "SESSION");
    check_causal(&court, CAUSAL_LEVEL_MONOTONIC_READS, "SESSION");
    for (uint32_t tag = sharded ? 0 : ALL_TAGS; tag < (sharded ? TAGS : ALL_TAGS + 1) && !result->violated; tag++)
        check_one_group(&court, pretence, tag);
    heap_destroy_system(court.heap);
}

bool key_acts_have_converged(uint32_t first_read, struct world_result *result)
{
    struct court court = court_open(result);
    struct verdict verdict;
    record_in_time(court.record, (struct pretence){0}, CONSISTENCY_EVENTUAL, first_read);
    check_causal(&court, CAUSAL_LEVEL_EVENTUAL, "EVENTUAL");
    object_decide(court.record, OBJECT_REGISTER, &NO_BOUNDS, court.heap, &verdict);
    court_hear(&court, "EVENTUAL", &verdict);
    heap_destroy_system(court.heap);
    return !result->violated;
}
