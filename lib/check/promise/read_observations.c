#include "lib/check/promise/read_observations.h"

#include <string.h>

#include "lib/check/history/read_internal.h"

enum { NUMBERS_MAX = 8, NAME_SIZE = 12 };

/* The members of a map that are neither process, type nor time, by their names: which of them count is known only when
 * the type is. */
struct noted {
    uint32_t process, type, time, processes; /* value ids, or VALUE_NONE */
    struct {
        char name[NAME_SIZE];
        uint32_t value;
    } numbers[NUMBERS_MAX];
    uint32_t count;
};

static bool note_member(struct reading *reading, struct span name, struct noted *noted)
{
    uint32_t *place = span_equal(name, span_string("process"))     ? &noted->process
                      : span_equal(name, span_string("type"))      ? &noted->type
                      : span_equal(name, span_string("time"))      ? &noted->time
                      : span_equal(name, span_string("processes")) ? &noted->processes
                                                                   : NULL;
    if (place == NULL && name.size < NAME_SIZE && noted->count < NUMBERS_MAX) {
        memcpy(noted->numbers[noted->count].name, name.data, name.size);
        noted->numbers[noted->count].name[name.size] = '\0';
        place = &noted->numbers[noted->count++].value;
    }
    struct read_datum datum;
    if (!reading->syntax->value(reading, place != NULL, 1, &datum))
        return false;
    if (place != NULL)
        *place = datum.id;
    return true;
}

static bool number_of(const struct record *record, uint32_t value, uint64_t *out)
{
    if (value == VALUE_NONE || record_kind(record, value) != VALUE_INTEGER || record_integer_of(record, value) < 0)
        return false;
    *out = (uint64_t)record_integer_of(record, value);
    return true;
}

static bool process_of(const struct record *record, uint32_t value, uint64_t *out)
{
    return number_of(record, value, out) && *out >= 1 && *out < PROMISE_PROCESSES_MAX;
}

static bool set_of(const struct record *record, uint32_t value, uint64_t *out)
{
    if (value == VALUE_NONE || record_kind(record, value) != VALUE_LIST)
        return false;
    uint64_t process;
    *out = 0;
    for (uint32_t at = 0; at < record_size_of(record, value); at++) {
        if (!process_of(record, record_elements_of(record, value)[at], &process))
            return false;
        *out |= UINT64_C(1) << process;
    }
    return true;
}

/* One of the two numbers of an observation. */
static bool find_number(const struct record *record, const struct noted *noted, const char *name, uint64_t *out)
{
    *out = 0;
    for (uint32_t at = 0; at < noted->count; at++)
        if (strcmp(noted->numbers[at].name, name) == 0)
            return strcmp(name, "members") == 0 ? set_of(record, noted->numbers[at].value, out)
                                                : number_of(record, noted->numbers[at].value, out);
    return name[0] == '\0' || strcmp(name, "to") == 0;
}

static bool read_observation(struct reading *reading)
{
    const struct record *record = reading->record;
    struct observations *observations = reading->context;
    struct noted noted = {.process = VALUE_NONE, .type = VALUE_NONE, .time = VALUE_NONE, .processes = VALUE_NONE};
    struct span name;
    for (bool end = false, first = true;; first = false) {
        if (!reading->syntax->name(reading, first, &name, &end))
            return false;
        if (end)
            break;
        if (!note_member(reading, name, &noted))
            return false;
    }
    if (noted.processes != VALUE_NONE)
        return set_of(record, noted.processes, &observations->processes) ||
               read_fail(reading, "\"processes\" wants a list of numbers from 1 to %d", PROMISE_PROCESSES_MAX - 1);
    bool typed = noted.type != VALUE_NONE && record_kind(record, noted.type) == VALUE_TEXT;
    struct span type = typed ? record_text_of(record, noted.type) : span_string("");
    int shown = type.size < 40 ? (int)type.size : 40;
    enum observed kind;
    if (!observed_find(type, &kind))
        return read_fail(reading, "there is no type of observation '%.*s'", shown, (const char *)type.data);
    uint64_t process, first, second, time = 0;
    if (!process_of(record, noted.process, &process))
        return read_fail(reading, "\"process\" wants a number from 1 to %d", PROMISE_PROCESSES_MAX - 1);
    const char *names[2] = {observed_first(kind), observed_second(kind)};
    if (!find_number(record, &noted, names[0], &first) || !find_number(record, &noted, names[1], &second))
        return read_fail(reading, "'%.*s' wants %s%s%s", shown, (const char *)type.data, names[0],
                         names[1][0] != '\0' ? " and " : "", names[1]);
    (void)number_of(record, noted.time, &time);
    observe(observations, kind, (uint32_t)process, first, second, (int64_t)time);
    return !observations->incomplete || read_fail(reading, "the memory for the observations ran out");
}

bool read_observations(struct observations *observations, struct span text, enum read_format format,
                       struct read_problem *problem)
{
    struct record *values = record_create(observations->heap);
    bool good = values != NULL && read_maps(values, text, format, read_observation, observations, problem);
    if (values == NULL)
        *problem = (struct read_problem){.line = 1, .why = "there is not enough memory"};
    record_free(values);
    return good;
}
