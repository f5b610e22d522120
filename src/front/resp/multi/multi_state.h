/* What the part `multi` keeps (core/part.h). */
#ifndef LOCKSTEP_FRONT_RESP_MULTI_MULTI_STATE_H
#define LOCKSTEP_FRONT_RESP_MULTI_MULTI_STATE_H

#include "front/resp/core/front_internal.h"

struct multi_client {
    uint8_t exec_room; /* that its last transaction was deferred for; 0: none */
    bool watches;      /* no UNWATCH has followed the WATCH in `watch_slot` */
    uint32_t watch_slot;
};

static inline struct multi_client *multi_client_of(const struct connection *connection)
{
    return connection_state(connection, FRONT_PART_multi);
}

/* The slot of a WATCH whose versions are still needed, or NULL. */
static inline const struct slot *multi_awaited_watch(const struct connection *connection)
{
    const struct multi_client *client = multi_client_of(connection);
    if (!client->watches || client->watch_slot - connection->head >= connection_unanswered(connection))
        return NULL;
    const struct slot *slot = &connection->slots[client->watch_slot & (connection->slot_capacity - 1)];
    return slot->meaning == MEANING_WATCH && !slot->answered ? slot : NULL;
}

#endif
