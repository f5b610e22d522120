/* The four session guarantees for a mobile user (Terry, Demers, Petersen, Spreitzer, Theimer and Welch, "Session
 * Guarantees for Weakly Consistent Replicated Data", 1994).
 *
 * The first member is the user's notebook, which holds no copies. The others are servers, which send their writes to
 * each other once a tick. Each member runs one session, and MOVE says which server that session uses from now on. The
 * notebook begins at the second member, and a server's own session at itself. A restart begins a new session.
 *
 * A session keeps two vectors: R covers the writes that it may have read, and W those that it has made. It sends READ
 * or WRITE with the vector that the server must have, and a server that lacks some of that sends PULL to the others.
 *
 *   SG-MR   monotonic reads        a read needs R
 *   SG-RYW  read your writes       a read needs W
 *   SG-MW   monotonic writes       a write needs W
 *   SG-WFR  writes follow reads    a write needs R
 *   SG-C    servers that have the same writes have the same values, and all get all writes in the end
 *
 * The guarantees for writes also need all servers to keep the order. Servers apply writes in causal order, and of two
 * writes of a key the one with the higher Lamport time wins. As the paper allows, R grows by the server's whole vector
 * rather than by the writes of the key. */
#ifndef LOCKSTEP_PROTOCOL_REPLICA_COPIES_SESSION_GUARANTEES_H
#define LOCKSTEP_PROTOCOL_REPLICA_COPIES_SESSION_GUARANTEES_H

#include "lessons/replica/copies/copies.h"

extern const struct protocol session_guarantees_protocol;

/* Each is also the ablation that leaves the guarantee out although the settings promise it. */
enum guarantee { GUARANTEE_MR, GUARANTEE_RYW, GUARANTEE_MW, GUARANTEE_WFR, GUARANTEES };

struct session_guarantees {
    struct copies copies;
    uint32_t promised; /* a bit for each guarantee */
    uint32_t moved_to; /* the place of the session's server; 0 before the first MOVE */
    uint64_t read[COPIES_MEMBERS_MAX], written[COPIES_MEMBERS_MAX];
    struct write asked[COPIES_MEMBERS_MAX]; /* by session: what waits at this server; of kind NONE if nothing does */
};

#endif
