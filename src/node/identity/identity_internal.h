/* Which cluster and which node this is, and what nodes tell each other of that. Private to identity/.
 *     node_start.c     opens the data directory
 *     original_level.c finds the level at which a cluster of one began, if its identity is lost
 *     node_founders.c  refuses options that name other members than the directory has
 *     node_arrive.c    a node with an empty directory finds its cluster, or begins one with others
 *     node_founding.c  a cluster is founded once
 *     node_copied.c    a directory that may be a copy from an earlier time
 *     node_greeting.c  what connections begin with
 *     node_lives.c     what nodes tell each other of their starts and lost disks
 *     node_ports.c     and of their ports for clients
 *     identity_part.c  where the kernel calls all this */
#ifndef LOCKSTEP_NODE_IDENTITY_IDENTITY_INTERNAL_H
#define LOCKSTEP_NODE_IDENTITY_IDENTITY_INTERNAL_H

#include "node/identity/identity.h"
#include "node/kernel/node_start.h"
#include "node/node_ports.h"
#include "node/part.h"
#include "node/succession/succession.h"

/* Of HEADER_NODE. */
enum identity_message {
    NODE_CARD = 16,
    NODE_LIFE,
    NODE_KNOWN,
    NODE_BIRTH,
    NODE_PORTS = 23,
    NODE_CLUSTER_PORTS = 31,
    NODE_FRONT_PORTS = 63
};

/* The first list of a cluster. `lives`: u32 node and u64 start for each node that was there; who is missing comes later, as one that forgot. */
#define NODE_BIRTH_FIELDS(FIELD, S) FIELD(S, U64, cluster) FIELD(S, U8, level) FIELD(S, BYTES, lives)
MESSAGE_STRUCT(node_birth, NODE_BIRTH_FIELDS)

struct front_ports {
    uint32_t count;
    struct node_front_ports list[NODE_FRONTS_MAX];
};

struct own_identity {
    int64_t arrive_again_ns;
    struct node_ports ports;
    struct node_cluster_ports cluster_ports;
    struct front_ports fronts;
    bool front_ports_due;    /* this and the next */
    bool cluster_ports_due;  /* only while ports_due is set too */
    bool ports_due;          /* to be told */
    int64_t lives_again_ns;  /* to note a life */
    int64_t greet_again_ns;  /* the peers that are no members yet; 0: there are none */
    uint64_t lives_digest;   /* of the lives that this node knows */
    uint32_t seeker;         /* a member that has looked for this node while it had no cluster; 0: none */
    uint64_t seeker_cluster; /* the number of that member's cluster */
    bool knows_copy_index;
    uint64_t copy_index; /* that a copied directory has to reach in the first group */
};

/* What is known of another node's starts. */
struct peer_starts {
    uint64_t known;            /* its latest start that this node knows of */
    uint64_t missed;           /* one that its directory has forgotten, so that nothing it says counts; 0: none */
    bool told_known;           /* NEW: it has told what it knows of this node's starts, */
    uint64_t known_of_self;    /* which is this one */
    int64_t differed_ns;       /* when it was last told the lives that are known here */
    struct front_ports fronts; /* of its latest start */
};

static inline struct own_identity *identity_of(const struct node *node)
{
    return node->parts[PART_identity];
}

static inline struct peer_starts *starts_of(const struct node *node, const struct peer *peer)
{
    return peer_part_state(node, peer, PART_identity, sizeof(struct peer_starts));
}

/* node_start.c */
/* Restores the members; 0 or a negative error with a sentence in `why`. */
int node_open_directory(struct opening *opening);
/* By which the members of the first group agree. */
const char *node_protocol_name(const struct node_options *options);
/* Nothing has been sent or stored under the former one. */
void node_set_incarnation(struct node *node, uint64_t incarnation);

/* original_level.c */
/* Called after the checkpoints are loaded. If the files do not tell the level, node_restore_log may then refuse. */
void node_recall_original_level(struct opening *opening);

/* node_copied.c */
/* Sets `copied` and `inodes` in the identity that is to be written. */
void node_judge_inodes(struct opening *opening);
/* True once the mark `copied` may be cleared. */
bool node_copy_is_confirmed(struct node *node);

/* node_greeting.c */
/* Returns the node that these bytes of a connection look for, or 0 if they are no greeting or do not say. */
uint32_t node_greeting_seeks(struct span bytes, struct greeting *out);

/* node_lives.c */
/* So many nodes must say the same of the cluster. */
uint32_t node_witnesses(const struct node *node);
/* A connection was greeted: judges what the other said of itself, and tells it what it needs to know. */
void node_lives_greeted(struct node *node, struct peer *peer);
void node_greet_arriving_peers(struct node *node);
/* Does the sender of this message know the same lives? Else it is told, and the message must not be handed in. */
bool member_lives_agree(struct member *member, struct peer *from, const struct header *header);
uint64_t member_lives_digest(const struct member *member);
/* What the identity knows of it. */
void node_lives_recall(struct node *node, struct peer *peer);
/* Tells all connected nodes what has changed of this one. */
void node_lives_announce(struct node *node);
void identity_send(struct node *node, struct peer *to, enum identity_message type, const void *body);
void identity_receive(struct node *node, struct peer *from, const struct header *header, struct span body);
void node_lives_turn(struct node *node);
/* True if that has nothing left to write. */
bool node_lives_are_recorded(const struct node *node);
void node_ports_greeted(struct node *node, struct peer *peer);
void node_ports_tell(struct node *node);
void node_cluster_ports_told(struct peer *from, const struct node_cluster_ports *ports);
void node_front_ports_told(struct node *node, struct peer *from, const struct node_front_ports *ports);
void node_ports_told(struct peer *from, const struct node_ports *ports);
/* It begins a life with nothing of the former one, and so misses none of its starts. */
void node_forget_starts(struct identity *identity);
/* The bytes of a card in a greeting, and back; false: malformed. */
enum { NODE_CARD_SIZE = 64 + 8 * IDENTITY_STARTS_MAX };
size_t node_card_encode(const struct node_card *card, uint8_t out[NODE_CARD_SIZE]);
bool node_card_decode(struct span bytes, struct node_card *out);

/* node_arrive.c */
void node_arrive_turn(struct node *node);
int64_t node_arrive_next_ns(const struct node *node);
/* The first list of a cluster. */
void node_arrive_birth(struct node *node, const struct node_birth *birth);

#endif
