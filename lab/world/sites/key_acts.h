/* What the clients of wanderers.h have done, and whether each read has kept the promise of its level.
 *
 *     LINEARIZABLE  the writes and the linearizable reads are linearizable
 *     BOUNDED       they still are with the bounded reads, if each of those is taken to have begun its bound earlier.
 *                   This is delta-atomicity (Golab, Li and Shah, "Analyzing consistency properties for fun and profit",
 *                   PODC 2011). The bound is measured on the clock of the node that reads
 *     SESSION       sessions read their writes, and their reads are monotonic. No read returns what nobody wrote
 *     SEQUENTIAL    for keys that are always in one group, they have the other two session guarantees too, and are
 *                   causally and sequentially consistent
 *     EVENTUAL      once writes and faults have ended, all nodes come to give the latest values */
#ifndef LOCKSTEP_HOST_WORLD_SITES_KEY_ACTS_H
#define LOCKSTEP_HOST_WORLD_SITES_KEY_ACTS_H

#include "lab/world/sites/clock_log.h"
#include "lab/world/sites/sites.h"

enum { ACTS_MAX = 1 << 14, TAGS = 3, KEYS = 2 * TAGS, ALL_TAGS = TAGS, NOBODY = 1 << 20 };

/* A read or a write of one key. Key k has the hash tag k % TAGS. */
struct key_act {
    uint32_t key, value; /* 0: nil */
    bool writes, answered;
    struct consistency level;
    uint32_t session; /* whose token covers it; or NOBODY */
    int64_t begun_ns, ended_ns;
    struct clock_reading clock; /* of its node, when it began */
};

extern struct key_acts {
    uint32_t count;
    struct key_act list[ACTS_MAX];
} key_acts;

/* The reads of the level `kind` are held against the promise of `as`. All others are held against their own. */
struct pretence {
    enum consistency_kind kind;
    struct consistency as;
};

/* Deciding sequential consistency is NP-complete, so a search may end without a verdict. The others always have one. */
extern struct order_searches {
    uint64_t count, undecided;
} order_searches;

/* Makes the result a violation if a promise is broken. */
void key_acts_judge(struct world_result *result, struct pretence pretence, bool sharded);
/* Do the reads from that act on agree, and on the latest writes? If not, the result says why. */
bool key_acts_have_converged(uint32_t first_read, struct world_result *result);

#endif
