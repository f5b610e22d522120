/* Consistency levels of reads, and their names. A connection, a user and a node can each have one;
 * front/resp/consistency/consistency.h says what they promise. */
#ifndef LOCKSTEP_SERVICE_USERS_CONSISTENCY_LEVEL_H
#define LOCKSTEP_SERVICE_USERS_CONSISTENCY_LEVEL_H

#include "base/bytes.h"
#include "contract/text.h"

/* A handover carries these numbers. */
enum consistency_kind {
    CONSISTENCY_DEFAULT, /* none was chosen */
    CONSISTENCY_LINEARIZABLE,
    CONSISTENCY_SESSION,
    CONSISTENCY_BOUNDED,
    CONSISTENCY_EVENTUAL,
};

struct consistency {
    enum consistency_kind kind;
    uint32_t bound_ms; /* of CONSISTENCY_BOUNDED; otherwise 0 */
};

enum { CONSISTENCY_BOUND_MS_MAX = 86400000, CONSISTENCY_TEXT_SIZE = 24 };
#define CONSISTENCY_BOUNDS "MS from 1 to 86400000"
#define CONSISTENCY_EXPECTED "linearizable, session, bounded:MS or eventual, with " CONSISTENCY_BOUNDS

/* Reads a level's name, or "default", in any case. A colon or a space stands before the bound. False: it is neither. */
bool consistency_parse(struct span text, struct consistency *out);
void consistency_print(struct text *out, struct consistency level, const char *separator);

#endif
