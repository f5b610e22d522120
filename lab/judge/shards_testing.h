/* For tests with the clients of lab/world/sites/shard_clients.h. What must hold is listed in settling.h and tasks.h,
 * in the same folder. */
#ifndef LOCKSTEP_LAB_JUDGE_SHARDS_TESTING_H
#define LOCKSTEP_LAB_JUDGE_SHARDS_TESTING_H

#include "front/resp/tx/coordinator.h"
#include "lab/world/sites/shard_clients.h"
#include "lab/world/world_sites_testing.h"
#include "service/directory/kv_groups.h"
#include "service/kv/kv_state.h"

/* Prints what has happened in all runs. Returns false if something has not. */
static inline bool shards_tell_sights(void)
{
#define SHARD_SIGHT_TEXT(name, text) text,
    static const char *const texts[] = {SHARD_SIGHTS(SHARD_SIGHT_TEXT)};
    bool all = true;
    print_message("%9llu transactions committed\n", (unsigned long long)sights[SIGHT_COMMITTED]);
    for (uint32_t i = 0; i < SEEN_COUNT; i++) {
        print_message("%9llu %s\n", (unsigned long long)seen[i], texts[i]);
        all &= seen[i] > 0;
    }
    return all;
}

#endif
