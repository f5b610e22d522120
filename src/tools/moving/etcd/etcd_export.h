/* Copies the keys and leases of the name service, as of one revision, into a running etcd.
 *
 * The keys with leases come last, so that their leases do not run out during a long copy. */
#ifndef LOCKSTEP_CLI_MOVING_ETCD_ETCD_EXPORT_H
#define LOCKSTEP_CLI_MOVING_ETCD_ETCD_EXPORT_H

#include "tools/moving/source.h"

/* `to` holds what its URL says. The cluster's etcd ports are the addresses of this process (admin/addresses.h). */
void etcd_export(const struct source *to, bool replace);

#endif
