/* The server loads the protocols and services for study from lessons.so when one is first asked for. The module has its
 * own copy of what it needs of the database, and shows one symbol. */
#ifndef LOCKSTEP_TOOLS_LESSONS_H
#define LOCKSTEP_TOOLS_LESSONS_H

#include "contract/service.h"
#include "trace/picture.h"

struct lessons {
    /* The structures of protocols are no stable interface, so the server takes only a module that was built from the
     * same source. This field stays the first. */
    const char *source_hash;
    const struct protocol *const *protocols; /* ends with NULL */
    const struct service *const *services;   /* ends with NULL */
    const struct protocol_picture *pictures;
};

extern const struct lessons lockstep_lessons;

#endif
