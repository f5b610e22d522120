/* Raft: restart (thesis 3.8: term, vote and log persist; here the log is a prefix of what was written).
 *
 * A restart hands in the part of the checkpoint, then the records since, then START. Records are replayed: an entry
 * supersedes those at its index and above; the hard state with the highest sequence holds. Two things need care:
 *
 * - A service's checkpoint may be ahead of the own log, because committed entries are delivered before the own disk
 *   has them. Then, and after adopting another member's checkpoint, the log goes on after the checkpoint; a BASE record
 *   says so to the next replay.
 * - The part of an adopted checkpoint holds no term and vote of this member (consensus_restore.c).
 *
 * Damage in the middle of what this member wrote means that promises may be lost: it keeps the good prefix and is
 * treated as a member that forgot (raft_recover.c). The first record that it stores then says so, and where the log
 * ended (AFTER_LOSS). The next replay meets the same damage again; it ignores what follows it up to that record, and
 * goes on from there when its own log ends in the same place. Without that record the member forgot once more; so
 * node/ starts it as START_AMNESIAC, or reports the damage, until the record is on disk. */
#include "protocol/consensus/raft/raft_internal.h"

/* The own log's base is not known: it begins with the first entry that follows. */
static void begin_behind_checkpoint(struct raft *self)
{
    self->common.restore.adopted = true;
    raft_log_reset(&self->log, self->restore_index, self->restore_term, self->restore_time_ns);
}

static void restore_part(struct raft *self, const struct event_restore *restore)
{
    struct raft_part part = {0};
    if (!message_decode(&raft_part_type, restore->part, &part) || part.last_index != restore->index) {
        self->common.restore.damaged = true;
        part = (struct raft_part){.last_index = restore->index};
    }
    self->restore_index = part.last_index;
    self->restore_term = part.last_term;
    self->restore_time_ns = part.last_time;
    self->commit = self->applied = part.last_index;
    self->applied_term = part.last_term;
    self->applied_time_ns = part.last_time;
    self->checkpoint_term = part.last_term;
    bool by_name = raft_ablated(self, RAFT_ABLATION_PART_BY_NAME);
    if (!consensus_restore_part(&self->common, restore, part.node, part.sequence, part.flags, by_name)) {
        self->term = part.last_term; /* at least: the adopted entries are of this term */
        begin_behind_checkpoint(self);
        return;
    }
    self->term = part.term;
    self->voted_for = part.voted_for;
    self->part_base_index = part.base_index;
    raft_log_reset(&self->log, part.base_index, part.base_term, 0);
}

static void restore_hard_state(struct raft *self, const struct raft_hard_state *record, uint64_t position)
{
    if ((record->flags & RAFT_COMMITTED) != 0) {
        self->restore_commit = record->last_index;
        self->restore_commit_term = record->last_term;
    }
    bool is_highest = record->term > self->term || (record->term == self->term && record->voted_for != 0);
    if (consensus_restore_state(&self->common, record->sequence, record->flags, position) &&
        (is_highest || !self->common.restore.untold.either)) {
        self->term = record->term;
        self->voted_for = record->voted_for;
    }
}

/* Makes the log end right before `index`. False when it cannot. */
static bool cut_before(struct raft *self, uint64_t index)
{
    uint64_t at;
    /* With an adopted checkpoint the own base is lost; START drops everything up to the checkpoint anyway. */
    bool floating = self->common.restore.adopted && index <= self->restore_index;
    if (floating && (raft_log_count(&self->log) == 0 || index <= self->log.base_index))
        raft_log_reset(&self->log, index - 1, 0, 0);
    if (index > raft_log_last_index(&self->log) + 1 || !raft_log_after(&self->log, index - 1, &at))
        return false;
    raft_log_truncate(&self->log, at);
    return true;
}

static bool restore_entry(struct raft *self, const struct event_restore *restore)
{
    const struct raft_entry *entry = restore->body;
    if (!raft_entry_sound(entry))
        return false;
    if (!self->common.restore.adopted && entry->index <= self->part_base_index) {
        raft_log_truncate(&self->log, self->log.head); /* older than what the part keeps; it superseded what follows */
        return true;
    }
    /* Behind a checkpoint lie entries that were superseded while one before them reached across the base: they follow
     * nothing that is kept. What superseded them is older than the base, or comes later. */
    if (!self->common.restore.adopted && raft_log_count(&self->log) == 0 && entry->index > self->log.base_index + 1)
        return true;
    if (!cut_before(self, entry->index) || entry->term < raft_log_last_term(&self->log))
        return false;
    if (raft_log_room(&self->log) == 0) {
        if (raft_slot_last(raft_log_at(&self->log, self->log.head)) > self->restore_index)
            return false; /* more than this specification lets a member hold */
        raft_log_evict(&self->log, self->log.head + 1);
    }
    const struct raft_slot slot = {
        .index = entry->index,
        .term = entry->term,
        .position = restore->position,
        .time_ns = entry->time,
        .count = entry->count,
        .size = (uint32_t)(RECORD_PREFIX_SIZE + restore->record_size),
        .origin = entry->origin,
    };
    raft_log_append(&self->log, &slot);
    return true;
}

static bool joins(const struct raft *self, uint64_t index, uint64_t term, uint64_t *at)
{
    return raft_log_after(&self->log, index, at) && raft_log_before_term(&self->log, *at) == term;
}

static void restore_base(struct raft *self, const struct raft_base *base)
{
    uint64_t at;
    if (self->common.restore.untold.either && joins(self, base->index, base->term, &at) && at < self->log.tail)
        self->common.recovering = true; /* the log was left out for no reason, what was acknowledged with it */
    if (!self->common.restore.adopted && base->index <= self->part_base_index)
        raft_log_truncate(&self->log, self->log.head);
    else
        raft_log_reset(&self->log, base->index, base->term, base->time);
}

/* An earlier start found a loss that this replay does not meet, such as that of a checkpoint: it went on from less. */
static bool end_where_it_did(struct raft *self, const struct raft_hard_state *record)
{
    uint64_t at;
    if ((record->flags & CONSENSUS_AFTER_LOSS) == 0 || self->common.restore.untold.either)
        return true;
    if (joins(self, record->last_index, record->last_term, &at))
        raft_log_truncate(&self->log, at);
    else if (record->last_index == self->restore_index && record->last_term == self->restore_term)
        raft_log_reset(&self->log, self->restore_index, self->restore_term, self->restore_time_ns);
    else
        return false;
    return true;
}

static bool restore_record(struct raft *self, const struct event_restore *restore)
{
    if (restore->slot != CONSENSUS_SLOT)
        return false;
    if (restore->type != RAFT_HARD_STATE && untold_part_accepted(&self->common.restore.untold))
        self->common.recovering = true;
    switch ((enum raft_record)restore->type) {
    case RAFT_ENTRY:
        return restore_entry(self, restore);
    case RAFT_HARD_STATE:
        restore_hard_state(self, restore->body, restore->position);
        return end_where_it_did(self, restore->body);
    case RAFT_BASE:
        restore_base(self, restore->body);
        return true;
    case RAFT_RECORD_COUNT:
        break;
    }
    return false;
}

/* Is this the record from which the member went on when it had met the same damage before? */
static bool goes_on(struct raft *self, const struct event_restore *restore)
{
    const struct raft_hard_state *record = restore->body;
    if (restore->slot != CONSENSUS_SLOT || restore->type != RAFT_HARD_STATE ||
        (record->flags & CONSENSUS_AFTER_LOSS) == 0 || !end_where_it_did(self, record))
        return false;
    restore_hard_state(self, record, restore->position);
    return true;
}

void raft_restore(struct raft *self, const struct event *event)
{
    const struct event_restore *restore = &event->restore;
    if (consensus_restore_first(&self->common, restore, RAFT_HARD_STATE))
        begin_behind_checkpoint(self);
    if (restore->kind == RESTORE_PART)
        restore_part(self, restore);
    else if (restore->kind == RESTORE_GAP)
        self->common.restore.damaged = true;
    else if (self->common.restore.damaged)
        self->common.restore.damaged = !goes_on(self, restore);
    else
        self->common.restore.damaged = !restore_record(self, restore);
    if (self->common.restore.damaged)
        self->common.restore.untold.either = false; /* a loss that is told from here on was one */
}

/* The log must hold the checkpoint's index as a boundary of the checkpoint's term; else it begins anew after it. */
static void align_log(struct raft *self, const struct event *event, struct effects *out)
{
    uint64_t at;
    if (!joins(self, self->restore_index, self->restore_term, &at)) {
        const struct raft_base base = {self->restore_index, self->restore_term, self->restore_time_ns};
        raft_log_reset(&self->log, base.index, base.term, base.time);
        (void)raft_store(self, event, RAFT_BASE, &base, out);
    } else if (self->common.restore.adopted) {
        raft_log_evict(&self->log, at);
    }
}

void raft_start(struct raft *self, const struct event *event, struct effects *out)
{
    const struct event_start *start = &event->start;
    consensus_start(&self->common, event, self->part_base_index < self->restore_index);
    if (self->log.base_index > self->restore_index) { /* the checkpoint that the log follows is gone */
        raft_log_reset(&self->log, self->restore_index, self->restore_term, self->restore_time_ns);
        self->common.restore.damaged = true;
    }
    /* First of all, before any other record, it is stored that promises may be lost: that must survive a crash now. */
    uint64_t last_term = raft_log_last_term(&self->log);
    if (last_term < self->restore_term)
        last_term = self->restore_term;
    if (last_term > self->term) { /* the hard state of that term is lost */
        self->term = last_term;
        self->voted_for = 0;
        self->common.restore.damaged = true;
    }
    bool forgot = (start->kind == START_AMNESIAC || self->common.restore.damaged) &&
                  !raft_ablated(self, RAFT_ABLATION_AMNESIAC_VOTES);
    if (forgot)
        raft_store_loss(self, event, out);
    if (self->common.restore.part_seen)
        align_log(self, event, out);
    invariant(raft_log_after(&self->log, self->commit, &self->apply), "the log joins the checkpoint");
    (void)raft_log_stored(&self->log, start->position);
    uint64_t at;
    if (self->restore_commit > self->commit && joins(self, self->restore_commit, self->restore_commit_term, &at))
        self->commit = self->restore_commit;
    invariant(raft_log_after(&self->log, self->commit, &self->commit_stored), "the commit index is a boundary");
    self->matched = self->commit;
    consensus_started(&self->common, event, out);
}

/* An entry keeps its term when a later leader commits it (figure 8 of the paper). But the leader that made the last
 * entry had all those before it, so they all count as accepted in that term. */
bool raft_undelivered(const void *member, uint64_t *cursor, struct effect_deliver *next)
{
    const struct raft *self = member;
    uint64_t term = raft_log_last_term(&self->log), at;
    if (!self->common.started && !joins(self, self->restore_index, self->restore_term, &at))
        return false; /* a start would drop this log too */
    while (self->log.head + *cursor < self->log.tail) {
        const struct raft_slot *slot = raft_log_at(&self->log, self->log.head + (*cursor)++);
        *next = (struct effect_deliver){.record = slot->position, .time_ns = slot->time_ns, .tag = term};
        if (raft_slot_last(slot) > self->applied)
            return true;
    }
    return false;
}
