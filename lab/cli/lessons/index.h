/* The index of the lessons in a folder. It is read from the scripts' text, so none of them has to run:
 *
 *     -- The first comment tells the student what happens.
 *     -- Keywords: further words by which it is found
 *     -- Disagrees with --break RULE: TEXT
 *     -- On real nodes: COMMAND
 *     scenario "the title"
 *     chapter "commit"
 *     covers "DC-2 DC-3"
 *
 * A lesson's protocols are the quoted words of its script that name one. If memory runs out, the process ends with a
 * message. */
#ifndef LOCKSTEP_CLI_LESSONS_INDEX_H
#define LOCKSTEP_CLI_LESSONS_INDEX_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include "base/bytes.h"

struct lesson {
    char *name, *path, *script;
    char *title, *chapter, *text, *keywords;
    char *tags, *rules, *protocols; /* lists: words with spaces between them */
    char *real;                     /* its commands for real nodes, one a line; or empty */
    char *words;                    /* all that is searched, in lower case, each word behind one space */
    char *title_words;              /* the same of its name and title alone */
};

struct lesson_index {
    struct lesson *lessons; /* by chapter, and within one by their first tag and their name */
    size_t count;
    bool bundled; /* they came with the program, so `lockstep run` knows them by name */
};

/* False after a message. */
bool lesson_index_read(const char *folder, struct lesson_index *out);
void lesson_index_free(struct lesson_index *index);

/* Does the lesson have all words of the query? A tag of the course matches the lessons that cover it. Any other word
 * must begin a word of the lesson, but for an ending such as -s or -ing. Filler words and punctuation count only in a
 * query that has nothing else. web/lessons/lessons.js does the same. */
bool lesson_matches(const struct lesson *lesson, const char *query);

/* How many words of the query, fillers aside, its name and title have. Lessons with more are listed first. */
size_t lesson_rank(const struct lesson *lesson, const char *query);

/* Takes the next word of a list; false at its end. */
bool lesson_list_next(const char **list, struct span *word);
bool lesson_list_has(const char *list, struct span word);

/* Returns what an allocation gave, or ends the process if that is NULL. */
void *lesson_must(void *memory);
/* The file's text, to be freed. NULL after a message. */
char *lesson_file_read(const char *path);

/* A text that grows: write to `out`, and take it from lesson_text_end, to be freed. */
struct lesson_text {
    FILE *out;
    char *text;
    size_t size;
};
FILE *lesson_text_begin(struct lesson_text *text);
char *lesson_text_end(struct lesson_text *text);

#endif
