/* A fault that strikes all members alike: one entry of the log ends each process that executes it.
 *
 *     LAST-RESORT  no node executes an entry in which it has crashed twice (node/last_resort.h)
 *
 * It lies outside of what any protocol masks, so campaigns do not draw it. A test asks for it in world_options. */
#ifndef LOCKSTEP_HOST_WORLD_FATAL_ENTRY_H
#define LOCKSTEP_HOST_WORLD_FATAL_ENTRY_H

#include <setjmp.h>

#include "lab/world/world.h"
#include "node/last_resort.h"

struct process;

enum { FATAL_ENTRY_NODES_MAX = 8 };

struct fatal_entry {
    uint64_t index; /* the first entry that is executed at this index or later is the one; then this is its index */
    bool on_thread; /* or the first of these that a job of the crew executes */
    /* 0: it crashes the process each time. Otherwise each process is killed in it so often, as if by chance. */
    uint32_t kills;

    /* The rest begins as zeros. */
    bool chosen;
    struct {
        uint32_t deaths;
        enum last_end last_end;
        struct last_resort resort;
        struct crash_notes notes;
    } nodes[FATAL_ENTRY_NODES_MAX];
    jmp_buf *death;
};

/* For world_process.c, before the node is made. Does nothing in a world without such an entry. */
void fatal_entry_boot(struct process *process);
/* As process_run, in a world that has one. */
void fatal_entry_run(struct process *process);

#endif
