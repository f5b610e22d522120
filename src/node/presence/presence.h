/* The part for clusters with followers, in which not all nodes are connected. It does nothing in other clusters.
 *
 *     presence_links.c   which connections are kept, and closing the others when they are idle
 *     presence_gossip.c  which nodes are up, and where their clients reach them
 *     presence_part.c    where the kernel calls both */
#ifndef LOCKSTEP_NODE_PRESENCE_PRESENCE_H
#define LOCKSTEP_NODE_PRESENCE_PRESENCE_H

#include "node/part.h"
#include "node/presence/presence_rules.h"

/* Of HEADER_NODE. */
enum presence_message { PRESENCE_IDLE = 40, PRESENCE_LIST, PRESENCE_ASK, PRESENCE_PROFILE };

struct presence {
    bool active;                          /* the cluster has followers */
    bool arriving;                        /* as the node was when the links were chosen */
    uint64_t rosters_seen, groups_seen;   /* node_roster_changes and node_group_changes */
    int64_t sweep_ns, gossip_ns, told_ns; /* when the first two are due, and when the list was told last */
};

struct peer_presence {
    int64_t as_of_ns;  /* the time of the latest evidence; 0: there is none */
    bool running;      /* what that evidence says */
    bool shares_group; /* with this node */
};

static inline struct presence *presence_of(const struct node *node)
{
    return node->parts[PART_presence];
}

static inline struct peer_presence *peer_presence_of(const struct node *node, const struct peer *peer)
{
    return peer_part_state(node, peer, PART_presence, sizeof(struct peer_presence));
}

/* presence_links.c */
void presence_choose_links(struct node *node);
void presence_sweep(struct node *node);
void presence_hears_idle(struct node *node, struct peer *from);

/* presence_gossip.c */
void presence_gossip(struct node *node);
void presence_hint(struct node *node, uint32_t id, enum peer_state state);
void presence_receive(struct node *node, struct peer *from, const struct header *header, struct span body);

#endif
