/* A node that restarts executes the commands that are in its log behind its checkpoint. Until it has done so it is
 * *loading*: requests wait, and get -LOADING at their deadline, because no other node is to blame.
 *
 * A node replays only what it knows to be committed. While it waits for a leader to tell it that, it is not loading,
 * unless it is its group's only member. */
#ifndef LOCKSTEP_NODE_NODE_LOADING_H
#define LOCKSTEP_NODE_NODE_LOADING_H

#include <stdbool.h>

struct node;

#define NODE_LOADING "LOADING this node is replaying its log after a restart; the command has not been executed"

/* True if that holds for any of its groups. */
bool node_is_loading(const struct node *node);

#endif
