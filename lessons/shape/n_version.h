/* Replicas of different design under a voter, which is known as N-version programming.
 *
 * The first member is the voter, and the others are replicas. WEEKDAY asks on which day a year begins. The voter passes
 * it to all replicas, and answers what more than half of them say. If they have all spoken and there is no such answer,
 * it says DISAGREE.
 *
 * There are three versions of the program, which share no code. The setting `versions` has a letter for each replica,
 * and is repeated if there are more. Versions a and b are right. Version c takes every fourth year for a leap year, so
 * it passes any test with years from 1901 to 2100. Copies of c fail on the same input in the same way, and no number of
 * them helps: a vote masks only faults that are independent.
 *
 *   TMR-1  an answer of the voter is right, by the calendar's own rule.
 *
 * That holds while fewer than half of the replicas run c. */
#ifndef LOCKSTEP_PROTOCOL_SHAPE_N_VERSION_H
#define LOCKSTEP_PROTOCOL_SHAPE_N_VERSION_H

#include "lessons/shape/shape.h"

extern const struct protocol n_version_protocol;

enum n_version_ablation { N_VERSION_FIRST_BELIEVED };

/* The name of a day, from 0 for Sunday to 6. */
const char *n_version_day_name(uint64_t day);

#endif
