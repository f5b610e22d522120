/* What the part `multi` keeps (core/part.h). */
#ifndef LOCKSTEP_FRONT_RESP_MULTI_MULTI_STATE_H
#define LOCKSTEP_FRONT_RESP_MULTI_MULTI_STATE_H

#include "front/resp/core/front_internal.h"

enum { WATCH_FOLLOWERS_MAX = 1024 };

struct multi_client {
    uint8_t exec_room;   /* that its last transaction was deferred for; 0: none */
    bool watches;        /* no UNWATCH has followed the WATCH in `watch_slot` */
    uint16_t watch_slot; /* the low bits of its number; fewer than WATCH_FOLLOWERS_MAX requests follow it */
};

static inline struct multi_client *multi_client_of(const struct connection *connection)
{
    return connection_state(connection, FRONT_PART_multi);
}

/* The slot of a WATCH whose versions are still needed, or NULL. */
static inline const struct slot *multi_awaited_watch(const struct connection *connection)
{
    const struct multi_client *client = multi_client_of(connection);
    uint32_t behind = (uint16_t)(connection->tail - 1 - client->watch_slot);
    if (!client->watches || behind >= connection_unanswered(connection))
        return NULL;
    const struct slot *slot = &connection->slots[(connection->tail - 1 - behind) & (connection->slot_capacity - 1)];
    return slot->meaning == MEANING_WATCH && !slot->answered ? slot : NULL;
}

#endif
