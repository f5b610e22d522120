/* What shards change for the rest of the front. What cluster clients are told is decided in front/resp/cluster/. */
#ifndef LOCKSTEP_FRONT_SHARDS_SHARDED_H
#define LOCKSTEP_FRONT_SHARDS_SHARDED_H

#include "front/resp/core/front_internal.h"
#include "service/kv/tx/tx_words.h"

/* Must clients see one database, whichever groups have their keys? A command, a MULTI or a pipeline over several groups
 * then becomes a transaction by itself. Groups with a prefix are their clients' choice, and so are not hidden. */
static inline bool shards_hide_groups(const struct front *front)
{
    return directory_is_sharded(node_directory(front->node));
}

/* How many groups a transaction may have. */
static inline uint32_t shards_tx_groups_max(const struct front *front)
{
    return shards_hide_groups(front) ? FRONT_GROUPS_MAX : TX_GROUPS_MAX;
}

/* May a key go to another group while a request for it is under way, and may that group be at other nodes? */
static inline bool shards_move_keys(const struct directory *directory)
{
    return directory_is_sharded(directory);
}

#endif
