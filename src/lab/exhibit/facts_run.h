/* A simulated run judged by its protocol's facts: they are asked for after each step of a member (check/facts/facts.h).
 */
#ifndef LOCKSTEP_LAB_EXHIBIT_FACTS_RUN_H
#define LOCKSTEP_LAB_EXHIBIT_FACTS_RUN_H

#include "lab/exhibit/exhibit.h"

struct facts_run;

/* For runs of a protocol whose exhibit has a property by facts; NULL when the heap has no room. */
struct facts_run *facts_run_create(struct heap *heap, const struct explore_property *property, uint32_t node_count);
/* Listens to one run. */
struct world_watch facts_run_begin(struct facts_run *run);
/* After a run that violated nothing: violates the world if a fact is missing of who never fell. */
void facts_run_finish(struct facts_run *run, struct world *world);

#endif
