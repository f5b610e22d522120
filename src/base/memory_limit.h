/* How much memory this process may use. For the hosts and the command line; the cores never ask. Each function
 * returns 0 if the limit cannot be read just now, as when the process has no descriptor left. */
#ifndef BASE_MEMORY_LIMIT_H
#define BASE_MEMORY_LIMIT_H

#include <stdint.h>

/* The smallest of the machine's memory, the limits of the process's control groups (a container's, or a systemd
 * unit's MemoryMax), `ulimit -v` and `ulimit -d`, in bytes. UINT64_MAX when none of them is known. */
uint64_t memory_limit(void);

/* The limit of the control groups alone, version 1 or 2, with those of their ancestors. `groups` and `mounts` name
 * files in the formats of /proc/self/cgroup and /proc/self/mountinfo. UINT64_MAX when there is no limit. */
uint64_t memory_limit_of_cgroups(const char *groups, const char *mounts);
uint64_t memory_limit_of_own_cgroups(void);

#endif
