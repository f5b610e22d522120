/* Waiting for a drained replica to hand its shards to the others of its site (node/balance/balance_site.c). */
#ifndef LOCKSTEP_CLI_MEMBERS_SITE_DRAIN_H
#define LOCKSTEP_CLI_MEMBERS_SITE_DRAIN_H

#include "tools/members/census.h"

/* Returns at once unless that node is a running replica that shares the shards. It waits for as long as another shard
 * leaves within `patience_ns`. Returns how many are left, not counting those that all other replicas have too,
 * apart from the `leaving` ones. */
uint32_t site_await_drain(struct census *census, uint32_t node, const struct node_set *leaving, int64_t patience_ns);

#endif
