/* How long something takes (durations.h). */
#include "base/durations.h"

#include "base/time.h"

static int64_t periods_passed(const struct durations *durations, int64_t now_ns)
{
    const int64_t period_ns = DURATIONS_PERIOD_S * NS_PER_S;
    return now_ns / period_ns - durations->noted_ns / period_ns;
}

void durations_note(struct durations *durations, int64_t took_ns, int64_t now_ns)
{
    uint32_t bucket = 0;
    while (bucket < DURATIONS_BUCKETS - 1 && took_ns > (int64_t)DURATIONS_FIRST_NS << bucket)
        bucket++;
    durations->buckets[bucket]++;
    durations->latest_ns[durations->count++ % DURATIONS_LATEST] = took_ns;
    /* A peer says when a round trip began, so it may be of any length. */
    durations->sum_ns = took_ns < INT64_MAX - durations->sum_ns ? durations->sum_ns + took_ns : INT64_MAX;
    int64_t passed = periods_passed(durations, now_ns);
    if (passed > 0) {
        durations->worst_ns[1] = passed == 1 ? durations->worst_ns[0] : 0;
        durations->worst_ns[0] = 0;
    }
    if (took_ns > durations->worst_ns[0])
        durations->worst_ns[0] = took_ns;
    durations->noted_ns = now_ns;
}

int64_t durations_usual_ns(const struct durations *durations)
{
    uint64_t count = durations->count < DURATIONS_LATEST ? durations->count : DURATIONS_LATEST;
    int64_t median_ns = 0;
    for (uint32_t i = 0; i < count; i++) {
        uint32_t shorter = 0;
        for (uint32_t j = 0; j < count; j++)
            shorter += durations->latest_ns[j] < durations->latest_ns[i];
        if (2 * shorter < count && durations->latest_ns[i] > median_ns)
            median_ns = durations->latest_ns[i];
    }
    return median_ns;
}

int64_t durations_worst_ns(const struct durations *durations, int64_t now_ns)
{
    const int64_t *worst_ns = durations->worst_ns;
    int64_t passed = periods_passed(durations, now_ns);
    if (passed > 1)
        return 0;
    return passed == 1 || worst_ns[0] > worst_ns[1] ? worst_ns[0] : worst_ns[1];
}
