/* The lessons as a static site, which a browser opens from the file system:
 *
 *     index.html, lessons.css, lessons.js    the list by chapter, and its search
 *     paths/NAME.html                        a guided path
 *     lessons/NAME.html, lessons/NAME.svg    a lesson, and its picture
 *     traces/NAME-N.html                     the N-th run of the picture, to step through
 *
 * site_runner.h has the files with which the pages run lessons, and says what `module` is.
 */
#ifndef LOCKSTEP_CLI_LESSONS_SITE_H
#define LOCKSTEP_CLI_LESSONS_SITE_H

#include "lab/cli/lessons/paths.h"

/* Runs each lesson, and writes the site. Files of those names are replaced, and others stay. A lesson or a step
 * that does not hold is reported and gets its page all the same. CLI_OK, or CLI_FAILED after a message. */
int lesson_site_write(const struct lesson_index *index, const struct lesson_paths *paths, const char *module,
                      const char *folder);

/* The files of web/lessons/. */
extern const unsigned char lesson_site_style[], lesson_site_script[];
extern const size_t lesson_site_style_size, lesson_site_script_size;

#endif
