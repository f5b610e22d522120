/* What the clients of world_transactions_test.c have done, and whether it is strictly serializable.
 *
 * A *deed* is a transaction of the list-append model: it *touches* keys, by reading one or by appending a number that
 * is appended nowhere else. That one deed was pipelined behind another is told to the checker by a key that exists only
 * in the history: the first appends to it, and the second reads that. */
#ifndef LOCKSTEP_LAB_JUDGE_TX_DEEDS_TESTING_H
#define LOCKSTEP_LAB_JUDGE_TX_DEEDS_TESTING_H

#include "base/heap_system.h"
#include "check/txn/txn.h"
#include "host/world/world_sites_testing.h"

enum { DEEDS_MAX = 1 << 14, TOUCHES_MAX = 8, NUMBERS_MAX = 24 };

struct touch {
    uint32_t key;
    uint32_t appended;                    /* 0: it reads */
    bool undone;                          /* by a child's abort; or it is a read that does not bind the deed */
    uint32_t count, numbers[NUMBERS_MAX]; /* that it has read */
};

struct deed {
    enum record_outcome outcome;
    bool invoked;
    bool doomed;         /* a request of it was refused */
    struct deed *before; /* in its pipeline */
    uint32_t operation;  /* in the record */
    uint32_t watches;    /* so many of its first touches are reads between WATCH and MULTI */
    uint32_t count;
    struct touch touches[TOUCHES_MAX];
};

static struct {
    uint32_t count, event_count;
    struct {
        struct deed *deed;
        bool ends;
        int64_t at_ns;
    } events[2 * DEEDS_MAX];
    struct deed list[DEEDS_MAX];
} deeds;

static inline struct deed *deed_create(struct deed *before)
{
    assert_true(deeds.count < DEEDS_MAX);
    deeds.list[deeds.count] = (struct deed){.outcome = RECORD_FAIL, .before = before};
    return &deeds.list[deeds.count++];
}

static inline void deed_note(struct deed *deed, bool ends, int64_t at_ns)
{
    deeds.events[deeds.event_count].deed = deed;
    deeds.events[deeds.event_count].ends = ends;
    deeds.events[deeds.event_count++].at_ns = at_ns;
}

static inline void deed_invoke(struct deed *deed, int64_t now_ns)
{
    if (!deed->invoked)
        deed_note(deed, false, now_ns);
    deed->invoked = true;
}

static inline void deed_end(struct deed *deed, enum record_outcome outcome, int64_t now_ns)
{
    deed->outcome = outcome;
    if (outcome == RECORD_OK)
        deed_note(deed, true, now_ns);
}

/* ---- as a record ---- */

static inline uint32_t touch_value(struct record *record, const struct touch *touch, bool answered)
{
    uint32_t numbers[NUMBERS_MAX];
    for (uint32_t i = 0; i < touch->count; i++)
        numbers[i] = record_integer(record, touch->numbers[i]);
    uint32_t parts[3] = {record_text(record, span_string(touch->appended != 0 ? "append" : "r")),
                         record_integer(record, touch->key)};
    parts[2] = touch->appended != 0 ? record_integer(record, touch->appended)
               : answered           ? record_list(record, VALUE_LIST, numbers, touch->count)
                                    : record_null(record);
    return record_list(record, VALUE_LIST, parts, 3);
}

static inline uint32_t deed_key(const struct deed *deed)
{
    return 1000000 + (uint32_t)(deed - deeds.list);
}

static inline uint32_t deed_value(struct record *record, const struct deed *deed, bool answered, bool ordered)
{
    uint32_t values[TOUCHES_MAX + 2], count = 0;
    const struct deed *before = deed->before;
    for (const struct touch *touch = deed->touches; touch < deed->touches + deed->count; touch++)
        if (!touch->undone)
            values[count++] = touch_value(record, touch, answered);
    while (before != NULL && before->outcome != RECORD_OK)
        before = before->before;
    if (ordered && deed->outcome == RECORD_OK)
        values[count++] = touch_value(record, &(struct touch){.key = deed_key(deed), .appended = 1}, answered);
    if (ordered && deed->outcome == RECORD_OK && before != NULL)
        values[count++] = touch_value(record, &(struct touch){.key = deed_key(before), .count = 1, .numbers = {1}},
                                      answered);
    return record_list(record, VALUE_LIST, values, count);
}

/* What was undone stands nowhere: who reads it has read what nobody appended. */
static inline void deeds_record(struct record *record, bool ordered)
{
    uint32_t function = record_text(record, span_string("txn"));
    for (uint32_t i = 0; i < deeds.event_count; i++) {
        struct deed *deed = deeds.events[i].deed;
        uint32_t value = deed_value(record, deed, deeds.events[i].ends, ordered);
        int64_t at_ns = deeds.events[i].at_ns;
        if (deeds.events[i].ends)
            record_end(record, deed->operation, RECORD_OK, value, at_ns);
        else
            deed->operation = record_invoke(record, (uint32_t)(deed - deeds.list), function, VALUE_NONE, value, at_ns);
        if (deed->outcome == RECORD_FAIL)
            record_end(record, deed->operation, RECORD_FAIL, VALUE_NONE, at_ns);
    }
}

static inline bool deeds_are_serializable(bool ordered, struct verdict *verdict)
{
    struct heap *heap = heap_create_system(256 << 20);
    struct record *record = record_create(heap);
    deeds_record(record, ordered);
    txn_check_list_append(record, TXN_STRICT_SERIALIZABLE, &(struct verdict_bounds){0}, heap, verdict);
    heap_destroy_system(heap);
    return verdict->kind == VERDICT_OK;
}

/* Makes a run a violation if its history is not strictly serializable. */
static inline void deeds_judge(struct world_result *result)
{
    struct verdict verdict;
    if (result->violated || deeds_are_serializable(true, &verdict))
        return;
    struct verdict unordered;
    bool serial = deeds_are_serializable(false, &unordered);
    result->violated = true;
    snprintf(result->property, sizeof result->property, serial ? "PIPELINE" : "SERIAL");
    snprintf(result->sentence, sizeof result->sentence, "%.255s", serial ? verdict.reason : unordered.reason);
}

#endif
