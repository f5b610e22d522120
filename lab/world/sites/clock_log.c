/* The history of the nodes' clocks (clock_log.h). */
#include "lab/world/sites/clock_log.h"

#include "base/panic.h"

enum { ENTRIES_MAX = 1 << 14, ROUNDING_NS = 2 };

struct entry {
    struct clock_reading reading;
    bool starts; /* the node does, with a new clock */
};

/* The entries of each node are in the order of time. */
static struct {
    uint32_t count;
    bool is_full; /* which matters only to a run that reads the log */
    struct entry *latest[WORLD_NODES_MAX];
    struct entry entries[ENTRIES_MAX];
} history;

void clock_log_clear(void)
{
    history.count = 0;
    history.is_full = false;
    memset(history.latest, 0, sizeof history.latest);
}

static struct clock_reading reading_of(const struct process *process)
{
    int64_t now_ns = process->world->now_ns;
    return (struct clock_reading){process->place, now_ns, process_mono_ns(process, now_ns)};
}

/* A mark may precede its change, so each is noted. One at which the clock has not changed gives way to the next. */
static void note(const struct process *process, bool starts)
{
    struct entry **latest = &history.latest[process->place];
    if (*latest == NULL || (*latest)->starts || (*latest)->reading.at_ns <= process->clock.since_ns) {
        history.is_full = history.count == ENTRIES_MAX;
        if (history.is_full)
            return;
        *latest = &history.entries[history.count++];
    }
    **latest = (struct entry){reading_of(process), starts};
}

void clock_log_mark(const struct world *world, uint32_t place, enum world_mark mark)
{
    if (mark == WORLD_MARK_HEALED)
        for (uint32_t each = 0; each < world->node_count; each++)
            note(&world->processes[each], false);
    else if (place != WORLD_NOWHERE &&
             (mark == WORLD_MARK_UP || mark == WORLD_MARK_FAULT || mark == WORLD_MARK_FAULT_END))
        note(&world->processes[place], mark == WORLD_MARK_UP);
}

struct clock_reading clock_log_read(const struct process *process)
{
    const struct entry *latest = history.latest[process->place];
    invariant(!history.is_full, "the log of the clocks has room for their changes");
    invariant(latest != NULL && latest->reading.at_ns >= process->clock.since_ns, "each change of a clock has a mark");
    return reading_of(process);
}

/* When the clock showed that time, which is after the one reading and not after the other. */
static int64_t interpolate_ns(struct clock_reading from, struct clock_reading to, int64_t shown_ns)
{
    double share = (double)(shown_ns - ROUNDING_NS - from.shown_ns) / (double)(to.shown_ns - from.shown_ns);
    return from.at_ns + (share > 0 ? (int64_t)(share * (double)(to.at_ns - from.at_ns)) : 0);
}

int64_t clock_log_before_ns(struct clock_reading reading, int64_t span_ns)
{
    const int64_t shown_ns = reading.shown_ns - span_ns, by_world_ns = reading.at_ns - span_ns;
    struct clock_reading later = reading;
    for (uint32_t i = history.count; i > 0; i--) {
        const struct entry *entry = &history.entries[i - 1];
        if (entry->reading.place != reading.place || entry->reading.at_ns > reading.at_ns)
            continue;
        if (entry->reading.shown_ns < shown_ns)
            return interpolate_ns(entry->reading, later, shown_ns);
        later = entry->reading;
        if (entry->starts)
            break;
    }
    return later.at_ns < by_world_ns ? later.at_ns : by_world_ns;
}
