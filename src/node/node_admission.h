/* Admission control for clients' updates by their size. The window of a lane (node_request_room) counts only commands,
 * so large ones could fill it with gigabytes, and every small update and every command of the node itself would wait
 * behind them. Instead they wait in their fronts. */
#ifndef LOCKSTEP_NODE_NODE_ADMISSION_H
#define LOCKSTEP_NODE_NODE_ADMISSION_H

#include "node/node.h"

enum { ADMISSION_EXEMPT_BYTES = 1024 }; /* updates up to this size need no admission, and are not counted */

/* May a larger update be submitted now? If not, ask again after each turn. */
bool node_admits_update(const struct node *node, uint32_t group);

#endif
