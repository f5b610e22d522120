/* What stays of a deleted user, from LEVEL_REVOCATION on.
 *
 * A certificate, a token or an MQTT login whose name is unknown may count as "default". So deleting a user would give
 * its clients the rights of "default". A *trace* prevents that. It is an entry among the users that is switched off and
 * never shown. Its name is a space and the user's name, which no client can create. A new user of that name replaces
 * it.
 */
#ifndef LOCKSTEP_SERVICE_USERS_USER_TRACE_H
#define LOCKSTEP_SERVICE_USERS_USER_TRACE_H

#include "service/users/user.h"

#define TRACE_TEXT " off\n\n\n\n\n -@all\n"

static inline bool users_is_trace(struct span name)
{
    return name.size > 1 && name.size <= USER_NAME_SIZE_MAX && name.data[0] == ' ';
}

/* The longest names lose their last byte. */
static inline struct span users_trace_name(struct span name, uint8_t out[USER_NAME_SIZE_MAX])
{
    size_t size = name.size < USER_NAME_SIZE_MAX ? name.size : USER_NAME_SIZE_MAX - 1;
    out[0] = ' ';
    if (size > 0)
        memcpy(out + 1, name.data, size);
    return span_of(out, 1 + size);
}

#endif
