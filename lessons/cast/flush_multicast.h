/* Virtual synchrony with the flush of the textbooks, in which every member sends to all.
 *
 * Birman, Schiper and Stephenson, "Lightweight causal and atomic group multicast" (TOCS 1991); Tanenbaum and van Steen,
 * "Distributed systems", 2nd edition, section 8.4.3.
 *
 * Members are joined by reliable FIFO channels, and the first view has all of them. A message is delivered when it
 * arrives, and kept while it is *unstable*: until all are known to have it. Who suspects a member announces a view
 * without it (CHANGE). Every member then stops multicasting, sends its unstable messages to all who may lack them, and
 * behind them a FLUSH. It installs the view when it has the FLUSH of everybody else in it.
 *
 * Intuition. Channels keep their order, so who has a member's FLUSH has all that this member had. With all of them, it
 * has what anybody had. That takes no coordinator, but n (n - 1) FLUSH frames for a view of n.
 *
 * VS-2: all members that install a view have delivered the same messages by then, each sender's in their order.
 *
 * The books assume that nobody fails during a flush. Here a further suspicion begins the flush anew for a smaller view,
 * and VS-2 still holds. But some members may have installed the view that the others skip, so they do not all go
 * through the same views. synchrony.h pays a second round for that.
 *
 * Limits. Views only shrink, so a view is named by its members. A member that is left out goes on with those that were
 * left out with it, and one that restarts goes on alone. It stores only that it has taken part. */
#ifndef LOCKSTEP_PROTOCOL_CAST_FLUSH_MULTICAST_H
#define LOCKSTEP_PROTOCOL_CAST_FLUSH_MULTICAST_H

#include "contract/protocol.h"

enum { FLUSH_WINDOW = 8 }; /* unstable messages of one sender */

/* The kinds of frames. MESSAGE: `node` is its sender, and `number` its place among that sender's. CHANGE and FLUSH:
 * `number` has a bit for each place of the next view. HAVE: a u64 for each place, the last of its messages that came.
 */
enum flush_frame { FLUSH_MESSAGE, FLUSH_CHANGE, FLUSH_FLUSH, FLUSH_HAVE };

enum flush_ablation {
    FLUSH_NOTHING_FORWARDED, /* no unstable messages precede a FLUSH */
    FLUSH_NOT_AWAITED,       /* a member installs the view once it has sent its own FLUSH */
};

/* Sets of members have a bit for each place. */
struct flush_standing {
    uint32_t view, next; /* they differ during a flush */
    uint64_t delivered;  /* a digest of all that it had delivered when it installed `view` */
};

struct flush_standing flush_multicast_standing(const void *self);

extern const struct protocol flush_multicast_protocol;

#endif
