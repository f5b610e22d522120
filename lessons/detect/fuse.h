/* FUSE (fuse_groups.h) as a protocol of its own, so that it can be simulated, explored and drawn: an application that
 * does nothing but keep groups. The first member is the root of a group of all, and each other of a pair with the one
 * that is as far from the end as it is from the beginning. When its group fails, a root makes the next.
 *
 * Members note "joins" and "is notified" with the node of the root. Any update makes a member signal all groups that it
 * has joined, and is answered with OK. Nothing is stored. */
#ifndef LOCKSTEP_PROTOCOL_DETECT_FUSE_H
#define LOCKSTEP_PROTOCOL_DETECT_FUSE_H

#include "lessons/detect/fuse_groups.h"

extern const struct protocol fuse_protocol;

/* Of a member of that protocol. */
const struct fuse_groups *fuse_groups_of(const void *member);

/* The places in the group that this one keeps. */
uint64_t fuse_kept_members(uint32_t place, uint32_t member_count);

#endif
