/* Whom `lockstep follow` keeps up to date: a Redis (target.c), or the reader of its lines (lines.c).
 *
 * A receiver is *fed* once it has the copy's held state. It gets there by `resume`, if the copy comes by the point at
 * which an earlier run has left it, and else by `begin`. A failure says why, and ends the process. */
#ifndef LOCKSTEP_TOOLS_FOLLOW_RECEIVER_H
#define LOCKSTEP_TOOLS_FOLLOW_RECEIVER_H

#include "tools/copy/omissions.h"

struct receiver {
    /* False: no earlier run has left it at a point of that cluster. */
    bool (*stands_at)(struct receiver *receiver, uint64_t cluster, struct position *out);
    void (*resume)(struct receiver *receiver, struct state held);
    /* Once, with the first state that has all that was acknowledged before the start. */
    void (*begin)(struct receiver *receiver, struct state held, bool is_fed);
    /* Only refuses or omits what `step` would. */
    void (*check)(struct receiver *receiver, struct state old, struct state new);
    /* Returns how many keys have changed, without those that have expired. With `must_note` it remembers the point
     * durably even if none has. */
    uint64_t (*step)(struct receiver *receiver, struct state old, struct state new, bool must_note);
    /* About once a second. */
    void (*look)(struct receiver *receiver, struct state held);
    /* Fails unless it has that state, as far as that can be seen. */
    void (*verify)(struct receiver *receiver, struct state held);
    /* Says `done`. With `leaves` no later run is to go on with it. */
    void (*end)(struct receiver *receiver, struct state held, bool leaves);
};

#endif
