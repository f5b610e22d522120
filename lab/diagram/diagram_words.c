/* What is written in a diagram. Each row has a caption beside its line, for which the layout leaves room: so no text
 * covers another, and a long one is wrapped. A message is named once, where it is sent. */
#include <string.h>

#include "trace/diagram/diagram_internal.h"

enum { CLIENT_LINES_MAX = 3, VIOLATION_LINES_MAX = 6, LABELS_OF_A_KIND_MAX = 3 };
enum { STORY_WORD_MAX = 32, STORY_LINE_MIN = 21 }; /* in characters */
enum { SHORT_REST = 2 }; /* a blank and one character get no line of their own in a story's caption */

size_t diagram_characters(struct span text)
{
    size_t count = 0;
    for (size_t i = 0; i < text.size; i++)
        count += (text.data[i] & 0xc0) != 0x80;
    return count;
}

/* Whether the blank at this place stands between a number and its unit. */
static bool ties_unit(struct span text, size_t at)
{
    struct span rest = span_of(text.data + at + 1, text.size - at - 1), word;
    return at > 0 && text.data[at - 1] >= '0' && text.data[at - 1] <= '9' && diagram_next_word(&rest, ' ', &word) &&
           diagram_lists(span_string("%,ms,s,min,h,ppm"), word);
}

/* The bytes that fit into so many characters: up to a blank, where there is one. A first word may take `word_max`. */
static size_t fitting(struct span text, size_t width, size_t word_max)
{
    size_t blank = 0, characters = 0;
    for (size_t at = 0; at < text.size; at++) {
        if (text.data[at] == ' ' && !ties_unit(text, at))
            blank = at;
        if ((text.data[at] & 0xc0) != 0x80 && characters++ >= width && (blank > 0 || characters > word_max))
            return blank > 0 ? blank : at;
    }
    return text.size;
}

/* Blanks in a row line up a table that a script has printed. */
static bool has_columns(struct span text)
{
    for (size_t at = 1; at < text.size; at++)
        if (text.data[at - 1] == ' ' && text.data[at] == ' ')
            return true;
    return false;
}

static void add_line(struct diagram_shape *shape, size_t characters)
{
    uint8_t *length = &shape->lengths[shape->lines < DIAGRAM_SHAPE_LINES ? shape->lines : DIAGRAM_SHAPE_LINES - 1];
    if (characters > *length)
        *length = characters < UINT8_MAX ? (uint8_t)characters : UINT8_MAX;
    shape->lines++;
}

void diagram_write(struct diagram_pen *pen, const char *class, struct span text)
{
    struct words shortened = {.length = 0};
    if (pen->diagram != NULL) {
        diagram_add_shortened(pen->diagram, text, &shortened);
        text = words_span(&shortened);
    }
    for (size_t indent = 0; text.size > 0; indent = !pen->bare) {
        size_t size = fitting(text, pen->width - indent, pen->word_max);
        if (pen->word_max > 0 && text.size - size <= SHORT_REST)
            size = text.size;
        size_t characters = diagram_characters(span_of(text.data, size));
        double x = pen->x + DIAGRAM_CHARACTER_WIDTH * (pen->leftwards ? -(double)characters : (double)indent);
        x -= pen->centred ? DIAGRAM_CHARACTER_WIDTH * (double)characters / 2 : 0;
        if (pen->out != NULL && pen->veiled)
            fprintf(pen->out, "<path class=\"veil\" d=\"M%.1f %.1fh%.0f\"/>", x - 1, pen->y - 4.5,
                    DIAGRAM_CHARACTER_WIDTH * (double)characters + 2);
        if (pen->out != NULL) {
            fprintf(pen->out, "<text class=\"%s\" x=\"%.1f\" y=\"%.1f\"%s>", class, x, pen->y,
                    has_columns(text) ? " xml:space=\"preserve\"" : "");
            diagram_text(pen->out, span_of(text.data, size));
            fputs("</text>\n", pen->out);
        }
        pen->widest = indent + characters > pen->widest ? indent + characters : pen->widest;
        add_line(&pen->shape, indent + characters);
        pen->y += DIAGRAM_TEXT_HEIGHT + pen->leading;
        span_take(&text, size + (size < text.size && text.data[size] == ' '));
    }
}

static void write_at_most(struct diagram_pen *pen, const char *class, struct span text, size_t lines)
{
    struct words shortened = {.length = 0}, words = {.length = 0};
    diagram_add_shortened(pen->diagram, text, &shortened);
    text = words_span(&shortened);
    size_t width = pen->word_max > 0 && pen->width < STORY_LINE_MIN ? STORY_LINE_MIN : pen->width;
    size_t size = fitting(text, lines * (width - 2), 0);
    if (size < text.size && size < width / 2) /* a long word follows, whose beginning says more than nothing */
        size += 1 + fitting(span_of(text.data + size + 1, text.size - size - 1), width / 2, 0);
    words_add(&words, span_of(text.data, size));
    words_add_string(&words, words.length < text.size ? " \xe2\x80\xa6" : "");
    diagram_write(pen, class, words_span(&words));
}

static void write_coloured(struct diagram_pen *pen, const char *class, struct span meaning, const struct words *words)
{
    char classes[32];
    snprintf(classes, sizeof classes, "%s t%u", class, diagram_colour(meaning));
    diagram_write(pen, classes, words_span(words));
}

/* ---- what a member does ---- */

static void write_note(struct diagram *diagram, const struct trace_deed *deed, struct diagram_pen *pen)
{
    struct span form = diagram_note_form(diagram, deed), state = diagram_state_of(form), start = form;
    struct words words = {.length = 0};
    diagram_add_note(diagram, diagram->story.told && state.size > 0 ? state : form, deed, &words);
    if (state.size > 0)
        write_coloured(pen, "words role", state, &words);
    else if (diagram_take(&start, "orphan") || diagram_take(&start, "deadlock") || diagram_take(&start, "blocked"))
        diagram_write(pen, "words grave", words_span(&words));
    else
        diagram_write(pen, diagram_take(&start, "holds back") ? "words fault" : "words", words_span(&words));
}

/* "node=2 level=0" is trust. */
static void add_suspicion(const struct diagram *diagram, struct span fields, struct words *words)
{
    words_add_string(words, diagram_number(diagram_field(fields, span_string("level"))) == 0 ? "trusts " : "suspects ");
    diagram_add_member(diagram, (uint32_t)diagram_number(diagram_field(fields, span_string("node"))), words);
}

static void add_view(const struct trace *trace, const struct trace_deed *deed, struct words *words)
{
    words_add_string(words, "view {");
    words_add(words, diagram_field(trace_text(trace, deed->text), span_string("members")));
    words_add_string(words, "}");
}

/* A detector notes the suspicion that it has just reported. */
static bool is_echo(const struct diagram *diagram, const struct trace_item *item, const struct trace_deed *deed)
{
    struct span name = trace_text(diagram->trace, deed->name);
    return !diagram->story.told && deed > &diagram->trace->deeds[item->deed_first] && deed[-1].kind == EFFECT_SUSPECT &&
           (span_equal(name, span_string("suspects")) || span_equal(name, span_string("trusts")));
}

static void flush(struct diagram_pen *pen, const char *class, struct words *words)
{
    write_at_most(pen, class, words_span(words), CLIENT_LINES_MAX);
    words->length = 0;
}

/* Deliveries that follow one another: "delivers m1, m2", and of three or more in a row only the ends. */
struct deliveries {
    struct words words;
    uint64_t first, last; /* of the messages in a row with which the words end */
    size_t length;        /* of the words up to the first of those */
};

static void add_delivery(struct diagram *diagram, uint64_t carried, struct deliveries *list)
{
    struct words name = {.length = 0};
    diagram_add_carried(diagram, carried, &name);
    uint64_t number = diagram_number(span_of(name.text + 1, name.length - 1));
    bool next = list->words.length > 0 && number == list->last + 1, range = next && number > list->first + 1;
    list->words.length = range ? list->length : list->words.length;
    words_add_string(&list->words, list->words.length == 0 ? "delivers " : range ? "\u2013" : ", ");
    words_add(&list->words, words_span(&name));
    list->last = number;
    if (!next) {
        list->first = number;
        list->length = list->words.length;
    }
}

static void write_deed(struct diagram *diagram, const struct trace_item *item, const struct trace_deed *deed,
                       struct deliveries *delivered, struct diagram_pen *pen)
{
    const struct trace *trace = diagram->trace;
    struct span name = trace_text(trace, deed->name);
    struct words words = {.length = 0};
    if (deed->kind == EFFECT_DELIVER) {
        add_delivery(diagram, diagram_carried(trace, deed->text), delivered);
        return;
    }
    flush(pen, "words delivery", &delivered->words);
    if (deed->kind == EFFECT_NOTE && !is_echo(diagram, item, deed))
        write_note(diagram, deed, pen);
    else if (deed->kind == EFFECT_REPLY)
        words_add(&words, span_equal(name, span_string("answer")) ? span_string("answers") : name);
    else if (deed->kind == EFFECT_CHECKPOINT || deed->kind == EFFECT_ADOPT)
        words_add_string(&words, deed->kind == EFFECT_ADOPT ? "adopts a checkpoint" : "checkpoint");
    else if (deed->kind == EFFECT_SUSPECT)
        add_suspicion(diagram, trace_text(trace, deed->text), &words);
    else if (deed->kind == EFFECT_VIEW)
        add_view(trace, deed, &words);
    flush(pen, deed->kind == EFFECT_VIEW ? "words role" : "words", &words);
}

/* ---- messages ---- */

/* A traitor may change a field that the label does not show. The label is then no lie, so this names the field. */
static void add_alteration(struct diagram *diagram, const struct trace_item *item, const struct trace_deed *sent,
                           struct span label, struct words *out)
{
    struct words honest = {.length = 0};
    diagram_label(diagram, sent->name, sent->text, true, &honest);
    diagram_add_member(diagram, item->from, out);
    if (!span_equal(words_span(&honest), label)) {
        words_add_string(out, " lies: ");
        words_add(out, label);
        return;
    }
    words_add_string(out, " garbles ");
    words_add(out, trace_text(diagram->trace, item->name));
    struct span fields = trace_text(diagram->trace, item->text), name;
    for (struct span field; diagram_next_word(&fields, ' ', &field);) {
        struct span value = field;
        if (diagram_next_word(&value, '=', &name) &&
            !span_equal(value, diagram_field(trace_text(diagram->trace, sent->text), name))) {
            words_add_string(out, ": ");
            words_add(out, field);
            return;
        }
    }
}

/* Where no sending in the picture says what has come, or something else has come than was sent. */
static void write_reception(struct diagram *diagram, const struct trace_item *item, struct diagram_pen *pen)
{
    if (!diagram_shows_reception(diagram, item))
        return;
    const struct trace_arrow *arrow = item->arrow == TRACE_NONE ? NULL : &diagram->trace->arrows[item->arrow];
    bool altered = arrow != NULL && diagram->trace->deeds[arrow->deed].key != item->key;
    if (arrow != NULL && !altered && diagram->row_of[arrow->send_item] != TRACE_NONE)
        return;
    const struct trace_deed *sent = arrow != NULL && !altered ? &diagram->trace->deeds[arrow->deed] : NULL;
    struct words label = {.length = 0}, words = {.length = 0};
    diagram_label(diagram, item->name, sent != NULL ? sent->text : item->text, true, &label);
    if (altered) {
        add_alteration(diagram, item, &diagram->trace->deeds[arrow->deed], words_span(&label), &words);
        diagram_write(pen, "label grave", words_span(&words));
        return;
    }
    words_add(&words, words_span(&label));
    words_add_string(&words, " from ");
    diagram_add_member(diagram, item->from, &words);
    write_coloured(pen, "label", words_span(&label), &words);
}

/* Its label, behind "lies: " if an attack has sent it. */
static void add_sending(struct diagram *diagram, const struct trace_deed *deed, struct words *out)
{
    struct words label = {.length = 0};
    diagram_label(diagram, deed->name, deed->text, true, &label);
    words_add_string(out, (diagram->story.arrows[deed->arrow_first] & ARROW_LIE) != 0 ? "lies: " : "");
    words_add(out, words_span(&label));
}

static uint8_t flags_of(const struct diagram *diagram, const struct trace_deed *deed)
{
    uint8_t flags = 0;
    for (uint32_t a = deed->arrow_first; a < deed->arrow_first + deed->target_count; a++)
        flags |= diagram_shows_arrow(diagram, a) ? diagram->story.arrows[a] : 0;
    return flags;
}

/* The sendings of a row that have the type of one of them. */
struct sisters {
    uint32_t count, before; /* of all, and of those before that one */
    uint32_t labels;        /* how often the label changes from one to the next, + 1 */
    bool differ, said;      /* in their labels; one before it has the same label */
    struct words whom;      /* the receivers of those with the same label */
    uint64_t theirs, all;   /* the receivers of those, and of all: a bit for each line, modulo 64 */
};

static void add_receivers(const struct diagram *diagram, const struct trace_deed *deed, struct words *whom)
{
    for (uint32_t t = 0; t < deed->target_count; t++) {
        if (!diagram_shows_arrow(diagram, deed->arrow_first + t))
            continue;
        words_add_string(whom, whom->length == 0 ? " to " : ",");
        diagram_add_member(diagram, diagram->trace->targets[deed->target_first + t], whom);
    }
}

static uint64_t receivers_of(const struct diagram *diagram, const struct trace_deed *deed)
{
    uint64_t lines = 0;
    for (uint32_t a = deed->arrow_first; a < deed->arrow_first + deed->target_count; a++)
        lines |= (uint64_t)diagram_shows_arrow(diagram, a) << diagram->trace->arrows[a].to_line % 64;
    return lines;
}

static void find_sisters(struct diagram *diagram, uint32_t row, uint32_t d, struct span label, struct sisters *out)
{
    const struct trace *trace = diagram->trace;
    struct words last = {.length = 0};
    for (uint32_t i = diagram->rows[row].item; i <= diagram->rows[row].item_last; i++) {
        const struct trace_item *item = &trace->items[i];
        for (uint32_t o = item->deed_first; diagram->row_of[i] == row && o < item->deed_first + item->deed_count; o++) {
            if (trace->deeds[o].name != trace->deeds[d].name || !diagram_shows_sending(diagram, o))
                continue;
            struct words other = {.length = 0};
            add_sending(diagram, &trace->deeds[o], &other);
            bool same = span_equal(words_span(&other), label);
            out->labels += !span_equal(words_span(&other), words_span(&last));
            last = other;
            out->count++;
            out->before += o < d;
            out->said |= same && o < d;
            out->differ |= !same;
            out->all |= receivers_of(diagram, &trace->deeds[o]);
            out->theirs |= same ? receivers_of(diagram, &trace->deeds[o]) : 0;
            if (same)
                add_receivers(diagram, &trace->deeds[o], &out->whom);
        }
    }
}

/* Equal sendings of a row have one label. Different ones of one kind say how many they are, or whom they are for; in a
 * story only those that are not for all of the receivers. */
static void write_sending(struct diagram *diagram, uint32_t row, uint32_t d, struct diagram_pen *pen)
{
    const struct trace_deed *deed = &diagram->trace->deeds[d];
    struct words label = {.length = 0};
    struct sisters sisters = {.count = 0};
    add_sending(diagram, deed, &label);
    find_sisters(diagram, row, d, words_span(&label), &sisters);
    bool many = sisters.labels > LABELS_OF_A_KIND_MAX + (diagram->story.told ? 1u : 0u);
    if (sisters.said || (many && sisters.before > 0))
        return;
    struct words words = label;
    if (many) {
        words_add_string(&words, ", first of ");
        words_add_number(&words, sisters.count);
    } else if (sisters.differ && (diagram->story.told ? sisters.theirs != sisters.all : deed->target_count == 1)) {
        words_add(&words, words_span(&sisters.whom));
    }
    uint8_t flags = flags_of(diagram, deed);
    words_add_string(&words, (flags & ARROW_UNSENT) != 0  ? " never leaves"
                             : (flags & ARROW_OFTEN) != 0 ? " (repeated)"
                                                          : "");
    if ((flags & ARROW_LIE) != 0)
        diagram_write(pen, "label grave", words_span(&words));
    else
        write_coloured(pen, "label", diagram->story.told ? words_span(&label) : trace_text(diagram->trace, deed->name),
                       &words);
}

/* ---- marks ---- */

/* Whether a story's row has a request and its answer, and nothing between them. */
static bool is_answered_at_once(const struct diagram *diagram, uint32_t row)
{
    const struct trace *trace = diagram->trace;
    const struct diagram_row *at = &diagram->rows[row];
    for (uint32_t i = at->item; i <= at->item_last; i++)
        if (diagram->row_of[i] == row && !diagram_is_mark(&trace->items[i], WORLD_MARK_CLIENT))
            return false;
    return diagram->story.told && at->item < at->item_last && diagram_request_of(trace, at->item_last) == at->item;
}

/* A story says "GET x", and later "GET x: 1" unless it is clear what is answered. */
static void write_client(const struct diagram *diagram, uint32_t row, uint32_t item, struct diagram_pen *pen)
{
    const struct trace *trace = diagram->trace;
    struct diagram_client client = diagram_client(trace, &trace->items[item]);
    struct words words = {.length = 0};
    bool at_once = is_answered_at_once(diagram, row);
    if (at_once && client.asks)
        return;
    if (!diagram->story.told || client.asks) {
        write_at_most(pen, "said", diagram->story.told ? client.what : client.all, CLIENT_LINES_MAX);
        return;
    }
    uint32_t request = diagram_request_of(trace, item);
    bool clear = !at_once && request != TRACE_NONE && diagram->row_of[request] != TRACE_NONE;
    for (uint32_t i = request + 1; clear && diagram->row_of[request] != row && i < item; i++)
        clear = !diagram_is_mark(&trace->items[i], WORLD_MARK_CLIENT);
    if (!clear && request != TRACE_NONE) {
        struct span asked = diagram_client(trace, &trace->items[request]).what;
        if (asked.size + client.what.size + 3 <= pen->width) {
            words_add(&words, asked);
            words_add_string(&words, " ");
        } else {
            write_at_most(pen, "said", asked, at_once ? CLIENT_LINES_MAX : 2);
        }
    }
    struct span what = client.what, code = what;
    words_add_string(&words, "\xe2\x87\x92 ");
    if (client.hears && what.size > 24 && what.data[0] >= 'A' && what.data[0] <= 'Z') /* an error's first word says it
                                                                                       */
        diagram_next_word(&what, ' ', &code);
    if (client.hears)
        words_add(&words, code);
    else
        words_add_string(&words, span_equal(what, span_string("gives up")) ? "no answer" : "no answer yet");
    write_at_most(pen, "said", words_span(&words), 2);
}

static struct span fault_in_words(struct span fault)
{
    static const char *const plain[][2] = {{"adversary", "is a traitor"},
                                           {"answers", "begins to lie"},
                                           {"clock-freeze", "its clock stops"},
                                           {"omit-receive", "fails to receive"},
                                           {"omit-send", "fails to send"},
                                           {"slow-link", "has a slow link"},
                                           {"disk-stall", "its disk stalls"}};
    for (size_t i = 0; i < sizeof plain / sizeof plain[0]; i++)
        if (span_equal(fault, span_string(plain[i][0])))
            return span_string(plain[i][1]);
    return fault;
}

/* "the clock jumps by -3600000 ms" and "the clock drifts by 10000 ppm", in the largest unit that loses nothing. False:
 * it is another fault. */
static bool add_clock_fault(struct span fault, struct words *out)
{
    static const struct unit {
        uint64_t size;
        const char *name;
    } times[] = {{3600000, " h"}, {60000, " min"}, {1000, " s"}, {1, " ms"}}, rates[] = {{10000, " %"}, {1, " ppm"}};
    bool jumps = diagram_take(&fault, "the clock jumps by ");
    if (!jumps && !diagram_take(&fault, "the clock drifts by "))
        return false;
    bool back = diagram_take(&fault, "-");
    uint64_t amount = diagram_number(fault);
    const struct unit *unit = jumps ? times : rates;
    while (amount % unit->size != 0)
        unit++;
    words_add_string(out, jumps ? "its clock jumps " : "its clock runs ");
    words_add_number(out, amount / unit->size);
    words_add_string(out, unit->name);
    words_add_string(out, jumps ? (back ? " back" : " ahead") : (back ? " slow" : " fast"));
    return true;
}

/* Takes what stands before the first `part` off the text, and `part` too. False: there is none. */
static bool take_until(struct span *text, const char *part, struct span *before)
{
    for (size_t at = 0; at < text->size; at++) {
        struct span rest = span_of(text->data + at, text->size - at);
        if (diagram_take(&rest, part)) {
            *before = span_of(text->data, at);
            *text = rest;
            return true;
        }
    }
    return false;
}

/* A checker's sentence has numbers of nodes and operations, and the run's time. A story shows none of those. */
static void add_violation(const struct diagram *diagram, struct span text, struct words *out)
{
    struct span rest = text, before, skipped;
    if (take_until(&rest, " of process ", &before) && take_until(&rest, " (operation ", &skipped) &&
        take_until(&rest, ")", &skipped)) {
        words_add(out, before);
        text = rest;
    }
    if (take_until(&text, ", on node ", &before)) {
        words_add(out, before);
        words_add_string(out, " (at ");
        diagram_add_member(diagram, (uint32_t)diagram_number(text), out);
        words_add_string(out, ")");
    } else {
        words_add(out, text);
    }
}

static void write_mark(const struct diagram *diagram, const struct trace_item *item, struct diagram_pen *pen)
{
    struct span text = trace_text(diagram->trace, item->text), first = text;
    struct words words = {.length = 0};
    bool told = diagram->story.told;
    if (item->mark == WORLD_MARK_VIOLATION) {
        pen->veiled = false; /* its bar hides what is behind it */
        if (told)
            add_violation(diagram, text, &words);
        write_at_most(pen, "words grave", told ? words_span(&words) : text,
                      told ? VIOLATION_LINES_MAX : TRACE_TEXT_MAX);
    } else if (item->mark == WORLD_MARK_DOWN) {
        diagram_next_word(&text, told ? ',' : '\n', &first);
        diagram_write(pen, "words grave", first);
    } else if (item->mark == WORLD_MARK_PAUSED && told) { /* the script may end it before its time */
        diagram_write(pen, "words fault", span_string("pauses"));
    } else if (item->mark == WORLD_MARK_NOTE) {
        bool remark = told && diagram_take(&text, TRACE_PRINTED);
        diagram_write(pen, remark ? "words remark" : told ? "words grave" : "words plain", text);
    } else {
        bool fault = item->mark == WORLD_MARK_FAULT || item->mark == WORLD_MARK_FAULT_END;
        words_add_string(&words,
                         fault && !told && text.size > 0 && memchr(text.data, ':', text.size) == NULL ? "fault: " : "");
        if (!told || !add_clock_fault(text, &words))
            diagram_add_sentence(diagram, told ? fault_in_words(text) : text, &words);
        diagram_write(pen, "words fault", words_span(&words));
    }
}

/* ---- captions ---- */

static void write_event(struct diagram *diagram, uint32_t item, bool *timed_out, struct diagram_pen *pen)
{
    const struct trace_item *step = &diagram->trace->items[item];
    struct span name = trace_text(diagram->trace, step->name);
    struct words words = {.length = 0};
    write_reception(diagram, step, pen);
    if (step->event == EVENT_TIMEOUT && !*timed_out && !(diagram->story.told && diagram->story.picture->periodic) &&
        !diagram_hides(diagram, span_string("timeouts")))
        diagram_write(pen, "words plain", span_string("timeout"));
    *timed_out |= step->event == EVENT_TIMEOUT;
    if (step->event == EVENT_START && !span_equal(name, span_string("first")))
        diagram_write(pen, "words",
                      span_string(span_equal(name, span_string("amnesiac")) ? "restarts, disk lost" : "restarts"));
    if (diagram->story.held_until[item] != 0) {
        words_add_string(&words, "holds back ");
        diagram_add_carried(diagram, diagram_carried(diagram->trace, step->text), &words);
        diagram_write(pen, "words fault", words_span(&words));
    }
}

/* Of a word that changes twice in a row, the last value counts. */
static void write_changes(const struct diagram *diagram, uint32_t row, struct diagram_pen *pen)
{
    struct words changes = {.length = 0};
    for (uint32_t i = diagram->rows[row].item; i <= diagram->rows[row].item_last; i++)
        if (diagram->row_of[i] == row && diagram->trace->items[i].kind == TRACE_STEP)
            diagram_add_changes(diagram, i, &changes);
    struct span rest = words_span(&changes), name;
    for (struct span word; diagram_next_word(&rest, ' ', &word);) {
        struct span value = word;
        if (diagram_next_word(&value, '=', &name) && diagram_field(rest, name).size == 0)
            diagram_write(pen, "words change", word);
    }
}

/* What comes in, what the member does, and what goes out. */
static void write_row(struct diagram *diagram, uint32_t row, struct diagram_pen *pen)
{
    const struct trace *trace = diagram->trace;
    const struct diagram_row *at = &diagram->rows[row];
    struct deliveries delivered = {};
    uint32_t answers = at->item_last + 1;
    bool timed_out = false;
    for (uint32_t i = at->item; i <= at->item_last; i++) {
        const struct trace_item *item = &trace->items[i];
        if (diagram->row_of[i] != row)
            continue;
        if (diagram_is_mark(item, WORLD_MARK_CLIENT) && diagram_client(trace, item).asks)
            write_client(diagram, row, i, pen);
        else if (diagram_is_mark(item, WORLD_MARK_CLIENT))
            answers = i < answers ? i : answers;
        else if (item->kind == TRACE_MARK && i == at->item)
            write_mark(diagram, item, pen);
        else if (item->kind == TRACE_STEP)
            write_event(diagram, i, &timed_out, pen);
        for (uint32_t d = item->deed_first; d < item->deed_first + item->deed_count; d++)
            if (diagram_shows_deed(diagram, d))
                write_deed(diagram, item, &trace->deeds[d], &delivered, pen);
    }
    flush(pen, "words delivery", &delivered.words);
    write_changes(diagram, row, pen);
    diagram_write_clocks(diagram, row, pen);
    for (uint32_t i = answers; i <= at->item_last; i++)
        if (diagram->row_of[i] == row && diagram_is_mark(&trace->items[i], WORLD_MARK_CLIENT) &&
            !diagram_client(trace, &trace->items[i]).asks)
            write_client(diagram, row, i, pen);
    for (uint32_t i = at->item; i <= at->item_last; i++) {
        const struct trace_item *item = &trace->items[i];
        for (uint32_t d = item->deed_first; diagram->row_of[i] == row && d < item->deed_first + item->deed_count; d++)
            if (diagram_shows_sending(diagram, d))
                write_sending(diagram, row, d, pen);
    }
}

struct diagram_pen diagram_caption(struct diagram *diagram, uint32_t row, double y, FILE *out)
{
    const struct diagram_row *at = &diagram->rows[row];
    struct diagram_pen pen = {
        .diagram = diagram, .out = out, .y = y, .width = diagram->caption_width, .veiled = !at->clear};
    if (diagram_is_across(diagram, at)) {
        pen.x = diagram->xs[0] + at->spot.offset;
        pen.width = (size_t)((diagram->width - pen.x - 4) / DIAGRAM_CHARACTER_WIDTH);
    } else if (diagram_has_column(diagram, at->line)) {
        pen.x = diagram_x(diagram, at->line) + at->spot.offset;
        pen.leftwards = at->spot.offset < 0;
        pen.word_max = diagram->story.told ? STORY_WORD_MAX : 0;
    } else {
        return pen;
    }
    write_row(diagram, row, &pen);
    return pen;
}
