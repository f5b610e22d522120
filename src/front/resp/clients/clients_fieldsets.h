/* The part `fieldsets` (core/part.h): what a connection has prepared with HIMPORT (service/kv/types/hash/fieldsets.h).
 * It also refuses all commands of Redis 8.10 until the cluster has their level. */
#ifndef LOCKSTEP_FRONT_RESP_CLIENTS_FIELDSETS_H
#define LOCKSTEP_FRONT_RESP_CLIENTS_FIELDSETS_H

#include "front/resp/core/front_internal.h"

struct client_fieldsets {
    struct buffer sets;
    /* What they will be behind the commands that MULTI has collected, if `foresees`. */
    struct buffer foreseen;
    bool foresees;
};

/* NULL until the connection needs them, so that an idle one stays small. */
static inline struct client_fieldsets *client_fieldsets_of(const struct connection *connection)
{
    return *(struct client_fieldsets **)connection_state(connection, FRONT_PART_fieldsets);
}

/* NULL: the heap is full. */
struct client_fieldsets *client_fieldsets_make(struct connection *connection);

/* HIMPORT PREPARE, DISCARD and DISCARDALL. */
front_plain front_himport;
void client_fieldsets_free(struct connection *connection);

#endif
