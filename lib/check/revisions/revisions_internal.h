/* What the files of this folder offer each other. */
#ifndef LOCKSTEP_CHECK_REVISIONS_REVISIONS_INTERNAL_H
#define LOCKSTEP_CHECK_REVISIONS_REVISIONS_INTERNAL_H

#include "base/buffer.h"
#include "base/number.h"
#include "lib/check/revisions/revisions.h"

enum verb {
    VERB_PUT,
    VERB_DELETE,
    VERB_RANGE,
    VERB_TXN,
    VERB_COMPACT,
    VERB_GRANT,
    VERB_RENEW,
    VERB_REVOKE,
    VERB_WATCH
};

/* A call, and what follows from its place in real time. */
struct checked_call {
    const struct revisions_call *call;
    enum verb verb;
    int64_t revision;        /* of its answer; 0: it has none, or an error */
    int64_t revision_least;  /* the highest revision in an answer that came before it was invoked */
    int64_t compacted_least; /* what was known to be compacted by then */
    int64_t compacted_most;  /* the highest compaction that was asked for before its answer came */
    int64_t made;            /* the revision that an unanswered call is taken to have made; 0: none */
    int64_t tried_for;       /* the revision whose search has last visited it */
};

struct checked_lease;

struct checker {
    const struct revisions_history *history;
    struct heap *heap;
    struct verdict *verdict;
    bool lacks_memory;
    struct checked_call *calls;
    struct checked_call **open; /* the unanswered ones that may have changed keys; ends with NULL */
    int64_t *seen_ns;           /* for each state, when the first answer of that revision or a later one came */
    struct checked_lease *leases;
    uint32_t lease_count;

    /* What the model has last computed. */
    struct revisions_kv kvs[REVISIONS_KEYS_MAX];
    uint32_t kv_count;
    bool changed;
    struct buffer answer;
};

static inline int64_t last_revision(const struct revisions_history *history)
{
    return history->first_revision + history->state_count - 1;
}

/* NULL: the history has none of that revision. */
static inline const struct revisions_state *state_at(const struct revisions_history *history, int64_t revision)
{
    bool has = revision >= history->first_revision && revision <= last_revision(history);
    return has ? &history->states[revision - history->first_revision] : NULL;
}

/* ---- words ---- */

/* Empty at the end. */
static inline struct span take_word(struct span *rest, char separator)
{
    struct span word = {rest->data, 0};
    for (const uint8_t *at; rest->size > 0 && (at = span_take(rest, 1), *at != (uint8_t)separator);)
        word.size++;
    return word;
}

static inline struct span word_at(struct span text, uint32_t place)
{
    while (place-- > 0)
        (void)take_word(&text, ' ');
    return take_word(&text, ' ');
}

/* 0 unless it is a number. */
static inline int64_t number_of(struct span word)
{
    int64_t number;
    return number_parse_i64(word, &number) ? number : 0;
}

static inline int64_t argument_of(const struct checked_call *call, uint32_t place)
{
    return number_of(word_at(call->call->request, place));
}

static inline bool says(struct span word, const char *text)
{
    return span_equal(word, span_string(text));
}

/* ---- revisions_check.c ---- */

/* Gives the verdict, with the call if there is one, and returns false. */
bool revisions_fail(struct checker *checker, const char *anomaly, const struct checked_call *call, const char *format,
                    ...) __attribute__((format(printf, 4, 5)));

/* ---- revisions_model.c ---- */

/* Executes a PUT, DELETE, RANGE, TXN or REVOKE on the state of that revision, which the history has. */
void revisions_execute(struct checker *checker, const struct checked_call *call, int64_t revision);
/* Has that led to this state? */
bool revisions_reached(const struct checker *checker, const struct revisions_state *state);
bool revisions_same_keys(const struct revisions_state *one, const struct revisions_state *other);
/* The same as a REVOKE of that lease. */
void revisions_revoke(struct checker *checker, int64_t lease, int64_t revision);
/* Checks the events of a WATCH that was answered. */
bool revisions_check_watch(struct checker *checker, const struct checked_call *call);

/* ---- revisions_leases.c ---- */

bool revisions_check_leases(struct checker *checker);
/* After that: could a lease that ran out have made this revision? */
bool revisions_lease_explains(struct checker *checker, int64_t revision);

#endif
