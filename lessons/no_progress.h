/* For protocols whose members do not follow one another, or believe nobody's word for how far it has come. */
#ifndef LOCKSTEP_PROTOCOL_NO_PROGRESS_H
#define LOCKSTEP_PROTOCOL_NO_PROGRESS_H

#include "contract/protocol.h"

/* As protocol.progress. */
static inline bool no_progress(const void *self, uint32_t place, struct member_progress *out)
{
    (void)self;
    (void)place;
    (void)out;
    return false;
}

#endif
