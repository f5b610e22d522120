/* The items of a sketch, and their form as text (sketch.h). */
#include "lab/sketch/sketch.h"

#include <stdarg.h>
#include <string.h>

#include "trace/diagram/diagram_internal.h"

const char *const sketch_tone_names[SKETCH_TONES] = {"plain", "bold",   "blue", "amber", "green",
                                                     "pink",  "purple", "red",  "teal",  "grey"};

static const char *const kind_names[SKETCH_KINDS] = {"table", "graph", "ring", "timeline", "map",     "row",
                                                     "cell",  "node",  "note", "line",     "arrow",   "hop",
                                                     "lane",  "mark",  "area", "remark",   "messages"};

/* The size of the character with which the text begins; 0: XML has no such character, or it is a control. */
static size_t character_size(const uint8_t *text)
{
    static const uint32_t least[] = {0, 0x20, 0xa0, 0x800, 0x10000};
    size_t size = text[0] < 0x7f ? 1 : text[0] < 0xc0 ? 0 : text[0] < 0xe0 ? 2 : text[0] < 0xf0 ? 3 : 4;
    uint32_t code = size == 1 ? text[0] : text[0] & (0xffu >> size);
    for (size_t i = 1; i < size; i++) {
        if ((text[i] & 0xc0) != 0x80)
            return 0;
        code = code << 6 | (text[i] & 0x3fu);
    }
    bool reserved = (code >= 0xd800 && code <= 0xdfff) || code == 0xfffe || code == 0xffff || code > 0x10ffff;
    return code >= least[size] && !reserved ? size : 0;
}

void sketch_add(struct sketch *sketch, struct sketch_item item, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(item.text, sizeof item.text, format, arguments);
    va_end(arguments);
    for (char *at = item.text; *at != '\0';) {
        size_t size = character_size((const uint8_t *)at);
        if (size == 0)
            *at++ = '?';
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
