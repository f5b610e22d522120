/* Which ports of this node give etcd's keys to a client that has neither a password nor a certificate.
 *
 * An operator who guards the etcd port expects those keys to be safe. But Redis' port gives out backups, and the peer
 * port gives out everything. The other ports add no way in: the dashboard logs in at Redis' port, metrics have no keys,
 * MQTT cannot reach the group `names`, and DNS shows only its own records. */
#ifndef LOCKSTEP_HOST_REAL_EXPOSURE_H
#define LOCKSTEP_HOST_REAL_EXPOSURE_H

#include "base/buffer.h"

struct real_host;

/* Warns when this node guards an etcd port while another of its ports is open, once for each time that this begins. */
void exposure_tell(struct real_host *host);
/* Appends the figures from which `doctor` judges the whole cluster. */
void exposure_print(const struct real_host *host, struct buffer *out);

#endif
