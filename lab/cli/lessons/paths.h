/* The guided paths through the lessons. Each is a file paths/NAME.txt in the folder of the lessons:
 *
 *     title: the path's title
 *     about: what it covers
 *
 *     lesson: the name of the first step's lesson
 *     ask: the question, which an indented line
 *       continues, as it does any other value
 *     wrong: a choice
 *     right: the choice that comes true
 *     why: the explanation
 *     prints: words of a line that the lesson prints, and that bear the right choice out
 *
 * A step may have several lines `prints`, in the order of the lesson's output. Runs of spaces count as one. */
#ifndef LOCKSTEP_CLI_LESSONS_PATHS_H
#define LOCKSTEP_CLI_LESSONS_PATHS_H

#include "lab/cli/lessons/index.h"

enum { PATH_STEPS_MAX = 50, PATH_CHOICES_MAX = 8, PATH_PRINTS_MAX = 8 };

struct path_step {
    const struct lesson *lesson;
    const char *question, *why, *choices[PATH_CHOICES_MAX], *prints[PATH_PRINTS_MAX];
    size_t choice_count, print_count;
    const char *right; /* one of the choices */
};

struct lesson_path {
    char *name, *text; /* the other strings point into `text` */
    const char *title, *about;
    struct path_step steps[PATH_STEPS_MAX];
    size_t step_count;
};

struct lesson_paths {
    struct lesson_path *paths; /* by name */
    size_t count;
};

/* The steps point into `index`. A folder need have no paths. False after a message. `out` is to be freed either way. */
bool lesson_paths_read(const char *folder, const struct lesson_index *index, struct lesson_paths *out);
void lesson_paths_free(struct lesson_paths *paths);

/* Runs the step's lesson. False after a message, unless it agrees and prints what the step says. */
bool path_step_holds(const struct lesson_path *path, const struct path_step *step);

/* Asks the questions on the terminal, from the step `first` on, counted from 0, until the path or the input ends.
 * CLI_OK, or CLI_FAILED if a step does not hold. */
int lesson_path_ask(const struct lesson_index *index, const struct lesson_path *path, size_t first);

/* The body of the path's page, and the list of all paths for the site's index. web/lessons/paths.js works on both. */
void lesson_path_write_page(FILE *out, const struct lesson_path *path);
void lesson_paths_write_list(FILE *out, const struct lesson_paths *paths);

#endif
