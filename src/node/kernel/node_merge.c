/* Executing the updates of several groups in the order of their times (node_merge.h). */
#include "node/kernel/node_merge.h"

static bool is_update(const struct effect *effect)
{
    return effect->kind == EFFECT_DELIVER && effect->deliver.kind == DELIVER_UPDATE;
}

/* The other nodes need at least as long as it takes to fill a quarter of the memory at 4 GB a second. */
bool members_catch_up(struct member *const *members, uint32_t count)
{
    enum { BYTES_A_NS = 16 };
    if (count < 2 || !node_merges(members[0]->node))
        return false;
    int64_t first_ns = INT64_MAX, last_ns = 0;
    for (uint32_t i = 0; i < count; i++) {
        const struct effects *effects = &members[i]->runner.effects;
        for (const struct effect *effect = effects->list; effect < effects->list + effects->count; effect++) {
            if (!is_update(effect))
                continue;
            first_ns = effect->deliver.time_ns < first_ns ? effect->deliver.time_ns : first_ns;
            last_ns = effect->deliver.time_ns > last_ns ? effect->deliver.time_ns : last_ns;
        }
    }
    return last_ns > first_ns && (uint64_t)(last_ns - first_ns) > members[0]->node->options->memory_bytes / BYTES_A_NS;
}

/* The effects of a member that are left. */
struct remainder {
    uint32_t from, end; /* those up to and including the next update; or all, if there is none */
    int64_t time_ns;    /* of that update, or INT64_MIN */
};

static struct remainder remainder_of(const struct member *member, uint32_t from)
{
    const struct effects *effects = &member->runner.effects;
    for (uint32_t at = from; at < effects->count; at++)
        if (is_update(&effects->list[at]))
            return (struct remainder){from, at + 1, effects->list[at].deliver.time_ns};
    return (struct remainder){from, effects->count, INT64_MIN};
}

static void interpret_range(struct member *member, uint32_t from, uint32_t end)
{
    struct effects *effects = &member->runner.effects;
    uint32_t count = effects->count;
    effects->list += from;
    effects->count = end - from;
    member_interpret_unobserved(member);
    effects->list -= from;
    effects->count = count;
}

static void interpret_merged(struct member *const *members, uint32_t count)
{
    struct remainder left[NODE_AHEAD_MAX];
    for (uint32_t i = 0; i < count; i++)
        left[i] = remainder_of(members[i], 0);
    for (;;) {
        uint32_t next = count;
        for (uint32_t i = 0; i < count; i++)
            if (left[i].from < left[i].end && (next == count || left[i].time_ns < left[next].time_ns))
                next = i;
        if (next == count)
            return;
        interpret_range(members[next], left[next].from, left[next].end);
        left[next] = remainder_of(members[next], left[next].end);
    }
}

static void observe(const struct member *member, const struct event *event)
{
    const struct node_observer *observer = &member->node->observer;
    const struct effects *effects = &member->runner.effects;
    if (observer->event != NULL)
        observer->event(observer->context, member->spec->group, event);
    for (uint32_t i = 0; observer->effect != NULL && i < effects->count; i++)
        observer->effect(observer->context, member->spec->group, &effects->list[i]);
    if (observer->stepped != NULL)
        observer->stepped(observer->context, member->spec->group);
}

void members_end_merged(struct member *const *members, const struct event *events, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        observe(members[i], &events[i]);
    interpret_merged(members, count);
    for (uint32_t i = 0; i < count; i++)
        members[i]->stepping = false;
}
