/* Redundancy in time: doing again what has failed (RED-5). Time is counted in ticks, and a call takes none.
 *
 * TR-1: no operation is tried more often than its policy allows. TR-2: with a key, no operation takes effect twice. */
#ifndef LOCKSTEP_LAB_REDUNDANCY_RETRY_H
#define LOCKSTEP_LAB_REDUNDANCY_RETRY_H

#include "base/random.h"

enum { RETRY_ATTEMPTS_MAX = 16, RETRY_WAIT_MAX = 128, RETRY_TICKS = RETRY_ATTEMPTS_MAX * RETRY_WAIT_MAX };

/* After the n-th failure it waits 2^n ticks, but at most `wait_max`. With jitter it waits from one tick up to that. */
struct retry_policy {
    uint32_t attempts, wait_max;
    bool jitter;
};

/* The longest wait after that many failures, and one that is drawn. */
uint32_t retry_longest_wait(const struct retry_policy *policy, uint32_t failures);
uint32_t retry_wait(const struct retry_policy *policy, uint32_t failures, struct random *random);

/* ---- many clients at once ---- */

struct storm {
    double calls, gave_up;
    double calls_at[RETRY_TICKS], served_at[RETRY_TICKS];
};

/* All clients call in tick 0. The server serves `capacity` calls in each tick, and refuses the others. */
void storm_simulate(struct storm *out, const struct retry_policy *policy, uint32_t clients, uint32_t capacity,
                    struct random *random);
/* The expected values. They are exact without jitter. With it, they take a tick's calls for a Poisson variable. */
void storm_predict(struct storm *out, const struct retry_policy *policy, uint32_t clients, uint32_t capacity);

/* ---- one client and a fault ---- */

struct retry_fault {
    uint32_t down_until;      /* every call before this tick fails */
    uint32_t failing_percent; /* of the later calls */
    bool loses_replies;       /* a call that fails has taken effect */
};

enum fault_verdict { FAULT_NONE, FAULT_TRANSIENT, FAULT_INTERMITTENT, FAULT_PERMANENT, FAULT_VERDICTS };

struct retry_watch {
    enum fault_verdict verdict;
    uint32_t operations, effects, attempts_most;
};

/* Runs up to `operations` operations, one after the other. The fault is permanent if one of them uses up its attempts,
 * which ends the run. It is transient if just one needed a retry, and intermittent if failures came back. With `keyed`
 * the server remembers the number of the last operation that took effect, and does not execute it again. */
struct retry_watch retry_watch(const struct retry_policy *policy, const struct retry_fault *fault, uint32_t operations,
                               bool keyed, struct random *random);

#endif
