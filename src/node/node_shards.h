/* Shards, for fronts and hosts. They are made and changed by transfers (node_transfers.h). */
#ifndef LOCKSTEP_NODE_NODE_SHARDS_H
#define LOCKSTEP_NODE_NODE_SHARDS_H

#include "node/node_members.h"
#include "service/directory/directory_shards.h"
#include "service/kv/shard/kv_shard_state.h"

/* NULL, or why this node cannot ask for any change of shards. */
const char *node_shard_hindrance(const struct node *node);

/* What this node's copy of a group says about its slots and its latest split. NULL: it has no copy now, or the group is
 * neither `default` nor a shard. */
const struct kv_shard *node_shard(const struct node *node, uint32_t group);

/* The door through which a replica serves the remote members of other nodes. */
enum { GUEST_DOOR = NODE_DOORS_MAX - 2 };

/* May requests for that group be begun at this node now? This makes a remote member for a Raft or Paxos group that is
 * not hosted. node_hosts and node_group_status speak only of replicas. */
bool node_reach_group(struct node *node, uint32_t group);
/* Would a request for that group leave this node at once? Not while the node knows no leader of it. */
bool node_knows_orderer(const struct node *node, uint32_t group);
/* Has this node's replica received updates from a leader that it has not executed yet, or may a thrifty leader be
 * withholding some from it? */
bool node_expects_updates(const struct node *node, uint32_t group);
/* Can this node do without a replica of that group, so that its clients need not go when it leaves the group? */
bool node_reaches_remotely(const struct node *node, uint32_t group);
/* How the data stands to maxmemory at the node that executes this node's requests for that group. A remote member
 * learns that with each answer. */
enum node_memory node_group_memory(const struct node *node, uint32_t group);
/* Is that node overfull (node/node_maxmemory.h)? It is learnt in the same way. */
bool node_group_is_overfull(const struct node *node, uint32_t group);
/* May node_group_memory differ from node_memory for some group? */
bool node_memory_varies(const struct node *node);
/* Do all remote members get the notices that the doors want, from now on? */
bool node_notices_flow(const struct node *node);
/* From now on that leaves out the groups that do not report yet. When one of them begins to, the doors are told if
 * their subscribers may have missed messages. */
void node_notices_stop_waiting(struct node *node);

/* A shard has refused a key and named that heir (shard_refusal_heir). The node routes the heir's slots to it from now
 * on, if it can reach it. A door may call this. */
void node_follow_heir(struct node *node, uint32_t heir);
/* The same for the slots of a transfer up to that edge. */
void node_follow_transfer(struct node *node, uint32_t number, uint32_t edge);

/* Follows whatever a shard's refusal names. */
static inline void node_follow_refusal(struct node *node, struct span refusal)
{
    struct shard_pointer pointer = shard_refusal_pointer(refusal);
    node_follow_heir(node, pointer.heir);
    node_follow_transfer(node, pointer.transfer, pointer.edge);
}

/* A front has seen a newer directory than the node's. A gateway then asks for it soon. A door may call this. */
void node_directory_is_outdated(struct node *node);
/* At a gateway, the level that `default` has told it. 0: none, which it is below LEVEL_ONE_KEYSPACE. */
uint32_t node_level_heard(const struct node *node);

#endif
