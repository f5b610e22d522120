/* Rights on ranges of keys, derived from a user's ACL.
 *
 * Reading counts as GET, putting as SET and deleting as DEL, and one selector must allow both the command and the keys.
 * A single key may match any pattern. A range must lie within one pattern that is a prefix followed by a star, because
 * only such a pattern is sure to match every key that the range may ever hold. */
#ifndef LOCKSTEP_ETCD_AUTH_RANGE_RIGHTS_H
#define LOCKSTEP_ETCD_AUTH_RANGE_RIGHTS_H

#include "access/users.h"

enum range_use { RANGE_READ, RANGE_PUT, RANGE_DELETE };

/* Key and end are as in service/names/names.h. */
bool range_is_allowed(const struct known_user *user, enum range_use use, struct span key, struct span end);
bool range_all_are_allowed(const struct known_user *user, enum range_use use);
/* Is there any pattern under which the user may do that? */
bool range_any_is_allowed(const struct known_user *user, enum range_use use);

#endif
