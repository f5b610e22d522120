/* An operator's slip: a member is started with a list that lacks some of the other members, or all of them.
 *
 * If the node refuses that start, the operator corrects the options at once. If it starts, it runs with the wrong list
 * until it dies. Runs that draw their faults make this mistake at some of the restarts. */
#ifndef LOCKSTEP_HOST_WORLD_SLIP_H
#define LOCKSTEP_HOST_WORLD_SLIP_H

#include "lab/world/world.h"
#include "lab/world/world_network.h"
#include "node/node.h"

struct process;

struct slip {
    place_set listed; /* the members that the next start lists; 0: that start is right */
    /* A node borrows its options for its life, so the wrong ones are kept here. */
    struct node_options options;
    struct group_spec spec;
    uint32_t members[WORLD_NODES_MAX], peers[WORLD_NODES_MAX];
};

/* Does an item of the kind PLAN_WRONG_PEERS. Returns false if it does not apply. */
bool slip_plan(struct world *world, const struct plan_item *item);
/* Draws whether the next start of a process that has just died is mistaken. */
void slip_died(struct process *process);
/* Calls node_create for the process, first with the wrong options if a slip is due. */
int slip_create_node(struct process *process, char *why, size_t why_size);

#endif
