/* A turn calls only the parts that have work (node/part.h).
 *
 * Whatever is rare *wakes* all parts: a message or a command for a part, a new leader, a connection, a checkpoint, a
 * deadline. Every turn then calls every part. A little later the kernel asks each part whether it is idle, and keeps
 * the earliest deadline of those that are. While any part has work that is not steady, none is left out, since that
 * work may concern the others. So plain reads and updates wake nobody, and few places have to remember to.
 *
 * If one forgets all the same, the work is late but not lost: the parts are asked again by the first turn after
 * IDLE_MS_MAX. The simulator reports it (node_idle_check). */
#include "node/node_idle.h"

#include "base/time.h"
#include "node/kernel/node_parts.h"

enum {
    IDLE_MS_MAX = 100,
    WOKEN_TURNS = 2, /* so that one whole turn calls all parts */
    BUSY_TURNS = 32, /* asking costs as much as calling, so it is not repeated in every turn */
};

/* What the parts say now. */
struct poll {
    struct idle_parts idle;
    int64_t until_ns; /* when the first of the idle ones has work */
};

PARTS_INLINE void add_idle(struct poll *poll, int place, int64_t until_ns, int64_t next_ns, int64_t poll_ns)
{
    poll->idle.set |= UINT32_C(1) << place;
    poll->idle.next_ns = earlier_ns(poll->idle.next_ns, next_ns);
    poll->idle.poll_ns = earlier_ns(poll->idle.poll_ns, poll_ns);
    poll->until_ns = earlier_ns(earlier_ns(poll->until_ns, until_ns), earlier_ns(next_ns, poll_ns));
}

static const struct poll nobody_asked = {{0, INT64_MAX, INT64_MAX}, INT64_MAX};

/* The loops are unrolled like those of node_parts.h. */
static struct poll poll_node(const struct node *node, uint32_t asked)
{
    struct poll poll = nobody_asked;
    if (node->arriving)
        poll.until_ns = PART_BUSY;
#pragma GCC unroll 32
    for (int place = 0; place < PART_COUNT; place++) {
        const struct node_part *part = node_parts[place];
        if ((asked >> place & 1) == 0 || (part->next_ns != NULL && poll.until_ns <= node->now_ns))
            continue;
        if (part->next_ns == NULL) {
            add_idle(&poll, place, PART_IDLE, INT64_MAX, INT64_MAX);
            continue;
        }
        int64_t until_ns = part->idle_until_ns != NULL ? part->idle_until_ns(node) : PART_STEADY;
        if (until_ns == PART_STEADY)
            continue;
        bool wants_turn = part->wants_turn != NULL && part->wants_turn(node);
        add_idle(&poll, place, wants_turn ? PART_BUSY : until_ns, part->next_ns(node), INT64_MAX);
    }
    return poll;
}

PARTS_INLINE bool needs(const struct node_part *part, const struct member *member, enum member_need need)
{
    return part->busy[need] != NULL && part->busy[need](member);
}

static struct poll poll_member(const struct member *member, uint32_t asked)
{
    struct poll poll = nobody_asked;
    if (!member->started || member->adopting.phase != ADOPT_NONE)
        poll.until_ns = PART_BUSY;
#pragma GCC unroll 32
    for (int place = 0; place < PART_COUNT; place++) {
        const struct node_part *part = node_parts[place];
        bool has_deadlines = part->member_next_ns != NULL || part->member_poll_ns != NULL;
        if ((asked >> place & 1) == 0 || (has_deadlines && poll.until_ns <= member->node->now_ns))
            continue;
        if (!has_deadlines) {
            add_idle(&poll, place, PART_IDLE, INT64_MAX, INT64_MAX);
            continue;
        }
        int64_t until_ns = part->member_idle_until_ns != NULL ? part->member_idle_until_ns(member) : PART_STEADY;
        if (until_ns == PART_STEADY)
            continue;
        bool is_busy = needs(part, member, NEEDS_TURN_NOW) || needs(part, member, NEEDS_EVERY_TURN);
        add_idle(&poll, place, is_busy ? PART_BUSY : until_ns,
                 part->member_next_ns != NULL ? part->member_next_ns(member) : INT64_MAX,
                 part->member_poll_ns != NULL ? part->member_poll_ns(member) : INT64_MAX);
    }
    return poll;
}

static void forget_idle_parts(struct node *node)
{
    node->idle.set = 0;
    for (struct member *member = node->awake; member != NULL; member = member->rest.next)
        member->idle.set = 0;
}

void node_wake_parts(struct node *node)
{
    if (node->idle_from_turn < node->counters.turns + WOKEN_TURNS)
        node->idle_from_turn = node->counters.turns + WOKEN_TURNS;
    if (node->idle.set != 0)
        forget_idle_parts(node);
}

static void keep(struct node *node, struct idle_parts *idle, struct poll poll)
{
    if (poll.until_ns <= node->now_ns) {
        node_wake_parts(node);
        if (poll.until_ns == PART_BUSY) /* else only a deadline has come */
            node->idle_from_turn = node->counters.turns + BUSY_TURNS;
        return;
    }
    *idle = poll.idle;
    node->idle_until_ns = earlier_ns(node->idle_until_ns, poll.until_ns);
}

void node_find_idle_parts(struct node *node)
{
    if (node->idle.set != 0 && node->idle_until_ns <= node->now_ns)
        forget_idle_parts(node);
    if (node->idle.set == 0 && node->idle_from_turn <= node->counters.turns) {
        node->idle_until_ns = node->now_ns + IDLE_MS_MAX * NS_PER_MS;
        keep(node, &node->idle, poll_node(node, ALL_PARTS));
    }
}

void member_find_idle_parts(struct member *member)
{
    keep(member->node, &member->idle, poll_member(member, ALL_PARTS));
}

static const char *compare(const struct node *node, const struct idle_parts *idle, struct poll poll)
{
    if (poll.until_ns <= node->now_ns || poll.idle.set != idle->set)
        return "TURN-1 a part that turns leave out has work, and nothing has called node_wake_parts";
    if (poll.until_ns < node->idle_until_ns || poll.idle.next_ns != idle->next_ns || poll.idle.poll_ns != idle->poll_ns)
        return "TURN-2 a part that turns leave out has another deadline, and nothing has called node_wake_parts";
    return NULL;
}

const char *node_idle_check(const struct node *node)
{
    const char *broken = node->idle.set != 0 ? compare(node, &node->idle, poll_node(node, node->idle.set)) : NULL;
    for (const struct member *member = node->awake; member != NULL && broken == NULL; member = member->rest.next)
        if (member->idle.set != 0)
            broken = compare(node, &member->idle, poll_member(member, member->idle.set));
    return broken;
}
