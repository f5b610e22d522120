/* The copies in the data directories that `lockstep recover` has opened, read as if they were a backup: each group's
 * last checkpoint, and the commands behind it. So backup/points.h finds the last round of markers that is whole in all.
 */
#ifndef LOCKSTEP_CLI_BACKUP_COPY_CHAPTER_H
#define LOCKSTEP_CLI_BACKUP_COPY_CHAPTER_H

#include "tools/rebuild/source.h"
#include "node/backup/salvage.h"

/* Takes each group from the node whose copy `salvage` chooses; with only one node that may be NULL. If those copies
 * have no point, it takes the latest that any one node has. A later point in a standby's file (node/backup/standby.h)
 * comes before both. False: there is none. Ends the program if a copy cannot be read. The chapter borrows the nodes. */
bool copied_point_find(struct chosen_point *out, struct node *const *nodes, uint32_t count,
                       const struct salvage *salvage);
void copied_point_free(struct chosen_point *point);

/* All of one node's streams, or else what its file has. The chapter borrows the node, and has no SAVED. */
struct chapter *copy_chapter_of(struct node *node, bool in_file);
void copy_chapter_free(struct chapter *chapter);

#endif
