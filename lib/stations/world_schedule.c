/* The event queue of the world: a binary heap in one growing array (Williams, "Algorithm 232: heapsort", CACM 1964).
 *
 * A run has some hundred entries waiting, mostly timers. Packets and wake-ups come before all of those, and would go
 * through the whole heap and back; so they wait in a short sorted row in front of it. Entries are never cancelled:
 * their owner recognises one that no longer applies when it comes up. */
#include "lib/stations/world_schedule.h"

#include <string.h>

#include "base/array.h"
#include "base/panic.h"
#include "base/sorted.h"

enum { RANK_SHIFT = 62 };

void schedule_init(struct schedule *schedule, struct heap *heap)
{
    *schedule = (struct schedule){.heap = heap};
}

static bool earlier(const struct schedule_entry *a, const struct schedule_entry *b)
{
    return a->at_ns != b->at_ns ? a->at_ns < b->at_ns : a->sequence < b->sequence;
}

static void add_to_heap(struct schedule *schedule, const struct schedule_entry *entry)
{
    bool room = array_reserve(schedule->heap, &schedule->entries, &schedule->capacity, schedule->count + 1);
    invariant(room, "the world's region has room for its schedule");
    size_t hole = schedule->count++;
    while (hole > 0) {
        size_t parent = (hole - 1) / 2;
        if (!earlier(entry, &schedule->entries[parent]))
            break;
        schedule->entries[hole] = schedule->entries[parent];
        hole = parent;
    }
    schedule->entries[hole] = *entry;
}

static void take_from_heap(struct schedule *schedule, struct schedule_entry *out)
{
    struct schedule_entry *entries = schedule->entries;
    *out = entries[0];
    size_t count = --schedule->count, hole = 0;
    struct schedule_entry last = entries[count];
    for (size_t child = 1; child < count; child = 2 * hole + 1) {
        child += earlier(&entries[child + 1], &entries[child]); /* which may be the last itself, and ends the way */
        if (!earlier(&entries[child], &last))
            break;
        entries[hole] = entries[child];
        hole = child;
    }
    entries[hole] = last;
}

void schedule_push(struct schedule *schedule, int64_t at_ns, uint32_t kind, uint32_t target, void *object)
{
    schedule_push_ranked(schedule, RANK_REST, at_ns, kind, target, object);
}

void schedule_push_ranked(struct schedule *schedule, enum schedule_rank rank, int64_t at_ns, uint32_t kind,
                          uint32_t target, void *object)
{
    struct schedule_entry *soon = schedule->soon;
    const struct schedule_entry entry = {
        .at_ns = at_ns,
        .sequence = (uint64_t)rank << RANK_SHIFT | schedule->next_sequence++,
        .kind = kind,
        .target = target,
        .object = object,
    };
    if (schedule->count > 0 && earlier(&schedule->entries[0], &entry)) {
        add_to_heap(schedule, &entry);
        return;
    }
    sorted_insert(soon, schedule->soon_count++, entry, earlier(&listed, &added));
    if (schedule->soon_count == SCHEDULE_SOON_MAX) {
        add_to_heap(schedule, &soon[0]);
        memmove(soon, soon + 1, --schedule->soon_count * sizeof *soon);
    }
}

bool schedule_pop(struct schedule *schedule, struct schedule_entry *out)
{
    if (schedule->soon_count > 0)
        *out = schedule->soon[--schedule->soon_count];
    else if (schedule->count > 0)
        take_from_heap(schedule, out);
    else
        return false;
    return true;
}
