/* Whether the keys of a prefix gain by a shard of their own (placement_prefixes.h). */
#include "placement/placement_prefixes.h"

#include "placement/placement_internal.h"

enum { COMMANDS_A_USE_TO_GATHER = 50, COMMANDS_A_USE_TO_SPREAD = 200 };

/* Whoever has split a cluster wants its data spread, so most of much data is not put back into one shard. */
enum placement_fit placement_fit_of_spread(const struct placement_cluster *cluster, uint64_t bytes, uint64_t commands,
                                           uint64_t joint_uses)
{
    uint64_t all_bytes = 0;
    for (const struct placement_group *at = cluster->groups; at < cluster->groups + cluster->group_count; at++)
        all_bytes += at->kind == PLACEMENT_SHARD ? at->bytes : 0;
    if (bytes > split_bytes_on(cluster, nullptr) / 2 || (bytes > LARGE_BYTES_MIN && bytes > all_bytes / 2))
        return PLACEMENT_TOO_LARGE;
    bool is_quiet = commands <= placement_quiet_load(cluster->goals.split_load);
    return is_quiet || commands <= COMMANDS_A_USE_TO_GATHER * joint_uses ? PLACEMENT_FITS : PLACEMENT_TOO_BUSY;
}

enum placement_fit placement_fit_of_kept(const struct placement_cluster *cluster, const struct placement_group *shard,
                                         uint64_t joint_uses)
{
    if (shard->bytes > split_bytes_on(cluster, &shard->members))
        return PLACEMENT_TOO_LARGE;
    bool is_hot = cluster->goals.split_load > 0 && shard->load > cluster->goals.split_load && !shard->has_busy_slot;
    return is_hot && shard->load > COMMANDS_A_USE_TO_SPREAD * joint_uses ? PLACEMENT_TOO_BUSY : PLACEMENT_FITS;
}
