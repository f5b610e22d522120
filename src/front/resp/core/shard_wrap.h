/* The command that asks one shard about its keys, and its answer (shards/all_shards.h). */
#ifndef LOCKSTEP_FRONT_RESP_CORE_SHARD_WRAP_H
#define LOCKSTEP_FRONT_RESP_CORE_SHARD_WRAP_H

#include "front/resp/core/front_internal.h"
#include "service/kv/shard/kv_scope.h"

/* Makes `out` the command that asks a shard to execute `inner` and to say which keys it has. `scope` may be NULL.
 * False: no memory. */
bool all_shards_wrap(struct span inner, bool read, const struct shard_scope *scope, struct buffer *out);
/* Of the array that answers such a command. */
struct covered {
    uint32_t first_slot, end_slot, heir;
    struct span answer;
    struct span areas; /* empty unless prefixes are kept together */
};
struct covered all_shards_covered(struct span answer);

#endif
