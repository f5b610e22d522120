/* A recorded history: operations in the order of their invocations, and the processes that they belong to. */
#include "lib/check/history/record.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/array.h"
#include "base/panic.h"
#include "lib/check/history/record_internal.h"

struct record *record_create(struct heap *heap)
{
    struct record *record = heap_alloc_zero(heap, sizeof *record);
    if (record == NULL)
        return NULL;
    record->heap = heap;
    record->initial = VALUE_NONE;
    record->values = value_table_create(heap);
    map_init(&record->processes, heap);
    if (record->values == NULL) {
        record_free(record);
        return NULL;
    }
    return record;
}

void record_free(struct record *record)
{
    if (record == NULL)
        return;
    value_table_free(record->values);
    map_free(&record->processes);
    heap_free(record->heap, record->process_names);
    heap_free(record->heap, record->operations);
    heap_free(record->heap, record);
}

void record_clear(struct record *record)
{
    value_table_clear(record->values);
    map_clear(&record->processes);
    record->process_count = 0;
    record->operation_count = record->event_count = 0;
    record->initial = VALUE_NONE;
    record->untimed = record->unattributed = record->incomplete = false;
}

/* ---- processes ---- */

static bool process_names_room(struct record *record, uint32_t count)
{
    return array_reserve(record->heap, &record->process_names, &record->process_capacity, count);
}

uint32_t record_process(struct record *record, int64_t name)
{
    uint32_t *number = map_at(&record->processes, (uint64_t)name);
    if (number == NULL || !process_names_room(record, record->process_count + 1)) {
        record->incomplete = true;
        return RECORD_NEVER;
    }
    if (*number == MAP_NONE) {
        *number = record->process_count++;
        record->process_names[*number] = name;
    }
    return *number;
}

/* ---- operations ---- */

static bool operations_room(struct record *record)
{
    return array_reserve(record->heap, &record->operations, &record->operation_capacity, record->operation_count + 1);
}

/* Names processes up to this one by their numbers. */
static bool processes_reach(struct record *record, uint32_t process)
{
    if (process < record->process_count)
        return true;
    if (process == RECORD_NEVER || !process_names_room(record, process + 1))
        return false;
    while (record->process_count <= process) {
        record->process_names[record->process_count] = record->process_count;
        record->process_count++;
    }
    return true;
}

uint32_t record_invoke(struct record *record, uint32_t process, uint32_t function, uint32_t key, uint32_t called,
                       int64_t now_ns)
{
    if (!processes_reach(record, process) || !operations_room(record)) {
        record->incomplete = true;
        return RECORD_NEVER;
    }
    record->operations[record->operation_count] = (struct record_operation){
        .process = process,
        .function = function,
        .key = key,
        .called = called,
        .answered = VALUE_NONE,
        .invoked = record->event_count++,
        .completed = RECORD_NEVER,
        .invoked_ns = now_ns,
        .outcome = RECORD_INFO,
    };
    return record->operation_count++;
}

void record_end(struct record *record, uint32_t operation, enum record_outcome outcome, uint32_t answered,
                int64_t now_ns)
{
    if (operation == RECORD_NEVER)
        return;
    struct record_operation *ended = &record->operations[operation];
    invariant(ended->outcome == RECORD_INFO && ended->completed == RECORD_NEVER, "an operation ends once");
    ended->outcome = (uint8_t)outcome;
    ended->completed_ns = now_ns;
    uint32_t place = record->event_count++;
    if (outcome != RECORD_INFO)
        ended->completed = place;
    if (outcome == RECORD_OK)
        ended->answered = answered == VALUE_NONE ? ended->called : answered;
}

size_t record_print_operation(const struct record *record, uint32_t operation, char *out, size_t size)
{
    enum { SHOWN_SIZE = 200 };
    const struct record_operation *shown = &record->operations[operation];
    struct span function = record_text_of(record, shown->function);
    char key[SHOWN_SIZE] = "", called[SHOWN_SIZE] = "", answered[SHOWN_SIZE] = "";
    if (shown->key != VALUE_NONE) {
        key[0] = ' ';
        record_print(record, shown->key, key + 1, sizeof key - 1);
    }
    if (shown->called != VALUE_NONE && record_kind(record, shown->called) != VALUE_NULL) {
        called[0] = ' ';
        record_print(record, shown->called, called + 1, sizeof called - 1);
    }
    if (shown->outcome == RECORD_INFO)
        strcpy(answered, " (may have happened)");
    else if (shown->outcome == RECORD_FAIL)
        strcpy(answered, " (failed)");
    else if (shown->answered != VALUE_NONE && (shown->answered != shown->called || called[0] == '\0')) {
        strcpy(answered, " -> ");
        record_print(record, shown->answered, answered + 4, sizeof answered - 4);
    }
    int length = snprintf(out, size, "process %" PRId64 ": %.*s%s%s%s", record->process_names[shown->process],
                          (int)function.size, (const char *)function.data, key, called, answered);
    return length < 0 ? 0 : (size_t)length < size ? (size_t)length : size - 1;
}
