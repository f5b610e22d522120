/* The level (contract/level.h) that a group is known to have.
 *
 * No request is executed below the oldest level that is served, since the node holds it back until then. What needs a
 * later level must not go to a group that is not known to have it, because members of an older build would misread it.
 * A level never falls, so what has been seen once is remembered. A member sees the level in its own state, which is
 * behind for a while after a start. A gateway has no state, and sees none. */
#ifndef LOCKSTEP_ACCESS_KNOWN_GROUP_H
#define LOCKSTEP_ACCESS_KNOWN_GROUP_H

#include "service/directory/directory.h"

struct access;

struct known_group {
    uint32_t number;
    uint16_t level; /* it has this one at least */
    uint16_t marks; /* for the front's own use; 0 at first */
};

struct known_groups {
    uint32_t other_count;
    struct known_group list[DIRECTORY_GROUPS_MAX + 1]; /* ascending; `default` is always the first */
};

/* The entry of a group that is hosted or reached from here, made if there is none. It is valid until the next call. */
struct known_group *known_group_of(struct access *access, uint32_t group);
bool known_group_has_level(struct access *access, uint32_t group, uint32_t level);

#endif
