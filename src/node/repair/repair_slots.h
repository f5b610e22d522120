/* Which slots a repaired shard gets. Its state may be older than transfers that have ended, or in the middle of one.
 *
 * The other groups have lost nothing, so they keep what they have, and the directory is right about every transfer that
 * has ended. The one that it may still list is ended at the edge which the shard's partner has reached. A slice that
 * the partner has sealed is handed over too, unless the state shows that it was opened again. */
#ifndef LOCKSTEP_NODE_REPAIR_REPAIR_SLOTS_H
#define LOCKSTEP_NODE_REPAIR_REPAIR_SLOTS_H

#include "node/backup/ownership.h"
#include "node/backup/revival.h"
#include "node/node_repair.h"

struct repair_slots {
    uint32_t group;
    struct directory directory;         /* as it will be when the transfer has ended */
    struct directory_transfer transfer; /* its `edge` is where it ends; number 0: the shard is in none */
    uint64_t handed_attempt;            /* whose sealed slice the partner is to adopt; 0: none */
    uint64_t partner_generation;
};

/* `partner` is from the leader of the other group in the shard's transfer. It is NULL if there is no transfer, or if
 * that group is repaired afterwards, and the edge is then the state's own. The caller frees out->directory. These two
 * return false when memory is lacking. */
bool repair_settle_slots(const struct revival *revival, uint32_t group, const struct directory *directory,
                         const struct repair_progress *partner, struct repair_slots *out);
/* The gaps in `out` are what the shard gets although its state has none of the keys. Call ownership_free in any case.
 */
bool repair_find_gaps(const struct revival *revival, const struct repair_slots *slots, struct heap *heap,
                      struct ownership *out);

#endif
