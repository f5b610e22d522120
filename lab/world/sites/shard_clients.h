/* The clients of a simulated cluster that may have shards. A run calls shards_clients_begin first, gives shards_serve
 * to its sites, and ends as settling.h says. Half of what they do are programs (programs.h), and half are tasks
 * (tasks.h). */
#ifndef LOCKSTEP_HOST_WORLD_SITES_SHARD_CLIENTS_H
#define LOCKSTEP_HOST_WORLD_SITES_SHARD_CLIENTS_H

#include "lab/world/sites/settling.h"

/* Each client waits for up to `think_ms` between two programs or tasks. */
void shards_clients_begin(uint32_t think_ms);
void shards_serve(struct world *world, struct line *line);

/* Deeds over several shards that have committed with a script that did not declare all its keys, in all runs. */
extern uint64_t undeclared_commits;

#endif
