/* What the part `rights` keeps (core/part.h). */
#ifndef LOCKSTEP_FRONT_RESP_RIGHTS_RIGHTS_STATE_H
#define LOCKSTEP_FRONT_RESP_RIGHTS_RIGHTS_STATE_H

#include "front/resp/core/front_internal.h"

/* Commands are named by their ordinal on the connection, since one that stalls is looked at several times. */
struct login {
    char *name;                         /* NULL: "default" */
    bool on_trial;                      /* the users were not confirmed when it gave the password of this hash */
    bool carried;                       /* from an earlier process */
    char *hash;                         /* see connection_password_hash; NULL: it has given no password */
    uint64_t waiting_command, question; /* that command waits for the answer to that question, until then */
    int64_t until_ns;
    uint64_t paid_command;
    int64_t paid_ns;
};

static inline struct login *login_of(const struct connection *connection)
{
    return connection_state(connection, FRONT_PART_rights);
}

#endif
