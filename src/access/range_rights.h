/* Rights on ranges of etcd's keys, derived from a user's ACL, or given by its roles (service/users/user_roles.h).
 *
 * Reading counts as GET, putting as SET and deleting as DEL, and one selector must allow both the command and the keys.
 * A single key may match any pattern. A range must lie within one pattern that is a prefix followed by a star, because
 * only such a pattern is sure to match every key that the range may ever hold.
 *
 * `auth enable` *locks* the keys. Then a pattern counts only if it begins with a slash, as those do that are written
 * for etcd's keys. So a user with all of Redis' keys has none of etcd's. */
#ifndef LOCKSTEP_ACCESS_RANGE_RIGHTS_H
#define LOCKSTEP_ACCESS_RANGE_RIGHTS_H

#include "access/users.h"

enum range_use { RANGE_READ, RANGE_PUT, RANGE_DELETE };

/* Key and end are as in service/names/names.h. */
bool range_is_allowed(const struct known_user *user, enum range_use use, struct span key, struct span end);
bool range_all_are_allowed(const struct known_user *user, enum range_use use);
/* Is there any pattern under which the user may do that? */
bool range_any_is_allowed(const struct known_user *user, enum range_use use);
/* The same for one key, or with NULL for any, and for a command of the Redis port in the place of GET, SET or DEL. */
bool range_key_is_allowed(const struct known_user *user, const struct command_spec *spec, unsigned right,
                          const struct span *key);
/* Has it the role `root`? */
bool range_is_root(const struct known_user *user);
bool range_is_locked(const struct users *users);
/* False: the user may do anything to any key. */
bool range_is_limited(const struct known_user *user);

/* Goes through the texts that may grant the user a range: its own, and those of its roles. It begins as zeros. */
struct range_holders {
    bool has_begun;
    struct span rules;
};
bool range_next_holder(const struct known_user *user, struct range_holders *holders, struct span *text);

#endif
