/* `lockstep member invite` and `fit`, with which a script keeps a cluster at the size that it wants. Both say how the
 * cluster is to be, so they change nothing if it is so already. */
#ifndef LOCKSTEP_CLI_MEMBERS_MEMBER_FIT_H
#define LOCKSTEP_CLI_MEMBERS_MEMBER_FIT_H

#include "tools/members/goal.h"

/* Admits a node at that peer address, unless the cluster has one there that is not leaving, and prints its number. */
bool member_invite(struct pursuit *pursuit, const char *address);

/* Adds the goal of that group, if it needs one, for a cluster that the nodes of `go` have left. */
void member_fit_group(struct pursuit *pursuit, const struct node_set *go, const struct listed_group *group);
/* Lets all other nodes than those of `go` have shards again, since an earlier command may have drained them. */
bool member_fit_undrain(struct pursuit *pursuit, const struct node_set *go);

#endif
