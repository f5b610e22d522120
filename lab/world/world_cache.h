/* Nodes that keep values in files (contract/cold.h), in a run with `--cold`. */
#ifndef LOCKSTEP_LAB_WORLD_WORLD_CACHE_H
#define LOCKSTEP_LAB_WORLD_WORLD_CACHE_H

#include "node/node.h"

struct process;

/* The first node keeps no value in memory, and a third of the others keep all. */
struct node_cache cache_draw(struct process *process);

/* Calls `action`. False: the node has halted in the middle of it, at a damaged value. */
bool cache_guard(struct process *process, void (*action)(struct process *process));

#endif
