/* The items of a sketch, and their form as text (sketch.h). */
#include "lab/sketch/sketch.h"

#include <stdarg.h>
#include <string.h>

#include "base/utf8.h"
#include "trace/diagram/diagram_internal.h"

const char *const sketch_tone_names[SKETCH_TONES] = {"plain", "bold",   "blue", "amber", "green",
                                                     "pink",  "purple", "red",  "teal",  "grey"};

static const char *const kind_names[SKETCH_KINDS] = {"table", "graph", "ring", "timeline", "map",     "row",
                                                     "cell",  "node",  "note", "line",     "arrow",   "hop",
                                                     "lane",  "mark",  "area", "remark",   "messages"};

void sketch_add(struct sketch *sketch, struct sketch_item item, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(item.text, sizeof item.text, format, arguments);
    va_end(arguments);
    for (char *at = item.text; *at != '\0';) {
        struct span rest = span_string(at);
        size_t size = utf8_printable_size(rest);
        if (size == 0 || (rest.data[0] == 0xc2 && rest.data[1] < 0xa0)) /* U+0080 to U+009F are controls too */
            *at++ = '?';
        else
            at += size;
    }
    if (sketch->count < SKETCH_ITEMS_MAX)
        sketch->items[sketch->count++] = item;
    else
        sketch->overflowed = true;
}

void sketch_print_item(const struct sketch_item *item, char line[SKETCH_LINE_SIZE])
{
    snprintf(line, SKETCH_LINE_SIZE, "%s %s %u %u %u %u %s", kind_names[item->kind], sketch_tone_names[item->tone],
             item->a, item->b, item->c, item->d, item->text);
}

/* The place of the next word among the names; `count`: it is none of them. */
static unsigned take_name(struct span *line, const char *const *names, unsigned count)
{
    struct span word = {0};
    unsigned place = 0;
    diagram_next_word(line, ' ', &word);
    while (place < count && !span_equal(word, span_string(names[place])))
        place++;
    return place;
}

bool sketch_parse_item(struct span line, struct sketch_item *out)
{
    unsigned kind = take_name(&line, kind_names, SKETCH_KINDS);
    unsigned tone = take_name(&line, sketch_tone_names, SKETCH_TONES);
    if (kind == SKETCH_KINDS || tone == SKETCH_TONES)
        return false;
    *out = (struct sketch_item){.kind = (enum sketch_kind)kind, .tone = (enum sketch_tone)tone};
    uint32_t *const numbers[] = {&out->a, &out->b, &out->c, &out->d};
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++) {
        struct span word;
        if (!diagram_next_word(&line, ' ', &word) || diagram_number(word) > SKETCH_NUMBER_MAX)
            return false;
        *numbers[i] = (uint32_t)diagram_number(word);
    }
    if (line.size > 0)
        memcpy(out->text, line.data, line.size < sizeof out->text ? line.size : sizeof out->text - 1);
    return true;
}
