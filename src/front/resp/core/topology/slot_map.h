/* The map from Redis Cluster's slots to nodes, as one client is told it. CLUSTER SLOTS, SHARDS, NODES and INFO, and the
 * address in MOVED, are all derived from slot_map_of, so they cannot contradict each other.
 *
 * Every node serves every key of its groups, so the map is advice. Its *main master* owns the slots. That is a node
 * which is in all groups with keys, and if possible the leader of `default`, so that writes take the shortest way. The
 * other nodes are its replicas. Nodes that reach each other make the same map. Clients ask for the map at the node
 * that has just refused them. So a node without a quorum leaves itself out, and one without a leader names another
 * node as the main master.
 *
 * Some clients remember only masters, and are lost when the only one dies. So in cluster mode one more node, the *spare
 * master*, owns the last slot. Clients merge KEYS, SCAN and DBSIZE over the masters, so the spare master reports no
 * keys, and all other nodes report all of them. The spare master is always the same member, and has no stand-in while
 * it is down. That way a client with an outdated map still counts each key once. Mode `both` cannot have a spare
 * master, since ordinary clients expect all keys from any node.
 *
 * In a sharded cluster the map has a range for each shard instead, and neither a main nor a spare master. The masters
 * are the nodes that lead shards (slot_map_shards.c). In cluster mode each reports the keys of its own ranges. */
#ifndef LOCKSTEP_FRONT_CLUSTER_SLOT_MAP_H
#define LOCKSTEP_FRONT_CLUSTER_SLOT_MAP_H

#include "base/key_slot.h"
#include "front/resp/core/front_internal.h"
#include "node/roster.h"

enum { SLOT_MAP_NODES_MAX = ROSTER_NODES_MAX + 1, SLOT_MAP_RANGES_MAX = DIRECTORY_GROUPS_MAX };

struct map_node {
    uint32_t id;
    uint32_t master; /* the id of the node whose replica it is, or its own id */
    struct span host;
    uint32_t port; /* at which this client finds it; 0: there is none */
    bool self;
    bool reached;       /* it is connected, and was heard lately */
    bool usable;        /* clients are sent to it */
    bool only_reads;    /* it is a read replica, which is never a master */
    bool in_all_groups; /* with keys */
    bool followed;      /* stored_index is known */
    uint64_t stored_index;
    int64_t heard_ns;
};

struct slot_range {
    uint32_t first, last;
    uint32_t master; /* an id */
};

struct slot_map {
    bool has_quorum; /* this node reaches enough members of `default` */
    bool serves;     /* this node can execute commands now */
    bool by_shards;  /* the ranges are those of shards */
    uint64_t epoch;  /* the term of `default` */
    uint32_t spare;  /* the id of the spare master, even while it is down; 0: there is none */
    uint32_t node_count, range_count;
    struct map_node nodes[SLOT_MAP_NODES_MAX];     /* this node, then the others; a gateway has only itself */
    struct slot_range ranges[SLOT_MAP_RANGES_MAX]; /* ascending; none if no node can be named */
};

/* The spans are valid until the node's next turn. */
void slot_map_of(const struct connection *asker, struct slot_map *out);

/* For slot_map_of in a sharded cluster: gives the map, which has its nodes, its ranges and masters. */
void slot_map_assign_shards(const struct front *front, struct slot_map *map);

/* These return NULL if there is none. */
const struct map_node *slot_map_node(const struct slot_map *map, uint32_t id);
const struct map_node *slot_map_owner(const struct slot_map *map, uint32_t slot);
const struct slot_range *slot_map_range_of(const struct slot_map *map, uint32_t master); /* its first */
/* Where a key of that slot and group is sent: to the slot's owner, unless that is no member of the group. */
const struct map_node *slot_map_redirect(const struct connection *asker, const struct slot_map *map, uint32_t group,
                                         uint32_t slot);
/* The error MOVED, which is valid until front->text is used again. */
const char *slot_map_moved(struct front *front, uint32_t slot, const struct map_node *to);

static inline bool map_node_is_master(const struct map_node *node)
{
    return node->master == node->id;
}

/* Does the slot belong to this node, or to the master whose replica it is? */
static inline bool slot_map_is_own(const struct slot_map *map, uint32_t slot)
{
    const struct map_node *owner = slot_map_owner(map, slot);
    return owner != NULL && owner->id == map->nodes[0].master;
}

/* Is this node the spare master, and not the main one as well? */
static inline bool slot_map_is_spare(const struct slot_map *map)
{
    return map->spare == map->nodes[0].id && (map->range_count == 0 || map->ranges[0].master != map->spare);
}

/* Is the peer connected, and was it heard lately? */
bool slot_map_reaches(const struct front *front, const struct node_peer_status *peer);

#endif
