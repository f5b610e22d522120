/* A node may route keys to the receiver of a transfer while the giver's last notices are still on their way. So it
 * tells its fronts of each such change of its routes (SLOTS_REROUTED in service/kv/transfer/slots_notice.h). */
#ifndef LOCKSTEP_NODE_KERNEL_NODE_REROUTE_H
#define LOCKSTEP_NODE_KERNEL_NODE_REROUTE_H

#include "node/node.h"
#include "service/directory/directory.h"

/* The node's directory has that transfer, whose edge was at `old_edge` until now. */
void node_tell_new_edge(struct node *node, const struct directory_transfer *transfer, uint32_t old_edge);
/* Call it before the node takes over that directory. */
void node_tell_ended_transfers(struct node *node, const struct directory *next);

#endif
