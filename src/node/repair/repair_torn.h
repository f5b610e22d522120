/* Finds the transactions that a repair may leave committed in other groups and missing in the shard, or the reverse.
 *
 * Two kinds are suspect: those that the shard's state has begun and not ended, and those that another group has
 * prepared or committed together with the shard after that state. The second kind is found in the other groups' logs,
 * without executing them. One that the state is known to have committed is whole. */
#ifndef LOCKSTEP_NODE_REPAIR_REPAIR_TORN_H
#define LOCKSTEP_NODE_REPAIR_REPAIR_TORN_H

#include "node/backup/revival.h"

/* The clocks of two groups may differ by so much, so the search begins that long before the state ends. */
enum { TORN_MARGIN_MS = 250 };

struct torn_search {
    uint32_t shard;
    int64_t from_ns;
    struct buffer clues; /* struct tx_clue */
};

/* The shard's revival has kept its history, and its state ends at that time; it is NULL for a shard that begins empty.
 * The caller frees out->clues. These two return false when memory is lacking. */
bool torn_search_begin(struct torn_search *out, uint32_t shard, struct revival *revival, int64_t ended_ns,
                       struct heap *heap);
/* Takes some deliveries of another group. */
bool torn_search_add(struct torn_search *search, uint32_t group, struct span deliveries);
/* Calls `found` once for each suspect, in the order of their ids, and returns their number. Of the clue it may use the
 * id, the key, and `other`, which is another group of the transaction, or else the shard. */
uint64_t torn_search_end(struct torn_search *search, void (*found)(void *context, const struct tx_clue *clue),
                         void *context);

#endif
