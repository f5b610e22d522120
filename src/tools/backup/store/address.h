/* "rclone:REMOTE:PATH". REMOTE is the name of a remote, or ":" and that of a backend. It may be followed by the
 * parameters of a connection string, ",KEY=VALUE...", which may be secret and are kept out of all messages. */
#ifndef LOCKSTEP_CLI_BACKUP_STORE_ADDRESS_H
#define LOCKSTEP_CLI_BACKUP_STORE_ADDRESS_H

#include "base/buffer.h"

#define STORE_PREFIX "rclone:"

struct store_address {
    const char *root;       /* for rclone: "REMOTE:PATH" */
    const char *name;       /* for people: the argument, with ",..." for the parameters */
    struct span parameters; /* within `root`, from the first comma on */
};

/* Fails if it has another form. The texts live as long as the process. */
struct store_address store_address_of(const char *argument);
/* Takes the parameters' values, and the queries of URLs, out of what rclone has said. */
void store_address_hide(const struct store_address *address, struct buffer *text);

#endif
