/* Parked requests: those that are not with the node, and that the front itself must take up again.
 *
 * A parked request has a reason, a deadline, and a function that resumes it. From the deadline on, each turn of the
 * front calls that function, until it unparks the request or parks it with a later deadline. An answer of the node may
 * park a request or bring its deadline forward. It may not resume one, since nothing can be submitted while the node
 * answers.
 *
 * A connection can be parked twice at once: for its next command, which is still in its input, and for the unanswered
 * requests in its slots. In either place a new reason replaces the old one. */
#ifndef LOCKSTEP_FRONT_RESP_CORE_PARK_H
#define LOCKSTEP_FRONT_RESP_CORE_PARK_H

#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"

struct connection;
struct front;

/* A turn resumes requests in this order, and those of one reason in the order in which they were parked. */
enum park_reason {
    /* Of the next command: */
    PARK_USERS, /* it waits until the cluster has told its users (rights/rights_learn.c) */
    PARK_TIME,  /* it is postponed (front_postpone) */
    /* Of the unanswered requests: */
    PARK_WAIT,      /* WAIT counts the copies of a write */
    PARK_TRIALS,    /* writes that were tried as reads must go through the log (front_trial.h) */
    PARK_SPAN_WAIT, /* a blocking command waits for keys of several shards (block/span_wait.h) */
    PARK_DEFERRED,  /* requests are to be submitted again (tx/defer.c) */
    PARK_BATCH,     /* a pipeline over several shards waits for the next batch (tx/batch.c) */
    PARK_ERRAND,    /* a change of several groups goes on although its client has left (front_errand.h) */
    PARK_SNAPSHOT,  /* SYNC makes and sends its file (sync/sync_part.c) */
    PARK_REASONS,
};

/* Each reason has one of these, as a constant in the file that parks for it. */
struct parking {
    enum park_reason reason;
    /* It may free the connection, and park or unpark any other. */
    void (*resume)(struct connection *connection);
    /* True: the request cannot go on although it is due, so the front asks for no turn on its behalf. Whatever ends
     * that must bring a turn. May be NULL. */
    bool (*is_held_up)(const struct connection *connection);
};

enum { PARKED_COMMAND, PARKED_REQUESTS, PARKED_PLACES };

/* In a connection. */
struct parked {
    struct link link;
    const struct parking *parking; /* NULL: nothing is parked here */
    int64_t due_ns;
};

/* In the front, for each reason. */
struct park_queue {
    struct link list;
    int64_t due_ns; /* none of them is due earlier */
    uint32_t count;
};

struct park_queues {
    struct park_queue of[PARK_REASONS];
    uint32_t in_use;   /* the queues that are not empty, as bits by reason */
    struct link *next; /* of the queue that a turn is going through */
};

#define PARK_AT_ONCE INT64_MIN
#define PARK_FOR_EVER INT64_MAX

void park_init(struct front *front);

/* A connection that is parked for that reason already keeps its position, and gets the new deadline. */
void park(struct connection *connection, const struct parking *parking, int64_t due_ns);
bool is_parked(const struct connection *connection, enum park_reason reason);
/* The next two do nothing unless the connection is parked for that reason. */
void unpark(struct connection *connection, enum park_reason reason);
/* Makes it due at that time at the latest. */
void park_hasten(struct connection *connection, enum park_reason reason, int64_t due_ns);
/* Makes all that are parked for that reason due at once. */
void park_wake_all(struct front *front, enum park_reason reason);
/* The connection is broken, so nothing of it is resumed. A wait over shards is due at once instead, to end itself. */
void park_abandon(struct connection *connection);
/* The one that has been parked longest; NULL: none. */
struct connection *park_first(const struct front *front, enum park_reason reason);

void park_turn(struct front *front);
int64_t park_next_ns(const struct front *front);

#endif
