/* Makes any bytes safe to show in a terminal, in a log or in a line of text that a program parses. */
#ifndef LOCKSTEP_BASE_ESCAPE_H
#define LOCKSTEP_BASE_ESCAPE_H

#include <stddef.h>

#include "base/utf8.h"

/* Copies `text` to `out` and ends it with a zero. Bytes that are not UTF-8 become \xNN. So do control characters, the
 * line and paragraph separators, the characters that change the direction of writing, and the ASCII characters in
 * `also`. If `size`, which must not be 0, is too small, the copy ends after a whole character. Returns how many bytes
 * of `text` were taken. */
size_t escape_text(char *out, size_t size, struct span text, const char *also);

/* With this `size`, escape_text takes all of a text of that many bytes. */
#define ESCAPED_SIZE(bytes) (4 * (bytes) + 1)

#endif
