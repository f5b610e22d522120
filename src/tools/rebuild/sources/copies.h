/* The copies of groups in the data directories that `lockstep recover` has opened. It takes those that
 * node/backup/salvage.h chooses, and tells the operator what is lost. */
#ifndef LOCKSTEP_CLI_BACKUP_COPIES_H
#define LOCKSTEP_CLI_BACKUP_COPIES_H

#include "tools/rebuild/source.h"
#include "node/backup/salvage.h"

struct copies {
    const char *empty; /* the value of --empty, or NULL */
    bool may_tear;     /* --latest */
    struct salvage salvage;
    const struct salvaged_copy **taken; /* that of `default` is the first */
    uint32_t taken_count, taken_capacity;
};

/* Executes the logs of all groups of those nodes. Their `paths` are borrowed. */
void copies_add(struct copies *copies, struct node *const *nodes, char *const *paths, uint32_t count);
/* The ends of the copies. It ends the program if a group has no copy and is not named in `empty`, which `default`
 * cannot be. It accepts the copies if they make one whole state (wholeness.h), or with `may_tear`. */
struct group_source copies_source(struct copies *copies);

#endif
