/* Between the files of a cohort (cohort.h):
 *   cohort.c              events, restart, checkpoints
 *   cohort_transaction.c  votes, standings, decisions, epochs
 *   cohort_look.c         invariants, and the state for people and for the explorer */
#ifndef LOCKSTEP_PROTOCOL_COMMIT_COHORT_INTERNAL_H
#define LOCKSTEP_PROTOCOL_COMMIT_COHORT_INTERNAL_H

#include "lessons/commit/cohort.h"

enum { COHORT_TIMER_WAIT };

/* Could a member have written it? */
bool cohort_standing_fits(const struct cohort *self, const struct cohort_standing *standing);
/* Clears what is kept for one transaction only. */
void cohort_forget(struct cohort *self);

/* Coordinates the first request of the queue, if nothing is under way. */
void cohort_begin(struct cohort *self, int64_t wall_ns, struct effects *out);
void cohort_on_result(struct cohort *self, const struct event_result *result, struct effects *out);
void cohort_on_timeout(struct cohort *self, struct effects *out);
void cohort_on_message(struct cohort *self, const struct event_message *message, struct effects *out);

#endif
