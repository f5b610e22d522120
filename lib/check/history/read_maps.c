/* Texts that are sequences of maps: guesses the format, and hands over one map after the other. */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/utf8.h"
#include "lib/check/history/read_internal.h"

bool read_fail(struct reading *reading, const char *format, ...)
{
    if (reading->problem->why[0] != '\0')
        return false;
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(reading->problem->why, READ_WHY_SIZE, format, arguments);
    va_end(arguments);
    reading->problem->line = read_line_number(reading);
    return false;
}

uint64_t read_line_number(struct reading *reading)
{
    while (reading->counted < reading->at) {
        const uint8_t *line = memchr(reading->counted, '\n', (size_t)(reading->at - reading->counted));
        reading->counted = line == NULL ? reading->at : line + 1;
        reading->line += line != NULL;
    }
    return reading->line;
}

/* The first bytes tell: a map or a sequence of maps, whose first name is in quotes or is not. */
static enum read_format format_guess(struct span text)
{
    bool sequence = false;
    for (size_t at = 0; at < text.size; at++) {
        uint8_t letter = text.data[at];
        if (letter == ';' || letter == '(' || letter == '#' || letter == ':')
            return READ_EDN;
        if (letter == '"')
            break;
        sequence = sequence || letter == '[';
    }
    return sequence ? READ_JSON_ARRAY : READ_JSON_LINES;
}

/* Skips the tag of a map, as in #jepsen.history.Op{...}. */
static void skip_tag(struct reading *reading)
{
    if (reading->syntax != &read_edn || reading->at == reading->end || *reading->at != '#')
        return;
    while (reading->at < reading->end && *reading->at != '{' && *reading->at != '\n')
        reading->at++;
}

/* Skips space, and in EDN what is discarded between events: "#_form". */
static bool skip_space(struct reading *reading)
{
    struct read_datum ignored;
    for (reading->syntax->space(reading); reading->syntax == &read_edn && reading->end - reading->at >= 2 &&
                                          reading->at[0] == '#' && reading->at[1] == '_';
         reading->syntax->space(reading)) {
        reading->at += 2;
        if (!reading->syntax->value(reading, false, 1, &ignored))
            return false;
    }
    return true;
}

/* Was the last line, read in vain, an event that was cut? Then it begins as one, has no end, and does not end as an
 * object does. */
static bool is_cut(const uint8_t *from, const uint8_t *end)
{
    while (from < end && (*from == ' ' || *from == '\t'))
        from++;
    return from < end && *from == '{' && end[-1] != '}' && memchr(from, '\n', (size_t)(end - from)) == NULL &&
           memchr(from, '\r', (size_t)(end - from)) == NULL;
}

/* Reads events up to the closing bracket, or up to the end when that is 0. */
static bool read_events(struct reading *reading, uint8_t closing)
{
    for (bool first = true;; first = false) {
        if (!skip_space(reading))
            return false;
        bool ended = reading->at == reading->end;
        if (closing == 0 && ended)
            return true;
        if (!ended && *reading->at == closing) {
            reading->at++;
            return true;
        }
        if (closing == ']' && reading->syntax == &read_json && !first && !ended && *reading->at == ',') {
            reading->at++;
            reading->syntax->space(reading);
        }
        skip_tag(reading);
        if (reading->at == reading->end)
            return read_fail(reading, "it ends where an event or a '%c' belongs", closing);
        if (*reading->at != '{')
            return read_fail(reading, "an event is a map, which begins with '{', not with '%c'", *reading->at);
        const uint8_t *from = reading->at++;
        if (!reading->map(reading))
            return closing == 0 && reading->at == reading->end && is_cut(from, reading->end);
    }
}

static bool read_line(struct reading *reading)
{
    reading->syntax->space(reading);
    if (reading->at == reading->end)
        return true;
    if (*reading->at != '{')
        return read_fail(reading, "an event is an object, which begins with '{', not with '%c'", *reading->at);
    reading->at++;
    if (!reading->map(reading))
        return false;
    const uint8_t *behind = reading->at;
    reading->syntax->space(reading);
    if (reading->at < reading->end && *behind == '\r')
        return read_fail(reading, "lines must end in LF or CRLF");
    return reading->at == reading->end || read_fail(reading, "a line holds more than one value");
}

/* Reads a line a time, so that damage in one is not taken for a part of the next. The last may be cut. */
static bool read_lines(struct reading *reading)
{
    const uint8_t *end = reading->end;
    while (reading->at < end) {
        const uint8_t *line = memchr(reading->at, '\n', (size_t)(end - reading->at));
        const uint8_t *from = reading->at;
        reading->end = line == NULL ? end : line;
        if (!read_line(reading))
            return line == NULL && is_cut(from, end);
        reading->at = line == NULL ? end : line + 1;
    }
    return true;
}

static bool read_whole(struct reading *reading)
{
    reading->syntax->space(reading);
    uint8_t opening = reading->at < reading->end ? *reading->at : 0;
    uint8_t closing = opening == '[' ? ']' : opening == '(' ? ')' : 0;
    if (closing == 0)
        return reading->syntax == &read_json && reading->at < reading->end
                   ? read_fail(reading, "an array begins with '[', not with '%c'", opening)
                   : read_events(reading, 0);
    reading->at++;
    if (!read_events(reading, closing))
        return false;
    reading->syntax->space(reading);
    return reading->at == reading->end || read_fail(reading, "something follows the end of the history");
}

bool read_maps(struct record *record, struct span text, enum read_format format, bool (*map)(struct reading *reading),
               void *context, struct read_problem *problem)
{
    *problem = (struct read_problem){0};
    (void)span_take(&text, utf8_mark_size(text));
    if (format == READ_GUESS)
        format = format_guess(text);
    struct reading reading = {
        .record = record,
        .map = map,
        .context = context,
        .syntax = format == READ_EDN ? &read_edn : &read_json,
        .at = text.data,
        .end = text.data + text.size,
        .counted = text.data,
        .line = 1,
        .problem = problem,
    };
    if (text.size >= 4 && memchr(text.data, 0, 4) != NULL)
        return read_fail(&reading, "it has zero bytes, as UTF-16 does; save it as UTF-8");
    buffer_init(&reading.text, record->heap);
    buffer_init(&reading.elements, record->heap);
    bool good = format == READ_JSON_LINES ? read_lines(&reading) : read_whole(&reading);
    if (good)
        problem->why[0] = '\0'; /* of a last line that was cut */
    buffer_free(&reading.text);
    buffer_free(&reading.elements);
    return good;
}

static bool read_value_as(const struct read_syntax *syntax, struct record *record, struct span text, uint32_t *out)
{
    struct read_problem problem = {0};
    struct read_datum datum;
    struct reading reading = {.record = record,
                              .syntax = syntax,
                              .at = text.data,
                              .end = text.data + text.size,
                              .counted = text.data,
                              .problem = &problem};
    buffer_init(&reading.text, record->heap);
    buffer_init(&reading.elements, record->heap);
    bool good = syntax->value(&reading, true, 1, &datum);
    syntax->space(&reading);
    good = good && reading.at == reading.end && reading.unfit[0] == '\0';
    buffer_free(&reading.text);
    buffer_free(&reading.elements);
    *out = datum.id;
    return good;
}

bool read_value(struct record *record, struct span text, uint32_t *out)
{
    return read_value_as(&read_json, record, text, out) || read_value_as(&read_edn, record, text, out);
}

bool read_format_find(const char *name, enum read_format *out)
{
    static const char *const names[] = {[READ_JSON_LINES] = "jsonl", [READ_JSON_ARRAY] = "json", [READ_EDN] = "edn"};
    for (unsigned format = READ_JSON_LINES; format <= READ_EDN; format++)
        if (strcmp(name, names[format]) == 0) {
            *out = (enum read_format)format;
            return true;
        }
    return false;
}
