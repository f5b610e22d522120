/* The configuration file, read as Redis reads redis.conf: a line is a name and its values, words between spaces. In "…"
 * \n \r \t \a \b and \xHH stand for one byte and \ before another one for that one; in '…' only \' does. An empty line,
 * and one that begins with #, says nothing. `include FILE` reads FILE there; of FILEs with *, ? or [ all that there
 * are. Later lines win. Lines may end in CRLF, and a file may begin with a byte-order mark. */
#ifndef LOCKSTEP_CLI_CONFIG_FILE_H
#define LOCKSTEP_CLI_CONFIG_FILE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "front/front.h"

struct config_line {
    const char *name; /* in small letters */
    char *values;     /* each ends in a zero, and the next one follows */
    int value_count;
    const char *place; /* "FILE:LINE"; gone after the call */
};
/* All values in one text, which takes their place. */
const char *config_line_join(const struct config_line *line, char between);

/* Texts that stay until all are freed. */
struct config_text;
/* Keeps a copy of these bytes, with a zero behind them. NULL: there is no memory. */
char *config_text_add(struct config_text **texts, const char *bytes, size_t size);
void config_texts_free(struct config_text *texts);

/* Hands each line to `take`, whose strings lie in `texts`. False, here and from `take`: `why` says what is wrong; here
 * with the file and line. */
bool config_file_read(const char *path, struct config_text **texts,
                      bool (*take)(void *context, const struct config_line *line, char *why, size_t why_size),
                      void *context, char *why, size_t why_size);

/* Puts these settings into the file whose path is `path`: each in the place of the first line that has its name and no
 * `include` behind it, or at the end. All other lines, comments too, stay as they are. The file is there whole at any
 * time, the old or the new one. False: `why` says why not, and nothing has changed. */
bool config_file_rewrite(void *path, const struct front_setting *changed, uint32_t count, char *why, size_t why_size);

#endif
