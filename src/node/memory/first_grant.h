/* What the parts that submit other nodes' updates use of memory/. */
#ifndef LOCKSTEP_NODE_MEMORY_FIRST_GRANT_H
#define LOCKSTEP_NODE_MEMORY_FIRST_GRANT_H

#include "node/kernel/node_internal.h"

/* True while the group has no grant, and this node's is not with the member. An update that is submitted then could be
 * ordered before every grant, and nothing would bound it. */
bool member_lacks_first_grant(struct member *member);

#endif
