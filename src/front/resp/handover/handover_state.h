/* What a front and its connections hold for a handover (handover.h), and where the rest of the front calls it. */
#ifndef LOCKSTEP_FRONT_HANDOVER_STATE_H
#define LOCKSTEP_FRONT_HANDOVER_STATE_H

#include "front/resp/core/connection.h"

/* How far listeners have heard a group. */
struct handover_mark {
    uint32_t group;
    uint64_t index;
};

struct handover {
    bool leaves, rests, arrives;
    struct handover_mark *marks; /* ascending */
    uint32_t mark_count, mark_capacity;
    uint64_t directory_version;
    uint64_t behind;     /* commands up to the marks, when that changed last */
    int64_t patience_ns; /* until then it must change again; 0: nobody waits for the node */
};

/* Of an unpacked connection, until it goes on. */
struct arrival {
    unsigned topic_kind; /* the next whose subscriptions the group is told */
};

void handover_leave_turn(struct front *front);
void handover_arrive_turn(struct front *front);
/* All are unpacked. */
void handover_arrive_begin(struct front *front);

/* Stops a connection until the group has been told the subscriptions that it has, as for one that was unpacked. */
void handover_subscribe_again(struct connection *connection);

/* Of a connection in WAIT: the command is to be input again. */
void handover_withdraw_wait(struct connection *connection);
/* The answer to a withdrawn waiter (block_withdraw) is about to go into its slot. */
void handover_withdrawn(struct connection *connection, const struct answer *answer);

#endif
