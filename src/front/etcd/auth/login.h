/* Logging in, and what nodes tell each other of tokens (token.h): the public keys that check them, and their uses. */
#ifndef LOCKSTEP_ETCD_AUTH_LOGIN_H
#define LOCKSTEP_ETCD_AUTH_LOGIN_H

#include "front/etcd/etcd_call.h"

/* Answers a call of Authenticate with a token, now or later. False: the password is wrong, and nothing was done. */
bool login_answer(struct etcd_call *call, struct span name, struct span password);
/* The `end` of that method. */
void login_end(struct etcd_call *call);
/* These two tell the group of the uses of tokens, and of the node's key after a login without a quorum. */
void login_turn(struct etcd_front *front);
int64_t login_next_ns(const struct etcd_front *front);

/* Before a call's token is judged. It waits while the group is asked for a signer that is not known here, or whether a
 * token that seems to have ended has been used elsewhere. Each is done once for a call. If the group does not answer,
 * the call is refused as unavailable, since its token may be good. A request that `needs_no_quorum` is judged by what
 * this node knows, unless there is a leader to ask. */
enum etcd_verdict login_look_up(struct etcd_call *call, bool needs_no_quorum);
/* May a client send a large request before its token can be judged? Anybody can make a token that must be looked up, so
 * only a few may in each second. */
bool login_gives_credit(struct etcd_front *front, struct span token);

#endif
