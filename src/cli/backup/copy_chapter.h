/* The copies in the data directories that `lockstep recover` has opened, read as if they were a backup: each group's
 * last checkpoint, and the commands behind it. So points.h finds the last round of markers that is whole in all. */
#ifndef LOCKSTEP_CLI_BACKUP_COPY_CHAPTER_H
#define LOCKSTEP_CLI_BACKUP_COPY_CHAPTER_H

#include "cli/backup/chapter.h"

struct copy_chapter {
    struct record_source source;
    struct chapter chapter;
    struct copy_record *records;
    uint32_t count, capacity;
    struct buffer body;
};

/* Takes each group from the node that has come furthest in it. The nodes are borrowed, and `out` must not be moved.
 * Ends the program if a copy cannot be read. */
void copy_chapter_make(struct copy_chapter *out, struct node *const *nodes, uint32_t count);

#endif
