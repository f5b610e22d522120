/* Which keys the answers of an errand to all shards leave out, and whom to ask for them (all_shards.h).
 *
 * Each shard answers at its own instant, and says which keys it had then: a range of slots, without some prefixes or of
 * one prefix. If a slice moves between two such instants, both answers have its keys, or neither has. An answer about
 * keys that overlaps an earlier one is thrown away. For each gap, the shards that may have it are asked about that gap
 * alone. So the gaps only shrink, however fast slices move.
 *
 * A command that is not about keys must only reach every shard. No answer to it is thrown away, and a shard that has
 * had it is only asked whether it owns the gap by now. */
#ifndef LOCKSTEP_FRONT_SHARDS_SHARD_COVER_H
#define LOCKSTEP_FRONT_SHARDS_SHARD_COVER_H

#include "front/resp/core/front_errand.h"

enum cover { COVER_WHOLE, COVER_ASK, COVER_WAIT, COVER_NO_MEMORY };

/* All parts are settled. With COVER_ASK there are new parts, and the errand has moved in memory. COVER_WAIT: this node
 * knows nobody who has the rest just now. */
enum cover shard_cover(struct connection *connection);

/* Gives a part the errand's command, for that area if its shard can be asked so. False: no memory. */
bool shard_cover_wrap(const struct connection *connection, struct errand_part *part, struct shard_area area);

#endif
