/* Asks: one command for one group, and the function that gets its answer.
 *
 * The access keeps a copy of each ask until it has called `done`, which it does exactly once. That happens inside the
 * node's turn or inside ask_turn, and never inside the call that began the ask. `done` must not hand anything in, and
 * so must not begin an ask: it notes what is to be done, and its front does that in its own turn.
 *
 * Asks are independent, so they may take effect and be answered in any order. */
#ifndef LOCKSTEP_ACCESS_ASK_H
#define LOCKSTEP_ACCESS_ASK_H

#include "access/await.h"
#include "node/node.h"

struct access;

struct ask {
    uint32_t group;
    bool read;           /* a linearizable read, which needs no entry in the log */
    struct span command; /* encoded (contract/command.h), and borrowed for the call that begins the ask */
    int64_t timeout_ns;  /* the deadline is so long after the ask begins; 0: the node's request timeout */
    void (*done)(const struct ask *ask, const struct answer *answer); /* may be NULL */
    /* Set for a client's request, which needs admission if it is a large update. Does the client still wait? */
    bool (*is_wanted)(const struct ask *ask);

    /* For `done`: */
    void *context;
    uint64_t note;
    uint64_t cookie; /* of the front's own request that this ask serves, or 0; see ask_served_cookie */
    uint64_t waiter; /* the cookie of the client's request that waits for this ask, or 0; see ask_waiter_cookie */
};

/* Hands the command in as soon as the group's window has room, which usually is at once. A command
 * that the group defers, because a transaction holds its keys, is handed in again until it is executed. The deadline
 * ends both kinds of waiting with an error. While the command is with the node, the node's request timeout
 * applies.
 *
 * An ask that needs admission (node/node_admission.h) waits for that first, and its deadline counts from then on. It is
 * refused if its client leaves meanwhile, so that it does not overwrite what that client writes next.
 *
 * `done` sees a deferral only if the command names the room for its answer, and the answer needs more
 * (await_room_needed). Returns false, and never calls `done`, if the heap is full. */
bool ask_begin(struct access *access, const struct ask *ask);

/* One attempt, now, for an owner that encodes its command anew for each attempt or chooses the moment itself. The group
 * is hosted here and its window has room. The deadline is not looked at, and `done` sees deferrals too. With
 * `patience`, the command may wait at the group (await_hand_in), and `done` must call await_answered.
 * Returns NULL, or an error's text, and then never calls `done`. */
const char *ask_once(struct access *access, const struct ask *ask, struct patience *patience);

/* The time at which ask_turn must be called at the latest; INT64_MAX: none. */
int64_t ask_next_ns(const struct access *access);

/* ---- for access.c, and for a front that sets its own door ---- */

struct asks {
    struct ask_place *places; /* of those that are with the node; a cookie names one */
    uint32_t place_count, place_capacity;
    uint32_t free_place;           /* counted from 1; 0: none */
    struct open_ask *first, *last; /* those that wait to be handed in, the oldest first */
};

/* The cookie of an ask has nothing but zeros between its lowest 32 bits and those of the door. */
static inline bool ask_has_cookie(uint64_t cookie)
{
    return (cookie & ((UINT64_C(1) << NODE_DOOR_SHIFT) - 1)) <= UINT32_MAX;
}
void ask_answered(struct access *access, uint64_t cookie, const struct answer *answer);
/* The field `cookie` of the ask that the node knows by this cookie, so that a front can tell whose notices it hears. */
uint64_t ask_served_cookie(const struct access *access, uint64_t cookie);
/* Its field `waiter`, so that a front can tell whether it waits through an outage. */
uint64_t ask_waiter_cookie(const struct access *access, uint64_t cookie);
/* After the node's turn: hands in the asks that can go now, and ends those whose deadline has passed. */
void ask_turn(struct access *access);
void ask_free_all(struct access *access);

#endif
