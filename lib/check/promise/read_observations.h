/* Reads what the members of a group did, in the notations of histories (lib/check/history/read_history.h): JSON Lines,
 * a JSON array, or EDN. One observation is one map, in the order in which things happened, with the members
 *
 *   process  1 to 63
 *   type     what happened: OBSERVED in promise.h
 *   time     nanoseconds, where that is known
 *
 * and the numbers that belong to the type, by their names. A `to` that is left out is the group; `members` is a list. A
 * map with the only member `processes`, a list, names those that belong to the run, also if they did nothing. */
#ifndef LOCKSTEP_CHECK_READ_OBSERVATIONS_H
#define LOCKSTEP_CHECK_READ_OBSERVATIONS_H

#include "lib/check/history/read_history.h"
#include "lib/check/promise/promise.h"

/* Appends a text's observations. False with the problem when it holds something else, or the heap is full. */
bool read_observations(struct observations *observations, struct span text, enum read_format format,
                       struct read_problem *problem);

#endif
