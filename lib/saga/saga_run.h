/* Runs one saga that a worker has taken: replays its journal, goes on from there, and compensates.
 *
 * Garcia-Molina and Salem, "Sagas" (SIGMOD 1987), with the journal taking the place of their save-points. SAGA-1: a
 * saga ends with all its steps done, or with a prefix of them done and then undone in reverse order.
 *
 * Each action is preceded by one write, which appends the result of the step before, names the step that begins, renews
 * the lease and finds out whether the worker is fenced. So no action begins before all earlier results are durable, and
 * at most one step of a saga is ever in doubt: the one that the record names. */
#ifndef LOCKSTEP_SAGA_SAGA_RUN_H
#define LOCKSTEP_SAGA_SAGA_RUN_H

#include "admin/saga_store.h"

/* Longer times are cut to this, about 300 years, which keeps them exact in Lua. */
#define SAGA_MS_MAX UINT64_C(10000000000000)

/* `options` has its defaults filled in, and a `log`. OK, also if the saga is stuck or the worker fenced; after an error
 * the saga stays taken until its lease ends. */
int saga_run(struct saga_store store, const struct lockstep_sagas_options *options, const struct saga_record *taken);

#endif
