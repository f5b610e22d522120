/* What a connection's machine has asked any node of the cluster (node/node_referrals.h). */
#ifndef LOCKSTEP_FRONT_FRONT_REFERRAL_H
#define LOCKSTEP_FRONT_FRONT_REFERRAL_H

#include "front/resp/core/front_internal.h"
#include "node/node_referrals.h"

/* Tells all nodes that the client's machine has asked that question. */
void front_refer(const struct connection *connection, enum referral_kind kind);
/* The name by which the nodes know the client's machine. */
struct span front_machine_of(const struct connection *connection);

#endif
