/* What a running node says of itself (LOCKSTEP STATUS), for those who show it to people. */
#ifndef LOCKSTEP_ADMIN_NODE_VIEW_H
#define LOCKSTEP_ADMIN_NODE_VIEW_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "admin/cluster.h"

enum {
    NODE_VIEW_GROUPS_MAX = 2048,
    NODE_VIEW_PEERS_MAX = 192,
    NODE_VIEW_TRANSACTIONS_MAX = 16,
    NODE_VIEW_TEXT_SIZE_MAX = 64,
    NODE_VIEW_SENTENCE_SIZE_MAX = 512,
};

struct group_view {
    uint32_t group;
    char name[NODE_VIEW_TEXT_SIZE_MAX];
    char role[NODE_VIEW_TEXT_SIZE_MAX];
    uint64_t instance, term; /* each change of members begins an instance, whose terms start anew */
    uint32_t leader;         /* 0: it knows of none */
    uint64_t commit, applied, lag;
    uint32_t source; /* that feeds a follower or replica; 0: it is none */
    int64_t lag_ms;  /* of such a one; negative: not known */
    bool voter;
    bool ordered; /* this is a member of a group that has one log, and so should know a leader */
};

struct peer_view {
    uint32_t node;
    char address[CLUSTER_ADDRESS_SIZE]; /* of its clients; "" as long as it never connected */
    bool connected;
    uint32_t suspicion;
    bool cut_off;                              /* its detector misses the peer, which others hear */
    uint64_t wrong_answers;                    /* that a gateway outvoted */
    char trouble[NODE_VIEW_SENTENCE_SIZE_MAX]; /* with the connection to it; "": none */
};

/* What one group has of a transaction that has lasted a second. */
struct transaction_view {
    char id[NODE_VIEW_TEXT_SIZE_MAX], group[NODE_VIEW_TEXT_SIZE_MAX];
    char state[NODE_VIEW_TEXT_SIZE_MAX], waits_for[NODE_VIEW_TEXT_SIZE_MAX];
    uint64_t age_ms, keys, waiters;
};

struct node_view {
    char address[CLUSTER_ADDRESS_SIZE];
    bool reachable;
    bool foreign;                              /* not reachable, because a node of another cluster answers there */
    bool refuses;                              /* not reachable, because it turns this client away */
    bool portless;                             /* not reachable, because it runs without a port for clients */
    bool denied;                               /* not reachable, because it refuses the login */
    char why[CLUSTER_WHY_SIZE];                /* not reachable: what happened */
    char trouble[NODE_VIEW_SENTENCE_SIZE_MAX]; /* that strangers made on its port for nodes; "": none */
    char waits[NODE_VIEW_SENTENCE_SIZE_MAX];   /* what it waits for before it takes part; "": nothing */
    uint32_t node;                             /* 0: not known */
    int64_t pid;
    bool replica;
    bool lacks_quorum; /* it is a gateway, and is connected with too few members of `default` to serve */
    char site[NODE_VIEW_TEXT_SIZE_MAX];
    char release[NODE_VIEW_TEXT_SIZE_MAX], commit[NODE_VIEW_TEXT_SIZE_MAX];
    uint32_t level, level_newest, level_held_by; /* 0: none */
    int64_t clock_error_ms;                      /* ahead of the others' clocks; 0: by less than a second */
    int64_t last_fsync_us;                       /* negative: none yet */
    uint32_t group_count, peer_count, transaction_count;
    struct group_view groups[NODE_VIEW_GROUPS_MAX];
    struct peer_view peers[NODE_VIEW_PEERS_MAX];
    struct transaction_view transactions[NODE_VIEW_TRANSACTIONS_MAX];
};

/* Asks the node at "host:port". Always fills in the view; false if it was not reachable. */
bool node_view_ask(struct node_view *out, const char *address, int timeout_ms);

/* Fills in the view from an object of cluster_status or cluster_survey. */
void node_view_read(struct node_view *out, const json_t *root);

#endif
