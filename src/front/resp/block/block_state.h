/* What the part `block` keeps (core/part.h). */
#ifndef LOCKSTEP_FRONT_RESP_BLOCK_BLOCK_STATE_H
#define LOCKSTEP_FRONT_RESP_BLOCK_BLOCK_STATE_H

#include "front/resp/block/lookout.h"
#include "front/resp/core/front_internal.h"

static inline struct lookouts *lookouts_of(const struct front *front)
{
    return front_state(front, FRONT_PART_block);
}

struct block_client {
    struct span_wait *span_wait; /* tx/span_wait.h */
    int64_t held_ns;             /* since when it waits */
};

static inline struct block_client *block_client_of(const struct connection *connection)
{
    return connection_state(connection, FRONT_PART_block);
}

/* The command in connection->blocking has waited and is to be handed in again. It keeps the rest of its timeout. */
void block_shorten_timeout(struct connection *connection);

/* The connection waits for a key, and its command is to be input again. */
void block_withdraw(struct connection *connection);

#endif
