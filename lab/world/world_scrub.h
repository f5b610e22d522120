/* Runs in which the nodes scrub without pause (node/node_scrub.h), and the rot that they are to find.
 *
 * The world knows what it has spoilt, so each false alarm is a violation (SCRUB): a member that is said to differ, or
 * stops, while no memory has rotted, and a file that is said to be damaged on a sound disk. A disk whose node has gone
 * over it and has nothing left to repair counts as sound again, so its next restart must find everything. */
#ifndef LOCKSTEP_HOST_WORLD_SCRUB_H
#define LOCKSTEP_HOST_WORLD_SCRUB_H

#include "lab/world/world.h"

struct process;

/* Of a process, over all its lives. */
struct scrub_watch {
    bool spoiled;        /* its state is not the group's: it has rotted, or came from a member where it had */
    bool rotten;         /* its files may be damaged, by what scrubbing can repair */
    uint64_t life;       /* to which the next two belong */
    uint64_t reports;    /* that have been judged */
    uint64_t cured_pass; /* once so many passes have ended, one has begun after the last damage */
};

struct world_scrubbing {
    place_set spoiled; /* all that have been so since memory rotted last */
    int64_t strike_ns;
    uint64_t strikes;
};

/* Sets the options of a process. */
void scrub_equip(struct process *process);
/* After each turn of a process that is still up. */
void scrub_turned(struct process *process);
/* Does PLAN_MEMORY_ROT. False: nothing was done. */
bool scrub_spoil(struct process *process, struct span key, uint64_t draw);
/* Something has been done to the files of that process. */
void scrub_files_hurt(struct process *process);
/* The node has stopped in order to be refilled. True: it had reason to. */
bool scrub_stopped(struct process *process);
/* Is its state not to be compared with the others', now or at the end of the run? */
bool scrub_excuses(const struct process *process, bool at_end);
/* At the end of a run. */
void scrub_end(struct world *world);

#endif
