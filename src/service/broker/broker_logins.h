/* The logins on which sessions and wills rest, from LEVEL_REVOCATION on.
 *
 * The broker does not know the users. It keeps what each CONNECT says about its login, lists that for those who do know
 * them, and takes their verdicts.
 *
 *     BROKER_OP_LOGINS  a read. Its argument is the u64 number of a session, or 0. Adds the logins of some sessions
 *                       behind that one, or none at the end. Those of routes have no owner
 *     BROKER_OP_REVOKE  its argument is verdicts. One does nothing if its session has had another CONNECT since */
#ifndef LOCKSTEP_SERVICE_BROKER_BROKER_LOGINS_H
#define LOCKSTEP_SERVICE_BROKER_BROKER_LOGINS_H

#include "service/broker/broker_wire.h"

struct broker_login {
    uint64_t session, last_connect;
    uint64_t version, means;         /* as in struct broker_connect */
    struct span client, owner, will; /* the last is a topic, or empty */
};
/* False at the end. */
bool broker_login_next(struct wire *logins, struct broker_login *out);
/* The verdict drops the session's will, and perhaps ends the session. False: the heap is full. */
bool broker_verdict_append(struct buffer *verdicts, const struct broker_login *login, bool ends_session);

/* ---- for the service ---- */

struct broker;
/* The result lies in the broker's scratch. */
struct span broker_logins_list(struct broker *broker, struct span argument);
void broker_logins_revoke(struct broker *broker, struct span verdicts);
/* In broker_session.c. */
void broker_will_drop(struct broker *broker, uint64_t number);

#endif
