/* Raft and Paxos: which promises hold after a restart, and whether some may be lost (consensus_internal.h).
 *
 * The part of an adopted checkpoint is another member's, or this one's from before its disk was lost: its promises are
 * not ours. The own state was stored in the log right before the checkpoint was asked for: the records begin with it,
 * or it is lost. untold_part.h has the rules for files that do not say whether they were adopted. Among the records of
 * the state, the one with the highest sequence holds. refill.h tells what a member does that may have lost one. */
#include "protocol/consensus/shared/consensus_internal.h"

bool consensus_restore_part(struct consensus *self, const struct event_restore *restore, uint32_t owner,
                            uint64_t sequence, uint8_t flags, bool by_name)
{
    self->checkpoints.index = restore->index;
    self->restore.part_seen = true;
    self->restore.position = restore->position;
    self->restore.given = restore->origin == PART_GIVEN;
    self->restore.adopted = owner != self->peers.self_node || self->restore.given ||
                            (restore->origin == PART_ADOPTED && !by_name);
    if (self->restore.adopted)
        return false;
    self->restore.untold.either = restore->origin == PART_UNTOLD && !by_name;
    self->state_sequence = sequence;
    self->recovering = (flags & CONSENSUS_RECOVERING) != 0;
    self->lease.restored |= (flags & CONSENSUS_OWES_LEASE) != 0;
    return true;
}

bool consensus_restore_first(struct consensus *self, const struct event_restore *restore, uint16_t state_type)
{
    if (restore->kind == RESTORE_PART || !self->restore.part_seen || self->restore.begun)
        return false;
    self->restore.begun = true;
    self->restore.untold.either &= restore->kind == RESTORE_RECORD && restore->slot == CONSENSUS_SLOT &&
                                   restore->type == state_type && restore->position == self->restore.position;
    return self->restore.untold.either;
}

bool consensus_restore_state(struct consensus *self, uint64_t sequence, uint8_t flags, uint64_t position)
{
    bool recovering = (flags & CONSENSUS_RECOVERING) != 0, owes_lease = (flags & CONSENSUS_OWES_LEASE) != 0;
    if (self->restore.untold.either) {
        recovering = untold_part_promise(&self->restore.untold, self->recovering, sequence, recovering,
                                         (flags & CONSENSUS_AFTER_LOSS) != 0);
        owes_lease |= self->lease.restored;
    } else if (sequence <= self->state_sequence) {
        return false;
    }
    self->state_sequence = sequence;
    self->state_position = position;
    self->recovering = recovering;
    self->lease.restored = owes_lease;
    return true;
}

void consensus_start(struct consensus *self, const struct event *event, bool keeps_log)
{
    lease_start(&self->lease, event);
    self->started = true;
    self->incarnation = event->start.incarnation + event->start.numbers_from; /* it only serves as a nonce */
    self->reads.last_number = event->start.numbers_from;
    own_disk_start(&self->disk, event->start.position);
    self->state_dirty = self->restore.untold.either; /* from here on records follow one another again */
    /* The checkpoint may need records behind it that are not there. */
    if (self->restore.adopted)
        self->restore.damaged |= self->state_position == 0 && !self->restore.given;
    else
        self->restore.damaged |= self->restore.untold.either && keeps_log && !self->restore.begun;
}

void consensus_forget(struct consensus *self)
{
    self->recovering = true;
    /* Beyond the sequence of any record that is lost now, should a disk ever find it again. */
    self->state_sequence += UINT64_C(1) << 32;
}

void consensus_started(struct consensus *self, const struct event *event, struct effects *out)
{
    effect_note(out, self->recovering ? "START recovering" : "START", *self->term);
    election_timer_draw(&self->timer, event->now_ns);
    bool first = self->spec->first == self->spec->self && event->start.kind == START_FIRST;
    if ((self->peers.count == 1 || first) && !self->recovering)
        self->timer.deadline_ns = event->now_ns; /* nobody else to wait for */
    election_timer_arm(&self->timer, out);
    if (self->recovering || refill_doubt(&self->refill, event, out))
        consensus_recover_ask(self, out);
}

void consensus_recover_ask(struct consensus *self, struct effects *out)
{
    const struct leader_recover question = {.nonce = self->incarnation};
    refill_ask(&self->refill, self->wire->table, CONSENSUS_SLOT, self->wire->recover, &question, out);
}

void consensus_doubt_no_more(struct consensus *self, const char *why, struct effects *out)
{
    if (!self->refill.doubts)
        return;
    self->refill.doubts = false;
    self->ack_due |= self->role == CONSENSUS_FOLLOWER && self->leader != 0;
    effect_note(out, why, self->refill.answers);
}
