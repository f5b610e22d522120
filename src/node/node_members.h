/* Changing the members of a running group, for fronts and hosts (how it is done: succession/succession.h).
 *
 * A new node is admitted to the cluster, and learns the first group. A plan names the next members of one group; from
 * there on the group goes by itself, through any crash: it fills them, stops, and its successor begins. Who was left
 * out serves its clients as a learner until it is let go.
 *
 * The functions that change something return false and an error's text, or hand in a command whose answer, OK or an
 * error, comes under `cookie`. TRYAGAIN: the roster has changed meanwhile. Where lies are masked, k+1 members must be
 * asked for the same within ten seconds, and those before the last answer PENDING. What is so already is OK. */
#ifndef LOCKSTEP_NODE_NODE_MEMBERS_H
#define LOCKSTEP_NODE_NODE_MEMBERS_H

#include "node/node.h"
#include "node/roster.h"

/* The newest that this node knows of any group, hosted or not, at a gateway too. False: there is no such group, or it
 * has more than ROSTER_MEMBERS_MAX members. */
bool node_roster(const struct node *node, uint32_t group, struct roster *out);
/* Rises whenever one of them changes, and so the peers (node_peer_status) may have. */
uint64_t node_roster_changes(const struct node *node);
/* The same of the directory, and of which groups are hosted. */
uint64_t node_group_changes(const struct node *node);
/* Of a group's roster, and whether this node leaves by it; both without a copy. */
uint64_t node_roster_version(const struct node *node, uint32_t group);
bool node_leaves_group(const struct node *node, uint32_t group);
/* How many failures the operator has asked the first group to survive. That is the k of its roster, or more while the
 * balancer has taken votes away. Only a plan of the operator's that names a k lowers it. */
uint32_t node_asked_k(const struct node *node);
/* Of the services of all groups here. */
uint64_t node_data_bytes(const struct node *node);
/* Has that planned member said that it is filled? Known where the group is hosted. */
bool node_is_filled(const struct node *node, uint32_t group, uint32_t id);

enum { NODE_WHY_SIZE = 256 };

/* ---- the nodes of the cluster ---- */

struct cluster_node {
    struct seat seat; /* a follower has the flag SEAT_FOLLOWS, and a voter of the first group SEAT_MEMBER */
    bool up;          /* as far as this node can tell */
    bool ready;       /* it may be named as a first member of a new group */
};
/* The numbers of all nodes in ascending order, this one included; returns their count. That is 0 in a cluster that was
 * founded with more than ROSTER_MEMBERS_MAX nodes. */
uint32_t node_cluster_nodes(const struct node *node, uint32_t out[ROSTER_NODES_MAX]);
/* False: the cluster has no such node. */
bool node_cluster_node(const struct node *node, uint32_t id, struct cluster_node *out);
/* Is that node a follower of the first group? */
bool node_follows(const struct node *node, uint32_t id);
/* What the cluster has recorded of a replica, also of a promoted one; NULL: nothing. Valid until the next turn. */
const struct replica *node_replica(const struct node *node, uint32_t id);
/* Is it a replica to clients? A promoted one is not, nor is one that still votes in the first group. */
bool node_is_replica(const struct node *node, uint32_t id);
/* Is this node a read replica, or a learner that is a member of no group yet? Its options must then not change the
 * cluster's data. A follower of the first group counts as a member once it knows that it is no replica. */
bool node_only_copies(const struct node *node);
/* This node's copy of a group in which it has no seat. */
struct node_copy {
    uint32_t source; /* the node that feeds it */
    int64_t lag_ns;  /* it has all that was committed so long ago; negative: not known */
};
/* False: it has a seat there, or no copy. */
bool node_copy(const struct node *node, uint32_t group, struct node_copy *out);
/* Plans the voters of the first group. Followers among them are promoted, and voters that are left out stay as
 * followers. The group then tolerates as many failures as its voters allow. */
bool node_plan_voters(struct node *node, const uint32_t *voters, uint32_t count, uint64_t cookie,
                      char why[NODE_WHY_SIZE]);

/* ---- changes ---- */

/* Gives a node, whose number is above the roster's highest, a seat in the first group; or one that has a seat another
 * address or key. With the flag SEAT_FOLLOWS, a node that has no vote becomes a follower. */
bool node_admit(struct node *node, const struct seat *seat, uint64_t cookie, char why[NODE_WHY_SIZE]);
/* The same for a replica. A node that has seats keeps them until it is planned away, and then its copies. */
bool node_admit_replica(struct node *node, const struct seat *seat, const struct replica *replica, uint64_t cookie,
                        char why[NODE_WHY_SIZE]);
/* Makes a follower of one learner of the first group, if a node that joined now would become one and no plan is under
 * way. False: nothing was handed in. */
bool node_let_learner_follow(struct node *node);
/* Makes one leave that was admitted and is no member of any group. */
bool node_dismiss(struct node *node, uint32_t id, uint64_t cookie, char why[NODE_WHY_SIZE]);

#define PLAN_K_KEPT UINT32_MAX /* as it is; it grows with the members where it was as high as they allowed */

struct member_plan {
    uint32_t group;
    uint32_t members[ROSTER_MEMBERS_MAX], member_count; /* none: the plan that there is is given up */
    uint32_t k;
    uint32_t first; /* who is to order; 0: who does, if it stays */
    bool stay;      /* in the first group: members that are left out become followers */
    /* In the first group: `k` is the balancer's choice, so the k that the operator asked for is remembered. */
    bool provisional;
};
/* Takes the place of an earlier plan. A member of any group needs a seat in the first group, with or without a vote, so
 * it leaves that group last. */
bool node_plan(struct node *node, const struct member_plan *plan, uint64_t cookie, char why[NODE_WHY_SIZE]);
/* Would it be refused, but for that order of groups? */
bool node_plan_check(const struct node *node, const struct member_plan *plan, char why[NODE_WHY_SIZE]);

/* Before it stops: plans that others lead the groups that this node does, where crashes are masked and enough others
 * are there. To be asked after each turn; true while that is under way. */
bool node_step_down(struct node *node);

/* It leaves that group (SEAT_LEAVES), and its clients need it no more. */
void node_let_go(struct node *node, uint32_t group);
/* It has stopped (node_failure) because it has no seat in its cluster any more: that is no error. */
bool node_is_removed(const struct node *node);

/* The number that the cluster drew when it began; at a client's node, the one that k+1 members name. 0: not known. */
uint64_t node_cluster_number(const struct node *node);

#endif
