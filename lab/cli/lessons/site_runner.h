/* The part of the site with which a student runs lessons and exercises in the browser (docs/laboratory/browser.md):
 *
 *     laboratory.js                         the laboratory as WebAssembly (cmake/browser.cmake), if it is given
 *     runner.js, runner.css                 the editors and buttons of the pages
 *     traces/frame.html, traces/frame.js    shows a trace that a page has made
 *     exercises/NAME.html                   an exercise, the term project, or a protocol of one's own
 *     manual/                               the pages of the manual that the editors link to (site_manual.h)
 *
 * The pages are the same with and without laboratory.js. Without it runner.js does nothing, and they say what to do. */
#ifndef LOCKSTEP_CLI_LESSONS_SITE_RUNNER_H
#define LOCKSTEP_CLI_LESSONS_SITE_RUNNER_H

#include "lab/cli/lessons/index.h"

/* The Content-Security-Policy of the pages. They run only the site's own scripts, and connect to nothing. The worker
 * and the picture of a run are blobs. */
#define LESSON_SITE_POLICY                                                                                             \
    "default-src 'self' file:; script-src 'self' file: 'wasm-unsafe-eval'; worker-src blob:; "                         \
    "img-src 'self' file: blob:; connect-src 'none'; object-src 'none'; base-uri 'none'; form-action 'none'"

/* The text of laboratory.js, to be freed: from `path`, or if that is NULL, from the program's own files. In that case
 * `*out` is NULL if there is none. False after a message. */
bool lesson_runner_read_module(const char *path, char **out);

/* The section of a lesson's page. A lesson without a group has neither a seed nor rules. */
void lesson_runner_write(FILE *out, const struct lesson *lesson, bool has_group);

enum { SITE_EXERCISES_MAX = 32 };

struct site_exercise {
    enum { SITE_EXERCISE, SITE_PROJECT, SITE_OWN } kind;
    char *name, *title, *protocol, *checks; /* the last two are the texts of its files */
};

struct site_exercises {
    struct site_exercise list[SITE_EXERCISES_MAX + 2]; /* by title, which begins with their number; then the others */
    size_t count;
};

/* Those in Lua that came with the program; there may be none. */
void site_exercises_read(struct site_exercises *out);
void site_exercises_free(struct site_exercises *exercises);
/* The body of an exercise's page, and the list of all for the site's index. */
void site_exercise_write_page(FILE *out, const struct site_exercise *exercise);
void site_exercises_write_list(FILE *out);

/* The files of web/lessons/, each with a zero at its end. */
extern const unsigned char runner_style[], runner_script[], runner_frame[], runner_frame_script[], runner_own_checks[];

#endif
