/* Reading the guided paths, and checking them against their lessons (paths.h). */
#include "lab/cli/lessons/paths.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/utf8.h"
#include "lab/cli/cli.h"
#include "lab/cli/scenario_draw.h"

#define ENDING ".txt"

/* Makes each run of spaces one space, and drops those at the end. */
static void squeeze(char *text)
{
    char *to = text;
    for (const char *from = text; *from != '\0'; from++)
        if (!isspace((unsigned char)*from))
            *to++ = *from;
        else if (from[1] != '\0' && !isspace((unsigned char)from[1]))
            *to++ = ' ';
    *to = '\0';
}

/* ---- one file ---- */

/* Ends the entry at `*at` behind its indented lines, and moves on to the next. Returns its number of lines. */
static size_t cut_entry(char **at)
{
    for (size_t lines = 1;; lines++) {
        *at += strcspn(*at, "\n");
        if (**at == '\0')
            return lines;
        if (*++*at != '\0' && **at != ' ' && **at != '\t') {
            (*at)[-1] = '\0';
            return lines;
        }
    }
}

/* Like the functions below, it returns what is wrong, or NULL. */
static const char *set_once(const char **field, const char *value)
{
    if (*field != NULL)
        return "this key may stand only once";
    *field = value;
    return NULL;
}

static const char *add_to_step(struct path_step *step, const char *key, const char *value)
{
    if (strcmp(key, "ask") == 0)
        return set_once(&step->question, value);
    if (strcmp(key, "why") == 0)
        return set_once(&step->why, value);
    if (strcmp(key, "prints") == 0) {
        if (step->print_count == PATH_PRINTS_MAX)
            return "a step may have 8 lines `prints`";
        step->prints[step->print_count++] = value;
        return NULL;
    }
    if (strcmp(key, "right") != 0 && strcmp(key, "wrong") != 0)
        return "the keys of a step are lesson, ask, wrong, right, why and prints";
    if (step->choice_count == PATH_CHOICES_MAX)
        return "a step may have 8 choices";
    step->choices[step->choice_count++] = value;
    return strcmp(key, "right") == 0 ? set_once(&step->right, value) : NULL;
}

static const char *begin_step(struct lesson_path *path, const struct lesson_index *index, const char *name)
{
    if (path->step_count == PATH_STEPS_MAX)
        return "a path may have 50 steps";
    for (const struct lesson *lesson = index->lessons; lesson < index->lessons + index->count; lesson++)
        if (strcmp(lesson->name, name) == 0) {
            path->steps[path->step_count++].lesson = lesson;
            return NULL;
        }
    return "the folder has no lesson of this name";
}

static const char *add_entry(struct lesson_path *path, const struct lesson_index *index, char *entry)
{
    squeeze(entry);
    if (entry[0] == '\0')
        return NULL;
    char *value = strstr(entry, ": ");
    if (value == NULL)
        return "a line has the form `key: value`, or is indented";
    *value = '\0';
    value += strlen(": ");
    if (strcmp(entry, "lesson") == 0)
        return begin_step(path, index, value);
    if (path->step_count > 0)
        return add_to_step(&path->steps[path->step_count - 1], entry, value);
    return strcmp(entry, "title") == 0   ? set_once(&path->title, value)
           : strcmp(entry, "about") == 0 ? set_once(&path->about, value)
                                         : "only title and about may stand before the first lesson";
}

static bool is_whole(const struct lesson_path *path, const char *file)
{
    if (path->title == NULL || path->about == NULL || path->step_count == 0) {
        fprintf(stderr, "lockstep lessons: %s: a path needs the lines title and about, and a lesson\n", file);
        return false;
    }
    for (size_t i = 0; i < path->step_count; i++) {
        const struct path_step *step = &path->steps[i];
        if (step->question == NULL || step->choice_count < 2 || step->right == NULL || step->why == NULL ||
            step->print_count == 0) {
            fprintf(stderr, "lockstep lessons: %s: step %zu needs the lines ask, wrong, right, why and prints\n", file,
                    i + 1);
            return false;
        }
    }
    return true;
}

static bool parse(struct lesson_path *path, const struct lesson_index *index, const char *file)
{
    size_t line = 1;
    for (char *at = path->text + utf8_mark_size(span_string(path->text)); *at != '\0';) {
        char *entry = at;
        size_t lines = cut_entry(&at);
        const char *wrong = add_entry(path, index, entry);
        if (wrong != NULL) {
            fprintf(stderr, "lockstep lessons: %s:%zu: %s\n", file, line, wrong);
            return false;
        }
        line += lines;
    }
    return is_whole(path, file);
}

/* ---- the folder ---- */

static int is_path(const struct dirent *entry)
{
    const char *dot = strrchr(entry->d_name, '.');
    return entry->d_name[0] != '.' && dot != NULL && strcmp(dot, ENDING) == 0;
}

static bool read_path(const char *folder, const char *name, const struct lesson_index *index, struct lesson_path *out)
{
    struct lesson_text text;
    fprintf(lesson_text_begin(&text), "%s/%s", folder, name);
    char *file = lesson_text_end(&text);
    out->name = lesson_must(strndup(name, strlen(name) - strlen(ENDING)));
    out->text = lesson_file_read(file);
    bool whole = out->text != NULL && parse(out, index, file);
    free(file);
    return whole;
}

bool lesson_paths_read(const char *folder, const struct lesson_index *index, struct lesson_paths *out)
{
    struct lesson_text text;
    struct dirent **entries = NULL;
    fprintf(lesson_text_begin(&text), "%s/paths", folder);
    char *below = lesson_text_end(&text);
    int count = scandir(below, &entries, is_path, alphasort);
    bool whole = count >= 0 || errno == ENOENT || errno == ENOTDIR;
    if (!whole)
        fprintf(stderr, "lockstep lessons: cannot read the folder %s: %s\n", below, strerror(errno));
    out->count = count > 0 ? (size_t)count : 0;
    out->paths = lesson_must(calloc(out->count + 1, sizeof *out->paths));
    for (size_t i = 0; i < out->count; i++) {
        whole = read_path(below, entries[i]->d_name, index, &out->paths[i]) && whole;
        free(entries[i]);
    }
    free((void *)entries);
    free(below);
    return whole;
}

void lesson_paths_free(struct lesson_paths *paths)
{
    for (size_t i = 0; i < paths->count; i++) {
        free(paths->paths[i].name);
        free(paths->paths[i].text);
    }
    free(paths->paths);
}

/* ---- checking a step ---- */

/* "with 1" is not found in "with 160". */
static bool has_whole_words(const char *line, const char *words)
{
    for (const char *at = strstr(line, words); at != NULL; at = strstr(at + 1, words))
        if ((at == line || !isalnum((unsigned char)at[-1])) && !isalnum((unsigned char)at[strlen(words)]))
            return true;
    return false;
}

/* The first line is left out, because it only repeats the lesson's title. Changes `printed`. */
static size_t count_printed(const struct path_step *step, char *printed)
{
    size_t found = 0;
    char *rest;
    strtok_r(printed, "\n", &rest);
    for (char *line; found < step->print_count && (line = strtok_r(NULL, "\n", &rest)) != NULL;) {
        squeeze(line);
        found += has_whole_words(line, step->prints[found]);
    }
    return found;
}

bool path_step_holds(const struct lesson_path *path, const struct path_step *step)
{
    struct lesson_text text;
    struct pictures none = {0};
    struct scenario_drawn drawn;
    struct scenario_options options = {.path = step->lesson->path, .out = lesson_text_begin(&text)};
    scenario_draw("lessons", options, &none, 0, &drawn);
    char *printed = lesson_text_end(&text);
    size_t found = count_printed(step, printed);
    free(printed);
    bool agrees = drawn.report.verdict == SCENARIO_AGREES;
    if (agrees && found == step->print_count)
        return true;
    fprintf(stderr, "lockstep lessons: step %td of the path %s does not hold: %s %s: %s\n", step - path->steps + 1,
            path->name, step->lesson->name, agrees ? "does not print" : "fails",
            agrees ? step->prints[found] : drawn.report.sentence);
    return false;
}
