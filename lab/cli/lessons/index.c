/* Reading and searching the index of lessons (index.h). */
#include "lab/cli/lessons/index.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>

#include "base/utf8.h"
#include "lab/cli/cli.h"
#include "lab/cli/lessons/course.h"
#include "lab/scenario/scenario_lua.h"
#include "protocol/registry.h"

/* ---- texts and lists ---- */

void *lesson_must(void *memory)
{
    if (memory != NULL)
        return memory;
    fputs("lockstep lessons: there is no memory for the lessons\n", stderr);
    exit(CLI_FAILED);
}

FILE *lesson_text_begin(struct lesson_text *text)
{
    text->out = lesson_must(open_memstream(&text->text, &text->size));
    return text->out;
}

char *lesson_text_end(struct lesson_text *text)
{
    return lesson_must(fclose(text->out) == 0 ? text->text : NULL);
}

bool lesson_list_next(const char **list, struct span *word)
{
    *list += strspn(*list, " ");
    *word = span_of(*list, strcspn(*list, " "));
    *list += word->size;
    return word->size > 0;
}

bool lesson_list_has(const char *list, struct span word)
{
    for (struct span each; lesson_list_next(&list, &each);)
        if (each.size == word.size && strncasecmp((const char *)each.data, (const char *)word.data, word.size) == 0)
            return true;
    return false;
}

/* Letters and digits in lower case, each run of them behind one space. The dashes and quotation marks of Unicode
 * (U+2000 to U+203F) separate words as those of ASCII do, and "iz" becomes "is", so that both spellings agree. */
static void write_words(FILE *out, const char *text)
{
    int before = 0; /* the letter that was written last in this word */
    for (const unsigned char *at = (const unsigned char *)text; *at != '\0'; at++) {
        bool mark = at[0] == 0xe2 && at[1] == 0x80 && at[2] != '\0';
        int letter = !mark && (isalnum(*at) || *at >= 0x80) ? tolower(*at) : 0;
        if (letter != 0 && before == 0)
            putc(' ', out);
        if (letter != 0)
            putc(before == 'i' && letter == 'z' ? 's' : letter, out);
        before = letter;
        at += mark ? 2 : 0;
    }
}

/* ---- one script ---- */

static const char *next_line(const char *line)
{
    line += strcspn(line, "\n");
    return line + (*line == '\n');
}

/* What follows `beginning` in the line, or NULL. */
static const char *behind(const char *line, const char *beginning)
{
    return strncmp(line, beginning, strlen(beginning)) == 0 ? line + strlen(beginning) : NULL;
}

/* The quoted argument of the first line that begins with the word. */
static char *argument_of(const char *script, const char *word, const char *otherwise)
{
    for (const char *line = script; *line != '\0'; line = next_line(line)) {
        const char *at = behind(line, word);
        at = at != NULL ? at + strspn(at, " (") : "";
        if (*at != '"' && *at != '\'')
            continue;
        struct lesson_text text;
        FILE *out = lesson_text_begin(&text);
        for (char quote = *at++; *at != quote && *at != '\n' && *at != '\0'; at++) {
            at += at[0] == '\\' && at[1] != '\0' && strchr("\"'\\", at[1]) != NULL;
            putc(*at, out);
        }
        return lesson_text_end(&text);
    }
    return lesson_must(strdup(otherwise));
}

static void read_comment(struct lesson *lesson, const char *script)
{
    struct lesson_text text, keywords, rules, real;
    lesson_text_begin(&text);
    lesson_text_begin(&keywords);
    lesson_text_begin(&rules);
    lesson_text_begin(&real);
    for (const char *line = script; behind(line, "--") != NULL; line = next_line(line)) {
        const char *rule = behind(line, "-- Disagrees with --break "), *command = behind(line, "-- On real nodes: ");
        const char *words = line + 2 + strspn(line + 2, " "), *terms = behind(line, "-- Keywords: ");
        if (rule != NULL) {
            size_t size = strcspn(rule, " \r\n");
            fprintf(rules.out, "%.*s ", (int)size - (size > 0 && rule[size - 1] == ':'), rule);
        } else if (command != NULL) {
            fprintf(real.out, "%.*s\n", (int)strcspn(command, "\r\n"), command);
        } else if (terms != NULL) {
            fprintf(keywords.out, "%.*s ", (int)strcspn(terms, "\r\n"), terms);
        } else {
            fprintf(text.out, "%s%.*s", ftell(text.out) > 0 ? " " : "", (int)strcspn(words, "\r\n"), words);
        }
    }
    lesson->text = lesson_text_end(&text);
    lesson->keywords = lesson_text_end(&keywords);
    lesson->rules = lesson_text_end(&rules);
    lesson->real = lesson_text_end(&real);
}

static char *protocols_of(const char *script)
{
    struct lesson_text text;
    FILE *out = lesson_text_begin(&text);
    for (const struct protocol *const *at = protocol_registry(); *at != NULL; at++) {
        char quoted[128], single[128];
        snprintf(quoted, sizeof quoted, "\"%s\"", (*at)->name);
        snprintf(single, sizeof single, "'%s'", (*at)->name);
        if (strstr(script, quoted) != NULL || strstr(script, single) != NULL)
            fprintf(out, "%s ", (*at)->name);
    }
    return lesson_text_end(&text);
}

static char *words_of(const struct lesson *lesson)
{
    const char *parts[] = {lesson->name, lesson->title,    lesson->chapter,  lesson->tags,
                           lesson->text, lesson->keywords, lesson->protocols};
    struct lesson_text text;
    FILE *out = lesson_text_begin(&text);
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++)
        write_words(out, parts[i]);
    const char *tags = lesson->tags;
    for (struct span tag; lesson_list_next(&tags, &tag);) {
        const struct course_entry *item = course_find(course_items, tag);
        write_words(out, item->name != NULL ? item->title : "");
        write_words(out, item->name != NULL ? item->words : "");
    }
    const struct course_entry *chapter = course_find(course_chapters, span_string(lesson->chapter));
    write_words(out, chapter->name != NULL ? chapter->words : "");
    return lesson_text_end(&text);
}

char *lesson_file_read(const char *path)
{
    struct stat status;
    const char *why = stat(path, &status) != 0                     ? strerror(errno)
                      : !S_ISREG(status.st_mode)                   ? "it is no regular file"
                      : status.st_size > SCENARIO_SCRIPT_BYTES_MAX ? "it is longer than the 8 MiB of a script"
                                                                   : NULL;
    FILE *file = why == NULL ? fopen(path, "rb") : NULL;
    if (file == NULL) {
        fprintf(stderr, "lockstep lessons: cannot read %s: %s\n", path, why != NULL ? why : strerror(errno));
        return NULL;
    }
    char *script = lesson_must(malloc((size_t)status.st_size + 1));
    script[fread(script, 1, (size_t)status.st_size, file)] = '\0';
    fclose(file);
    return script;
}

static bool read_lesson(const char *folder, const char *file, struct lesson *out)
{
    struct lesson_text path;
    fprintf(lesson_text_begin(&path), "%s/%s", folder, file);
    *out = (struct lesson){.path = lesson_text_end(&path),
                           .name = lesson_must(strndup(file, strlen(file) - strlen(".lua")))};
    out->script = lesson_file_read(out->path);
    if (out->script == NULL)
        return false;
    const char *script = out->script + utf8_mark_size(span_string(out->script));
    out->title = argument_of(script, "scenario", out->name);
    out->chapter = argument_of(script, "chapter", "other");
    out->tags = argument_of(script, "covers", "");
    out->protocols = protocols_of(script);
    read_comment(out, script);
    out->words = words_of(out);
    struct lesson_text title;
    write_words(lesson_text_begin(&title), out->name);
    write_words(title.out, out->title);
    out->title_words = lesson_text_end(&title);
    return true;
}

/* ---- the index ---- */

static int is_script(const struct dirent *entry)
{
    size_t length = strlen(entry->d_name);
    return entry->d_name[0] != '.' && length > 4 && strcmp(entry->d_name + length - 4, ".lua") == 0;
}

static const struct course_entry *first_item(const struct lesson *lesson)
{
    const char *tags = lesson->tags;
    struct span tag;
    lesson_list_next(&tags, &tag);
    return course_find(course_items, tag);
}

static int in_order(const void *first, const void *second)
{
    const struct lesson *a = first, *b = second;
    ptrdiff_t order = course_find(course_chapters, span_string(a->chapter)) -
                      course_find(course_chapters, span_string(b->chapter));
    order = order != 0 ? order : strcmp(a->chapter, b->chapter);
    order = order != 0 ? order : first_item(a) - first_item(b);
    return order != 0 ? (int)order : strcmp(a->name, b->name);
}

bool lesson_index_read(const char *folder, struct lesson_index *out)
{
    struct dirent **entries;
    int count = scandir(folder, &entries, is_script, NULL);
    if (count < 0) {
        fprintf(stderr, "lockstep lessons: cannot read the folder %s: %s\n", folder, strerror(errno));
        return false;
    }
    bool whole = count > 0;
    if (count == 0)
        fprintf(stderr, "lockstep lessons: the folder %s has no scenario; their names end in .lua\n", folder);
    out->lessons = lesson_must(calloc((size_t)count + 1, sizeof *out->lessons));
    out->count = (size_t)count;
    for (int i = 0; i < count; i++) {
        whole = read_lesson(folder, entries[i]->d_name, &out->lessons[i]) && whole;
        free(entries[i]);
    }
    free((void *)entries);
    if (whole)
        qsort(out->lessons, out->count, sizeof *out->lessons, in_order);
    else
        lesson_index_free(out);
    return whole;
}

void lesson_index_free(struct lesson_index *index)
{
    for (struct lesson *at = index->lessons; at < index->lessons + index->count; at++) {
        char *texts[] = {at->name, at->path,  at->script,    at->title, at->chapter, at->text,
                         at->tags, at->rules, at->protocols, at->real,  at->words, at->keywords,
                         at->title_words};
        for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
            free(texts[i]);
    }
    free(index->lessons);
}

/* ---- searching ---- */

/* Cuts the first of these endings that leaves enough of the word, which has a space before it. */
static void cut_ending(char *word, size_t size)
{
    static const struct {
        const char *text;
        size_t stem_min;
    } endings[] = {{"ies", 4}, {"es", 4}, {"s", 3}, {"ed", 4}, {"ing", 4}};
    for (size_t i = 0; i < sizeof endings / sizeof endings[0]; i++) {
        size_t length = strlen(endings[i].text);
        if (size > endings[i].stem_min + length && strcmp(word + size - length, endings[i].text) == 0) {
            word[size - length] = '\0';
            return;
        }
    }
}

/* Such as " 8 1", which must not find figure 8-12. */
static bool is_figure_number(const char *wanted)
{
    return wanted[strspn(wanted, " 0123456789")] == '\0' && strrchr(wanted, ' ') != wanted;
}

static bool has_words(const char *words, const char *wanted)
{
    const char *at = strstr(words, wanted);
    while (at != NULL && is_figure_number(wanted) && isdigit((unsigned char)at[strlen(wanted)]))
        at = strstr(at + 1, wanted);
    return at != NULL;
}

/* As in the headings "2. Forward recovery", "Chapter 5: Naming" and "Message ordering (3)". */
static bool is_numbering(const char *word)
{
    if (word[0] == '(')
        return isalnum((unsigned char)word[1]) && strcmp(word + 2, ")") == 0;
    return isdigit((unsigned char)word[0]) && (strcmp(word + 1, ".") == 0 || strcmp(word + 1, ":") == 0);
}

/* `word` is one word of a query, as it was typed. Unless it is a tag, it is looked for in `words`. Tells also whether
 * it is a filler. */
static bool has_word(const struct lesson *lesson, const char *words, struct span word, bool *filler)
{
    struct lesson_text text;
    *filler = false;
    if (course_find(course_items, word)->name != NULL)
        return lesson_list_has(lesson->tags, word);
    char *typed = lesson_must(strndup((const char *)word.data, word.size));
    write_words(lesson_text_begin(&text), typed);
    char *wanted = lesson_text_end(&text);
    *filler = text.size == 0 || is_numbering(typed) || lesson_list_has(course_fillers, span_string(wanted + 1));
    cut_ending(wanted, text.size);
    bool found = text.size > 0 && has_words(words, wanted);
    free(wanted);
    free(typed);
    return found;
}

bool lesson_matches(const struct lesson *lesson, const char *query)
{
    bool only_fillers = true, has_fillers = true;
    for (struct span word; lesson_list_next(&query, &word);) {
        bool filler, found = has_word(lesson, lesson->words, word, &filler);
        if (!filler && !found)
            return false;
        only_fillers = only_fillers && filler;
        has_fillers = has_fillers && found;
    }
    return !only_fillers || has_fillers;
}

size_t lesson_rank(const struct lesson *lesson, const char *query)
{
    size_t rank = 0;
    for (struct span word; lesson_list_next(&query, &word);) {
        bool filler, found = has_word(lesson, lesson->title_words, word, &filler);
        rank += found && !filler;
    }
    return rank;
}
