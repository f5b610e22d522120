/* How often a job should take a checkpoint (plan_interval.h).
 *
 * With M the MTBF, an interval T and its checkpoint C must pass without a failure, and each failure costs a restart R
 * that may fail too. That takes M e^(R/M) (e^((T+C)/M) - 1) on average, for T of work. The derivative of their ratio is
 * zero where log(1 - T/M) + (T+C)/M is, so the best interval does not depend on R. */
#include "lab/plan/plan_interval.h"

#include <math.h>

#include "base/random.h"

enum { STEPS_PER_DOUBLING = 16, CANDIDATES = 4 * STEPS_PER_DOUBLING + 1 };

double plan_interval_young(const struct plan_job *job)
{
    return sqrt(2 * job->checkpoint_s * job->mtbf_s);
}

double plan_interval_waste(const struct plan_job *job, double interval_s)
{
    double mtbf_s = job->mtbf_s;
    return 1 - interval_s / (mtbf_s * exp(job->restart_s / mtbf_s) * expm1((interval_s + job->checkpoint_s) / mtbf_s));
}

double plan_interval_optimum(const struct plan_job *job)
{
    double low = 0, high = 1; /* in units of the MTBF */
    for (int i = 0; i < 100; i++) {
        double middle = (low + high) / 2;
        *(log1p(-middle) + middle + job->checkpoint_s / job->mtbf_s > 0 ? &low : &high) = middle;
    }
    return low * job->mtbf_s;
}

/* Between two failures the job restarts, and keeps the work of as many intervals as fit with their checkpoints. */
static void simulate(const struct plan_job *job, const double *intervals_s, double *wastes, int count,
                     uint64_t failures, uint64_t seed)
{
    struct random random;
    double total_s = 0;
    random_seed(&random, seed);
    for (uint64_t failure = 0; failure < failures; failure++) {
        double life_s = -job->mtbf_s * log(((double)(random_u64(&random) >> 11) + 0.5) * 0x1p-53);
        double running_s = fmax(life_s - job->restart_s, 0);
        total_s += life_s;
        for (int i = 0; i < count; i++)
            wastes[i] += life_s - floor(running_s / (intervals_s[i] + job->checkpoint_s)) * intervals_s[i];
    }
    for (int i = 0; i < count; i++)
        wastes[i] /= total_s;
}

double plan_interval_simulate(const struct plan_job *job, double interval_s, uint64_t failures, uint64_t seed)
{
    double waste = 0;
    simulate(job, &interval_s, &waste, 1, failures, seed);
    return waste;
}

double plan_interval_search(const struct plan_job *job, uint64_t failures, uint64_t seed)
{
    double intervals_s[CANDIDATES], wastes[CANDIDATES] = {0};
    int best = 0;
    for (int i = 0; i < CANDIDATES; i++)
        intervals_s[i] = plan_interval_young(job) / 8 * exp2((double)i / STEPS_PER_DOUBLING);
    simulate(job, intervals_s, wastes, CANDIDATES, failures, seed);
    for (int i = 1; i < CANDIDATES; i++)
        best = wastes[i] < wastes[best] ? i : best;
    return intervals_s[best];
}
