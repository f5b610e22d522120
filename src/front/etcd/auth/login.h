/* Logging in, and the public keys by which tokens are checked (token.h). */
#ifndef LOCKSTEP_ETCD_AUTH_LOGIN_H
#define LOCKSTEP_ETCD_AUTH_LOGIN_H

#include "front/etcd/etcd_call.h"

/* Answers a call of Authenticate with a token, now or later. False: the password is wrong, and nothing was done. */
bool login_answer(struct etcd_call *call, struct span name, struct span password);
/* The `end` of that method. */
void login_end(struct etcd_call *call);
/* After a login without a quorum, these two try to add the node's key until the group has it. */
void login_turn(struct etcd_front *front);
int64_t login_next_ns(const struct etcd_front *front);

/* Before a call's token is judged. True: the token's signer is not known here, and the call is woken when the group has
 * been asked for it. That is done once for each call. */
bool login_awaits_signer(struct etcd_call *call);
/* May a client send a large request before its token can be judged? Anybody can name an unknown signer, so only a few
 * may in each second. */
bool login_gives_credit(struct etcd_front *front, struct span token);

#endif
