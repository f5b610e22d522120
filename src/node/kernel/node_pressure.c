/* Back-pressure: only a finished checkpoint lets the log be cut, so the log must not grow faster than a checkpoint
 * advances.
 *
 * A checkpoint begins at the latest when its group's log has five eighths of the log's size, or the size of the data if
 * that is more. The log may then grow by member_log_growth. Half of that is free, and the checkpoint hurries meanwhile
 * (node_checkpoint.c). The other half is given out as the checkpoint is written and read back. A log that was too long
 * from the start gets only this second half.
 *
 * The newest records, as far as they exceed that allowance, are *held*: a leader does not commit them, a follower does
 * not acknowledge them, and a learner takes no more. They are stored and sent as usual, so no request is lost or
 * refused. Clients wait for their replies, and the protocol's windows bound what else arrives. All groups share the
 * log, so the records of all are held.
 *
 * Writes also make the service keep old versions for the checkpoint, which is given up if they take too much memory. On
 * a large node that comes long before the log's limit. So from five eighths of that memory on, the log gets no more
 * than the slowest pace, until the checkpoint has freed some.
 *
 * The same pace holds while values wait in memory to go cold, and take too much of it (memory/node_cache.c).
 *
 * PBFT's members would take one that holds its votes for a faulty one, so it is their clients that are held. The node
 * hands in no more writes while its last ones are in held records (node_hand_in.c), and keeps a gateway's answers as
 * long (gateway/node_client.c). Writes that faster nodes let in must be stored nevertheless. So the other groups do not
 * wait for the part of the excess that PBFT has written.
 *
 * What a new leader has taken over is not held, since its reads wait for that (struct takeover in own_disk.h).
 *
 * This cannot deadlock, since a checkpoint waits only for the disk. The exception is a standby's, which waits for more
 * of the log once it is written, and holds nothing then. The allowance always rises by at least a segment each
 * second, so writes go on even if a checkpoint hangs. */
#include "node/kernel/node_pressure.h"

#include "base/compare.h"
#include "base/time.h"
#include "node/kernel/node_annex.h"
#include "node/kernel/node_resident.h"
#include "node/node_rules.h"

enum {
    STEPS = 1024,
    WRITING_STEPS = 768, /* the others are for reading back */
};

static uint64_t share(uint64_t steps, uint64_t done, uint64_t all)
{
    return done < all ? steps * done / all : steps;
}

static uint64_t steps_done(const struct checkpointing *state)
{
    if (!state->finishing)
        return share(WRITING_STEPS, state->added_bytes, state->data_bytes);
    return WRITING_STEPS + share(STEPS - WRITING_STEPS, checkpoint_verified_bytes(state->writer), state->added_bytes);
}

uint64_t member_log_growth(const struct member *member)
{
    uint64_t size = member->node->options->log_bytes;
    return size > 0 ? larger(size / 8 * 3, member_checkpoint_bytes(member) / 2) : 0;
}

/* What the slowest pace has allowed since then. */
static uint64_t bytes_since(const struct node *node, int64_t then_ns)
{
    return node->options->wal_segment_bytes * (uint64_t)((node->now_ns - then_ns) / NS_PER_MS) / 1000;
}

static uint64_t bytes_for_time(const struct member *member)
{
    return bytes_since(member->node, member->saving.began_ns);
}

static uint64_t lead_bytes(const struct member *member)
{
    uint64_t for_progress = member_log_growth(member) / 2 * steps_done(&member->checkpointing) / STEPS;
    return larger(member->checkpointing.lead_bytes, bytes_beyond(for_progress, bytes_for_time(member)));
}

bool member_versions_exceed(const struct member *member, uint64_t eighths)
{
    if (!member->checkpointing.service_open || member->memory == NULL || member->memory->heap_max == 0)
        return false;
    uint64_t data = member_kept_bytes(member);
    uint64_t allowed = beyond(member->memory->heap_max, data) / 8 * eighths;
    uint64_t noticed = smaller(4 << 20, member->node->options->memory_bytes / 64);
    return beyond(heap_used(member->service_heap), data) > larger(allowed, noticed);
}

static void look_at_versions(struct member *member)
{
    struct checkpointing *state = &member->checkpointing;
    bool was_cramped = state->is_cramped;
    state->is_cramped = member_versions_exceed(member, 5);
    if (state->is_cramped && !was_cramped) {
        state->cramped_bytes = wal_bytes_from(member->node->wal, member->spec->group, state->began_position);
        state->cramped_ns = member->node->now_ns;
    }
}

uint64_t member_log_excess(const struct member *member)
{
    const struct checkpointing *state = &member->checkpointing;
    const struct node *node = member->node;
    if (state->writer == NULL || (!state->service_open && !state->finishing) || node->options->log_bytes == 0 ||
        rule_is_off(member->spec, SAFEGUARD_BACK_PRESSURE))
        return 0;
    uint64_t start = node->options->log_bytes / 8 * 5, segment = node->options->wal_segment_bytes;
    uint64_t half = member_log_growth(member) / 2, earned = lead_bytes(member) + bytes_for_time(member);
    /* Older records that are kept for a reader have limits of their own (succession/trail.c). */
    uint64_t length = wal_bytes_from(node->wal, member->spec->group, member->checkpoint_head.keep_from);
    uint64_t grown = wal_bytes_from(node->wal, member->spec->group, state->began_position);
    uint64_t unearned = larger(start, member_checkpoint_bytes(member)) + half;
    uint64_t excess = bytes_beyond(length, unearned + earned);
    uint64_t most = bytes_beyond(grown, segment + earned); /* the segment in which it began was there before */
    uint64_t for_memory = state->is_cramped ? beyond(grown, state->cramped_bytes + bytes_since(node, state->cramped_ns))
                                            : 0;
    return larger(smaller(excess, most), for_memory);
}

static uint64_t log_excess(struct node *node)
{
    uint64_t excess = 0;
    if (node->checkpoints_open == 0)
        return 0;
    bool is_long = wal_counters(node->wal)->segment_bytes > node->options->log_bytes / 4 * 3;
    for (struct member *member = node->awake; member != NULL; member = member->rest.next) {
        if (member->checkpointing.writer == NULL)
            continue;
        look_at_versions(member);
        if (!is_long && !member->checkpointing.is_cramped)
            continue;
        member->checkpointing.lead_bytes = lead_bytes(member);
        excess = larger(excess, member_log_excess(member));
    }
    return excess;
}

static uint64_t cooling_excess(struct node *node)
{
    if (!node_may_outgrow(node) || node->wal == NULL)
        return 0;
    if (!node->cooling.is_behind) {
        node->cooling.kept_up_ns = node->now_ns;
        node->cooling.log_bytes = wal_counters(node->wal)->bytes;
    }
    return beyond(wal_counters(node->wal)->bytes,
                  node->cooling.log_bytes + bytes_since(node, node->cooling.kept_up_ns));
}

void node_measure_excess(struct node *node)
{
    node->log_excess_bytes = larger(log_excess(node), cooling_excess(node));
    if (node->log_proven_bytes > node->log_excess_bytes)
        node->log_proven_bytes = node->log_excess_bytes;
}
