/* Which client machines find their node through a sentinel (front/resp/sentinel/sentinel.h), or by the map of slots.
 *
 * A client asks one node where to connect, and then connects to another. That other node must know how the client
 * came to it, so each question is passed on to all peers. A machine is known by a hash of its address. Two machines may
 * therefore be taken for each other, and a question may get lost: nothing that concerns data may depend on this. */
#ifndef LOCKSTEP_NODE_NODE_REFERRALS_H
#define LOCKSTEP_NODE_NODE_REFERRALS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"

struct node;

/* What a client has asked for. A question for the replicas counts as one for the master too. */
enum referral_kind { REFERRAL_MASTER, REFERRAL_REPLICAS, REFERRAL_SLOTS };

/* A client at that host has asked this node. */
void node_refer(struct node *node, struct span host, enum referral_kind kind);
/* Has any client asked any node? The cluster remembers for as long as one of its nodes runs. */
bool node_has_referred(const struct node *node);
/* The same for the clients at one host, and for the master or the slots. */
bool node_was_referred(const struct node *node, struct span host, enum referral_kind kind);
/* Has a client at that host asked for the replicas since that monotonic time? Only the latest hosts are remembered. */
bool node_was_referred_to_replicas(const struct node *node, struct span host, int64_t since_ns);

#endif
