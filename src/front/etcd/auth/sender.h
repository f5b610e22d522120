/* Which user a client of the etcd port is. */
#ifndef LOCKSTEP_ETCD_AUTH_SENDER_H
#define LOCKSTEP_ETCD_AUTH_SENDER_H

#include "front/etcd/etcd_call.h"

#define ETCD_DENIED "etcdserver: permission denied"

/* A user; or if that is NULL, the error that the client gets. */
struct sender {
    struct known_user *user;
    bool has_token; /* that is valid */
    enum grpc_code code;
    const char *error;
};

/* After AuthEnable nobody can be "default" here, unless that user needs a password. */
bool sender_is_shut_out(const struct users *users, struct span name);
/* By its token, else by the name in its certificate, else as "default". Both may be empty. A false token is recorded as
 * a failed login, but one that has only ended by that time is not. */
struct sender sender_of(const struct etcd_connection *connection, struct span token, int64_t wall_ns);

#endif
