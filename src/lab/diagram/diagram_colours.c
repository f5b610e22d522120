/* The colours of SVG and page, and which message and state has which. Those follow the palette of Okabe and Ito
 * ("Color Universal Design", 2008), darker on white and lighter on black. */
#include <string.h>

#include "lab/diagram/diagram_internal.h"

static const struct {
    const char *name, *light, *dark;
} palette[] = {
    {"back", "#ffffff", "#0d1117"}, {"ink", "#1f2328", "#e6edf3"},  {"dim", "#656d76", "#9198a1"},
    {"edge", "#d0d7de", "#30363d"}, {"line", "#57606a", "#8b949e"}, {"bad", "#c4320a", "#ff7b54"},
    {"warn", "#8a5300", "#f0b94a"}, {"cut", "#fff8e8", "#241c0c"},  {"lane", "#e69f00", "#b9860f"},
    {"m0", "#0072b2", "#58b0ec"},   {"m1", "#b35900", "#e69f00"},   {"m2", "#00795c", "#2bc79a"},
    {"m3", "#a8477f", "#e08fbf"},   {"m4", "#5b45b5", "#b5a8f0"},   {"m5", "#7a6a00", "#d8cc4a"},
    {"m6", "#0b8496", "#9fe3f5"},   {"m7", "#5f6b76", "#a9b4bf"},
};

enum { PALETTE_COUNT = sizeof palette / sizeof palette[0] };

void diagram_write_variables(FILE *out, bool dark)
{
    for (size_t i = 0; i < PALETTE_COUNT; i++)
        fprintf(out, "--%s:%s;", palette[i].name, dark ? palette[i].dark : palette[i].light);
}

void diagram_write_rules(FILE *out, const char *rules, bool dark)
{
    while (*rules != '\0') {
        if (*rules != '$') {
            putc(*rules++, out);
            continue;
        }
        size_t size = strcspn(++rules, ";}");
        for (size_t i = 0; i < PALETTE_COUNT; i++)
            if (span_equal(span_of(rules, size), span_string(palette[i].name)))
                fputs(dark ? palette[i].dark : palette[i].light, out);
        rules += size;
    }
}

static uint32_t number_of(struct diagram_names *names, struct span name)
{
    for (uint32_t i = 0; i < names->count; i++)
        if (span_equal(names->names[i], name))
            return i;
    if (names->count < DIAGRAM_NAMES_MAX)
        names->names[names->count++] = name;
    return names->count - 1;
}

uint32_t diagram_colour(struct diagram_names *names, struct span name)
{
    uint32_t number = number_of(names, name);
    names->drawn[number] = true;
    return number % DIAGRAM_COLOURS;
}

void diagram_find_names(const struct trace *trace, struct diagram_names *messages, struct diagram_names *states)
{
    for (uint32_t d = 0; d < trace->deed_count; d++) {
        struct span name = trace_text(trace, trace->deeds[d].name);
        if (trace->deeds[d].kind == EFFECT_SEND)
            number_of(messages, name);
        else if (trace->deeds[d].kind == EFFECT_NOTE && diagram_state_of(name).size > 0)
            number_of(states, diagram_state_of(name));
    }
    for (uint32_t i = 0; i < trace->item_count; i++)
        if (trace->items[i].kind == TRACE_STEP && trace->items[i].event == EVENT_MESSAGE)
            number_of(messages, trace_text(trace, trace->items[i].name));
}
