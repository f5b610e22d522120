/* What `lockstep sim` adds for the solution of an exercise (lab/exercise/exercise.h). */
#ifndef LOCKSTEP_CLI_SIM_EXERCISE_H
#define LOCKSTEP_CLI_SIM_EXERCISE_H

#include "lab/world/world.h"

/* After random runs that have found nothing. They draw some situations seldom or never, so a solution is right only if
 * its scenario agrees too, with the same rules switched off. Returns the exit status. */
int sim_exercise(const struct world_options *world);

#endif
