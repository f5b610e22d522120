/* What a file or a receiver cannot hold. It is refused by name, or left out with a warning if the operator says so. */
#ifndef LOCKSTEP_TOOLS_COPY_OMISSIONS_H
#define LOCKSTEP_TOOLS_COPY_OMISSIONS_H

#include "base/intern.h"
#include "tools/copy/state.h"

/* It begins as all zeros. */
struct omissions {
    bool are_allowed;
    struct intern told;
    bool defers;       /* a refusal does not end the process, */
    char refusal[640]; /* but the first one is written here */
};

#define OMISSIONS_OPTION(type, what)                                                                                   \
    {"skip-unsupported", 0, OPTION_ON, nullptr, OPTION_AT(type, omissions.are_allowed), .help = "leave out " what}

/* The sentence is "`name` `why`", and `remedy` says what else to do than to leave it out; it may be NULL. Only the
 * first thousand are warned of, once each. */
void omit(struct omissions *omissions, struct span name, const char *why, const char *remedy);
/* Does that for the groups whose keys the state lacks. It fails if the state is that of an unfinished import. */
void omissions_check(struct omissions *omissions, struct state state);

#endif
