/* The reserve: the memory that all clients of a node may take together, for their input, for their requests while the
 * group works on them, and for their output.
 *
 * Memory is set aside before it is used, wherever the amount can be known. A large request announces its size, and is
 * read only when the reserve has space for all its copies. A request goes to the node with *room* for its answer
 * (service/kv/limits/kv_room.h); if the answer needs more, nothing is executed, and the request is handed in again with
 * that much (tx/defer.c). A connection that finds no space waits in a queue, and is refused if the queue stops moving.
 *
 * Two things cannot be foreseen: messages for subscribers, and input from a client that sends without reading. When
 * they take the reserve over its limit, the connections that hold most of them are closed.
 *
 * Closing a connection whose output holds data that its commands have removed loses that data. So it is the last
 * resort: when others would have to be refused, or when the node would run out of memory. */
#ifndef LOCKSTEP_FRONT_FRONT_RESERVE_H
#define LOCKSTEP_FRONT_FRONT_RESERVE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct front;
struct connection;
struct slot;

/* All sizes are in bytes. */
struct reserve {
    uint64_t limit;
    uint64_t single_max;   /* of one request, and of one answer */
    uint64_t answer_max;   /* the same or less: what can reach this front at all */
    uint64_t promised_max; /* the limit, or less at a gateway */
    uint64_t held;         /* by the buffers of all connections */
    uint64_t waiting;      /* the part of that held by connections whose next request waits in the queue */
    uint64_t promised;     /* to requests that are unanswered: for their copies and their answers */
    uint64_t claimed;      /* for the copies of large requests that are still arriving */
    uint32_t promises;     /* how many requests have bytes promised */
    uint64_t ahead_max;    /* a connection whose output is, or will be, longer than this executes nothing more */
    bool follows_members;  /* its limits follow the memory of the members whose answers it compares */
    bool some_unread;      /* a connection is not read because the reserve was full */
    /* One large request at a time may claim more than is free. Else several that have half arrived could all wait for
     * each other. NULL: none does. */
    struct connection *overdrawn;
    /* The queue of those who wait is LIST_MEMORY. */
    int64_t moved_ns;          /* when it began, or last moved */
    int64_t look_ns;           /* when to look at it again */
    int64_t heard_ns;          /* after a stall of this node: when its clients have had time to show that they work */
    int64_t told_until_ns;     /* LOCKSTEP STATUS says until then that a request was refused for lack of space */
    struct connection *served; /* while this one is taken from its head, */
    bool refuses;              /* and whether that is to refuse it */
};

/* What one connection has of the reserve. */
struct reserve_share {
    uint64_t held;
    uint64_t owed;    /* of its output: the answers that may hold what their commands have removed from the data */
    uint32_t claimed; /* this and the next are at most UINT32_MAX, even if more is meant */
    uint32_t wanted;  /* while it is in the queue */
    bool wants_input; /* it waits in LIST_MEMORY for a request that is arriving */
    bool counts_as_waiting; /* `held` is part of reserve.waiting */
};

/* What is set aside for one request. */
struct answer_promise {
    uint64_t bytes;
    uint8_t room; /* for its answer; 0: it names none */
};

enum reserve_verdict { RESERVE_GRANTED, RESERVE_WAIT, RESERVE_REFUSED };

void reserve_init(struct front *front);
/* Serves the queue: `resume` lets a connection ask again for what it has waited for. */
typedef void reserve_resume(struct connection *connection);
void reserve_turn(struct front *front, reserve_resume *resume);
int64_t reserve_next_ns(const struct front *front);

/* ---- buffers ---- */

/* Called when a buffer of the connection has grown or was freed. */
void reserve_recount(struct connection *connection);
/* Gives back all that a broken connection has, except for its promises. */
void reserve_leave(struct connection *connection);
/* Called when input has been taken. It may stall the connection until there is space for the rest of a large request,
 * or end it with an error. It may also close other connections. */
void reserve_check_input(struct connection *connection);
/* May the output grow by that much, for which nothing was set aside? Other connections may be closed to make space. */
bool reserve_allows_output(struct connection *connection, size_t size);

/* ---- requests ---- */

/* Decides what to set aside for a request of that size. RESERVE_WAIT: the connection is stalled. */
enum reserve_verdict reserve_admit(struct connection *connection, uint64_t request_size, struct answer_promise *out);
/* The same for a request that must not wait: it gets a small share of what is free. */
struct answer_promise reserve_share(const struct connection *connection);
void reserve_promise(struct connection *connection, struct slot *slot, struct answer_promise promise);
/* The slot has its answer, or waits for one that may take any time. */
void reserve_release(struct connection *connection, struct slot *slot);
void reserve_release_all(struct connection *connection);

/* The size of the largest answer that this connection can ever get. */
uint64_t reserve_answer_max(const struct connection *connection);
/* A request was deferred because its answer needs that many bytes. Is it futile to hand it in again? */
bool reserve_never_fits(const struct connection *connection, const struct slot *slot, uint64_t needed);
/* Must the client read some of its output before the slot's request is handed in again? */
bool reserve_awaits_reader(const struct connection *connection, const struct slot *slot);
/* Gives a request that is to be handed in again the room that it needs, or probably will. False: there is no space. */
bool reserve_widen(struct connection *connection, struct slot *slot);
/* The same, but if there is no space the connection waits for it, and defer_resume is called then. */
enum reserve_verdict reserve_widen_or_wait(struct connection *connection, struct slot *slot);

/* Errors, without "-" and line end; valid until front->text is used again. */
const char *reserve_error_full(struct front *front);
const char *reserve_error_request(struct front *front, uint64_t size); /* that reserve_admit has refused */
const char *reserve_error_answer(struct connection *connection, uint64_t size);

#endif
