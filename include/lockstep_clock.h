/* lockstep: logical clocks, which order the events of several processes by cause and effect.
 *
 * A Lamport clock is one number. If an event may have caused another, it has the lower time, but a lower time does not
 * show a cause. A vector clock has one number for each process, and tells exactly whether one event may have caused
 * another or the two are concurrent.
 *
 *     uint64_t clock[3] = {0};
 *     lockstep_vector_tick(clock, 3, me);             before sending; the message carries a copy of the clock
 *     lockstep_vector_receive(clock, 3, me, stamp);   when a message with that stamp has arrived
 *
 * Clocks begin as zeros and belong to the caller. The functions need no node, allocate nothing and take no lock. A
 * process that restarts must restore its clock, or go on as a new process. After an error the clock is unchanged.
 *
 * Link with `pkg-config --libs lockstep`. */
#ifndef LOCKSTEP_CLOCK_H
#define LOCKSTEP_CLOCK_H

#include "lockstep.h"

#ifdef __cplusplus
extern "C" {
#endif

enum lockstep_causality { LOCKSTEP_SAME, LOCKSTEP_BEFORE, LOCKSTEP_AFTER, LOCKSTEP_CONCURRENT };

/* ---- Lamport clocks ---- */

/* A clock, and also the stamp of an event: a copy of the clock right after it. Each process has its own number. */
struct lockstep_lamport {
    uint64_t time;
    uint32_t process;
};

/* Counts an event, such as sending. LOCKSTEP_OK, or LOCKSTEP_ERROR_TOO_LARGE if the time is UINT64_MAX. */
int lockstep_lamport_tick(struct lockstep_lamport *clock);
/* Counts the receipt of a message that carries that time. LOCKSTEP_OK, or LOCKSTEP_ERROR_TOO_LARGE if either time is
 * UINT64_MAX. */
int lockstep_lamport_receive(struct lockstep_lamport *clock, uint64_t time);
/* Negative, zero or positive, as for qsort: a total order of events by time and then by process. */
int lockstep_lamport_compare(const struct lockstep_lamport *one, const struct lockstep_lamport *other);

/* ---- vector clocks: arrays of `count` numbers, for the processes 0 to count - 1 ---- */

/* Counts an event of the process `own`. LOCKSTEP_OK; LOCKSTEP_ERROR_INVALID: `own` is not below `count`;
 * LOCKSTEP_ERROR_TOO_LARGE: its entry is UINT64_MAX. */
int lockstep_vector_tick(uint64_t *clock, uint32_t count, uint32_t own);
/* Raises each entry to that of the stamp, and counts no event. */
void lockstep_vector_merge(uint64_t *clock, uint32_t count, const uint64_t *stamp);
/* Merges the stamp of a message, and counts its receipt. Returns what lockstep_vector_tick does, or
 * LOCKSTEP_ERROR_CORRUPT if the stamp knows of more events of `own` than the clock: it is damaged, or this process has
 * restarted without its clock. */
int lockstep_vector_receive(uint64_t *clock, uint32_t count, uint32_t own, const uint64_t *stamp);
/* LOCKSTEP_BEFORE: the event stamped `one` may have caused the other. LOCKSTEP_CONCURRENT: neither knew of the other.
 */
enum lockstep_causality lockstep_vector_compare(const uint64_t *one, const uint64_t *other, uint32_t count);
/* For causal delivery, where processes tick only when they multicast, and merge when they deliver. Returns 1 if the
 * message is the next one of its sender and all its causes have been delivered, and else 0. */
int lockstep_vector_deliverable(const uint64_t *clock, uint32_t count, uint32_t sender, const uint64_t *stamp);

#ifdef __cplusplus
}
#endif

#endif
