/* What directory/ uses of memory/. */
#ifndef LOCKSTEP_NODE_MEMORY_SUSPEND_H
#define LOCKSTEP_NODE_MEMORY_SUSPEND_H

#include "node/kernel/node_internal.h"

/* Must a member be suspended (node/node_suspended.h) before anything more is executed? */
bool node_lacks_memory(const struct node *node);
/* The next one, or NULL if the rest fits. It also returns NULL, and stops the node, if suspending would not help. */
struct member *node_member_to_suspend(struct node *node);
/* While the member is restored: is it to be suspended, rather than load more of its checkpoint? */
bool member_must_stop_loading(const struct member *member);
/* Can a member with so much data be resumed, with a margin to where the node would suspend one again? */
bool node_has_room_for(const struct node *node, uint64_t bytes);

#endif
