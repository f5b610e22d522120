/* What the part `shards` keeps (core/part.h). */
#ifndef LOCKSTEP_FRONT_RESP_SHARDS_SHARDS_STATE_H
#define LOCKSTEP_FRONT_RESP_SHARDS_SHARDS_STATE_H

#include "front/resp/core/front_internal.h"
#include "front/resp/shards/prefix_table.h"

struct shards_state {
    struct loaded_script {
        uint32_t crc; /* of its SHA-1 */
        int64_t until_ns;
    } loaded_scripts[16];         /* at a gateway: those that all shards had a moment ago (shards/shard_scripts.c) */
    struct prefix_table prefixes; /* shards/shard_usage.h */
    bool counts_crossings;        /* in that table, and not the scripts from before the first split */
};

static inline struct shards_state *shards_of(const struct front *front)
{
    return front_state(front, FRONT_PART_shards);
}

#endif
