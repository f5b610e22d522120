/* Continuous consistency (Yu and Vahdat, "Design and Evaluation of a Conit-Based Continuous Consistency Model for
 * Replicated Services", 2002). All keys of the group form one *conit*, the unit over which deviations are measured.
 *
 * Any member accepts ADD and MULTIPLY, and gives the write the next Lamport time. A write is *tentative* until the
 * member knows that no write with a lower time can come any more; then it is *committed*. A GET executes the tentative
 * writes on top of the committed values, in the order of their times. Writes stay at their member until one of three
 * bounds needs them elsewhere:
 *
 *   CON-N  numerical. The acknowledged writes that a member has not seen weigh at most `numerical` together. A write's
 *          weight is how much it changed its key. Each of the n - 1 other members may use an equal share of the bound,
 *          and pushes its writes before it acknowledges one that exceeds its share.
 *   CON-O  order. A GET sees at most `order` tentative writes. If there are more, the member sends PULL to all. Each
 *          answers with its writes, and promises in STATUS that its later writes will have higher times.
 *   CON-T  staleness. A GET sees every write that was acknowledged `staleness` milliseconds before it began. It pulls
 *          from each member whose last answered PULL is older. The reader's own clock suffices for that.
 *   CON-C  members that have committed equally many writes have the same committed values.
 *
 * A write's `stamp` is its Lamport time. The table of keys holds the committed values. */
#ifndef LOCKSTEP_PROTOCOL_REPLICA_COPIES_CONITS_H
#define LOCKSTEP_PROTOCOL_REPLICA_COPIES_CONITS_H

#include "lessons/replica/copies/copies.h"

extern const struct protocol conits_protocol;

/* Each is also the ablation that ignores the bound. */
enum conit_bound { CONIT_NUMERICAL, CONIT_ORDER, CONIT_STALENESS, CONIT_BOUNDS };
enum { CONIT_COMMITS_EARLY = CONIT_BOUNDS }; /* an ablation: a member commits whatever it has */

/* What a member knows of another. */
struct conit_peer {
    uint64_t covered; /* all its writes up to this time are here */
    /* Its last STATUS, which counts when the writes up to `number` are here. */
    uint64_t number, stamp, ticket;
    int64_t fresh_ns; /* all that it had acknowledged by this time of the own clock is here, */
    bool fresh;       /* if a STATUS has counted yet */
};

struct conits {
    struct copies copies;
    uint64_t bounds[CONIT_BOUNDS];
    uint64_t committed[COPIES_MEMBERS_MAX]; /* writes of each stream */
    struct conit_peer peers[COPIES_MEMBERS_MAX];
    uint32_t pulled;  /* the members whose STATUS the present GET waits for */
    uint64_t ticket;  /* of the last GET, */
    int64_t began_ns; /* and when it began */
};

/* The order deviation: how many of its writes are tentative. */
uint64_t conits_tentative(const struct conits *member);

/* The numerical deviation as the textbook's figure measures it. */
struct conit_deviation {
    uint64_t writes; /* of `other` that the member has not seen */
    uint64_t weight; /* the most by which they would change one of its committed values */
};
struct conit_deviation conits_deviation(const struct conits *member, const struct conits *other);

#endif
