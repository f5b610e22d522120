/* Who leads a group, and whether enough of its members can be reached, as one node sees it. */
#ifndef LOCKSTEP_NODE_NODE_LEADERSHIP_H
#define LOCKSTEP_NODE_NODE_LEADERSHIP_H

#include "node/node.h"

struct node_leadership {
    const struct group_spec *spec;
    uint32_t leader; /* 0: this node knows none, or does not hear it */
    uint64_t term;
    uint32_t quorum, reached; /* counts of members; this node reaches itself */
    uint64_t unreached;       /* a bit for each place in spec->members */
    bool leased;              /* this node leads, and serves reads under a lease */
};

/* False if the group has no leader by its protocol, or if this node is not one of its members yet. */
bool node_leadership(const struct node *node, uint32_t group, struct node_leadership *out);
/* Does the node have a member of that group, which does not lead it? Cheap enough for each turn. */
bool node_is_led(const struct node *node, uint32_t group);

#endif
