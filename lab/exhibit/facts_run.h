/* A run, simulated or recorded, judged by its protocol's facts: they are asked for after each step of a member
 * (lib/check/facts/facts.h). */
#ifndef LOCKSTEP_LAB_EXHIBIT_FACTS_RUN_H
#define LOCKSTEP_LAB_EXHIBIT_FACTS_RUN_H

#include "lab/exhibit/exhibit.h"

enum { FACTS_WORD_SIZE = 64 };

struct facts_member {
    struct explore_view view; /* `self` is NULL while it is down, and once it is turned */
    void *service;
    void *word; /* FACTS_WORD_SIZE bytes for its exhibit's judge: zeros when the run begins, kept over its lives */
};

struct facts_run {
    const struct explore_property *property;
    struct facts facts;
    uint64_t fallen, turned; /* bits by place: stopped once or turned; turned */
    const char *later;       /* what broke first, of that which is said at the end */
    struct facts_member members[FACT_PLACES_MAX];
    struct fact_rows now[FACT_PLACES_MAX], spare;
};

/* For runs of so many members; it ends with the heap. NULL when that has no room. */
struct facts_run *facts_run_create(struct heap *heap, const struct explore_property *property, uint32_t node_count);
/* Listens to one run. */
struct world_watch facts_run_begin(struct facts_run *run);
/* After a run that violated nothing: violates the world by what was left for the end, or if a fact is missing of who
 * never fell. */
void facts_run_finish(struct facts_run *run, struct world *world);

/* ---- for judges ---- */

/* The sentence, or NULL when the property leaves it for the end. */
const char *facts_run_broken(struct facts_run *run, const char *sentence);
/* Is what a watch sees leave the protocol's own message of that type? Then `body`, its struct, is filled in. */
bool facts_run_sent(const struct protocol *protocol, struct span message, uint16_t type, void *body);

#endif
