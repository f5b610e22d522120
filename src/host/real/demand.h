/* Is the loop wanted while the log is written? A write on the loop saves two wake-ups, which is much for a lone client;
 * but whoever else asks meanwhile waits for a disk that it does not need: other clients, and a leader that has its
 * reads confirmed. So these errands are counted, and while there are some to each write, the writes go to the thread.
 *
 * A write with the records of many groups is different. The node follows most of them, so nearly all of its work waits
 * for the disk anyway, and what arrives during a write on the loop makes the next turn's batches larger. Only reads
 * count as errands then.
 *
 * An average over the last writes decides, so that a heartbeat or a monitor's question changes nothing. All zeros is a
 * loop that nobody wants. */
#ifndef LOCKSTEP_HOST_REAL_DEMAND_H
#define LOCKSTEP_HOST_REAL_DEMAND_H

#include <stdbool.h>
#include <stdint.h>

enum {
    DEMAND_ONE = 256,       /* an errand a write, in the average */
    DEMAND_WRITES = 16,     /* that it is taken over */
    DEMAND_ERRANDS_MAX = 2, /* that count for one write: a long pause has many */
    DEMAND_ANSWERS_OWN = 3, /* with so few clients to a write, the wake-ups cost them more than the waiting */
    DEMAND_GROUPS_FEW = 2,  /* in one write */
};

struct demand {
    uint64_t answers;  /* to clients, since the last write began */
    uint64_t messages; /* to a leader, which did not wait for the disk; since then too */
    uint64_t reads;    /* of this node's clients, since then too */
    uint32_t average;
};

static inline void demand_write_begun(struct demand *demand, uint64_t groups)
{
    uint64_t others = demand->answers > DEMAND_ANSWERS_OWN ? demand->answers - DEMAND_ANSWERS_OWN : 0;
    uint64_t errands = groups > DEMAND_GROUPS_FEW ? demand->reads : others + demand->messages;
    uint32_t counted = errands < DEMAND_ERRANDS_MAX ? (uint32_t)errands : DEMAND_ERRANDS_MAX;
    *demand =
        (struct demand){.average = (demand->average * (DEMAND_WRITES - 1) + counted * DEMAND_ONE) / DEMAND_WRITES};
}

static inline bool demand_is_high(const struct demand *demand)
{
    return demand->average > DEMAND_ONE / 2;
}

#endif
