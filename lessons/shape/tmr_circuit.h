/* A circuit with triple modular redundancy (Tanenbaum and van Steen, section 8.1).
 *
 * Each member is a lane, with a device and a voter in each of three stages. A device doubles its input and adds one,
 * and its output goes to all voters of its stage. A voter feeds the majority of those to the next device of its own
 * lane. INPUT at the first member sends a number through the circuit, and is answered with the majority of the last
 * voters, or with DISAGREE. A voter that finds no majority says so, and never guesses.
 *
 * STICK makes a device or a voter of the member's lane give 0 from then on. A lane has at most one stuck part, and
 * `STICK none 1` repairs it. A stuck voter looks like a stuck device of the next stage, and is outvoted there. With
 * `voters=one` only the first lane has voters, which feed all lanes, and each of them is a single point of failure.
 *
 *   TMR-1  the answer is right, or there is none, if in each stage fewer than half of the lanes are faulty. A lane is
 *          faulty in a stage if its device is stuck, or its own voter before that.
 *
 * For the check of TMR-1, signals carry which lanes were faulty. No voter looks at that. */
#ifndef LOCKSTEP_PROTOCOL_SHAPE_TMR_CIRCUIT_H
#define LOCKSTEP_PROTOCOL_SHAPE_TMR_CIRCUIT_H

#include "lessons/shape/shape.h"

extern const struct protocol tmr_circuit_protocol;

enum tmr_circuit_ablation { CIRCUIT_OWN_LANE_BELIEVED };

/* The value of a voter that has found no majority. Devices pass it on. */
#define CIRCUIT_NO_MAJORITY (UINT64_C(1) << 40)

#endif
