/* Whether the keys of a prefix gain by a shard of their own. Like the rest of placement, this is pure.
 *
 * A *joint use* is a script, a transaction or a command such as LMOVE that has several of the keys. Over shards it
 * costs as much as some dozens of plain commands. But the shard of a prefix cannot split, so it must be able to hold
 * and serve all those keys. A prefix must double its size, or fall to a quarter of its share of joint uses, between
 * the verdict that gathers it and the one that spreads it again. */
#ifndef LOCKSTEP_PLACEMENT_PLACEMENT_PREFIXES_H
#define LOCKSTEP_PLACEMENT_PLACEMENT_PREFIXES_H

#include "placement/placement.h"

enum placement_fit {
    PLACEMENT_FITS,
    PLACEMENT_TOO_LARGE,
    PLACEMENT_TOO_BUSY, /* with commands that gain nothing by one shard */
};

/* For keys that are spread. `commands` are those that run within one shard. Both rates are per second. */
enum placement_fit placement_fit_of_spread(const struct placement_cluster *cluster, uint64_t bytes, uint64_t commands,
                                           uint64_t joint_uses);
/* For the shard of a prefix, which may still be gathering. */
enum placement_fit placement_fit_of_kept(const struct placement_cluster *cluster, const struct placement_group *shard,
                                         uint64_t joint_uses);

#endif
