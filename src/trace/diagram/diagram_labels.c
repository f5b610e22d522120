/* What messages, notes and members are called in a diagram. A story has the words of its protocol's picture
 * (trace/picture.h); any other run has the names and fields of the trace. */
#include <ctype.h>
#include <string.h>

#include "base/hash.h"
#include "contract/text.h"
#include "trace/diagram/diagram_internal.h"

enum {
    DIGITS_MAX = 9,
    TOKEN_MAX = 20,       /* characters of a word that begins with a digit and has letters, such as a session's token */
    OWN_NUMBER_MAX = 999, /* a field `m` up to this is the message's number itself */
    STORY_FIELDS_MAX = 2, /* of a message whose protocol declares no labels */
    DETAILED_LABEL_MAX = 56, /* characters */
};

/* ---- words ---- */

void words_add(struct words *words, struct span text)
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

void words_add_string(struct words *words, const char *text)
{
    words_add(words, span_string(text));
}

void words_add_number(struct words *words, uint64_t number)
{
    char digits[24];
    snprintf(digits, sizeof digits, "%llu", (unsigned long long)number);
    words_add_string(words, digits);
}

bool diagram_next_word(struct span *rest, char separator, struct span *word)
{
    if (rest->size == 0)
        return false;
    const uint8_t *end = memchr(rest->data, separator, rest->size);
    *word = span_of(rest->data, end != NULL ? (size_t)(end - rest->data) : rest->size);
    span_take(rest, word->size + (end != NULL));
    return true;
}

bool diagram_take(struct span *text, const char *beginning)
{
    size_t size = strlen(beginning);
    return text->size >= size && memcmp(text->data, beginning, size) == 0 && span_take(text, size) != NULL;
}

bool diagram_lists(struct span list, struct span word)
{
    for (struct span listed; diagram_next_word(&list, ',', &listed);)
        if (span_equal(listed, word))
            return true;
    return false;
}

static struct span list_of(const char *list)
{
    return list != NULL ? span_string(list) : (struct span){0};
}

bool diagram_hides(const struct diagram *diagram, struct span name)
{
    bool may_be_why = diagram->story.failed && diagram_lists(span_string("chart,clients,faults,cuts,script"), name);
    return diagram_lists(list_of(diagram->options->hide), name) ||
           (diagram->story.told && !may_be_why && diagram_lists(diagram->story.hide, name));
}

bool diagram_hides_line(const struct diagram *diagram, uint32_t line)
{
    struct words name = {.length = 0};
    if (line == TRACE_NONE || !diagram->story.told)
        return false;
    diagram_add_member(diagram, diagram->trace->lines[line].node, &name);
    return diagram->story.failed ? diagram_lists(list_of(diagram->options->hide), words_span(&name))
                                 : diagram_hides(diagram, words_span(&name));
}

static bool hides_with(const struct diagram *diagram, struct span name, const char *preposition, uint32_t line)
{
    struct words way = {.length = 0};
    words_add(&way, name);
    words_add_string(&way, preposition);
    diagram_add_member(diagram, diagram->trace->lines[line].node, &way);
    return diagram_hides(diagram, words_span(&way));
}

bool diagram_hides_way(const struct diagram *diagram, struct span name, const struct trace_arrow *arrow)
{
    for (uint32_t line = 0; line < diagram->trace->line_count; line++)
        if (line != arrow->from_line && line != arrow->to_line && hides_with(diagram, name, " except ", line))
            return true;
    return hides_with(diagram, name, " from ", arrow->from_line) || hides_with(diagram, name, " to ", arrow->to_line) ||
           diagram_hides_line(diagram, arrow->from_line) || diagram_hides_line(diagram, arrow->to_line);
}

/* The last one, since "records=[0] records=7..9" says more at its end. */
struct span diagram_field(struct span fields, struct span name)
{
    struct span found = {0};
    for (struct span word, key; diagram_next_word(&fields, ' ', &word);)
        if (diagram_next_word(&word, '=', &key) && span_equal(key, name))
            found = word;
    return found;
}

uint64_t diagram_number(struct span digits)
{
    uint64_t number = 0;
    for (size_t i = 0; i < digits.size && digits.data[i] >= '0' && digits.data[i] <= '9'; i++)
        number = 10 * number + (uint64_t)(digits.data[i] - '0');
    return number;
}

uint64_t diagram_carried(const struct trace *trace, uint32_t fields)
{
    return diagram_number(diagram_field(trace_text(trace, fields), span_string("m")));
}

/* ---- members and what messages carry ---- */

void diagram_add_member(const struct diagram *diagram, uint32_t node, struct words *out)
{
    const struct diagram_story *story = &diagram->story;
    struct span names = story->names, name;
    for (uint32_t number = 1; story->told && diagram_next_word(&names, ',', &name); number++)
        if (number == node) {
            words_add(out, name);
            return;
        }
    for (uint32_t i = 0; i < diagram->trace->line_count; i++) {
        const struct trace_line *line = &diagram->trace->lines[i];
        if (line->node == node && line->name != TRACE_NONE) {
            words_add(out, trace_text(diagram->trace, line->name));
            return;
        }
        if (line->node == node && line->gateway) {
            words_add_string(out, story->told ? "G" : "gateway ");
            words_add_number(out, node);
            return;
        }
    }
    words_add_string(out, !story->told ? "n" : story->picture->letter != NULL ? story->picture->letter : "P");
    words_add_number(out, node);
}

void diagram_add_carried(struct diagram *diagram, uint64_t identity, struct words *out)
{
    uint32_t *number = identity > OWN_NUMBER_MAX ? map_at(&diagram->story.numbers, identity) : NULL;
    if (number != NULL && *number == MAP_NONE)
        *number = ++diagram->story.number_count;
    words_add_string(out, "m");
    if (number != NULL || (identity != 0 && identity <= OWN_NUMBER_MAX))
        words_add_number(out, number != NULL ? *number : identity);
}

void diagram_add_sentence(const struct diagram *diagram, struct span text, struct words *out)
{
    const char *before = "";
    for (struct span word; diagram_next_word(&text, ' ', &word); before = " ") {
        struct span digits = word;
        words_add_string(out, before);
        if (word.size <= 3 && diagram_take(&digits, "n") && diagram_number(digits) != 0)
            diagram_add_member(diagram, (uint32_t)diagram_number(digits), out);
        else if (span_equal(word, span_string("<-->")))
            words_add_string(out, "\xe2\x86\x94");
        else if (span_equal(word, span_string("->")) || span_equal(word, span_string("<-")))
            words_add_string(out, word.data[0] == '-' ? "\xe2\x86\x92" : "\xe2\x86\x90");
        else
            words_add(out, word);
    }
}

/* False: the letters are used up. */
static bool add_letter(struct diagram *diagram, struct span digits, struct words *out)
{
    static const uint64_t key[2] = {5, 6};
    struct diagram_story *story = &diagram->story;
    uint64_t hash = hash_keyed(key, digits.data, digits.size);
    uint32_t place = 0;
    while (place < story->long_number_count && story->long_numbers[place] != hash)
        place++;
    if (place == DIAGRAM_LETTERS)
        return false;
    story->long_numbers[place] = hash;
    story->long_number_count += place == story->long_number_count;
    const uint8_t letter[] = {0xce, (uint8_t)(0xb1 + place)};
    words_add(out, span_of(letter, sizeof letter));
    diagram->signs |= 1u << SIGN_LETTERS;
    return true;
}

/* The size of the long token with which the text begins; 0: there is none. */
static size_t token_size(struct span text)
{
    size_t size = 0;
    bool letters = false;
    for (; size < text.size && (isxdigit(text.data[size]) || text.data[size] == '-' || text.data[size] == '.'); size++)
        letters |= isalpha(text.data[size]) != 0;
    return letters && size > TOKEN_MAX ? size : 0;
}

void diagram_add_shortened(struct diagram *diagram, struct span text, struct words *out)
{
    size_t most = diagram->story.picture->digits_max != 0 ? diagram->story.picture->digits_max : DIGITS_MAX;
    while (text.size > 0) {
        bool number = text.data[0] >= '0' && text.data[0] <= '9';
        size_t size = 1;
        while (size < text.size && (text.data[size] >= '0' && text.data[size] <= '9') == number)
            size++;
        size_t token = number ? token_size(text) : 0;
        size = token > 0 ? token : size;
        struct span piece = span_of(span_take(&text, size), size);
        if (!diagram->story.told || !number || size <= most || !add_letter(diagram, piece, out))
            words_add(out, piece);
    }
}

/* A set of members is written as its members. */
static void add_value(const struct diagram *diagram, struct span name, struct span value, struct words *out)
{
    int64_t number;
    if (diagram->story.picture->number != NULL && number_parse_i64(value, &number)) {
        char line[64];
        struct text text = text_begin(line, sizeof line);
        diagram->story.picture->number(name, number, &text);
        words_add_string(out, line);
        return;
    }
    if (!diagram_lists(list_of(diagram->story.picture->sets), name)) {
        words_add(out, value);
        return;
    }
    const char *before = "";
    words_add_string(out, "{");
    for (uint32_t place = 0; place < 64 && place < diagram->trace->line_count; place++) {
        if ((diagram_number(value) >> place & 1) == 0)
            continue;
        words_add_string(out, before);
        words_add_number(out, diagram->trace->lines[place].node);
        before = ",";
    }
    words_add_string(out, "}");
}

/* ---- messages ---- */

static bool is_nothing(struct span value)
{
    return value.size == 0 || span_equal(value, span_string("0")) || span_equal(value, span_string("[0]"));
}

static bool matches(const char *of, struct span name, struct span fields)
{
    struct span condition = span_string(of), type, field;
    if (!diagram_next_word(&condition, ' ', &type) || !span_equal(type, name))
        return false;
    if (!diagram_next_word(&condition, '=', &field))
        return true;
    return condition.size > 0 ? span_equal(diagram_field(fields, field), condition)
                              : !is_nothing(diagram_field(fields, field));
}

static void fill_in(struct diagram *diagram, struct span form, struct span fields, uint64_t carried, struct words *out)
{
    for (struct span name; form.size > 0;) {
        if (diagram_take(&form, "m#"))
            diagram_add_carried(diagram, carried, out);
        else if (diagram_take(&form, "{") && diagram_next_word(&form, '}', &name))
            add_value(diagram, name, diagram_field(fields, name), out);
        else if (form.size > 0)
            words_add(out, span_of(span_take(&form, 1), 1));
    }
}

/* "term=3" is worth its room, "pre=0" and "nonce=111411200000438454" are not; nor is "after=7", which is no field but
 * what the sending waits for. A story has no room for sizes either. */
static bool worth_it(const struct diagram *diagram, struct span name, struct span value)
{
    return !is_nothing(value) && diagram_number(value) < 1000000000 && name.size + value.size < 24 &&
           !span_equal(name, span_string("after")) && !span_equal(name, span_string("m")) &&
           !(diagram->story.told && value.data[0] == '[');
}

static void add_fields(const struct diagram *diagram, struct span fields, uint32_t most, struct words *out)
{
    for (struct span value, name; most > 0 && diagram_next_word(&fields, ' ', &value);) {
        if (!diagram_next_word(&value, '=', &name) || !worth_it(diagram, name, value))
            continue;
        if (out->length + name.size + value.size + 2 > DETAILED_LABEL_MAX) {
            words_add_string(out, " \xe2\x80\xa6");
            return;
        }
        words_add_string(out, " ");
        words_add(out, name);
        words_add_string(out, "=");
        add_value(diagram, name, value, out);
        most--;
    }
}

static void add_label(struct diagram *diagram, uint32_t name, uint32_t fields, bool numbered, struct words *out)
{
    const struct picture_label *labels = diagram->story.picture->labels;
    struct span type = trace_text(diagram->trace, name), all = trace_text(diagram->trace, fields);
    uint64_t carried = diagram_carried(diagram->trace, fields);
    bool told = diagram->story.told;
    for (const struct picture_label *at = labels; told && at != NULL && at->of != NULL; at++)
        if (matches(at->of, type, all)) {
            fill_in(diagram, span_string(at->words), all, numbered ? carried : 0, out);
            return;
        }
    bool itself = span_equal(type, span_string("DATA")) || span_equal(type, span_string("MESSAGE"));
    if (!told || carried == 0 || !itself)
        words_add(out, type);
    if (carried != 0) {
        words_add_string(out, out->length > 0 ? " " : "");
        diagram_add_carried(diagram, numbered ? carried : 0, out);
    }
    if (!told || (labels == NULL && carried == 0))
        add_fields(diagram, all, told ? STORY_FIELDS_MAX : UINT32_MAX, out);
}

void diagram_label(struct diagram *diagram, uint32_t name, uint32_t fields, bool numbered, struct words *out)
{
    struct words label = {.length = 0};
    add_label(diagram, name, fields, numbered, &label);
    struct span rest = words_span(&label), first = rest, renames = diagram->story.rename;
    diagram_next_word(&rest, ' ', &first);
    for (struct span to, from; numbered && diagram->story.told && diagram_next_word(&renames, ',', &to);)
        if (diagram_next_word(&to, '=', &from) && span_equal(from, first) && to.size > 0) {
            words_add(out, to);
            words_add(out, span_of(label.text + first.size, label.length - first.size));
            return;
        }
    words_add(out, words_span(&label));
}

/* ---- notes ---- */

struct span diagram_state_of(struct span note)
{
    while (note.size > 0 && !diagram_take(&note, "-> "))
        span_take(&note, 1);
    return note;
}

struct span diagram_note_form(const struct diagram *diagram, const struct trace_deed *note)
{
    struct span text = trace_text(diagram->trace, note->name);
    if (span_equal(text, span_string("START")) || (diagram->story.told && span_equal(text, span_string(ATTACK_NOTE))))
        return (struct span){0};
    for (const struct picture_label *at = diagram->story.picture->labels;
         diagram->story.told && at != NULL && at->of != NULL; at++) {
        struct span of = span_string(at->of);
        if (diagram_take(&of, "-> ") ? span_equal(of, diagram_state_of(text)) : span_equal(of, text))
            return span_string(at->words);
    }
    return text;
}

void diagram_add_note(struct diagram *diagram, struct span form, const struct trace_deed *note, struct words *out)
{
    struct span value = trace_text(diagram->trace, note->text);
    bool placed = diagram->story.told;
    while (form.size > 0) {
        size_t size = 1;
        while (size < form.size && (form.data[size] & 0xc0) == 0x80)
            size++;
        placed |= form.data[0] == '#' || (form.size > 1 && form.data[1] == '#');
        if (diagram_take(&form, "m#"))
            diagram_add_carried(diagram, diagram_number(value), out);
        else if (diagram_take(&form, "#"))
            words_add(out, value);
        else if (diagram_take(&form, "@"))
            diagram_add_member(diagram, (uint32_t)diagram_number(value), out);
        else if (diagram_take(&form, "->"))
            words_add_string(out, "\xe2\x86\x92");
        else
            words_add(out, span_of(span_take(&form, size), size));
    }
    if (!placed && !is_nothing(value) && value.size < 10) {
        words_add_string(out, " ");
        words_add(out, value);
    }
}
