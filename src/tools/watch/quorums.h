/* The groups of a surveyed cluster (survey.h), and the state of each of their members. `status`, `doctor` and the
 * probes all judge quorums with these functions. */
#ifndef LOCKSTEP_CLI_WATCH_QUORUMS_H
#define LOCKSTEP_CLI_WATCH_QUORUMS_H

#include "admin/figures.h"

/* A node's figures of one group; NULL if the node does not host the group, or is a gateway. */
const json_t *group_at(const json_t *node, const json_t *group);

/* An array with each group once, as seen by the member that has its newest configuration and the most of its log. The
 * caller frees it. */
json_t *groups_of(const json_t *nodes);

/* Does an array of numbers, such as a group's "member_ids", contain this id? */
bool ids_have(const json_t *ids, uint32_t id);

/* How many members the group needs for each decision; 0 if its protocol does not work with quorums. */
uint32_t group_quorum(const json_t *group);

/* Why the member on this node cannot store and acknowledge a write, as in "does not answer"; NULL if it can. `node` is
 * NULL for a member that the survey did not find. */
const char *member_defect(const json_t *node, const json_t *group);

/* Is this a PBFT member that has all its data again, but votes only from the next view on? It is no defect, since the
 * group changes its view when it needs that vote. */
bool member_awaits_view(const json_t *own);

/* The node has too little memory for its member of that group, but has kept its files. */
bool member_is_suspended(const json_t *node, const json_t *group);

/* The node has started with an empty directory, and has not found its cluster yet. */
bool node_is_empty(const json_t *node);

/* Are both nodes connected with each other, and has each heard the other recently? */
bool nodes_linked(const json_t *node, const json_t *other);

/* Counts the members in `ids` that are linked with enough others among them to form a quorum of `needed`. */
uint32_t quorum_linked(const json_t *nodes, const json_t *ids, uint32_t needed);

#endif
