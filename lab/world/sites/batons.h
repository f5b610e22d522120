/* A task (tasks.h) for the commands that move something between shards. A *baton* is passed along five keys with
 * different hash tags, by LMOVE, SMOVE or RENAME, and never back. Several clients pass it and look for it at once.
 *
 *     BATON  it is always whole and at exactly one key, it leaves each key once, and nobody finds it at a key that it
 *            was known to have left when they asked */
#ifndef LOCKSTEP_LAB_WORLD_SITES_BATONS_H
#define LOCKSTEP_LAB_WORLD_SITES_BATONS_H

#include "lab/world/sites/tasks.h"

/* What RENAME answers where the baton is not. That is no failure of its task. */
#define BATON_IS_ELSEWHERE "-ERR no such key"

/* From one shard to another, in all runs. */
extern uint64_t baton_passes;

void batons_begin(void);
void batons_draw(struct task *task);

#endif
