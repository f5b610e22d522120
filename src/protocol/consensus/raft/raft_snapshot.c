/* Raft: delivery, and checkpoints in place of a log that grows for ever (thesis chapter 5).
 *
 * Committed entries are delivered in index order, a bounded number a turn; a follower's own disk need not have them
 * yet, a majority's has. After a while the member asks for a checkpoint as of what it delivered, and keeps some entries
 * before it for followers that lag a little. One that lags more is told to adopt the leader's checkpoint (5.3); node/
 * moves its bytes, and the leader keeps the entries behind it while there is room.
 *
 * Right before ADOPT the member stores its hard state anew: that record is the first that node/ keeps with the adopted
 * checkpoint, and node/ seals the checkpoint only when it is on disk. For the checkpoint takes the place of the own
 * one, whose part may have held the only copy of term and vote, and another member's term and vote are not ours.
 *
 * Deviation: a checkpoint carries no configuration, as the membership is fixed. */
#include "protocol/consensus/raft/raft_internal.h"

void raft_deliver(struct raft *self, struct effects *out)
{
    if (self->common.checkpoints.adopting)
        return; /* nothing until STATE: the service is being replaced */
    for (uint32_t i = 0; self->apply < self->log.tail; i++) {
        const struct raft_slot *slot = raft_log_at(&self->log, self->apply);
        if (raft_slot_last(slot) > self->commit)
            return;
        if (i == RAFT_DELIVERIES_MAX) {
            effect_again(out);
            return;
        }
        effect_deliver_record(out, slot->index, slot->time_ns, slot->position)->count = slot->count;
        self->applied = raft_slot_last(slot);
        self->applied_term = slot->term;
        self->applied_time_ns = slot->time_ns;
        self->common.checkpoints.entries++;
        self->common.checkpoints.bytes += slot->size;
        self->apply++;
    }
}

void raft_log_make_room(struct raft *self)
{
    if (raft_log_room(&self->log) > 2 * RAFT_ROOM_RESERVED || self->log.head >= self->apply)
        return;
    if (raft_slot_last(raft_log_at(&self->log, self->log.head)) <= self->common.checkpoints.index)
        raft_log_evict(&self->log, self->log.head + 1);
}

static bool checkpoint_due(const struct raft *self)
{
    bool tight = checkpoints_tight(&self->common.checkpoints, self->log.mask + 1, raft_log_room(&self->log));
    bool wanted = self->common.disk.cut != 0 && self->applied > 0;
    return checkpoints_ripe(&self->common.checkpoints, &self->common.spec->tuning, &self->common.disk) || tight ||
           wanted;
}

/* The first entry to keep for laggards. */
static uint64_t keep_ordinal(struct raft *self)
{
    uint64_t needed_after = UINT64_MAX;
    if (self->common.role == CONSENSUS_LEADER)
        needed_after = pacing_needed_after(&self->common.peers, self->log.base_index, self->applied);
    uint64_t keep = self->apply, bytes = 0;
    for (; keep > self->log.head; keep--) {
        const struct raft_slot *slot = raft_log_at(&self->log, keep - 1);
        bytes += slot->size;
        if (!checkpoints_may_keep(&self->common.spec->tuning, &self->common.disk, self->apply - keep + 1, bytes,
                                  slot->position, slot->index > needed_after))
            break;
    }
    return keep;
}

void raft_checkpoint(struct raft *self, struct effects *out)
{
    if (checkpoints_busy(&self->common.checkpoints) || !checkpoint_due(self) ||
        !consensus_may_checkpoint(&self->common, out))
        return;
    uint64_t keep = keep_ordinal(self);
    const struct raft_part part = {
        .node = self->common.peers.self_node,
        .last_index = self->applied,
        .last_term = self->applied_term,
        .last_time = self->applied_time_ns,
        .sequence = self->common.state_sequence,
        .term = self->term,
        .voted_for = self->voted_for,
        .flags = consensus_flags(&self->common),
        .base_index = raft_log_before_index(&self->log, keep),
        .base_term = raft_log_before_term(&self->log, keep),
    };
    uint64_t keep_from = keep < self->log.tail ? raft_log_at(&self->log, keep)->position : out->next_position;
    checkpoints_write(&self->common.checkpoints, &self->common.disk, &raft_part_type, &part, keep, keep_from, out);
    self->pending_term = self->applied_term;
}

void raft_install_send(void *member, uint32_t to, struct effects *out)
{
    struct raft *self = member;
    const struct raft_install install = {
        .term = self->term,
        .index = self->common.checkpoints.index,
        .index_term = self->checkpoint_term,
        .digest = self->common.checkpoints.digest,
        .round = self->common.peers.beat,
    };
    effect_send_one(out, &raft_messages, CONSENSUS_SLOT, RAFT_INSTALL, &install, to);
}

void raft_on_install(struct raft *self, const struct event *event, struct effects *out)
{
    const struct raft_install *install = event->message.body;
    if (!raft_follow_leader(self, event, install->term, install->round, out))
        return;
    if (install->index <= self->commit) {
        /* All that is committed is as in the leader's log: it can go on from there. */
        if (self->matched < self->commit)
            self->matched = self->commit;
        self->common.ack_due = true;
        return;
    }
    uint64_t at;
    if (raft_log_after(&self->log, install->index, &at) &&
        raft_log_before_term(&self->log, at) == install->index_term) {
        /* The log has it all, and thereby learns that it is committed. */
        self->commit = install->index;
        if (self->matched < self->commit)
            self->matched = self->commit;
        self->common.ack_due = true;
        return;
    }
    if (checkpoints_busy(&self->common.checkpoints))
        return; /* one at a time; the leader repeats itself */
    self->common.state_dirty = true;
    (void)raft_hard_after(self, event, out);
    checkpoints_adopt(&self->common.checkpoints, event->message.from.node, install->index, install->digest, out);
}

/* Records before this position are gone: their entries have been applied. */
static void drop_before(struct raft *self, uint64_t position)
{
    uint64_t keep = self->log.head;
    while (keep < self->apply && raft_log_at(&self->log, keep)->position < position)
        keep++;
    raft_log_evict(&self->log, keep);
}

/* The service's state is that of the checkpoint now. Entries after it stay when the log joins it (thesis figure 5.3,
 * step 6), else the log begins anew. */
static void on_adopted(struct raft *self, const struct event *event, struct effects *out)
{
    const struct event_state *state = &event->state;
    struct raft_part part = {0};
    if (!message_decode(&raft_part_type, state->part, &part) || part.last_index != state->index) {
        effect_note(out, "rejected: part of an adopted checkpoint", self->common.checkpoints.holder);
        part = (struct raft_part){.last_index = state->index};
    }
    bool joined = raft_log_after(&self->log, part.last_index, &self->apply) &&
                  raft_log_before_term(&self->log, self->apply) == part.last_term;
    if (!joined) {
        if (self->common.role != CONSENSUS_FOLLOWER)
            raft_become_follower(self, event, self->term, 0, out);
        const struct raft_base base = {part.last_index, part.last_term, part.last_time};
        raft_log_reset(&self->log, base.index, base.term, base.time);
        (void)raft_store(self, event, RAFT_BASE, &base, out);
        self->apply = self->log.tail;
        self->matched = self->commit = part.last_index;
    }
    if (self->commit < part.last_index)
        self->commit = part.last_index;
    if (self->matched < part.last_index)
        self->matched = part.last_index;
    self->applied = part.last_index;
    self->applied_term = part.last_term;
    self->applied_time_ns = part.last_time;
    self->checkpoint_term = part.last_term;
    self->common.ack_due = true;
    drop_before(self, state->position);
}

void raft_on_state(struct raft *self, const struct event *event, struct effects *out)
{
    checkpoints_ended(&self->common.checkpoints, &event->state);
    if (event->state.kind == STATE_DURABLE) {
        self->checkpoint_term = self->pending_term;
        drop_before(self, event->state.position);
    } else if (event->state.kind == STATE_ADOPTED) {
        on_adopted(self, event, out);
    }
}
