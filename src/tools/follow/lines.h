/* The receiver that prints the changes as lines of JSON (docs/operating/following.md has their form). */
#ifndef LOCKSTEP_TOOLS_FOLLOW_LINES_H
#define LOCKSTEP_TOOLS_FOLLOW_LINES_H

#include "tools/follow/receiver.h"

enum { LINES_PREFIXES_MAX = 64 };

struct lines_wish {
    const char *from; /* "snapshot", "now" or a position */
    int64_t keep_ns;
    struct lines_prefixes {
        const char *list[LINES_PREFIXES_MAX];
        uint32_t count; /* 0: all keys */
    } prefixes;
};

/* It prints at once what it has behind a position. All is borrowed. */
struct receiver *lines_open(const struct lines_wish *wish, const char *directory, int output,
                            struct omissions *omissions);

#endif
