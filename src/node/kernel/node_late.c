/* By how much things are late: this node's timers, answers of other nodes, writes of the disk. Who waits for signs of
 * life waits longer by that, so that a busy machine is not taken for a dead one.
 *
 * Busy machines delay again and again; a process that was stopped for a moment, or a connection that was cut, delays
 * once, and the next death is to be seen as fast as the first. So what counts is not the worst delay of the last
 * seconds, but the NODE_DELAYS-th worst. It is forgotten little by little. What took longer than a delay may was none;
 * a disk may take its time for longer. */
#include "base/time.h"
#include "node/kernel/node_internal.h"

enum { FORGOTTEN_AFTER_MS = 20000, NOTICED_MS = 1, DELAY_MS_MAX = 250, DISK_MS_MAX = 1000 };

static int64_t left_ns(const struct node *node, const struct node_delay *delay)
{
    uint64_t age_ms = (uint64_t)(node->now_ns - delay->at_ns) / NS_PER_MS;
    if (age_ms >= FORGOTTEN_AFTER_MS)
        return 0;
    return (int64_t)((uint64_t)delay->late_ns / FORGOTTEN_AFTER_MS * (FORGOTTEN_AFTER_MS - age_ms));
}

static struct node_delay *least(struct node *node)
{
    struct node_delay *least = &node->delays[0];
    for (uint32_t i = 1; i < NODE_DELAYS; i++)
        if (left_ns(node, &node->delays[i]) < left_ns(node, least))
            least = &node->delays[i];
    return least;
}

static int64_t usual_late_ns(const struct node *node)
{
    int64_t late_ns = INT64_MAX;
    if (node->delays[NODE_DELAYS - 1].late_ns == 0) /* it is the last to be taken */
        return 0;
#pragma GCC unroll 4
    for (uint32_t i = 0; i < NODE_DELAYS; i++) {
        int64_t left = left_ns(node, &node->delays[i]);
        if (left < late_ns)
            late_ns = left;
    }
    return late_ns;
}

/* Steps ask for the result many times, and it changes only with the time or with a new delay. */
void node_late_refresh(struct node *node)
{
    int64_t usual_ns = usual_late_ns(node), work_ns = node->long_work.late_ns > 0 ? left_ns(node, &node->long_work) : 0;
    node->late_ns = usual_ns > work_ns ? usual_ns : work_ns;
}

/* An expensive command keeps every member silent for about as long as this one, and its client may send more like it.
 * So one such turn counts at once. Its length is estimated from its steps, since a node has no clock within a turn. */
void member_note_work(struct member *member)
{
    enum { STEP_NS = 5, LONG_MS = 20 };
    struct node *node = member->node;
    const struct service_memory *memory = member->memory;
    if (memory == NULL || memory->steps == member->steps_noted)
        return;
    uint64_t steps = memory->steps - member->steps_noted, most = DISK_MS_MAX * NS_PER_MS / STEP_NS;
    int64_t took_ns = (int64_t)(steps < most ? steps : most) * STEP_NS;
    member->steps_noted = memory->steps;
    if (took_ns >= LONG_MS * NS_PER_MS && took_ns > left_ns(node, &node->long_work))
        node->long_work = (struct node_delay){.late_ns = took_ns, .at_ns = node->now_ns};
    node_late_refresh(node);
}

/* One cause makes many things late at once: what began before the last delay was over belongs to it. */
static struct node_delay *same(struct node *node, int64_t late_ns)
{
    for (uint32_t i = 0; i < NODE_DELAYS; i++)
        if (node->delays[i].late_ns > 0 && node->now_ns - late_ns < node->delays[i].at_ns)
            return &node->delays[i];
    return NULL;
}

void node_late(struct node *node, bool disk, int64_t late_ns)
{
    int64_t most_ns = (disk ? DISK_MS_MAX : DELAY_MS_MAX) * NS_PER_MS;
    if (late_ns < NOTICED_MS * NS_PER_MS || late_ns > most_ns)
        return;
    struct node_delay *delay = same(node, late_ns);
    if (delay == NULL)
        delay = least(node);
    if (late_ns > left_ns(node, delay))
        *delay = (struct node_delay){.late_ns = late_ns, .at_ns = node->now_ns};
    node_late_refresh(node);
}
