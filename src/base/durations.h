/* How long something takes, each time: a histogram since the start, and what is usual and worst of late. All zeros is
 * an empty one. Times are monotone nanoseconds. */
#ifndef LOCKSTEP_BASE_DURATIONS_H
#define LOCKSTEP_BASE_DURATIONS_H

#include <stdint.h>

enum {
    DURATIONS_FIRST_NS = 62500, /* the bound of the first bucket; each next one has twice that, the last none */
    DURATIONS_BUCKETS = 19,
    DURATIONS_LATEST = 7,
    DURATIONS_PERIOD_S = 30,
};

struct durations {
    uint64_t count, buckets[DURATIONS_BUCKETS];
    int64_t sum_ns, noted_ns;
    int64_t latest_ns[DURATIONS_LATEST];
    int64_t worst_ns[2]; /* in the period of `noted_ns`, and in the one before */
};

void durations_note(struct durations *durations, int64_t took_ns, int64_t now_ns);
/* The median of the latest; 0: there is none. */
int64_t durations_usual_ns(const struct durations *durations);
/* The longest of this period and the one before; 0: there is none. */
int64_t durations_worst_ns(const struct durations *durations, int64_t now_ns);

#endif
