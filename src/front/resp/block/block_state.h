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
    /* block_hurry.c */
    uint16_t served; /* commands that did not have to wait, since the last that did and before the present run */
    uint16_t run;    /* commands of that run, answered ones too */
    bool pipelines;  /* its next command has come behind one that may wait */
};

static inline struct block_client *block_client_of(const struct connection *connection)
{
    return connection_state(connection, FRONT_PART_block);
}

/* The command in connection->blocking has waited and is to be handed in again. It keeps the rest of its timeout. */
void block_shorten_timeout(struct connection *connection);

/* The connection waits for a key, and its command is to be input again. */
void block_withdraw(struct connection *connection);

/* block_hurry.c */
enum front_outcome hurry_or_block(struct front_call *call);
bool hurry_lifts_barrier(struct connection *connection, const struct command_spec *spec);
void hurry_attempted(const struct front_call *call, const struct front_attempt *attempt);
/* A command of the connection has had to wait. */
void hurry_stop(struct connection *connection);
/* All its requests are back from the node. True: the deferred ones were hurried, and are input again. */
bool hurry_takes_back(struct connection *connection);

#endif
