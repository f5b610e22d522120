/* How much memory do the keys of some prefixes take? All keys are scanned (key_scan.h). A sample would not do, because
 * most of a job queue may be in one list. */
#ifndef LOCKSTEP_CLI_SHARDS_PREFIX_SIZES_H
#define LOCKSTEP_CLI_SHARDS_PREFIX_SIZES_H

#include "admin/cluster_link.h"
#include "service/kv/shard/key_prefix.h"

struct prefix_size {
    struct key_prefix prefix;
    double keys, bytes;
};

/* Asks the node at `address`, and prints its progress to standard error if it takes long. It stops measuring a prefix
 * that has more than `bytes_max`. If it returns false, `why` says why. */
bool prefix_sizes_measure(const char *address, struct prefix_size *sizes, size_t count, double bytes_max,
                          char why[CLUSTER_WHY_SIZE]);

#endif
