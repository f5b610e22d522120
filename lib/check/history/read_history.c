/* From texts to records: joins invocations and their ends. read_maps.c walks over the events. */
#include "lib/check/history/read_history.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/array.h"
#include "lib/check/history/read_internal.h"

/* The operation that each process has open, or RECORD_NEVER. */
struct openings {
    uint32_t *open, count;
};

/* ---- events ---- */

enum event_type { EVENT_UNTYPED, EVENT_INVOKE, EVENT_OK, EVENT_FAIL, EVENT_INFO };

struct event {
    enum event_type type;
    bool has_process, is_client, is_nemesis, error;
    int64_t process, time_ns;
    uint32_t function, key, value;
};

static enum event_type type_of(struct span name)
{
    static const char *const names[] = {
        [EVENT_INVOKE] = "invoke", [EVENT_OK] = "ok", [EVENT_FAIL] = "fail", [EVENT_INFO] = "info"};
    for (unsigned type = EVENT_INVOKE; type <= EVENT_INFO; type++)
        if (span_equal(name, span_string(names[type])))
            return (enum event_type)type;
    return EVENT_UNTYPED;
}

static bool member_type(struct reading *reading, struct event *event)
{
    struct read_datum datum;
    if (!reading->syntax->value(reading, false, 1, &datum))
        return false;
    if (datum.kind == VALUE_TEXT)
        event->type = type_of(datum.text);
    return event->type != EVENT_UNTYPED || read_fail(reading, "the type is invoke, ok, fail or info");
}

static bool member_function(struct reading *reading, struct event *event)
{
    struct read_datum datum;
    if (!reading->syntax->value(reading, true, 1, &datum))
        return false;
    if (datum.kind == VALUE_TEXT)
        event->function = datum.id;
    return datum.kind == VALUE_TEXT || datum.kind == VALUE_NULL || read_fail(reading, "f is the name of a function");
}

static bool member(struct reading *reading, struct span name, struct event *event)
{
    struct read_datum datum;
    bool keep = span_equal(name, span_string("key")) || span_equal(name, span_string("value"));
    if (span_equal(name, span_string("type")))
        return member_type(reading, event);
    if (span_equal(name, span_string("f")))
        return member_function(reading, event);
    /* The name may lie in the buffer of texts, so what it is comes before the value. */
    bool key = keep && name.size == 3, error = span_equal(name, span_string("error"));
    bool process = span_equal(name, span_string("process")), time = span_equal(name, span_string("time"));
    if (!reading->syntax->value(reading, keep, 1, &datum))
        return false;
    if (keep)
        *(key ? &event->key : &event->value) = datum.id;
    event->error = event->error || (error && datum.kind != VALUE_NULL);
    if (process) {
        event->has_process = datum.kind != VALUE_NULL;
        event->is_client = datum.kind == VALUE_INTEGER;
        event->is_nemesis = datum.kind == VALUE_TEXT && span_equal(datum.text, span_string("nemesis"));
        event->process = datum.integer;
    }
    if (time && (datum.kind == VALUE_INTEGER || datum.kind == VALUE_REAL))
        event->time_ns = datum.integer;
    return true;
}

/* Makes room for a process' open operation. */
static bool open_room(struct reading *reading, uint32_t process)
{
    struct openings *openings = reading->context;
    uint32_t before = openings->count;
    if (!array_reserve(reading->record->heap, &openings->open, &openings->count, (uint64_t)process + 1))
        return read_fail(reading, "there is not enough memory");
    for (uint32_t at = before; at < openings->count; at++)
        openings->open[at] = RECORD_NEVER;
    return true;
}

/* Is it a list of micro-operations, [f, key, value] or [f, key]? */
static bool is_transaction(const struct record *record, uint32_t value)
{
    if (value == VALUE_NONE || record_kind(record, value) != VALUE_LIST)
        return false;
    const uint32_t *elements = record_elements_of(record, value);
    for (uint32_t at = 0; at < record_size_of(record, value); at++) {
        uint32_t size = record_kind(record, elements[at]) == VALUE_LIST ? record_size_of(record, elements[at]) : 0;
        if ((size != 2 && size != 3) || record_kind(record, record_elements_of(record, elements[at])[0]) != VALUE_TEXT)
            return false;
    }
    return true;
}

/* Records the beginning of an operation; RECORD_NEVER after a complaint. */
static uint32_t event_begin(struct reading *reading, const struct event *event, uint32_t process)
{
    struct record *record = reading->record;
    uint32_t function = event->function;
    if (function == VALUE_NONE && is_transaction(record, event->value))
        function = record_text(record, span_string("txn"));
    else if (function == VALUE_NONE) {
        read_fail(reading, "an invocation has a member f, the name of its function; only a transaction, whose value is "
                           "a list of [f, key, value], does without");
        return RECORD_NEVER;
    }
    uint32_t id = record_invoke(record, process, function, event->key, event->value, event->time_ns);
    if (id == RECORD_NEVER)
        read_fail(reading, "there is not enough memory");
    else
        record->operations[id].line = (uint32_t)read_line_number(reading);
    return id;
}

static bool event_invoke(struct reading *reading, const struct event *event, uint32_t process)
{
    const struct record *record = reading->record;
    uint32_t *open = &((struct openings *)reading->context)->open[process];
    if (record->untimed)
        return read_fail(reading, "process %" PRId64 " invokes, but line %" PRIu32 " ends what nobody invoked",
                         event->process, record->operations[0].line);
    if (*open != RECORD_NEVER && record->unattributed)
        return read_fail(reading, "an operation begins while another is open, and no event has a member process that "
                                  "tells whose they are");
    if (*open != RECORD_NEVER)
        return read_fail(reading, "process %" PRId64 " invokes while its last operation is open", event->process);
    *open = event_begin(reading, event, process);
    return *open != RECORD_NEVER;
}

/* The answer that stands for an error: {"error": true}. */
static uint32_t error_value(struct record *record)
{
    uint32_t pair[2] = {record_text(record, span_string("error")), record_boolean(record, true)};
    return record_list(record, VALUE_MAP, pair, 2);
}

static bool event_end(struct reading *reading, const struct event *event, uint32_t process)
{
    struct record *record = reading->record;
    uint32_t *open = &((struct openings *)reading->context)->open[process];
    if (record->operation_count == 0)
        record->untimed = true;
    uint32_t id = record->untimed ? event_begin(reading, event, process) : *open;
    if (id == RECORD_NEVER)
        return read_fail(reading, "process %" PRId64 " ends what it did not invoke", event->process);
    struct record_operation *operation = &record->operations[id];
    if (event->function != VALUE_NONE && event->function != operation->function)
        return read_fail(reading, "process %" PRId64 " ends another function (f) than it invoked", event->process);
    if (event->key != VALUE_NONE && event->key != operation->key && record_kind(record, event->key) != VALUE_NULL)
        return read_fail(reading, "process %" PRId64 " ends an operation on another key than it invoked",
                         event->process);
    enum record_outcome outcome = event->type == EVENT_OK     ? RECORD_OK
                                  : event->type == EVENT_FAIL ? RECORD_FAIL
                                                              : RECORD_INFO;
    bool answers = event->value != VALUE_NONE && record_kind(record, event->value) != VALUE_NULL;
    if (event->error && outcome == RECORD_OK)
        operation->error = answers ? RECORD_ERROR_NOTED : RECORD_ERROR_ANSWERED;
    uint32_t answer = operation->error == RECORD_ERROR_ANSWERED ? error_value(record) : event->value;
    record_end(record, id, outcome, answer, event->time_ns);
    *open = RECORD_NEVER;
    return true;
}

/* Whose event is it? Either all events name their process or none does. */
static bool event_attribute(struct reading *reading, const struct event *event)
{
    struct record *record = reading->record;
    if (record->operation_count > 0 && event->has_process == record->unattributed)
        return read_fail(reading, "%s",
                         event->has_process ? "an event names its process, and those before it do not"
                                            : "an event has the members process, type and f");
    record->unattributed = !event->has_process;
    return true;
}

static bool read_event(struct reading *reading)
{
    struct event event = {.function = VALUE_NONE, .key = VALUE_NONE, .value = VALUE_NONE};
    struct span name;
    reading->unfit[0] = '\0';
    for (bool end = false, first = true;; first = false) {
        if (!reading->syntax->name(reading, first, &name, &end))
            return false;
        if (end)
            break;
        if (!member(reading, name, &event))
            return false;
    }
    if (event.has_process && !event.is_client)
        return event.is_nemesis || event.type == EVENT_INFO || event.type == EVENT_UNTYPED ||
               read_fail(reading, "a client's process is an integer of 64 bits (only info events of others are "
                                  "skipped)");
    if (event.type == EVENT_UNTYPED)
        return read_fail(reading, "an event has the members process, type and f");
    if (reading->unfit[0] != '\0' && (event.type == EVENT_INVOKE || event.type == EVENT_OK))
        return read_fail(reading, "%s", reading->unfit);
    if (!event_attribute(reading, &event))
        return false;
    uint32_t process = record_process(reading->record, event.process);
    if (process == RECORD_NEVER)
        return read_fail(reading, "there is not enough memory");
    if (!open_room(reading, process))
        return false;
    return event.type == EVENT_INVOKE ? event_invoke(reading, &event, process) : event_end(reading, &event, process);
}

/* ---- keys in values ---- */

static bool is_pair(const struct record *record, uint32_t value)
{
    return value != VALUE_NONE && record_kind(record, value) == VALUE_LIST && record_size_of(record, value) == 2;
}

static bool keys_look_inside(const struct record *record)
{
    bool any = false;
    for (uint32_t at = 0; at < record->operation_count; at++) {
        const struct record_operation *operation = &record->operations[at];
        if (operation->key != VALUE_NONE || !is_pair(record, operation->called))
            return false;
        any = any || record_kind(record, record_elements_of(record, operation->called)[1]) == VALUE_NULL;
    }
    return any;
}

static bool keys_take_out(struct record *record, struct read_problem *problem)
{
    for (uint32_t at = 0; at < record->operation_count; at++) {
        struct record_operation *operation = &record->operations[at];
        if (!is_pair(record, operation->called)) {
            problem->line = operation->line;
            snprintf(problem->why, READ_WHY_SIZE, "a value with its key inside is a pair [key value]");
            return false;
        }
        const uint32_t *called = record_elements_of(record, operation->called);
        operation->key = called[0];
        operation->called = called[1];
        if (is_pair(record, operation->answered) && record_elements_of(record, operation->answered)[0] == called[0])
            operation->answered = record_elements_of(record, operation->answered)[1];
    }
    return true;
}

bool read_history(struct record *record, struct span text, const struct read_options *options,
                  struct read_problem *problem)
{
    struct openings openings = {0};
    bool good = read_maps(record, text, options->format, read_event, &openings, problem);
    heap_free(record->heap, openings.open);
    bool inside = options->keys == READ_KEYS_IN_VALUES ||
                  (options->keys == READ_KEYS_GUESS && keys_look_inside(record));
    return good && (!inside || keys_take_out(record, problem));
}
