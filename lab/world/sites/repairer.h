/* What `lockstep shard repair` does, in a simulated cluster. It calls the nodes directly, and takes one step at a time,
 * so that a run can let anything happen in between. */
#ifndef LOCKSTEP_HOST_WORLD_SITES_REPAIRER_H
#define LOCKSTEP_HOST_WORLD_SITES_REPAIRER_H

#include "lab/world/world_state.h"
#include "node/repair/repair_state.h"
#include "node/repair/repair_torn.h"

struct repairer {
    enum { REPAIRER_PROPOSES, REPAIRER_UPLOADS, REPAIRER_DONE, REPAIRER_FAILED } phase;
    struct revival *revival;
    struct repair_wish wish;
    int64_t propose_ns;
    struct ownership gaps; /* once it uploads, */
    bool handed_over;      /* and whether the partner of a transfer adopts a sealed slice */
    struct buffer state;
    struct repair_piece piece; /* the next one, without its bytes */
};

/* The state of the best copy at a node that is up, as far as its log goes. NULL: there is none. */
struct revival *repairer_revive(struct world *world, uint32_t group);
/* Takes the revival over. Its nodes are to be those of `wish`, whose `after` this sets. */
void repairer_begin(struct repairer *out, struct world *world, struct revival *revival, struct repair_wish wish);
/* Before the first step: calls `found` for each transaction that may be torn. False: a log does not reach back far
 * enough, so there may be more. */
bool repairer_find_torn(struct repairer *repairer, struct world *world,
                        void (*found)(void *context, const struct tx_clue *clue));
/* Returns true once it has ended, either way. */
bool repairer_step(struct repairer *repairer, struct world *world);
/* Also for one that is all zeros. */
void repairer_free(struct repairer *repairer);

#endif
