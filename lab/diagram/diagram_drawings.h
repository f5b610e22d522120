/* What a scenario has drawn with `draw`, read back from the notes in the trace of a run. */
#ifndef LOCKSTEP_LAB_DIAGRAM_DIAGRAM_DRAWINGS_H
#define LOCKSTEP_LAB_DIAGRAM_DIAGRAM_DRAWINGS_H

#include "lab/sketch/sketch.h"

struct diagram;

/* Adds the run's drawings. Nodes that stand for members get the members' names, and are red while those are down. The
 * run's messages become hops. */
void diagram_add_drawings(struct diagram *run, struct sketch *sketch);
/* diagram_logs.c: adds tables of the members' logs, if the script shows "logs". */
void diagram_add_logs(const struct diagram *run, struct sketch *sketch);
/* diagram_vectors.c: adds a table of the vectors of byzantine-vectors, if the script shows "vectors". */
void diagram_add_vectors(struct diagram *run, struct sketch *sketch);

#endif
