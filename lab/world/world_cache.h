/* Nodes that keep values in files (contract/cold.h), in a run with `--cold`. */
#ifndef LOCKSTEP_LAB_WORLD_WORLD_CACHE_H
#define LOCKSTEP_LAB_WORLD_WORLD_CACHE_H

#include "node/backup/revival.h"

struct process;

/* The first node keeps no value in memory, and a third of the others keep all. */
struct node_cache cache_draw(struct process *process);

/* For a node that is opened outside of the run, on a sound disk. */
struct node_cache cache_of_tool(void);
/* Gives a revival such a cache, and a disk that all of them share. */
struct revival_memory cache_for_revival(struct revival_memory memory);

/* Calls `action`. False: the node has halted in the middle of it, at a damaged value. */
bool cache_guard(struct process *process, void (*action)(struct process *process));

#endif
