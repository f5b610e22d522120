/* What systemd is told (sd_notify(3)), and what it passes (sd_listen_fds(3)). Where it has not started this process,
 * nothing here does anything.
 *
 * docs/operating/restarting.md and socket-activation.md say what the units need. */
#ifndef LOCKSTEP_CLI_SYSTEMD_H
#define LOCKSTEP_CLI_SYSTEMD_H

#include <stdbool.h>

#include "host/real/parcel.h"
#include "node/node.h"

bool systemd_is_there(void);
/* The start needs more time, for that reason. */
void systemd_starting(const char *doing);
/* The ports are open. That waits for no quorum: the other machines may be started only when this one has. */
void systemd_ready(const struct node *node);
/* For `systemctl status`; says only what has changed. */
void systemd_status(const struct node *node);
void systemd_stopping(void);

/* Its store of descriptors, which it keeps over a restart and closes when the unit stops or fails for good. */
void systemd_store(const struct parcel *parcel);
/* Also takes the sockets of socket activation (host/real/activation.h). False, with a sentence: one is of no use. */
bool systemd_fetch(struct parcel *parcel, char *why, size_t why_size);
/* Until then a start that fails leaves them to the next; after it, a connection that this process closes is closed. */
void systemd_forget(void);
/* systemd never stops retrying, so after 20 failed starts this has it close the connections that it keeps. */
void systemd_start_failed(void);

/* After an attempt to start. False, with a sentence: an activated socket was in its way, or nobody serves one. */
bool systemd_sockets_fit(bool started, char *why, size_t why_size);

#endif
