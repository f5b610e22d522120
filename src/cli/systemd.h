/* What systemd is told (sd_notify(3)). Where it has not started this process, nothing here does anything.
 *
 * A unit wants Type=notify and, for connections to outlive a restart, a FileDescriptorStoreMax= and a LimitNOFILE= some
 * hundred above --max-connections, with AF_UNIX and memfd_create allowed. */
#ifndef LOCKSTEP_CLI_SYSTEMD_H
#define LOCKSTEP_CLI_SYSTEMD_H

#include <stdbool.h>

#include "node/node.h"

bool systemd_is_there(void);
/* The start needs more time, for that reason. */
void systemd_starting(const char *doing);
/* The ports are open. That waits for no quorum: the other machines may be started only when this one has. */
void systemd_ready(const struct node *node);
/* For `systemctl status`; says only what has changed. */
void systemd_status(const struct node *node);
void systemd_stopping(void);

#endif
