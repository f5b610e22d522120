/* What other parts use of directory/, which creates and drops groups while the node runs (node_groups.c). */
#ifndef LOCKSTEP_NODE_DIRECTORY_DIRECTORY_H
#define LOCKSTEP_NODE_DIRECTORY_DIRECTORY_H

#include "node/kernel/node_start.h"

/* The note was lost, and these groups have something on the disk; more of them may be told. */
void node_groups_lost(struct node *node, const uint32_t *groups, uint32_t count);
/* For a node that is salvaged, and so has no turns: restores those of these groups that the directory lists. Returns
 * false if memory is lacking or the node has failed. */
bool node_groups_salvage(struct node *node, const struct directory *directory);
/* Does the first group's state here hold the directory? */
bool node_has_directory(const struct node *node);
/* Reads the note; 0, or the error of note_read. */
int node_groups_read(struct node *node);
/* Writes it, with another bound. */
int node_groups_note(struct node *node, uint64_t first_from);
/* Makes the member of a group of the directory; NULL when memory or this build lack what it needs. */
struct member *node_host_group(struct node *node, const struct directory_group *group);
/* node_restore_checkpoints, but members that do not fit into the memory are left unloaded; and later suspended. */
int node_groups_load(struct opening *opening);
void node_groups_suspend_unloaded(struct opening *opening);
/* Was the group created while promises of this node may have been lost? */
bool node_group_was_lost(const struct node *node, uint32_t number);
/* Is that so for this member's group, and is there no quorum to refill the member? Such a member may never store that
 * it forgot. It starts amnesiac for as long as the identity is not `initialised`. */
bool member_is_lost_for_good(const struct member *member);
/* Does the identity say that what the disk has of this member may be older than its promises? */
bool member_may_be_outdated(const struct member *member, const struct identity *identity);
/* Writes the note into a new data directory, for node `id` of a cluster that begins with those groups. */
int node_groups_found(struct disk *disk, struct heap *heap, uint64_t tag, uint32_t id,
                      const struct directory *directory);

#endif
