/* Back-pressure for the log that several groups share. It is as long as the group that keeps most of it needs.
 *
 * It should not pass the *limit*, which is the log's size, or one and a half times the size of all checkpoints. The
 * last part of the limit is given out only as the groups write their checkpoints, or as a split copies its parent's
 * log. The *backlog* expresses both in one number: the log's length, plus the average of what the groups keep in its
 * oldest part of that size. So it rises with each new segment, and falls a little with each group that has had its
 * turn.
 *
 * The nearer the backlog comes to the limit, the fewer large writes the node admits at once (node_admission.c). Holding
 * alone would come too late, since it holds only what is in the log already, and each group has its own writes there.
 *
 * Records are held (node_pressure.c) for work that no single checkpoint accounts for: the checkpoints of many groups,
 * which take turns (node_log_size.c), and a split. Only what was written while the backlog was too large is held, so a
 * log that is too long from the start shrinks while writes go on. A group that cannot shorten the log is left out, and
 * each second releases at least a segment, or half of what is held if that is more. */
#include "base/compare.h"
#include "base/time.h"
#include "node/kernel/node_annex.h"
#include "node/kernel/node_internal.h"
#include "node/kernel/node_pressure.h"
#include "node/node_members.h"
#include "node/node_rules.h"

enum {
    LOOK_US_A_GROUP = 10,
    BEGIN_MS = 100, /* in which a member begins the checkpoint that it was asked for, if it can */
    WOKEN_MAX = 4,
    ROOM_SHARES = 4, /* other nodes admit writes into the same room */
    ADMITS_BYTES_MIN = 512 << 10,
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
    if (!group_can(member->spec)->checkpoint_alone || !will_checkpoint(member))
        return 0;
    return wal_bytes_from(node->wal, member->spec->group, member->checkpoint_head.keep_from);
}

static bool holds_records(const struct node *node)
{
    bool holds = directory_is_crowded(&node->directory);
    for (uint32_t i = 0; !holds && i < node->member_count; i++)
        holds = node->members[i]->log_awaits_split;
    return holds;
}

/* Also wakes some of those that are next, since an idle member would take long to notice that it is its turn. */
static uint64_t backlog_bytes(struct node *node, uint64_t limit, uint64_t part)
{
    uint64_t longest = 0, oldest = 0;
    for (uint32_t i = 0; i < node->member_count; i++)
        longest = larger(longest, bytes_kept(node->members[i]));
    if (longest + part <= limit)
        return longest + part;
    for (uint32_t i = 0, woken = 0; i < node->member_count; i++) {
        struct member *member = node->members[i];
        uint64_t kept = bytes_kept(member);
        oldest += bytes_beyond(kept, longest - part);
        if (kept == longest && member->checkpointing.writer == NULL && woken++ < WOKEN_MAX)
            member_wake(member);
    }
    return longest + oldest / node->member_count;
}

static uint64_t bytes_held(const struct node *node, uint64_t log, uint64_t backlog, int64_t passed_us)
{
    const struct backlog *last = &node->backlog;
    uint64_t grown = last->log_bytes > 0 ? bytes_beyond(log, last->log_bytes) : 0;
    uint64_t for_progress = bytes_beyond(last->bytes + grown, backlog) / 2;
    uint64_t bytes_a_second = larger(node->options->wal_segment_bytes, last->held_bytes / 2);
    uint64_t for_time = bytes_a_second / 1000 * (uint64_t)passed_us / 1000;
    return bytes_beyond(last->held_bytes + grown, larger(for_progress, for_time));
}

static uint64_t bytes_admitted(uint64_t limit, uint64_t backlog)
{
    return larger(bytes_beyond(limit, backlog) / ROOM_SHARES, ADMITS_BYTES_MIN);
}

void node_measure_backlog(struct node *node)
{
    struct backlog *state = &node->backlog;
    uint64_t size = node->options->log_bytes, log = wal_counters(node->wal)->segment_bytes;
    bool applies = node->member_count > 1 && size > 0 && !rule_is_off(node->members[0]->spec, SAFEGUARD_BACK_PRESSURE);
    if (!applies || log <= size / 2) {
        *state = (struct backlog){.log_bytes = log,
                                  .admits_bytes = applies ? bytes_admitted(size, log + size / 4) : 0,
                                  .looked_ns = node->now_ns};
        return;
    }
    int64_t passed_us = (node->now_ns - state->looked_ns) / NS_PER_US;
    if (log == state->log_bytes && passed_us < (int64_t)node->member_count * LOOK_US_A_GROUP)
        return;
    uint64_t data = 0;
    for (uint32_t i = 0; i < node->member_count; i++)
        data += member_checkpoint_bytes(node->members[i]);
    uint64_t limit = larger(size, data + data / 2);
    uint64_t backlog = backlog_bytes(node, limit, larger(size / 4, data / 2));
    uint64_t excess = backlog > limit && holds_records(node) ? backlog - limit : 0;
    *state = (struct backlog){.bytes = backlog,
                              .held_bytes = smaller(bytes_held(node, log, backlog, passed_us), excess),
                              .log_bytes = log,
                              .admits_bytes = bytes_admitted(limit, backlog),
                              .looked_ns = node->now_ns};
}
