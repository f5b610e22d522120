/* Reads a configuration file as Redis reads redis.conf. A line is a name and its values, separated by spaces. In "…",
 * \n \r \t \a \b and \xHH stand for one byte, and \ before another character stands for that character. In '…' only \'
 * is an escape. Empty lines, and lines that begin with #, are skipped. `include FILE` reads FILE at that point, and a
 * FILE with *, ? or [ reads all files that match. Lines may end in LF, CRLF or CR, and may begin with a byte-order
 * mark.
 *
 * Reading never stops at a mistake. Each line keeps what was found about it, so that all can be reported at once. */
#ifndef LOCKSTEP_CLI_CONFIG_FILE_H
#define LOCKSTEP_CLI_CONFIG_FILE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum config_origin { CONFIG_MAIN, CONFIG_INCLUDED, CONFIG_REWRITTEN };

struct config_line {
    struct config_line *next;
    enum config_origin origin;
    const char *path;
    unsigned number;    /* from 1 on */
    const char *place;  /* "FILE:LINE"; NULL: the entry is about no particular line */
    const char *name;   /* in small letters; "": the entry has only a problem or a warning */
    const char *values; /* each ends in a zero, and the next one follows */
    int value_count;
    bool has_comment;  /* a value begins with a # that is not in quotes */
    const char *value; /* all values, with spaces between them */
    /* What was found about the line. Each may be NULL. */
    const char *problem;   /* a sentence that says why it cannot be taken */
    const char *warning;   /* a sentence for the log */
    const char *no_effect; /* a clause that follows "because" */
};

/* The lines of a file and of those that it includes, in the order in which they apply. It begins as zeros, and owns all
 * the texts that its lines point to. */
struct config_lines {
    struct config_line *first, *last;
    const char *directory; /* of Redis' `dir`, against which relative paths are resolved; NULL: none */
    bool includes;         /* there is an `include` line */
    bool out_of_memory;    /* lines or texts are missing, so nothing may be relied on */
    struct config_block *blocks;
};

/* Appends the lines of a file. */
void config_file_read(struct config_lines *lines, const char *path, enum config_origin origin);
void config_lines_free(struct config_lines *lines);

/* Makes a text that lasts as long as the lines. Without memory it returns "", and sets `out_of_memory`. */
__attribute__((format(printf, 2, 3))) const char *config_text(struct config_lines *lines, const char *format, ...);
/* The line's values with that character between them. */
const char *config_line_join(struct config_lines *lines, const struct config_line *line, char between);
/* The line's values with a comma wherever none stands between two of them. */
const char *config_line_list(struct config_lines *lines, const struct config_line *line);
/* Resolves a relative path against `directory`. */
const char *config_path(struct config_lines *lines, const char *path);
/* Appends a problem that belongs to no line. */
void config_lines_add_problem(struct config_lines *lines, const char *problem);

/* Returns the whole text of a file. NULL: errno says why not, and is EILSEQ if the file has a zero byte. */
char *config_file_load(struct config_lines *lines, const char *path);
/* Returns the length of the first line of `text`. `next` gets the beginning of the second one. */
size_t config_line_size(const char *text, const char **next);

#endif
