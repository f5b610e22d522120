/* What the part `info` keeps (core/part.h). */
#ifndef LOCKSTEP_FRONT_RESP_INFO_INFO_STATE_H
#define LOCKSTEP_FRONT_RESP_INFO_INFO_STATE_H

#include "front/resp/core/front_internal.h"
#include "front/resp/info/front_probe.h"

/* The counters as they were at some time, for rates. */
struct rate_mark {
    int64_t at_ns;
    uint64_t commands, bytes_in, bytes_out;
};
enum { RATE_MARKS = 17 };

struct info_state {
    struct rate_mark marks[RATE_MARKS]; /* a ring; mark_place is the youngest */
    uint32_t mark_place;
    uint64_t memory_at_start, memory_peak;
    struct service_figures figures_before; /* CONFIG RESETSTAT */
    struct probes probes;
    front_journal *journal;
    void *journal_context;
};

static inline struct info_state *info_of(const struct front *front)
{
    return front_state(front, FRONT_PART_info);
}

#endif
