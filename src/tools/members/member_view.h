/* What one node says of the members of its cluster (MEMBER.LIST). */
#ifndef LOCKSTEP_CLI_MEMBERS_MEMBER_VIEW_H
#define LOCKSTEP_CLI_MEMBERS_MEMBER_VIEW_H

#include "host/real/joining.h"
#include "host/real/members.h"

struct node_set {
    uint32_t count, nodes[ROSTER_SEATS_MAX]; /* ascending */
};
enum { NODE_SET_TEXT_SIZE = 12 * ROSTER_SEATS_MAX };

bool node_set_has(const struct node_set *set, uint32_t node);
/* A full set stays as it is. */
void node_set_add(struct node_set *set, uint32_t node);
struct node_set node_set_without(const struct node_set *set, const struct node_set *others);
bool node_set_equal(const struct node_set *one, const struct node_set *other);
/* "1,2,3", or "-". */
const char *node_set_print(const struct node_set *set, char out[NODE_SET_TEXT_SIZE]);

struct listed_node {
    struct seat seat;
    char client_address[MEMBERS_ADDRESS_SIZE_MAX];
    bool connected, follower;
    struct replica replica; /* node 0: it is none, and never was */
};

struct listed_group {
    uint32_t number, instance, k, planned_k;
    uint32_t asked_k; /* above k while the balancer has taken votes away */
    uint64_t version;
    char name[DIRECTORY_TEXT_SIZE_MAX + 1], protocol[DIRECTORY_TEXT_SIZE_MAX + 1];
    struct node_set seated, members, planned, filled, leaving;
    bool shard;
    /* The rest is of the node that was asked, if it hosts the group. */
    uint32_t leader, stays_for;
    bool voter;
};

struct member_view {
    char address[MEMBERS_ADDRESS_SIZE_MAX]; /* at which it was asked */
    char name[JOINING_TEXT_SIZE];
    uint32_t node, next; /* next: the number for one that joins */
    uint64_t cluster, tag, directory;
    bool signatures;
    struct node_set changing; /* the nodes that commands are adding, removing or replacing */
    uint32_t node_count, gateway_count, group_count;
    struct listed_node nodes[ROSTER_NODES_MAX];
    struct seat gateways[DIRECTORY_CLIENTS_MAX];
    struct listed_group groups[DIRECTORY_GROUPS_MAX + 1]; /* `default` first */
};

/* False: the bytes are no such list. */
bool member_view_read(struct member_view *out, const char *json, size_t size);
/* NULL: it lists none of that number. */
const struct listed_group *member_view_group(const struct member_view *view, uint32_t number);
const struct listed_node *member_view_node(const struct member_view *view, uint32_t node);
/* False also for NULL, and for one that was promoted. */
bool listed_node_is_replica(const struct listed_node *node);
bool listed_group_masks_lies(const struct listed_group *group);
bool listed_group_can_change(const struct listed_group *group);

#endif
