/* The order of the calls, and who has made each revision (revisions.h). */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/time.h"
#include "lib/check/revisions/revisions_internal.h"

static const char SERIALIZABLE[] = "SERIALIZABLE";

bool revisions_fail(struct checker *checker, const char *anomaly, const struct checked_call *call, const char *format,
                    ...)
{
    struct verdict *verdict = checker->verdict;
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(verdict->reason, sizeof verdict->reason, format, arguments);
    va_end(arguments);
    verdict->kind = VERDICT_ILLEGAL;
    snprintf(verdict->anomaly, sizeof verdict->anomaly, "%s", anomaly);
    size_t length = strlen(verdict->reason);
    if (call != NULL)
        snprintf(verdict->reason + length, sizeof verdict->reason - length,
                 ": at %" PRId64 " ms client %u asked %.*s, and got %.*s", call->call->invoke_ns / NS_PER_MS,
                 call->call->client, (int)call->call->request.size, (const char *)call->call->request.data,
                 (int)call->call->answer.size, (const char *)call->call->answer.data);
    return false;
}

static int64_t larger(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

/* ---- real time ---- */

static bool read_call(const struct revisions_call *call, struct checked_call *out)
{
    static const char *const verbs[] = {"PUT",   "DELETE", "RANGE",  "TXN",  "COMPACT",
                                        "GRANT", "RENEW",  "REVOKE", "WATCH"};
    *out = (struct checked_call){.call = call, .revision = number_of(word_at(call->answer, 0))};
    while (out->verb < VERB_WATCH && !says(word_at(call->request, 0), verbs[out->verb]))
        out->verb++;
    return says(word_at(call->request, 0), verbs[out->verb]);
}

/* The call fails with COMPACTED if the history is compacted at this revision or later. 0: it never does. */
static int64_t spoiling_compaction(const struct checked_call *call)
{
    int64_t from = call->verb == VERB_RANGE || call->verb == VERB_WATCH ? argument_of(call, 3) : 0;
    return call->verb == VERB_COMPACT ? argument_of(call, 1) : from > 0 ? from + 1 : 0;
}

static int by_completion(const void *a, const void *b)
{
    const struct checked_call *one = *(struct checked_call *const *)a, *other = *(struct checked_call *const *)b;
    int64_t one_ns = one->call->complete_ns, other_ns = other->call->complete_ns;
    return one_ns != other_ns ? (one_ns > other_ns) - (one_ns < other_ns) : (one > other) - (one < other);
}

/* Goes through all invocations and answers in the order of time. `answered` has room for all calls. */
static void place_in_time(struct checker *checker, struct checked_call **answered)
{
    const struct revisions_history *history = checker->history;
    struct checked_call *next = checker->calls, *end = next + history->call_count;
    uint32_t count = 0;
    for (struct checked_call *call = next; call < end; call++)
        if (call->call->answer.size > 0)
            answered[count++] = call;
    qsort(answered, count, sizeof *answered, by_completion);
    int64_t revision = 0, compacted = history->former != NULL ? history->first_revision : 0;
    int64_t asked = history->has_liar ? INT64_MAX : compacted, unseen = history->first_revision;
    for (uint32_t i = 0; i <= count; i++) {
        for (; next < end && (i == count || next->call->invoke_ns <= answered[i]->call->complete_ns); next++) {
            next->revision_least = revision;
            next->compacted_least = compacted;
            if (next->verb == VERB_COMPACT && !next->call->refused)
                asked = larger(asked, argument_of(next, 1));
        }
        if (i == count)
            break;
        struct checked_call *call = answered[i];
        call->compacted_most = asked;
        revision = larger(revision, call->revision);
        if (says(call->call->answer, "COMPACTED") || (call->verb == VERB_COMPACT && call->revision != 0))
            compacted = larger(compacted, spoiling_compaction(call));
        for (; unseen <= revision && unseen <= last_revision(history); unseen++)
            checker->seen_ns[unseen - history->first_revision] = call->call->complete_ns;
    }
    for (; unseen <= last_revision(history); unseen++)
        checker->seen_ns[unseen - history->first_revision] = INT64_MAX;
}

/* ---- calls that were answered ---- */

static bool check_error(struct checker *checker, const struct checked_call *call)
{
    struct span error = call->call->answer;
    int64_t spoiling = spoiling_compaction(call), named = spoiling - (call->verb != VERB_COMPACT);
    /* A watch from the present falls behind if its node adopts a checkpoint. */
    if (says(error, "COMPACTED") && (spoiling > 0 || call->verb == VERB_WATCH || call->verb == VERB_COMPACT))
        return spoiling <= call->compacted_most ||
               revisions_fail(checker, "COMPACTION", call, "a revision is gone that nobody has compacted");
    if (says(error, "FUTURE") && spoiling > 0 && call->verb != VERB_WATCH)
        return named > call->revision_least ||
               revisions_fail(checker, SERIALIZABLE, call, "a stale read: revision %" PRId64 " had been seen before",
                              call->revision_least);
    return (says(error, "NOLEASE") && (call->verb == VERB_PUT || call->verb == VERB_REVOKE)) ||
           revisions_fail(checker, SERIALIZABLE, call, "a request has an answer that it cannot have");
}

static bool has_modelled_answer(const struct checker *checker, const struct checked_call *call)
{
    struct span answer = call->call->answer;
    (void)span_take(&answer, word_at(answer, 0).size);
    return span_equal(answer, buffer_span(&checker->answer));
}

static bool may_change_keys(const struct checked_call *call)
{
    return call->verb == VERB_PUT || call->verb == VERB_DELETE || call->verb == VERB_TXN || call->verb == VERB_REVOKE;
}

static bool could_make(struct checker *checker, const struct checked_call *call, int64_t revision)
{
    if (!may_change_keys(call) || call->revision_least >= revision || revision == checker->history->first_revision)
        return false;
    revisions_execute(checker, call, revision - 1);
    return checker->changed && revisions_reached(checker, state_at(checker->history, revision));
}

/* Who has made a revision, as far as answers tell. A REVOKE does not say whether its lease had keys. */
enum maker { MAKER_UNKNOWN, MAKER_POSSIBLE, MAKER_CERTAIN };

static bool check_keys(struct checker *checker, const struct checked_call *call, uint8_t *maker)
{
    int64_t past = call->verb == VERB_RANGE ? argument_of(call, 3) : 0;
    bool makes = could_make(checker, call, call->revision) && has_modelled_answer(checker, call);
    revisions_execute(checker, call, past > 0 ? past : call->revision);
    if (!checker->changed && has_modelled_answer(checker, call)) {
        *maker = makes && *maker == MAKER_UNKNOWN ? MAKER_POSSIBLE : *maker;
        return true;
    }
    if (!makes)
        return revisions_fail(checker, SERIALIZABLE, call, "an answer does not fit the keys of its revision");
    if (*maker == MAKER_CERTAIN)
        return revisions_fail(checker, SERIALIZABLE, call, "two calls have made the same revision");
    *maker = MAKER_CERTAIN;
    return true;
}

/* A watch reads its node's own copy, so it may lag. */
static bool check_answer(struct checker *checker, const struct checked_call *call, uint8_t *makers)
{
    int64_t spoiling = spoiling_compaction(call);
    if (call->revision == 0)
        return check_error(checker, call);
    if (state_at(checker->history, call->revision) == NULL)
        return revisions_fail(checker, SERIALIZABLE, call, "an answer has a revision that never was");
    if (call->verb == VERB_WATCH)
        return revisions_check_watch(checker, call);
    if (call->revision < call->revision_least)
        return revisions_fail(checker, SERIALIZABLE, call, "a stale read: revision %" PRId64 " had been seen before",
                              call->revision_least);
    if (spoiling - (call->verb != VERB_COMPACT) > call->revision)
        return revisions_fail(checker, SERIALIZABLE, call, "a revision was used before it had come");
    if (spoiling > 0 && spoiling <= call->compacted_least)
        return revisions_fail(checker, "COMPACTION", call, "a revision was used after its compaction");
    return (call->verb != VERB_RANGE && !may_change_keys(call)) ||
           check_keys(checker, call, &makers[call->revision - checker->history->first_revision]);
}

/* ---- revisions that no answer explains ---- */

/* Each unanswered call makes one revision at most. Deletions can look alike, so this searches for an augmenting path,
 * as in bipartite matching. */
static bool find_maker(struct checker *checker, int64_t revision, int64_t search)
{
    for (struct checked_call **open = checker->open; *open != NULL && (*open)->revision_least < revision; open++) {
        struct checked_call *call = *open;
        if (call->tried_for == search || !could_make(checker, call, revision))
            continue;
        call->tried_for = search;
        if (call->made == 0 || find_maker(checker, call->made, search)) {
            call->made = revision;
            return true;
        }
    }
    return false;
}

static bool check_makers(struct checker *checker, const uint8_t *makers)
{
    const struct revisions_history *history = checker->history;
    struct checked_call **open = checker->open;
    for (struct checked_call *call = checker->calls; call < checker->calls + history->call_count; call++)
        if (call->call->answer.size == 0 && !call->call->refused && may_change_keys(call))
            *open++ = call;
    *open = NULL;
    for (uint32_t i = 1; i < history->state_count; i++) {
        int64_t revision = history->first_revision + i;
        if (makers[i] == MAKER_UNKNOWN && !history->states[i].by_liar && !revisions_lease_explains(checker, revision) &&
            !find_maker(checker, revision, revision))
            return revisions_fail(checker, SERIALIZABLE, NULL,
                                  "no call has made revision %" PRId64 ", and no lease can have run out then",
                                  revision);
    }
    return true;
}

/* ---- the whole ---- */

static bool check_beginning(struct checker *checker)
{
    const struct revisions_history *history = checker->history, *former = history->former;
    if (former == NULL)
        return (history->first_revision == 1 && history->states[0].count == 0) ||
               revisions_fail(checker, SERIALIZABLE, NULL, "a new cluster does not begin empty, at revision 1");
    if (history->first_revision <= last_revision(former))
        return revisions_fail(checker, "RESTORE", NULL,
                              "a restored cluster begins at revision %" PRId64
                              ", and the former one had reached %" PRId64,
                              history->first_revision, last_revision(former));
    for (uint32_t i = 0; i < former->state_count; i++)
        if (revisions_same_keys(&former->states[i], history->states))
            return true;
    return revisions_fail(checker, "RESTORE", NULL,
                          "a restored cluster has keys that the former one had at no revision");
}

static bool read_history(struct checker *checker)
{
    const struct revisions_history *history = checker->history;
    bool readable = history->state_count > 0;
    for (uint32_t i = 0; i < history->state_count; i++)
        readable &= history->states[i].count <= REVISIONS_KEYS_MAX;
    for (uint32_t i = 0; i < history->call_count; i++)
        readable &= read_call(&history->calls[i], &checker->calls[i]);
    return readable;
}

static void check(struct checker *checker, uint8_t *makers)
{
    place_in_time(checker, checker->open);
    bool legal = check_beginning(checker);
    for (uint32_t i = 0; legal && i < checker->history->call_count; i++)
        legal = checker->calls[i].call->answer.size == 0 || check_answer(checker, &checker->calls[i], makers);
    if (legal && revisions_check_leases(checker))
        (void)check_makers(checker, makers);
}

void revisions_check(const struct revisions_history *history, struct heap *heap, struct verdict *out)
{
    size_t calls = (size_t)history->call_count + 1, states = (size_t)history->state_count + 1;
    struct checker checker = {.history = history, .heap = heap, .verdict = out, .answer.heap = heap};
    uint8_t *makers = heap_alloc_zero(heap, states);
    checker.calls = heap_alloc(heap, calls * sizeof *checker.calls);
    checker.open = heap_alloc(heap, calls * sizeof *checker.open);
    checker.seen_ns = heap_alloc(heap, states * sizeof *checker.seen_ns);
    checker.lacks_memory = makers == NULL || checker.calls == NULL || checker.open == NULL || checker.seen_ns == NULL;
    bool readable = !checker.lacks_memory && read_history(&checker);
    *out = (struct verdict){.kind = VERDICT_OK};
    if (readable)
        check(&checker, makers);
    if (!readable || checker.lacks_memory)
        *out =
            (struct verdict){.kind = VERDICT_UNKNOWN,
                             .reason = "the history has an unknown request, more than 64 keys, or too little memory"};
    void *blocks[] = {makers, checker.calls, checker.open, checker.seen_ns, checker.leases};
    for (size_t i = 0; i < sizeof blocks / sizeof blocks[0]; i++)
        heap_free(heap, blocks[i]);
    buffer_free(&checker.answer);
}
