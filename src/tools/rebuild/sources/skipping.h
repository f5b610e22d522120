/* What `lockstep recover --skip` leaves out, and what it says about that (node/last_resort.h). */
#ifndef LOCKSTEP_CLI_BACKUP_SKIPPING_H
#define LOCKSTEP_CLI_BACKUP_SKIPPING_H

#include "node/last_resort.h"

struct skip_wish {
    bool fatal;          /* the entries in which one of the nodes has crashed twice */
    const char *entries; /* "default:1234,orders:7"; NULL: none */
};

/* Finds out what is to be skipped in these data directories, and returns what their nodes are to be opened with. If
 * this process crashes in another entry from then on, it names that one. */
struct last_resort *skipping_begin(const struct skip_wish *wish, char *const *directories, int count);
/* After all logs have been executed. Ends the program if one of the wish's `entries` was in none of them. */
void skipping_check(const struct skip_wish *wish);
/* Says what follows for the new cluster. */
void skipping_end(void);

#endif
