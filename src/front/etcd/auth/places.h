/* The limits that a user has for connections. In etcd's API each call names its user, so a connection counts as one of
 * every user that has made a call on it, until it ends. */
#ifndef LOCKSTEP_ETCD_AUTH_PLACES_H
#define LOCKSTEP_ETCD_AUTH_PLACES_H

#include "front/etcd/etcd_call.h"

/* Sets the call's `place`. False: the user has too many connections, and the call has been finished. */
bool place_call(struct etcd_call *call, struct known_user *user);

#endif
