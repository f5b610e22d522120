/* What directory/ uses of memory/. */
#ifndef LOCKSTEP_NODE_MEMORY_SUSPEND_H
#define LOCKSTEP_NODE_MEMORY_SUSPEND_H

#include "node/kernel/node_internal.h"

/* Must a member be suspended (node/node_suspended.h) before anything more is executed? */
bool node_lacks_memory(const struct node *node);
/* The next one, or NULL if the rest fits. It also returns NULL, and stops the node, if suspending would not help. */
struct member *node_member_to_suspend(struct node *node);

#endif
