/* What exhibits of failure detectors share: the classes of Chandra and Toueg (JACM 1996) as facts of monitors
 * (protocol/detect/monitor.h), each of which states its own life and those that it suspects.
 *
 * FD-A  accuracy, of perfect detectors: no life is suspected before it has ended. A suspicion of a member that was
 * never heard means no life, and is left to FD-E. FD-C  completeness: in the end everybody who is up suspects all who
 * are down. Monitors check the deadline. FD-E  eventual accuracy: and nobody else.
 * FD-N  nor is anybody said to be cut off then.
 *
 * The end of a run is that of its healed phase; in an exploration such an end must be reachable from every state. */
#ifndef LOCKSTEP_LAB_EXHIBIT_DETECTORS_H
#define LOCKSTEP_LAB_EXHIBIT_DETECTORS_H

#include "lab/exhibit/exhibit.h"

extern const struct explore_property detectors_perfect, detectors_eventually_perfect;
/* Eventually perfect, of members that take each other in an order of their own, and count without end. */
extern const struct explore_property detectors_epidemic;
extern const struct exhibit_spare detectors_spares[];

/* For exhibit_judge.finish. */
void detectors_finish(void *run, struct world *world);

#endif
