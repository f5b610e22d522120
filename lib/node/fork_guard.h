/* Decides which process goes on with a program's node after a fork: the first one that works on it.
 *
 * Both have its files and sockets, so only one may. Before the fork the threads for the disk pause between two
 * operations. Whichever process goes on finds none half done, and the other one begins no further one. */
#ifndef LOCKSTEP_HOST_REAL_FORK_GUARD_H
#define LOCKSTEP_HOST_REAL_FORK_GUARD_H

#include <stdbool.h>

struct fork_guard;
struct real_disk;

/* NULL: there is no memory. */
struct fork_guard *fork_guard_open(struct real_disk *disk);
/* In place of fork_guard_leave. */
void fork_guard_close(struct fork_guard *guard);

/* Around all work on the node. False: it is lost to this process. The child of a fork between the two loses it. */
bool fork_guard_enter(struct fork_guard *guard);
void fork_guard_leave(struct fork_guard *guard);

/* This process has the node through a fork, and has not taken it over. */
bool fork_guard_is_inherited(const struct fork_guard *guard);

#endif
