/* Back-pressure for work that no single checkpoint accounts for: the checkpoints of many groups, which take turns
 * (node_log_size.c), and a split, whose new shard copies its parent's log. node_pressure.c says what holding means.
 *
 * The log is as long as the group that keeps most of it needs. It may reach the *limit*, which is the log's size or the
 * size of all data, before any of that work is done, and half of the limit more as the work advances. The *backlog*
 * expresses both in one number: the log's length, plus the average of what the groups keep in its oldest half limit.
 * So it rises with each new segment, and falls a little with each group that has had its turn.
 *
 * Only what was written while the backlog was too large is held, so a log that is too long from the start shrinks while
 * writes go on. A group that cannot shorten the log is left out, and at least a segment is released in each second. */
#include "base/time.h"
#include "node/kernel/node_internal.h"
#include "node/kernel/node_pressure.h"
#include "node/node_members.h"
#include "node/node_rules.h"

enum {
    LOOK_US_A_GROUP = 10,
    BEGIN_MS = 100, /* in which a member begins the checkpoint that it was asked for, if it can */
    WOKEN_MAX = 4,
};

static bool will_checkpoint(const struct member *member)
{
    const struct checkpointing *state = &member->checkpointing;
    const struct cutting *cutting = &member->cutting;
    if (state->writer != NULL)
        return state->service_open || state->finishing;
    if (member->log_is_held || member->saving.failed || member->adopting.phase != ADOPT_NONE)
        return false;
    bool has_tried_all = cutting->told_ns > member->saving.began_ns || member->state_index == member->checkpoint_index;
    return !has_tried_all || cutting->told <= member->checkpoint_head.keep_from ||
           member->node->now_ns - cutting->told_ns < BEGIN_MS * NS_PER_MS;
}

/* How much of the log the member keeps until work is done that is sure to end. */
static uint64_t bytes_kept(const struct member *member)
{
    const struct node *node = member->node;
    if (member->log_awaits_split)
        return wal_bytes_from(node->wal, member->spec->group, 0);
    if (!directory_is_crowded(&node->directory) || !group_can(member->spec)->checkpoint_alone ||
        !will_checkpoint(member))
        return 0;
    return wal_bytes_from(node->wal, member->spec->group, member->checkpoint_head.keep_from);
}

/* Also wakes some of those that are next, since an idle member would take long to notice that it is its turn. */
static uint64_t backlog_bytes(struct node *node, uint64_t limit)
{
    uint64_t longest = 0, oldest = 0;
    for (uint32_t i = 0; i < node->member_count; i++) {
        uint64_t kept = bytes_kept(node->members[i]);
        longest = kept > longest ? kept : longest;
    }
    if (longest <= limit)
        return 0;
    for (uint32_t i = 0, woken = 0; i < node->member_count; i++) {
        struct member *member = node->members[i];
        uint64_t kept = bytes_kept(member);
        oldest += bytes_beyond(kept, longest - limit / 2);
        if (kept == longest && member->checkpointing.writer == NULL && woken++ < WOKEN_MAX)
            member_wake(member);
    }
    return longest + oldest / node->member_count;
}

void node_measure_backlog(struct node *node)
{
    struct backlog *state = &node->backlog;
    uint64_t size = node->options->log_bytes, log = wal_counters(node->wal)->segment_bytes;
    if (node->member_count == 1 || size == 0 || log <= size ||
        rule_is_off(node->members[0]->spec, SAFEGUARD_BACK_PRESSURE)) {
        *state = (struct backlog){.log_bytes = log, .looked_ns = node->now_ns};
        return;
    }
    int64_t passed_us = (node->now_ns - state->looked_ns) / NS_PER_US;
    if (log == state->log_bytes && passed_us < (int64_t)node->member_count * LOOK_US_A_GROUP)
        return;
    uint64_t data = node_data_bytes(node), limit = data > size ? data : size;
    uint64_t backlog = log > limit ? backlog_bytes(node, limit) : 0;
    uint64_t grown = state->log_bytes > 0 ? bytes_beyond(log, state->log_bytes) : 0;
    uint64_t for_progress = bytes_beyond(state->bytes + grown, backlog) / 2;
    uint64_t for_time = node->options->wal_segment_bytes / 1000 * (uint64_t)passed_us / 1000;
    uint64_t held = bytes_beyond(state->held_bytes + grown, for_progress > for_time ? for_progress : for_time);
    uint64_t excess = bytes_beyond(backlog, limit + limit / 2);
    *state = (struct backlog){
        .bytes = backlog, .held_bytes = held < excess ? held : excess, .log_bytes = log, .looked_ns = node->now_ns};
}
