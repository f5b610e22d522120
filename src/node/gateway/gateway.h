/* What the part directory/ uses of gateway/: how a gateway learns the groups, and which gateways are enrolled. */
#ifndef LOCKSTEP_NODE_GATEWAY_GATEWAY_H
#define LOCKSTEP_NODE_GATEWAY_GATEWAY_H

#include "node/kernel/node_internal.h"

/* Is this the node of a client that follows the members' directory? */
bool node_learns_directory(const struct node *node);
/* Fills in what a client's specification of a listed group has of its own; served_by is NULL where this build lacks it.
 */
void node_learn_spec(const struct node *node, const struct directory_group *group, struct group_spec *spec);
/* Can a client compare the answers of its members? They need a common order, and there must be as many as it asks
 * (group_spec.vote). Of other groups it is no client. */
bool node_learn_suits(const struct node *node, const struct directory_group *group);
/* Asks when it is time. True: the directory, or a group's roster, is a newer one. */
bool node_learn_turn(struct node *node);
int64_t node_learn_next_ns(const struct node *node);
/* Peers and keys become those of the directory as noted. */
void node_enrol_clients(struct node *node);
/* True if an answer has brought a newer directory, which the next node_learn_turn will take. */
bool node_learn_has_news(const struct node *node);

#endif
