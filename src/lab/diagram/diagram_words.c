/* What is written in a diagram. Each row has a caption between its line and the next, for which the layout leaves room:
 * so no text covers another, and a long one is wrapped. A message is named once, where it is sent. */
#include <string.h>

#include "lab/diagram/diagram_internal.h"

enum { CAPTION_INDENT = 12, CAPTION_PADDING = 22, CLIENT_LINES_MAX = 3, LABELS_OF_A_KIND_MAX = 3 };

#define ELLIPSIS " \xe2\x80\xa6"

size_t diagram_characters(struct span text)
{
    size_t count = 0;
    for (size_t i = 0; i < text.size; i++)
        count += (text.data[i] & 0xc0) != 0x80;
    return count;
}

struct span diagram_state_of(struct span note)
{
    for (size_t i = 0; i + 3 < note.size; i++)
        if (note.data[i] == '-' && note.data[i + 1] == '>' && note.data[i + 2] == ' ')
            return span_of(note.data + i + 3, note.size - i - 3);
    return (struct span){0};
}

/* The bytes that fit into so many characters: up to a blank, where there is one. */
static size_t fitting(struct span text, size_t width)
{
    size_t blank = 0, characters = 0;
    for (size_t at = 0; at < text.size; at++) {
        if (text.data[at] == ' ')
            blank = at;
        if ((text.data[at] & 0xc0) != 0x80 && characters++ == width)
            return blank > 0 ? blank : at;
    }
    return text.size;
}

void diagram_write(struct diagram_pen *pen, const char *class, struct span text, size_t bold)
{
    for (size_t indent = 0; text.size > 0; indent = 1, bold = 0) {
        size_t size = fitting(text, pen->width - indent);
        bold = bold < size ? bold : size;
        if (pen->out != NULL) {
            /* Arrows pass behind the words, faintly. */
            double x = pen->x + DIAGRAM_CHARACTER_WIDTH * (double)indent;
            fprintf(pen->out, "<path class=\"veil\" d=\"M%.1f %.1fh%.0f\"/>", x - 1, pen->y - 3.5,
                    DIAGRAM_CHARACTER_WIDTH * (double)diagram_characters(span_of(text.data, size)) + 2);
            fprintf(pen->out, "<text class=\"%s\" x=\"%.1f\" y=\"%.1f\">", class, x, pen->y);
            if (bold > 0) {
                fputs("<tspan class=\"name\">", pen->out);
                diagram_text(pen->out, span_of(text.data, bold));
                fputs("</tspan>", pen->out);
            }
            diagram_text(pen->out, span_of(text.data + bold, size - bold));
            fputs("</text>\n", pen->out);
        }
        pen->y += DIAGRAM_TEXT_HEIGHT;
        size += size < text.size && text.data[size] == ' ';
        text = span_of(text.data + size, text.size - size);
    }
}

/* ---- what a member does ---- */

struct words {
    char text[TRACE_TEXT_MAX];
    size_t length;
};

static void add(struct words *words, struct span text)
{
    size_t room = sizeof words->text - 1 - words->length;
    size_t size = text.size < room ? text.size : room;
    while (size > 0 && size < text.size && (text.data[size] & 0xc0) == 0x80)
        size--;
    if (size > 0)
        memcpy(words->text + words->length, text.data, size);
    words->length += size;
    words->text[words->length] = '\0';
}

static void add_string(struct words *words, const char *text)
{
    if (words->length > 0 && strcmp(text, " ") != 0)
        add(words, span_string(" \xc2\xb7 "));
    add(words, span_string(text));
}

/* "FOLLOWER -> CANDIDATE" with a true arrow. */
static void add_note(struct words *words, struct span note, struct span value)
{
    if (words->length > 0)
        add(words, span_string(" \xc2\xb7 "));
    struct span state = diagram_state_of(note);
    if (state.size > 0) {
        add(words, span_of(note.data, note.size - state.size - 3));
        add(words, span_string("\xe2\x86\x92 "));
        add(words, state);
    } else {
        add(words, note);
    }
    if (value.size > 0 && !span_equal(value, span_string("0")) && value.size < 10) {
        add(words, span_string(" "));
        add(words, value);
    }
}

/* "node=2 level=0" is trust. */
static void add_suspicion(struct words *words, struct span fields)
{
    struct words copy = {.length = 0};
    char node[12], level[12];
    add(&copy, fields);
    bool known = sscanf(copy.text, "node=%11s level=%11s", node, level) == 2;
    add_string(words, !known ? "suspects" : strcmp(level, "0") == 0 ? "trusts n" : "suspects n");
    add(words, span_string(known ? node : ""));
}

static void words_of_step(const struct diagram *diagram, const struct trace_item *item, struct words *words)
{
    const struct trace *trace = diagram->trace;
    if (item->event == EVENT_TIMEOUT)
        add_string(words, "timeout");
    if (item->event == EVENT_START) {
        add_string(words, "start ");
        add(words, trace_text(trace, item->name));
    }
    for (uint32_t d = item->deed_first; d < item->deed_first + item->deed_count; d++) {
        const struct trace_deed *deed = &trace->deeds[d];
        struct span name = trace_text(trace, deed->name);
        bool echoes = d > item->deed_first && deed[-1].kind == EFFECT_SUSPECT &&
                      (span_equal(name, span_string("suspects")) || span_equal(name, span_string("trusts")));
        if (deed->kind == EFFECT_NOTE && !echoes && !span_equal(name, span_string("START")))
            add_note(words, name, trace_text(trace, deed->text));
        else if (deed->kind == EFFECT_REPLY)
            add_note(words, span_equal(name, span_string("answer")) ? span_string("answers") : name, (struct span){0});
        else if (deed->kind == EFFECT_CHECKPOINT || deed->kind == EFFECT_ADOPT)
            add_string(words, deed->kind == EFFECT_ADOPT ? "adopts a checkpoint" : "checkpoint");
        else if (deed->kind == EFFECT_SUSPECT)
            add_suspicion(words, trace_text(trace, deed->text));
    }
}

static void add_number(struct words *words, const char *before, uint32_t number)
{
    char digits[16];
    snprintf(digits, sizeof digits, "%u", number);
    add(words, span_string(before));
    add(words, span_string(digits));
}

static void write_vector(const struct diagram *diagram, const struct diagram_row *row, struct diagram_pen *pen)
{
    const uint32_t *vector = trace_vector(&diagram->vectors, row->item_last);
    struct words words = {.length = 0};
    for (uint32_t c = 0; c < diagram->column_count; c++)
        add_number(&words, c > 0 ? " " : "[", vector[diagram->columns[c]]);
    add(&words, span_string("]"));
    diagram_write(pen, "vector", span_of(words.text, words.length), 0);
}

/* ---- messages ---- */

/* "term=3" is worth its room, "pre=0" and "nonce=111411200000438454" are not; nor is "after=7", which is no
 * field but what the sending waits for. */
static bool worth_it(struct span word)
{
    const uint8_t *value = memchr(word.data, '=', word.size);
    if (value == NULL)
        return word.size < 24;
    if (span_equal(span_of(word.data, (size_t)(value - word.data)), span_string("after")))
        return false;
    size_t size = word.size - (size_t)(value + 1 - word.data), digits = 0;
    while (digits < size && value[1 + digits] >= '0' && value[1 + digits] <= '9')
        digits++;
    bool zero = (size == 1 && value[1] == '0') || (size == 3 && memcmp(value + 1, "[0]", 3) == 0);
    return !zero && digits < 10 && size < 24;
}

/* The name, `whom`, and the fields that are worth it, as far as two lines go. */
static void write_label(struct diagram *diagram, struct diagram_pen *pen, uint32_t name, const char *whom,
                        uint32_t text, bool lie)
{
    struct span kind = trace_text(diagram->trace, name), fields = trace_text(diagram->trace, text);
    struct words words = {.length = 0};
    add(&words, kind);
    add(&words, span_string(whom));
    for (size_t at = 0, end = 0; at < fields.size; at = ++end) {
        while (end < fields.size && fields.data[end] != ' ')
            end++;
        struct span word = span_of(fields.data + at, end - at);
        if (word.size == 0 || !worth_it(word))
            continue;
        if (words.length + word.size + 2 > 2 * pen->width) {
            add(&words, span_string(ELLIPSIS));
            break;
        }
        add(&words, span_string(" "));
        add(&words, word);
    }
    char class[24];
    snprintf(class, sizeof class, "label t%u", diagram_colour(&diagram->messages, kind));
    diagram_write(pen, lie ? "label grave" : class, span_of(words.text, words.length), kind.size);
}

/* Where no sending in the picture says what has come. */
static void write_reception(struct diagram *diagram, const struct trace_item *item, struct diagram_pen *pen)
{
    if (!diagram_shows_reception(diagram, item))
        return;
    const struct trace_arrow *arrow = item->arrow == TRACE_NONE ? NULL : &diagram->trace->arrows[item->arrow];
    bool altered = arrow != NULL && diagram->trace->deeds[arrow->deed].key != item->key;
    if (arrow != NULL && !altered && diagram->row_of[arrow->send_item] != TRACE_NONE)
        return;
    char whom[32];
    snprintf(whom, sizeof whom, altered ? " altered by n%u:" : " from n%u", item->from);
    write_label(diagram, pen, item->name, whom, altered || arrow == NULL ? item->text : TRACE_NONE, altered);
}

/* Equal sendings of a row have one label; different ones of one kind say whom they are for, or how many they are. */
static void write_sending(struct diagram *diagram, uint32_t row, uint32_t d, struct diagram_pen *pen)
{
    const struct trace *trace = diagram->trace;
    const struct trace_deed *deed = &trace->deeds[d];
    struct words whom = {.length = 0};
    uint32_t count = 0, before = 0;
    bool differ = false;
    for (uint32_t i = diagram->rows[row].item; i <= diagram->rows[row].item_last; i++) {
        const struct trace_item *item = &trace->items[i];
        for (uint32_t o = item->deed_first; diagram->row_of[i] == row && o < item->deed_first + item->deed_count; o++) {
            const struct trace_deed *other = &trace->deeds[o];
            if (other->name != deed->name || !diagram_shows_sending(diagram, o))
                continue;
            if (other->text == deed->text && o < d)
                return;
            count++;
            before += o < d;
            differ |= other->text != deed->text;
            for (uint32_t t = 0; other->text == deed->text && t < other->target_count; t++)
                add_number(&whom, whom.length == 0 ? " to n" : ",n", trace->targets[other->target_first + t]);
        }
    }
    if (count > LABELS_OF_A_KIND_MAX)
        snprintf(whom.text, sizeof whom.text, ", first of %u:", count);
    if (count <= LABELS_OF_A_KIND_MAX || before == 0)
        write_label(diagram, pen, deed->name, differ ? whom.text : "", deed->text, false);
}

/* ---- captions ---- */

static void write_steps(struct diagram *diagram, uint32_t row, struct diagram_pen *pen)
{
    const struct diagram_row *at = &diagram->rows[row];
    struct words words = {.length = 0};
    for (uint32_t i = at->item; i <= at->item_last; i++) {
        if (diagram->row_of[i] != row)
            continue;
        write_reception(diagram, &diagram->trace->items[i], pen);
        words_of_step(diagram, &diagram->trace->items[i], &words);
    }
    diagram_write(pen, "words", span_of(words.text, words.length), 0);
    if (diagram->options->vectors)
        write_vector(diagram, at, pen);
    for (uint32_t i = at->item; i <= at->item_last; i++) {
        const struct trace_item *item = &diagram->trace->items[i];
        for (uint32_t d = item->deed_first; diagram->row_of[i] == row && d < item->deed_first + item->deed_count; d++)
            if (diagram_shows_sending(diagram, d))
                write_sending(diagram, row, d, pen);
    }
}

static void write_mark(const struct diagram *diagram, const struct trace_item *item, struct diagram_pen *pen)
{
    struct span text = trace_text(diagram->trace, item->text);
    if (item->mark == WORLD_MARK_CLIENT) {
        bool asks, hears;
        struct words words = {.length = 0};
        text = diagram_client(diagram, item, &asks, &hears);
        add(&words, span_of(text.data, fitting(text, CLIENT_LINES_MAX * pen->width)));
        add(&words, span_string(words.length < text.size ? ELLIPSIS : ""));
        diagram_write(pen, "said", span_of(words.text, words.length), 0);
    } else if (item->mark == WORLD_MARK_VIOLATION || item->mark == WORLD_MARK_DOWN) {
        diagram_write(pen, "words grave", text, 0);
    } else if (item->mark == WORLD_MARK_FAULT || item->mark == WORLD_MARK_FAULT_END) {
        struct words words = {.length = 0};
        add(&words, span_string(text.size > 0 && memchr(text.data, ':', text.size) == NULL ? "fault: " : ""));
        add(&words, text);
        diagram_write(pen, "words fault", span_of(words.text, words.length), 0);
    } else {
        diagram_write(pen, item->mark == WORLD_MARK_NOTE ? "words plain" : "words fault", text, 0);
    }
}

double diagram_caption(struct diagram *diagram, uint32_t row, double y, FILE *out)
{
    const struct diagram_row *at = &diagram->rows[row];
    const struct trace_item *item = &diagram->trace->items[at->item];
    double left = DIAGRAM_MARGIN_X, right = diagram->left;
    if (diagram_is_mark(item, WORLD_MARK_VIOLATION)) {
        right = diagram->width;
    } else if (!diagram_in_margin(diagram, at)) {
        if (!diagram_has_column(diagram, at->line))
            return 0;
        left = diagram_x(diagram, at->line);
        right = left + diagram->spacing;
    }
    struct diagram_pen pen = {out, left + CAPTION_INDENT, y,
                              (size_t)((right - left - CAPTION_PADDING) / DIAGRAM_CHARACTER_WIDTH)};
    if (item->kind == TRACE_STEP)
        write_steps(diagram, row, &pen);
    else
        write_mark(diagram, item, &pen);
    return pen.y - y;
}
