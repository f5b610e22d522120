/* The course that the lessons belong to: its chapters, and its items, each with a tag. */
#ifndef LOCKSTEP_CLI_LESSONS_COURSE_H
#define LOCKSTEP_CLI_LESSONS_COURSE_H

#include <stddef.h>

#include "base/bytes.h"

struct course_entry {
    const char *name, *title;
    const char *words; /* others by which people look for it */
};

/* In the order of teaching. Both end with an entry without a name. */
extern const struct course_entry course_chapters[], course_items[];

/* Words of headings that say nothing about the subject, with spaces between them. */
extern const char course_fillers[];

/* The entry of that name, in upper or lower case; else the one that ends the list. */
const struct course_entry *course_find(const struct course_entry *list, struct span name);

#endif
