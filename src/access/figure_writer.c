/* Figures as JSON and as lines of INFO (figure_writer.h). */
#include "access/figure_writer.h"

#include <stdio.h>

#include "base/number.h"
#include "base/panic.h"
#include "base/time.h"
#include "base/utf8.h"

static void append(struct buffer *out, const char *text)
{
    (void)buffer_append(out, text, strlen(text));
}

static void append_signed(struct buffer *out, int64_t value)
{
    char digits[NUMBER_INTEGER_SIZE_MAX];
    (void)buffer_append(out, digits, number_print_i64(digits, value));
}

static void append_quoted(struct buffer *out, struct span text)
{
    append(out, "\"");
    while (text.size > 0) {
        size_t size = utf8_size(text), step = size == 0 ? 1 : size;
        uint8_t c = text.data[0];
        char escaped[sizeof "\\u0000"] = {'\\', (char)c};
        bool controls = size > 0 && (c < ' ' || c == 0x7f || (c == 0xc2 && text.data[1] < 0xa0)); /* a terminal */
        if (controls)
            snprintf(escaped, sizeof escaped, "\\u%04x", text.data[size - 1]);
        if (size == 0)
            append(out, "\xef\xbf\xbd");
        else if (controls || c == '"' || c == '\\')
            append(out, escaped);
        else
            (void)buffer_append(out, text.data, size);
        text = span_of(text.data + step, text.size - step);
    }
    append(out, "\"");
}

static bool ends_with_one_of(const struct buffer *out, const char *characters)
{
    return out->size > 0 && strchr(characters, out->data[out->size - 1]) != NULL;
}

void figure_write_key(struct buffer *out, struct span name)
{
    append(out, ends_with_one_of(out, "{") ? "" : ",");
    append_quoted(out, name);
    append(out, ":");
}

static void begin_value(struct buffer *out, struct figure figure, unsigned kinds)
{
    invariant((figure.kind & kinds) != 0, "a figure is written as its own type");
    if (figure.path != NULL) {
        append(out, ends_with_one_of(out, "{") ? "\"" : ",\"");
        append(out, figure_name(figure));
        append(out, "\":");
    } else if (out->size > 0 && !ends_with_one_of(out, "[:")) {
        append(out, ",");
    }
}

void figure_write_signed(struct buffer *out, struct figure figure, int64_t value)
{
    begin_value(out, figure, FIGURE_NUMBER | FIGURE_TRUTH);
    if ((figure.kind & FIGURE_TRUTH) != 0)
        append(out, value != 0 ? "true" : "false");
    else
        append_signed(out, value);
}

void figure_write_unsigned(struct buffer *out, struct figure figure, uint64_t value)
{
    char digits[NUMBER_INTEGER_SIZE_MAX];
    begin_value(out, figure, FIGURE_NUMBER | FIGURE_TRUTH);
    if ((figure.kind & FIGURE_TRUTH) != 0)
        append(out, value != 0 ? "true" : "false");
    else
        (void)buffer_append(out, digits, number_print_u64(digits, value));
}

void figure_write_element(struct buffer *out, uint64_t value)
{
    figure_write_unsigned(out, (struct figure){NULL, FIGURE_NUMBER}, value);
}

void figure_write_span(struct buffer *out, struct figure figure, struct span text)
{
    begin_value(out, figure, FIGURE_TEXT);
    append_quoted(out, text);
}

void figure_write_string(struct buffer *out, struct figure figure, const char *text)
{
    figure_write_span(out, figure, span_string(text != NULL ? text : ""));
}

void figure_write_hex(struct buffer *out, struct figure figure, uint64_t value)
{
    char digits[2 * sizeof value + 1];
    snprintf(digits, sizeof digits, "%llx", (unsigned long long)value);
    figure_write_string(out, figure, digits);
}

void figure_write_line(struct buffer *out, struct figure figure, int64_t value)
{
    append(out, figure_name(figure));
    append(out, ":");
    append_signed(out, value);
    append(out, "\r\n");
}

struct figures_bracket figures_open(struct buffer *out, struct figure figure)
{
    struct figures_bracket bracket = {out, .before = out->size, .is_list = (figure.kind & FIGURE_LIST) != 0};
    begin_value(out, figure, FIGURE_LIST | FIGURE_OBJECT);
    append(out, bracket.is_list ? "[" : "{");
    bracket.inside = out->size;
    return bracket;
}

void figures_close(struct figures_bracket *bracket, bool keep_empty)
{
    if (keep_empty || bracket->out->size > bracket->inside)
        append(bracket->out, bracket->is_list ? "]" : "}");
    else
        bracket->out->size = bracket->before;
    bracket->out = NULL;
}

void figure_write_ids(struct buffer *out, struct figure figure, const uint32_t *ids, uint32_t count)
{
    FIGURES_UNDER (out, figure)
        for (uint32_t i = 0; i < count; i++)
            figure_write_element(out, ids[i]);
}

void figure_write_durations(struct buffer *out, struct figure figure, const struct durations *durations, int64_t now_ns)
{
    FIGURES_UNDER (out, figure) {
        FIGURES_IN (out, .durations->buckets)
            for (uint32_t i = 0; i < DURATIONS_BUCKETS; i++)
                figure_write_element(out, durations->buckets[i]);
        figure_put(out, .durations->age_ms, durations->count > 0 ? (now_ns - durations->noted_ns) / NS_PER_MS : -1);
        figure_put(out, .durations->count, durations->count);
        figure_put(out, .durations->sum_us, durations->sum_ns / NS_PER_US);
        figure_put(out, .durations->usual_us, durations_usual_ns(durations) / NS_PER_US);
        figure_put(out, .durations->worst_us, durations_worst_ns(durations, now_ns) / NS_PER_US);
    }
}
