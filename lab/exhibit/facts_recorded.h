/* Recordings of several nodes, judged together: each member by its own check(), and the members of each group by the
 * facts of their protocol's exhibit, as in a simulated run.
 *
 * Steps are taken in the order of the nodes' wall clocks. A recording may begin late and end early, so what members
 * contradict each other in is found, and nothing is concluded from what none was seen to do (FACTS_RECORDED). */
#ifndef LOCKSTEP_LAB_EXHIBIT_FACTS_RECORDED_H
#define LOCKSTEP_LAB_EXHIBIT_FACTS_RECORDED_H

#include "lab/trace/trace_recordings.h"

struct recorded_verdict {
    uint64_t facts, shared; /* that were stated; by more than one member */
    const char *broken;     /* NULL, or the sentence of the first violation, which shows in */
    const char *recording;  /* this one, by its name, */
    uint64_t step;          /* at this step, from 1 */
};

/* Of recordings that replay without a difference. What it takes of the heap ends with the heap. 0, or a negative error
 * and a sentence: they are not of one cluster, or there is no memory. */
int facts_recorded(struct heap *heap, const struct trace_recording *recordings, uint32_t count,
                   struct recorded_verdict *out, char *why, size_t why_size);

#endif
