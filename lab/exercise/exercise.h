/* Exercises: protocols of one's own that are judged from outside.
 *
 * NAME.c or NAME.protocol.lua is a *solution* if the scenario NAME.lua beside it is about "./NAME". That script may
 * begin with `exercise { … }` (docs/laboratory/own-protocol.md). This table then fixes the solution's messages,
 * requests and faults, and has a *judge*: Lua functions that hear what clients and the network see in each run, random
 * or scripted. They see no state, note or decision, since the student writes those. The solution's own checks still
 * run, and can only add violations.
 *
 *   exercise.c        finds the scenario, and reads that table
 *   exercise_judge.c  tells the judge of a run */
#ifndef LOCKSTEP_LAB_EXERCISE_EXERCISE_H
#define LOCKSTEP_LAB_EXERCISE_EXERCISE_H

#include "lab/world/world.h"

struct own;

/* For a file whose messages and requests have been declared. If it is a solution with a judge, its faults are replaced.
 * False: `own->why` has a sentence. */
bool exercise_attach(struct own *own, const char *path);

/* The path of a solution's scenario, which lives as long as the process. NULL for any other protocol. */
const char *exercise_scenario(const struct protocol *protocol);
bool exercise_has_judge(const struct protocol *protocol);

/* These two are for a protocol that has a judge. The first begins a run, whose world will be found at `*world`. The
 * second follows a run that has healed and violated nothing. */
struct world_watch exercise_judge_begin(const struct world_options *options, struct world *const *world);
void exercise_judge_finish(void);

#endif
