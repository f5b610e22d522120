/* The data root of a local cluster.
 *
 * It gets a marker, the file "cluster": "nodes 3 new" when it is made, "nodes 3" once the cluster was ready
 * for the first time. Nodes are told that they are new only before that: later a node whose directory is empty must be
 * filled from the others, because it may have voted and forgotten it. `restore` and `recover` make a root too,
 * which says "nodes 3 restored" until then. They write the marker last, and UP_UNFINISHED_MARK first. */
#ifndef LOCKSTEP_CLI_UP_DATA_H
#define LOCKSTEP_CLI_UP_DATA_H

#include <stdbool.h>

#include "tools/up/up_nodes.h"

#define UP_UNFINISHED "unfinished"
#define UP_UNFINISHED_MARK UP_UNFINISHED "/new-cluster"
#define UP_UNFINISHED_TEXT                                                                                             \
    "holds the work of a `lockstep restore` or `recover` that has not finished; unless that still runs, empty the "    \
    "directory and run it again"

enum up_root { UP_ROOT_USED, UP_ROOT_NEW, UP_ROOT_RESTORED };

/* Makes and locks the root, empties it if `fresh`, and says whether its nodes are new ones (cluster->init). False, with
 * a sentence on standard error: it cannot be used. */
bool up_data_prepare(struct up_cluster *cluster, bool fresh);
/* Writes the marker. */
bool up_data_mark(const char *root, int nodes, enum up_root state);
/* Is `restore` or `recover` at work there, or was it interrupted? */
bool up_data_is_unfinished(const char *root);
/* Tells on standard error if a single node is about to begin empty in a root. False: it must not. */
bool up_data_suits_node(const char *command, const char *data);

#endif
