/* Nodes with a mirror (world_options.mirrored): the server's own storage/mirror/ over two simulated disks.
 *
 * The faults are those that a mirror claims to mask, so every check of the world applies as if there were none: a side
 * fails for a while or is replaced, decays, fills up, or the power fails at a chosen disk operation. One side is struck
 * only while the other is whole. The exception is a machine that boots without its only current side. Then the node
 * must not go on from the stale one as if nothing had happened, nor later from the side that it has left behind so.
 *
 * The world plays the host, which offers a side again, and the operator, who empties a side that the mirror will not
 * overwrite, and accepts the loss of one that was replaced.
 *
 * MIRROR-1: when a side has been filled, both sides have the same files with the same contents.
 * MIRROR-2: when everything has healed, both sides become current. */
#ifndef LOCKSTEP_HOST_WORLD_MIRROR_H
#define LOCKSTEP_HOST_WORLD_MIRROR_H

#include "lab/world/world.h"

/* Faults that take a whole disk, or need a copy of one. Runs with mirrors do without them. */
enum { WORLD_NOT_MIRRORED = WORLD_ROT | WORLD_AMNESIA | WORLD_BYZANTINE };

/* What has happened to one node's mirror in a run. */
struct world_mirror_counts {
    uint64_t operations; /* that change a disk, on both sides */
    uint64_t cuts, refills, repaired_blocks, lone_starts;
    uint64_t overtaken_starts; /* from a side that says "alone", although the node has since gone on from the other */
};
struct world_mirror_counts world_mirror_counts(const struct world *world, uint32_t place);

/* ---- for the world's own files. All but the first are for a process whose `mirror` is not NULL. ---- */

struct process;
struct world_disk;
struct world_disk_operation;

void mirrored_init(struct process *process);
/* As slip_create_node. ERROR_BUSY: the node is to be started again later. */
int mirrored_boot(struct process *process, char *why, size_t why_size);
void mirrored_crash(struct process *process, uint64_t draw);
/* The disk that has that operation, and its side. */
struct world_disk *mirrored_disk_of(struct process *process, const struct world_disk_operation *operation,
                                    unsigned *side);
void mirrored_complete(struct process *process, unsigned side, uint64_t token, int status);
/* Before the turns of a run, and when the process's monotone clock reaches mirrored_next_ns. */
void mirrored_tend(struct process *process);
int64_t mirrored_next_ns(const struct process *process);
/* If the power has failed, the process dies now. */
bool mirrored_dies(struct process *process);
/* May the node stop itself, because its only current side cannot even write its note? */
bool mirrored_excuses(const struct process *process);

/* Does an item of the kinds SIDE_… and POWER_CUT. False: it would hurt the only whole copy. */
bool mirrored_act(struct world *world, const struct plan_item *item);
/* Draws one. */
void mirrored_strike(struct world *world);

#endif
