/* Paxos: delivery, and checkpoints in place of slots that are kept for ever.
 *
 * Chosen slots are delivered in slot order without gaps (MPX-2), a bounded number a turn; only then is it known at
 * which index a slot's commands are, and at which time: the leader's, unless a slot before it had a later one. The
 * own disk need not have them yet, a majority's has. After a while the member asks for a checkpoint as of what it
 * delivered, and keeps some slots before it for members that lag a little. One that lags more is told to adopt the
 * leader's checkpoint; node/ moves its bytes, and the leader keeps the slots behind it while there is room.
 *
 * Right before ADOPT the member stores its promise anew, as the adopted checkpoint takes the place of the own one,
 * whose part may have held the only copy. What it has accepted above the checkpoint may be chosen already, so the
 * records kept behind it begin with the first of those. (There are members that cannot keep them: they say which slot
 * is the highest, and the leader takes a checkpoint that covers it, which needs a majority without them.) */
#include "protocol/consensus/paxos/paxos_internal.h"

void paxos_deliver(struct paxos *self, struct effects *out)
{
    if (self->common.checkpoints.adopting)
        return; /* nothing until STATE: the service is being replaced */
    for (uint32_t i = 0; self->applied < self->commit; i++) {
        const struct paxos_cell *cell = paxos_window_at(&self->window, self->applied + 1);
        invariant(cell != NULL && cell->index == self->applied_index + 1, "MPX-2 slots are applied without gaps");
        if (i == PAXOS_DELIVERIES_MAX) {
            effect_again(out);
            return;
        }
        if (self->applied_time_ns < cell->time_ns)
            self->applied_time_ns = cell->time_ns;
        effect_deliver_record(out, cell->index, self->applied_time_ns, cell->position)->count = cell->count;
        self->applied++;
        self->applied_index += cell->count;
        self->common.checkpoints.entries++;
        if (self->applied_position < cell->position)
            self->applied_position = cell->position;
        self->common.checkpoints.bytes += cell->size;
    }
}

void paxos_make_room(struct paxos *self)
{
    bool applied = self->window.head <= self->applied && self->window.head <= self->checkpoint_slot;
    if (paxos_window_room(&self->window) <= 2 * PAXOS_ROOM_RESERVED && applied)
        paxos_window_evict(&self->window, self->window.head + 1);
}

/* Is the record of everything that was applied on the own disk? */
static bool applied_stored(const struct paxos *self)
{
    return self->applied_position <= self->common.disk.stored;
}

static bool checkpoint_due(const struct paxos *self)
{
    bool ripe = checkpoints_ripe(&self->common.checkpoints, &self->common.spec->tuning, &self->common.disk);
    bool tight = checkpoints_tight(&self->common.checkpoints, self->window.mask + 1, paxos_window_room(&self->window));
    bool wanted = self->common.role == CONSENSUS_LEADER && self->checkpoint_slot < self->checkpoint_wanted &&
                  self->applied >= self->checkpoint_wanted;
    bool cut = self->common.disk.cut != 0 && self->applied > 0; /* a full disk may be why something is not stored */
    return tight || cut || (applied_stored(self) && (ripe || wanted));
}

/* The first slot to keep for laggards.
 * None of what was applied, if a crash could take the newest record of a slot: what an older record of it says was
 * not chosen, and a restart could not tell, as the checkpoint covers the slot. */
static uint64_t keep_slot(struct paxos *self)
{
    if (!applied_stored(self))
        return self->applied + 1;
    uint64_t needed_after = UINT64_MAX;
    if (self->common.role == CONSENSUS_LEADER)
        needed_after = pacing_needed_after(&self->common.peers, self->window.head - 1, self->applied);
    uint64_t keep = self->applied + 1, bytes = 0;
    for (; keep > self->window.head; keep--) {
        const struct paxos_cell *cell = paxos_window_at(&self->window, keep - 1);
        bytes += cell->size;
        if (!checkpoints_may_keep(&self->common.spec->tuning, &self->common.disk, self->applied + 2 - keep, bytes,
                                  cell->position, keep - 1 > needed_after))
            break;
    }
    return keep;
}

/* The first record of the slots from `keep` on, which are accepted in any order; `first` at most. */
static uint64_t keep_position(const struct paxos *self, uint64_t keep, uint64_t first)
{
    for (uint64_t slot = keep; slot <= self->window.top; slot++) {
        const struct paxos_cell *cell = paxos_window_at(&self->window, slot);
        if (cell != NULL && cell->position < first)
            first = cell->position;
    }
    return first;
}

void paxos_checkpoint(struct paxos *self, struct effects *out)
{
    if (checkpoints_busy(&self->common.checkpoints) || !checkpoint_due(self) ||
        !consensus_may_checkpoint(&self->common, out))
        return;
    uint64_t keep = keep_slot(self);
    const struct paxos_part part = {
        .owner = self->common.peers.self_node,
        .slot = self->applied,
        .index = self->applied_index,
        .time = self->applied_time_ns,
        .sequence = self->common.state_sequence,
        .round = self->promised.round,
        .node = self->promised.node,
        .flags = consensus_flags(&self->common),
        .head = keep,
    };
    uint64_t keep_from = keep_position(self, keep, out->next_position);
    checkpoints_write(&self->common.checkpoints, &self->common.disk, &paxos_part_type, &part, keep, keep_from, out);
    self->pending_slot = self->applied;
    self->pending_keep = keep;
}

void paxos_install_send(void *member, uint32_t to, struct effects *out)
{
    struct paxos *self = member;
    const struct paxos_install install = {
        .round = self->promised.round,
        .slot = self->checkpoint_slot,
        .index = self->common.checkpoints.index,
        .digest = self->common.checkpoints.digest,
        .beat = self->common.peers.beat,
        .last = self->window.top,
    };
    effect_send_one(out, &paxos_messages, CONSENSUS_SLOT, PAXOS_INSTALL, &install, to);
}

void paxos_on_install(struct paxos *self, const struct event *event, struct effects *out)
{
    const struct paxos_install *install = event->message.body;
    if (!paxos_follow_leader(self, event, install->round, install->beat, out))
        return;
    self->common.ack_due = true;
    if (install->slot <= self->commit)
        return; /* it can go on from there: the answer says so */
    if (checkpoints_busy(&self->common.checkpoints))
        return; /* one at a time; the leader repeats itself */
    self->common.state_dirty = true;
    (void)paxos_state_after(self, event, out);
    self->adopt_slot = install->slot;
    checkpoints_adopt(&self->common.checkpoints, event->message.from.node, install->index, install->digest, out)
        ->keep_from = keep_position(self, install->slot + 1, self->common.state_position);
}

/* The service's state is that of the checkpoint now. */
static void on_adopted(struct paxos *self, const struct event *event, struct effects *out)
{
    const struct event_state *state = &event->state;
    struct paxos_part part = {0};
    if (!message_decode(&paxos_part_type, state->part, &part) || part.index != state->index ||
        part.slot != self->adopt_slot) {
        effect_note(out, "rejected: part of an adopted checkpoint", self->common.checkpoints.holder);
        part = (struct paxos_part){.slot = self->adopt_slot, .index = state->index, .time = self->applied_time_ns};
    }
    if (self->common.role != CONSENSUS_FOLLOWER)
        paxos_become_follower(self, event, self->promised, 0, out);
    paxos_window_evict(&self->window, part.slot + 1);
    if (self->commit <= part.slot) {
        self->commit = part.slot;
        self->commit_index = part.index;
    }
    self->applied = part.slot;
    self->applied_index = part.index;
    self->applied_time_ns = part.time;
    self->checkpoint_slot = part.slot;
    if (self->matched < self->commit)
        self->matched = self->commit;
    self->common.ack_due = true;
}

void paxos_on_state(struct paxos *self, const struct event *event, struct effects *out)
{
    checkpoints_ended(&self->common.checkpoints, &event->state);
    if (event->state.kind == STATE_DURABLE) {
        self->checkpoint_slot = self->pending_slot;
        paxos_window_evict(&self->window, self->pending_keep);
    } else if (event->state.kind == STATE_ADOPTED) {
        on_adopted(self, event, out);
    }
}
