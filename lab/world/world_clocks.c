/* What nodes say about each other's clocks (node/node_clocks.h), against the true clocks.
 *
 * A figure is judged if the clocks that it compares have run steadily since the requests that it rests on. An offset
 * also needs clocks that drift no more than the node allows for, unless the node says that it has measured more. */
#include "lab/world/world_clocks.h"

#include <stdlib.h>

#include "base/time.h"
#include "lab/world/world_state.h"
#include "node/node_clocks.h"
#include "protocol/clock/ntp_filter.h"

enum { RUNS_A_LOOK = 16 };

static int64_t steady_ns(const struct process *process)
{
    return process->clock.frozen ? -1 : process->world->now_ns - process->clock.steady_ns - NS_PER_US;
}

struct world_clock world_clock(const struct world *world, uint32_t place)
{
    const struct process *process = &world->processes[place];
    return (struct world_clock){
        .monotone_ns = process_mono_ns(process, world->now_ns),
        .wall_ns = process_wall_ns(process, world->now_ns),
        .drift_ppb = process->clock.drift_ppb,
        .steady_ns = steady_ns(process),
    };
}

/* The age is by a clock that may run at half the speed. */
static bool are_steady(const struct process *one, const struct process *other, int64_t age_ns)
{
    int64_t true_ns = age_ns + (one->clock.drift_ppb < 0 ? ntp_drift_ns(age_ns, -2 * one->clock.drift_ppb) : 0) + 1;
    return steady_ns(one) > true_ns && !other->turned && steady_ns(other) > true_ns;
}

static void compare(const struct process *process, const char *what, uint32_t of, struct clock_figure said,
                    int64_t truth)
{
    if (llabs(said.value - truth) > said.error)
        world_fail(process->world, "CLOCK", "node %u says that %s of node %u is %lld +/- %lld, and it is %lld",
                   process->id, what, of, (long long)said.value, (long long)said.error, (long long)truth);
}

static int64_t true_drift_ppb(const struct process *process, const struct process *other)
{
    return (other->clock.drift_ppb - process->clock.drift_ppb) * NS_PER_S / (NS_PER_S + process->clock.drift_ppb);
}

/* False if the offset cannot be judged. */
static bool judge_reading(const struct process *process, const struct process *other,
                          const struct clock_reading *reading, int64_t ahead_ns)
{
    int64_t own_ppb = process->clock.drift_ppb, other_ppb = other->clock.drift_ppb;
    bool drift_counts = reading->drift_ppb.known && are_steady(process, other, reading->drift_age_ns);
    if (drift_counts)
        compare(process, "the drift in ppb", other->id, reading->drift_ppb, true_drift_ppb(process, other));
    bool sound = llabs(own_ppb) <= CLOCK_DRIFT_PPB && llabs(other_ppb) <= CLOCK_DRIFT_PPB;
    if (!are_steady(process, other, reading->offset_age_ns) || !(sound || (reading->drifts && drift_counts)))
        return false;
    compare(process, "the offset in ns", other->id, reading->offset_ns, ahead_ns);
    return true;
}

/* Not inlined, so that the other turns need not make room for its arrays. */
__attribute__((noinline)) static void judge_report(const struct process *process, int64_t at_ns)
{
    struct world *world = process->world;
    uint32_t ids[NTP_CLOCKS_MAX];
    struct clock_reading readings[NTP_CLOCKS_MAX];
    const struct clock_report report = node_clock_report_in_full(process->node, ids, readings);
    int64_t chimes_ns[NTP_CLOCKS_MAX], drifts_ppb[NTP_CLOCKS_MAX], farthest_ns = 0, earliest_ns = 0, latest_ns = 0;
    int64_t own_ns = process_wall_ns(process, at_ns);
    uint32_t chimers = !report.falseticker;
    bool all_count = true, drifts_count = report.drift_ppb.known;
    chimes_ns[0] = drifts_ppb[0] = 0;
    for (uint32_t i = 1; i < report.compared; i++) {
        if (ids[i] > world->member_count)
            continue;
        const struct process *other = &world->processes[ids[i] - 1];
        const struct clock_reading *reading = &readings[i];
        int64_t ahead_ns = process_wall_ns(other, at_ns) - own_ns;
        all_count &= judge_reading(process, other, reading, ahead_ns);
        earliest_ns = ahead_ns < earliest_ns ? ahead_ns : earliest_ns;
        latest_ns = ahead_ns > latest_ns ? ahead_ns : latest_ns;
        if (node_clock_is_false(&report, reading))
            continue;
        drifts_count &= !reading->drift_ppb.known || are_steady(process, other, reading->drift_age_ns);
        drifts_ppb[chimers] = true_drift_ppb(process, other);
        chimes_ns[chimers++] = ahead_ns;
        farthest_ns = llabs(ahead_ns) > farthest_ns ? llabs(ahead_ns) : farthest_ns;
    }
    if (drifts_count)
        compare(process, "the drift in ppb from the median", process->id, report.drift_ppb,
                -ntp_median(drifts_ppb, chimers));
    if (!all_count || report.compared == 1)
        return;
    if (latest_ns - earliest_ns <= CLOCK_TOLERANCE_MS * NS_PER_MS && report.truechimers != report.compared)
        world_fail(world, "CLOCK", "node %u finds a falseticker among clocks that agree", process->id);
    if (report.truechimers == 0)
        return;
    compare(process, "the offset in ns from the median", process->id, report.offset_ns,
            -ntp_median(chimes_ns, chimers));
    compare(process, "the distance in ns from the farthest truechimer", process->id,
            (struct clock_figure){0, report.bound_ns, true}, farthest_ns);
}

void clocks_turned(const struct process *process, int64_t at_ns)
{
    const struct world *world = process->world;
    if (process->runs % RUNS_A_LOOK == 0 && process->place < world->member_count && process->twin_of == NULL &&
        world->member_count <= NTP_CLOCKS_MAX)
        judge_report(process, at_ns);
}
