/* Reading another machine's clock, and choosing among several (Cristian, "Probabilistic clock synchronization", 1989;
 * RFC 5905, sections 10 and 11.2.1).
 *
 * A request leaves at T1, the other side reads its clock, and the reply arrives at T4. The clock was read at some
 * instant between the two, so the midpoint is wrong by at most half the round trip, however the delay is divided
 * between the two directions (NTP-1). Afterwards the clocks drift apart, so the error grows with the age of the sample.
 *
 * Deviations. NTP keeps the sample with the shortest delay; here the age counts too, so the smallest error wins. A
 * newer sample that contradicts older ones ends their use at once, because the clock must have been set.
 *
 * Times are nanoseconds, and rates are parts in 10^9. Local times are monotonic. */
#ifndef LOCKSTEP_PROTOCOL_CLOCK_NTP_FILTER_H
#define LOCKSTEP_PROTOCOL_CLOCK_NTP_FILTER_H

#include <stdbool.h>
#include <stdint.h>

enum { NTP_SAMPLES = 8, NTP_CLOCKS_MAX = 64 };

/* A clock is readable from 0 up to this, which is the year 2116. Sums and differences of two readings then fit. */
#define NTP_TIME_NS_MAX (INT64_MAX / 2)

/* The other clock less the local one lies within `error_ns` of `offset_ns`. That rests on a request of `asked_ns`. */
struct ntp_sample {
    int64_t offset_ns, error_ns, asked_ns;
};

/* False if the times, which may come from anywhere, are not those of a round trip. */
bool ntp_sample_of(int64_t asked_ns, int64_t remote_ns, int64_t answered_ns, struct ntp_sample *out);

/* What a rate of at most 10^9 adds up to in a duration that is not negative, rounded up. */
int64_t ntp_drift_ns(int64_t duration_ns, int64_t rate_ppb);
/* How fast two clocks can diverge, measured by one of them, if each drifts by at most rho: 2 rho / (1 - rho). */
int64_t ntp_divergence_ppb(int64_t rho_ppb);

/* The latest samples of one clock. All zeros: there are none. */
struct ntp_filter {
    struct ntp_sample samples[NTP_SAMPLES]; /* the newest first */
    uint32_t count;
};

/* False, and nothing changes, if a later request has been answered already, or this one. */
bool ntp_filter_add(struct ntp_filter *filter, struct ntp_sample sample);
/* The best sample, with the error that it has at `now_ns` if the clocks diverge at that rate. False: there is none. */
bool ntp_filter_read(const struct ntp_filter *filter, int64_t now_ns, int64_t divergence_ppb, struct ntp_sample *out);

struct ntp_interval {
    int64_t low, high;
};

static inline bool ntp_overlap(struct ntp_interval one, struct ntp_interval other)
{
    return one.low <= other.high && other.low <= one.high;
}

/* Marzullo's intersection. Returns the largest number of intervals that have a point in common, and the range from the
 * first to the last such point. If that number is a majority, the intervals outside the range are falsetickers. */
uint32_t ntp_intersect(const struct ntp_interval *intervals, uint32_t count, struct ntp_interval *out);

/* Of at least one value, which it sorts. */
int64_t ntp_median(int64_t *values, uint32_t count);

#endif
