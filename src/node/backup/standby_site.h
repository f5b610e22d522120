/* What the replicas that share the shards of a site know of each other (standby.h), for the balancer. */
#ifndef LOCKSTEP_NODE_BACKUP_STANDBY_SITE_H
#define LOCKSTEP_NODE_BACKUP_STANDBY_SITE_H

#include "node/kernel/node_internal.h"

/* Is this node such a replica, in a cluster with shards? */
bool node_shares_shards(const struct node *node);
/* Is that node one too, at the same site? True for this node itself. */
bool node_is_at_own_site(const struct node *node, uint32_t id);

/* The rest is for a node at the own site, this one included. */
/* Has it reported in the last seconds? If not, it seems to have no copies. */
bool node_site_hears(const struct node *node, uint32_t id);
/* The data that it can hold; 0: there is no limit. */
uint64_t node_site_capacity(const struct node *node, uint32_t id);
enum site_copy { SITE_COPY_NONE, SITE_COPY_BEHIND, SITE_COPY_CURRENT };
enum site_copy node_site_copy(const struct node *node, uint32_t id, uint32_t group);

/* For a shard that another node of the site is to hold instead of this one, or no longer is to. Call it again and
 * again. True: the site's point does not need this copy, so it may go now. */
bool member_standby_leaves(struct member *member, bool leaves);

#endif
