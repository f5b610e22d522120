/* All protocols that a program has: those of the database (protocol_list.h), and the lessons.
 *
 * The program decides where the lessons come from, by defining protocol_registry() and lessons_missing(). The server
 * loads them when one is first asked for (tools/lessons.c). The laboratory, the C library and the unit tests link them
 * (lessons/registry.c). */
#ifndef LOCKSTEP_PROTOCOL_REGISTRY_H
#define LOCKSTEP_PROTOCOL_REGISTRY_H

#include "contract/protocol.h"

/* All of them, in the order of the lists, ending with NULL. Static. */
const struct protocol *const *protocol_registry(void);

/* The protocol of that name, or NULL. Finding one of the database's loads nothing. */
const struct protocol *protocol_find(const char *name);

/* NULL if the program has the lessons. Otherwise a static sentence that says why not, and what to do. */
const char *lessons_missing(void);

/* What to tell somebody who needs a protocol or service that was not found: why the lessons are missing, if they are.
 */
static inline const char *lessons_missing_or(const char *advice)
{
    return lessons_missing() != NULL ? lessons_missing() : advice;
}

#endif
