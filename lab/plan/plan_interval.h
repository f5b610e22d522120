/* How often a job should take a checkpoint (REC-7).
 *
 * The job works for an *interval*, takes a checkpoint, and so on. Failures come at random, independently of the past,
 * and also hit checkpoints and restarts. After one, the job restarts from its last complete checkpoint. The *waste* is
 * the long-run share of the time that goes to anything but work that is kept. All times are seconds.
 *
 * Young, "A first order approximation to the optimum checkpoint interval", CACM 17(9), 1974. */
#ifndef LOCKSTEP_LAB_PLAN_INTERVAL_H
#define LOCKSTEP_LAB_PLAN_INTERVAL_H

#include <stdint.h>

struct plan_job {
    double mtbf_s; /* of the whole job */
    double checkpoint_s, restart_s;
};

/* sqrt(2 * checkpoint * MTBF). It is good while a checkpoint is much shorter than the MTBF. */
double plan_interval_young(const struct plan_job *job);

/* The exact waste at an interval, and the interval at which it is least. */
double plan_interval_waste(const struct plan_job *job, double interval_s);
double plan_interval_optimum(const struct plan_job *job);

/* The waste in a simulated run through so many failures. The same seed gives the same failures at every interval. */
double plan_interval_simulate(const struct plan_job *job, double interval_s, uint64_t failures, uint64_t seed);

/* The interval that wastes least in that run, of those from an eighth to twice Young's, in steps of 4.4 %. It knows
 * nothing of the exact optimum. */
double plan_interval_search(const struct plan_job *job, uint64_t failures, uint64_t seed);

#endif
