/* The roster of a group: who its members are, who is to be, and who is filled or served beside them.
 *
 * It is replicated state of the group, beside its sessions, and nodes tell each other the newest that they know. The
 * roster of the first group and the list of its followers name all nodes of the cluster. Until its first change a group
 * has none in its state: that of version 0 is made from the options, or from the directory. */
#ifndef LOCKSTEP_NODE_ROSTER_H
#define LOCKSTEP_NODE_ROSTER_H

#include "node/proof.h"

enum {
    ROSTER_MEMBERS_MAX = 16,
    ROSTER_SEATS_MAX = 24,
    ROSTER_NODES_MAX = 160,    /* of a cluster: seats in the first group and followers together */
    ROSTER_ADDRESS_SIZE = 128, /* with its zero */
    ROSTER_BYTES_MAX = 68 + 4 * ROSTER_MEMBERS_MAX + ROSTER_SEATS_MAX * (16 + PROOF_KEY_SIZE + ROSTER_ADDRESS_SIZE),
};

/* Who has a seat and is no member is a *learner*: it executes what the members deliver, and has no vote. */
enum seat_flag {
    SEAT_MEMBER = 1,
    SEAT_PLANNED = 2, /* as a member of the successor */
    SEAT_LEAVES = 4,  /* it goes when its clients have */
    SEAT_FORMER = 8,  /* it was a member of the instance before */
    /* In the first group: the node stays in the cluster without a vote. A seat with no other flag is given up, and its
     * node is entered in the list of followers. */
    SEAT_FOLLOWS = 16,
};

struct seat {
    uint32_t node, flags;
    uint64_t start;                    /* of a member: a start of its node before this instance, or 0 */
    uint8_t key[PROOF_KEY_SIZE];       /* public; all zeros: none */
    char address[ROSTER_ADDRESS_SIZE]; /* of its port for nodes, in the first group */
};

struct roster {
    uint64_t version;  /* index of the command that changed it last */
    uint32_t instance; /* successions so far */
    uint64_t index;    /* of the last STOP, */
    int64_t time_ns;   /* and its agreed time */
    uint32_t k, first; /* who is to order first; 0: whoever is elected */
    uint32_t planned_k, planned_first;
    uint32_t highest;  /* of all nodes that ever had a seat: in the first group no number is used again */
    uint32_t departed; /* how many seats were given up */
    uint32_t former_count;
    uint32_t founder_k, founder_count, founders[ROSTER_MEMBERS_MAX]; /* of instance 0 */
    uint32_t seat_count;
    struct seat seats[ROSTER_SEATS_MAX]; /* ascending */
};

enum { REPLICA_SITE_SIZE = 32, REPLICA_GROUPS_SIZE = 96 }; /* with their zeros */
enum { REPLICA_BYTES_MAX = 8 + REPLICA_SITE_SIZE + REPLICA_GROUPS_SIZE };

/* A node that keeps a copy of the Raft and Paxos groups in which it has no seat, and is given no seat in any. */
struct replica {
    uint32_t node;
    bool promoted;                    /* it may be given seats after all, since its site has become the main one */
    char site[REPLICA_SITE_SIZE];     /* the replicas of one site feed each other */
    char groups[REPLICA_GROUPS_SIZE]; /* names with commas between, each of which may end in *; empty: all */
    bool shares; /* of the shards it holds only some, and the other such replicas of its site hold the rest */
};

static inline bool replica_follows_all(const struct replica *replica)
{
    return replica->groups[0] == '\0' || (replica->groups[0] == '*' && replica->groups[1] == '\0');
}

/* For a group beside the first, which every replica follows. One that shares the shards may hold any of them. */
bool replica_follows(const struct replica *replica, const char *group);
/* The same, if the group's protocol allows it. */
struct directory_group;
bool replica_copies(const struct replica *replica, const struct directory_group *group);
/* These return NULL, or what is wrong with the text. */
const char *replica_site_fault(struct span site);
const char *replica_groups_fault(struct span groups);

/* The nodes that replicate the first group for good, and have no seat in it. The list changes only together with the
 * roster, and has its version. There are no followers where members may be Byzantine, so they need no keys. */
struct followers {
    uint32_t count;
    uint32_t nodes[ROSTER_NODES_MAX]; /* ascending */
    char addresses[ROSTER_NODES_MAX][ROSTER_ADDRESS_SIZE];
    uint32_t replica_count;
    struct replica replicas[ROSTER_NODES_MAX]; /* ascending; one stays here while it has a seat in the first group */
};
enum { FOLLOWERS_BYTES_MAX = 16 + ROSTER_NODES_MAX * (4 + ROSTER_ADDRESS_SIZE + REPLICA_BYTES_MAX) };

/* The place of a node in the list, or -1. A list that is NULL is empty. */
int followers_place(const struct followers *followers, uint32_t node);
/* Its place among the replicas, or where it would stand. */
uint32_t followers_replica_place(const struct followers *followers, uint32_t node);
/* Its place among the planned members; -1: it is not planned. */
int roster_planned_place(const struct roster *roster, uint32_t node);

/* Version 0. False: they are too many. */
bool roster_found(struct roster *out, const uint32_t *members, uint32_t count, uint32_t k);

/* Of a node's seat, or -1. */
int roster_place(const struct roster *roster, uint32_t node);
bool roster_has(const struct roster *roster, uint32_t node, enum seat_flag flag);
/* How many have that flag; `out`, unless NULL, gets them. */
uint32_t roster_list(const struct roster *roster, enum seat_flag flag, uint32_t out[ROSTER_MEMBERS_MAX]);
/* The node's seat, a new one if it has none; NULL: all are taken. */
struct seat *roster_seat(struct roster *roster, uint32_t node);
void roster_unseat(struct roster *roster, uint32_t node);
bool seat_has_key(const struct seat *seat);

struct span roster_encode(const struct roster *roster, uint8_t out[ROSTER_BYTES_MAX]);
/* Takes one from the front of any bytes. False: malformed. */
bool roster_decode(struct span *rest, struct roster *out);

#endif
