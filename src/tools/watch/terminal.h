/* What `doctor` and `top` share: how they are pointed at a cluster, and how findings look as text. */
#ifndef LOCKSTEP_CLI_WATCH_TERMINAL_H
#define LOCKSTEP_CLI_WATCH_TERMINAL_H

#include <stdio.h>

#include "tools/reach_options.h"
#include "tools/watch/survey.h"

struct terminal_wish {
    bool json;
};

/* For a structure that begins with a terminal_wish. */
/* clang-format off */
#define TERMINAL_OPTIONS                                                                                               \
    ADDRESS_OPTIONS,                                                                                                   \
    {"output", 'o', OPTION_WORD, "table|json", OPTION_AT(struct terminal_wish, json), .help = "the output format"},    \
    REACH_OPTIONS
/* clang-format on */

enum { TERMINAL_AGAIN_US = 500000 };

/* The survey; NULL, and standard error says why and what to do. A failure that may pass is tried again until the
 * monotone clock reaches `until_ns`. */
json_t *terminal_survey(const char *command, int64_t until_ns);
/* Is standard output a terminal that takes escape sequences? */
bool terminal_is_screen(void);
/* True on a screen, unless NO_COLOR is set. */
bool terminal_has_styles(void);
/* The text in a style such as "1;31", where standard output shows styles. */
void terminal_styled(FILE *out, const char *style, const char *text);
/* One line, without what to do. */
void terminal_finding(FILE *out, const json_t *finding);

#endif
