/* A member of calls (include/lockstep_call.h): the station as the host of lib/protocol/call/rpc.h.
 *
 *   calls.c         its datagrams and turns, and the door to the program
 *   calls_open.c    its making, and its journal
 *   calls_use.c     what the program asks of it
 *   calls_group.c   calls to a whole group
 *   calls_values.c  calls and replies of marshaled values
 *   parcels.c       messages that are larger than a datagram
 *
 * Its messages go past the heavy group, as datagrams of the slot CALLS_SLOT whose `position` is a digest of the
 * group's name. All that a turn sends waits for the one durable write of that turn. */
#ifndef LOCKSTEP_GROUP_CALLS_INTERNAL_H
#define LOCKSTEP_GROUP_CALLS_INTERNAL_H

#include "lib/group/parcels.h"
#include "lib/group/station_internal.h"
#include "lockstep_call.h"
#include "lib/protocol/call/rpc.h"

/* Who is told when a call ends. */
struct waiter {
    void (*done)(void *context, int status, const void *result, size_t size);
    void *context;
    bool polled;
    struct gathering *gathering; /* the call to a group that it belongs to */
    bool lingers;                /* that has ended without it */
};

/* Marks the handle of a call to a group. */
#define GATHERING_HANDLE (UINT64_C(1) << 63)

struct lockstep_calls {
    struct lockstep_station *station;
    struct lockstep_calls *next;
    uint64_t group;
    struct lockstep_calls_options options;
    struct rpc rpc;
    struct waiter waiters[LOCKSTEP_CALLS_MAX]; /* by slot */
    struct gathering *gatherings;              /* a list */
    uint32_t gathering_count;
    struct parcels parcels;
    struct buffer outbox, leaving;
    int64_t tick_ns; /* of the next; INT64_MAX: none is wanted */
    bool due;        /* another turn */

    void *file;          /* NULL: it has no disk */
    struct buffer frame; /* records of this turn, behind room for a head; empty: none */
    uint64_t checkpoint_size, appended_size;
};

/* ---- calls.c ---- */

struct rpc_door calls_door(struct lockstep_calls *calls);
struct parcels_door calls_parcels_door(struct lockstep_calls *calls);
int calls_status(const struct rpc_call *call);

/* ---- calls_use.c ---- */

void calls_wake(struct lockstep_calls *calls);
/* LOCKSTEP_OK, or the error of lockstep_call. The wish borrows name and arguments. */
int calls_read_wish(const struct lockstep_calls *calls, const char *procedure, struct span arguments,
                    const struct lockstep_call_options *options, struct rpc_wish *wish, struct waiter *waiter);

/* ---- calls_group.c ---- */

/* One of its calls has ended. */
void gathering_hear(struct lockstep_calls *calls, struct gathering *gathering, struct rpc_call *call);
int gathering_poll(struct lockstep_calls *calls, uint64_t handle, struct lockstep_part *result);
void gathering_forget(struct lockstep_calls *calls, uint64_t handle);
void gatherings_free(struct lockstep_calls *calls);

/* ---- calls_open.c ---- */

void calls_store(void *context, enum rpc_record type, const void *body);
/* Makes the records of this turn durable, or the station fails. */
void calls_sync(struct lockstep_calls *calls);

#endif
