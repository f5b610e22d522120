/* The memory limit of a real node. Its container's or its systemd unit's limit may change at any time. */
#ifndef LOCKSTEP_HOST_REAL_HOST_MEMORY_H
#define LOCKSTEP_HOST_REAL_HOST_MEMORY_H

#include "host/real/host.h"

/* That of `ulimit -v`, in bytes. UINT64_MAX: there is none. */
uint64_t host_address_space_limit(void);
/* What the options and the system allow now, in bytes. 0: that is not known. */
uint64_t host_memory_limit(const struct host_options *options);
/* Logs a warning if the node's limit is too low to be kept under load. */
void host_warn_of_little_memory(struct real_host *host);
/* Between two turns: reads the limit again, and passes a new one on to the node and its front. */
void host_follow_memory_limit(struct real_host *host);

#endif
