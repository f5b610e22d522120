/* What the part `rights` keeps (core/part.h). */
#ifndef LOCKSTEP_FRONT_RESP_RIGHTS_RIGHTS_STATE_H
#define LOCKSTEP_FRONT_RESP_RIGHTS_RIGHTS_STATE_H

#include "access/proof.h"
#include "front/resp/core/front_internal.h"

/* Commands are named by their ordinal on the connection, since one that stalls is looked at several times. */
struct login {
    bool on_trial;    /* the users were not confirmed when it gave the password of this hash */
    bool carried;     /* from an earlier process */
    uint32_t spared;  /* a digest of how its user logs in, since this connection itself has changed that; or 0 */
    char *hash;       /* see connection_password_hash; NULL: it has given no password */
    uint64_t version; /* of the users by which the login was judged */
    uint64_t waiting_command, question; /* that command waits for the answer to that question, until then */
    int64_t until_ns;
    uint64_t paid_command;
    int64_t paid_ns;
};

static inline struct login *login_of(const struct connection *connection)
{
    return connection_state(connection, FRONT_PART_rights);
}

/* Is it waiting for the answer to a command that may change who logs in? */
static inline bool connection_changes_logins(const struct connection *connection)
{
    return connection->errand != NULL &&
           (rights_op_changes(connection->last_op) || connection->last_op == OP_CONFIG_SET);
}

/* A digest of that user's permissions; 0: it has all. */
uint64_t rights_digest_of(const struct known_user *user);

/* rights_guard.c: what rights_etcd.h closes. False: `reply` has the error. */
bool rights_allow_past_etcd(struct front_call *call, struct buffer *reply);

#endif
