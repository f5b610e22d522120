/* NTP's clock filter and its selection of truechimers (ntp_filter.h). */
#include "protocol/clock/ntp_filter.h"

#include <string.h>

#include "base/sorted.h"
#include "base/time.h"

bool ntp_sample_of(int64_t asked_ns, int64_t remote_ns, int64_t answered_ns, struct ntp_sample *out)
{
    if (asked_ns < 0 || asked_ns > answered_ns || remote_ns < 0 || remote_ns > NTP_TIME_NS_MAX)
        return false;
    int64_t half_ns = (answered_ns - asked_ns + 1) / 2;
    *out = (struct ntp_sample){remote_ns - (asked_ns + half_ns), half_ns, asked_ns};
    return true;
}

int64_t ntp_drift_ns(int64_t duration_ns, int64_t rate_ppb)
{
    /* For two minutes at a rate of some per cent, the product fits. */
    if ((uint64_t)duration_ns >> 37 == 0 && (uint64_t)rate_ppb >> 26 == 0)
        return (int64_t)(((uint64_t)duration_ns * (uint64_t)rate_ppb + NS_PER_S - 1) / NS_PER_S);
    return duration_ns / NS_PER_S * rate_ppb + (duration_ns % NS_PER_S * rate_ppb + NS_PER_S - 1) / NS_PER_S;
}

int64_t ntp_divergence_ppb(int64_t rho_ppb)
{
    return 2 * rho_ppb * NS_PER_S / (NS_PER_S - rho_ppb) + 1;
}

bool ntp_filter_add(struct ntp_filter *filter, struct ntp_sample sample)
{
    if (filter->count > 0 && sample.asked_ns <= filter->samples[0].asked_ns)
        return false;
    memmove(filter->samples + 1, filter->samples, (NTP_SAMPLES - 1) * sizeof sample);
    filter->samples[0] = sample;
    filter->count += filter->count < NTP_SAMPLES;
    return true;
}

static inline struct ntp_sample aged(struct ntp_sample sample, int64_t now_ns, int64_t divergence_ppb)
{
    sample.error_ns += ntp_drift_ns(now_ns - sample.asked_ns, divergence_ppb);
    return sample;
}

bool ntp_filter_read(const struct ntp_filter *filter, int64_t now_ns, int64_t divergence_ppb, struct ntp_sample *out)
{
    if (filter->count == 0)
        return false;
    struct ntp_sample best = aged(filter->samples[0], now_ns, divergence_ppb);
    for (uint32_t i = 1; i < filter->count; i++) {
        struct ntp_sample older = aged(filter->samples[i], now_ns, divergence_ppb);
        int64_t apart_ns = older.offset_ns - best.offset_ns;
        if ((apart_ns < 0 ? -apart_ns : apart_ns) > older.error_ns + best.error_ns)
            break;
        if (older.error_ns < best.error_ns)
            best = older;
    }
    *out = best;
    return true;
}

static uint32_t depth_at(const struct ntp_interval *intervals, uint32_t count, int64_t point)
{
    uint32_t depth = 0;
    for (uint32_t i = 0; i < count; i++)
        depth += intervals[i].low <= point && point <= intervals[i].high;
    return depth;
}

uint32_t ntp_intersect(const struct ntp_interval *intervals, uint32_t count, struct ntp_interval *out)
{
    uint32_t most = 0;
    *out = (struct ntp_interval){0, 0};
    for (uint32_t i = 0; i < 2 * count; i++) {
        int64_t point = i < count ? intervals[i].low : intervals[i - count].high;
        uint32_t depth = depth_at(intervals, count, point);
        if (depth > most || (depth == most && point < out->low))
            out->low = point;
        if (depth > most || (depth == most && point > out->high))
            out->high = point;
        most = depth > most ? depth : most;
    }
    return most;
}

int64_t ntp_median(int64_t *values, uint32_t count)
{
    for (uint32_t i = 1; i < count; i++)
        sorted_insert(values, i, values[i], listed > added);
    int64_t low = values[(count - 1) / 2], high = values[count / 2];
    return low + (int64_t)(((uint64_t)high - (uint64_t)low) / 2);
}
