/* What a group and a node can do. Code asks for the capability that it depends on, and not whether the group is
 * Byzantine or the node is a gateway. capabilities.c says which kinds have which. What a single member can do is in its
 * role (kernel/node_role.h). */
#ifndef LOCKSTEP_NODE_CAPABILITIES_H
#define LOCKSTEP_NODE_CAPABILITIES_H

#include "contract/protocol.h"
#include "contract/spec.h"

struct node;

/* ---- a group ---- */

struct group_capabilities {
    /* What one node says is believed. Otherwise more than group_liars() nodes must say the same, or prove it. */
    bool trust_one_node;
    /* The leader acts for the group. The others talk only to it, and get their records from it in the order of the log.
     * Otherwise each member talks to all others, and takes part in every step. */
    bool rely_on_leader;
    /* A member may write a checkpoint when it likes, and cut its log behind it. Otherwise all members write the same
     * bytes at the same index, compare their seals, and cut their logs only when they agree. */
    bool checkpoint_alone;
    /* Nodes without a seat may copy its log, or serve clients through it: followers, read replicas and remote members.
     * Shards and the balancer need that too. */
    bool serve_outsiders;
    /* The node that takes a command checks it against the limit of memory. Otherwise each member does that. */
    bool admit_at_one_node;
};

const struct group_capabilities *protocol_can(const struct protocol *protocol);

/* The protocol that the group's members run. The specification of a gateway has another one in `protocol`. */
static inline const struct protocol *group_protocol(const struct group_spec *spec)
{
    return spec->served_by != NULL ? spec->served_by : spec->protocol;
}

static inline const struct group_capabilities *group_can(const struct group_spec *spec)
{
    return protocol_can(group_protocol(spec));
}

/* How many of its members may lie. */
static inline uint32_t group_liars(const struct group_spec *spec)
{
    return group_can(spec)->trust_one_node ? 0 : spec->k;
}

/* ---- a node ---- */

/* These do not change while the node runs. */
struct node_capabilities {
    /* It executes commands on copies of its own, which it keeps on its disk. So it sees each change of the directory
     * and the settings as it happens, and can tell clients of changes. */
    bool keep_data;
    /* It is one of the cluster's nodes. It has the cluster's identity, and the nodes tell each other of their disks,
     * clocks, ports and rosters. */
    bool join_cluster;
    /* It may change the members, groups, shards and settings of the cluster. */
    bool change_cluster;
    /* It knows the level that a group has agreed on (contract/level.h). */
    bool see_levels;
    /* It knows a group's leader, term and indices. */
    bool see_progress;
    /* It takes an answer from one member, and may send its clients to one. Otherwise it compares the answers of
     * several, which must all fit into its memory and be the same at members of all versions. */
    bool trust_one_member;
};

const struct node_capabilities *node_can(const struct node *node);
/* The same before the node exists, from the specification of its first group. */
const struct node_capabilities *node_capabilities_for(const struct group_spec *first);

#endif
