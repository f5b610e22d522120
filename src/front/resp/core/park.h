/* How a request waits, unless it is with the node: it is *parked* for a reason, perhaps with a deadline.
 *
 * A reason is a constant in the file that parks for it. It says all that the core must know, so the core names none but
 * its own. A wait ends at its deadline, when `is_over` says so, or when the reason's part ends it. An answer of the
 * node may park a request, bring its deadline forward or call park_go_on. It may not resume one, since nothing can be
 * submitted while the node answers.
 *
 * A connection can be parked twice at once. If its next command waits, it has *stalled*: the command stays in its
 * input, and later takes its whole way again. The unanswered requests in its slots can wait too. In either place a new
 * reason replaces the old one. */
#ifndef LOCKSTEP_FRONT_RESP_CORE_PARK_H
#define LOCKSTEP_FRONT_RESP_CORE_PARK_H

#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"
#include "front/resp/wait_list.h"

struct connection;
struct front;

/* How much more of a stalled connection's input the host is to read. */
enum stalled_input {
    READ_NOTHING,
    READ_A_LITTLE, /* a SUBSCRIBE that follows a few commands must be seen, so that no later PUBLISH overtakes it */
    READ_TO_LIMIT, /* so that its leaving is noticed */
    READ_ALL,      /* a client may send all its commands before it reads */
};

struct wait_reason {
    enum park_queue_name queue;
    bool of_requests; /* the unanswered requests wait, and not the next command. Such a reason has a queue */
    bool ends_itself; /* it is due at once when the connection ends, and is resumed even if that is broken */
    /* Each turn calls it from the deadline on, until it unparks the request or parks it with a later deadline. It may
     * free the connection, and park or unpark any other. NULL stands for park_go_on. */
    void (*resume)(struct connection *connection);
    /* True: the request cannot go on although it is due, so the front asks for no turn on its behalf. Whatever ends
     * that must bring a turn. May be NULL, except in PARK_ROOM. */
    bool (*is_held_up)(const struct connection *connection);

    /* The rest concerns only a command. */
    enum stalled_input input;
    bool excuses_silence;  /* the connection is not closed for being idle */
    bool lets_others_pass; /* in PARK_ROOM: it does not hold up those behind it */
    /* Asked when a request of the connection has been answered, or output has left. May be NULL. */
    bool (*is_over)(const struct connection *connection);
    /* For front_check, if the reason has no queue: will something end the wait? */
    bool (*will_end)(const struct connection *connection);
};

/* The reasons for which the core stalls a connection (stall.c). Parts use them too. */
extern const struct wait_reason for_answers;  /* to all its requests */
extern const struct wait_reason for_reads;    /* an update must not overtake them */
extern const struct wait_reason for_pipeline; /* pipeline_max are unanswered */
extern const struct wait_reason for_output;   /* much waits to be sent, or will as soon as it is answered */
extern const struct wait_reason for_time;     /* front_postpone */
extern const struct wait_reason for_reserve;  /* it has no space for the next request (front_reserve.h) */
extern const struct wait_reason for_handover; /* the connection is on its way between two processes */
/* The node's window for connection.stall_group is full, or it has enough bytes of updates (node/node_admission.h). */
extern const struct wait_reason for_read_room, for_update_room, for_admission;

/* In a connection. */
struct parked {
    struct link link;                 /* in its reason's queue; a command leaves that before it goes on */
    const struct wait_reason *reason; /* NULL: nothing waits here */
    int64_t due_ns;
};

/* In the front. */
struct park_queue {
    struct link list;
    int64_t due_ns; /* none of them is due earlier */
    uint32_t count;
};

struct park_queues {
    struct park_queue of[PARK_QUEUES];
    uint32_t in_use;   /* the queues that are not empty, as bits */
    struct link *next; /* of the queue that a turn is going through */
};

#define PARK_AT_ONCE INT64_MIN
#define PARK_FOR_EVER INT64_MAX

void park_init(struct front *front);

/* A connection that is in that reason's queue already keeps its position, and gets the new deadline. */
void park(struct connection *connection, const struct wait_reason *reason, int64_t due_ns);
bool is_parked(const struct connection *connection, enum park_queue_name queue);
/* The next two do nothing unless the connection is in that queue. This one is for its requests. */
void unpark(struct connection *connection, enum park_queue_name queue);
/* Makes it due at that time at the latest. */
void park_hasten(struct connection *connection, enum park_queue_name queue, int64_t due_ns);
/* Makes all in that queue due at once. */
void park_wake_all(struct front *front, enum park_queue_name queue);
/* The one that has been in that queue longest, or the next behind one that is in it; NULL: none. */
struct connection *park_first(const struct front *front, enum park_queue_name queue);
struct connection *park_behind(const struct connection *connection, enum park_queue_name queue);

/* The stalled connection's command is tried again in the next turn. One that is tried too early stalls again. */
void park_go_on(struct connection *connection);
/* The same, if its reason says that the wait is over. */
void front_unstall(struct connection *connection);
/* The connection is no longer stalled, and the caller sees to its input. */
void park_end_stall(struct connection *connection);
/* The connection takes no more input. If it is broken, it also leaves its queues. */
void park_abandon(struct connection *connection);

void park_turn(struct front *front);
int64_t park_next_ns(const struct front *front);

#endif
