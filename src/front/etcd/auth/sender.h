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
/* May a client without a login do everything? */
bool sender_port_is_open(const struct users *users);
/* At an open port, the passwords and roles of etcd's users (roles_is_of_etcd) are ignored, as in etcd without `auth
 * enable`. One that has been turned off stays out. `user` may be NULL. */
bool sender_needs_no_login(const struct known_user *user);
/* The user whose rights count: "default" for such a one, and otherwise itself. Its limits stay its own. */
const struct known_user *sender_rights(const struct known_user *user);
/* By its token, else by the name in its certificate, else as "default". Both may be empty. A false token is recorded as
 * a failed login, but one that has only ended by that time is not. */
struct sender sender_of(const struct etcd_connection *connection, struct span token, int64_t wall_ns);

#endif
