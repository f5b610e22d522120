/* Writing text into the pages of the site, between two pieces of HTML. */
#ifndef LOCKSTEP_CLI_LESSONS_HTML_H
#define LOCKSTEP_CLI_LESSONS_HTML_H

#include <ctype.h>
#include <stdio.h>

#include "trace/diagram/diagram.h"

static inline void write_text(FILE *out, const char *before, const char *text, const char *after)
{
    fputs(before, out);
    diagram_text(out, span_string(text));
    fputs(after, out);
}

static inline void write_address(FILE *out, const char *before, struct span name, const char *after)
{
    fputs(before, out);
    for (size_t i = 0; i < name.size; i++) {
        if (isalnum(name.data[i]) || name.data[i] == '-')
            putc(name.data[i], out);
        else
            fprintf(out, "%%%02X", name.data[i]);
    }
    fputs(after, out);
}

#endif
