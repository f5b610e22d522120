/* An identity for a directory that `lockstep recover` finds without one, from its other files and from the options. */
#ifndef LOCKSTEP_CLI_BACKUP_LOST_IDENTITY_H
#define LOCKSTEP_CLI_BACKUP_LOST_IDENTITY_H

#include "storage/identity.h"

struct lost_identity_wish {
    const char *protocol;    /* --former-protocol: raft, paxos, pbft or NULL */
    uint32_t original_level; /* 0: none is given */
};

/* Writes it to `disk`, which is a copy of `path`. It has no name, and its tag stands in for the cluster's number. Ends
 * the program if an option is lacking, or if the files contradict it. */
struct identity lost_identity_replace(const struct lost_identity_wish *wish, struct disk *disk, const char *path);

#endif
