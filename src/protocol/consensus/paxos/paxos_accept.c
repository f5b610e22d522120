/* Paxos, phase 2: the acceptor and learner (PMS 2.2, 2.3).
 *
 * A proposal is accepted unless a higher ballot was promised (P1a); accepting one promises its ballot too. Slots come
 * in any order: one that was lost on the way leaves a hole until the leader sends it again, or another leader fills
 * it. Acceptances are acknowledged once a turn, after the disk, as the longest prefix that is accepted in the ballot
 * or known to be chosen; a beat is answered at once, before the disk: it only says that nothing higher was promised.
 *
 * Learning: the leader tells up to which slot all are chosen. What this member has accepted in the leader's own
 * ballot is what the leader proposed (PAX-1), so those of its prefix are chosen here too. */
#include "protocol/consensus/paxos/paxos_internal.h"

bool paxos_follow_leader(struct paxos *self, const struct event *event, uint64_t round, uint64_t beat,
                         struct effects *out)
{
    uint32_t from = event->message.from.node;
    struct paxos_ballot ballot = paxos_ballot_of(round, from);
    if (!paxos_may_accept(self->promised, ballot)) {
        paxos_nack(self, event, round, false, out);
        return false;
    }
    if (paxos_ballot_compare(ballot, self->promised) > 0 || self->common.role != CONSENSUS_FOLLOWER ||
        self->common.leader != from)
        paxos_become_follower(self, event, ballot, from, out);
    consensus_hear_leader(&self->common, beat, event->now_ns);
    if (self->common.state_dirty)
        (void)paxos_state_after(self, event, out); /* the promise lies in the log before the ballot's proposals */
    return true;
}

void paxos_match_anew(struct paxos *self)
{
    self->matched = self->commit;
    self->match_after = self->common.disk.written;
    consensus_forget_leader(&self->common);
}

/* Moves the prefix over what was accepted in the promised ballot. */
static void match_on(struct paxos *self)
{
    if (self->matched < self->commit)
        self->matched = self->commit;
    for (;;) {
        const struct paxos_cell *cell = paxos_window_at(&self->window, self->matched + 1);
        if (cell == NULL || cell->reported || !paxos_ballot_same(cell->ballot, self->promised))
            return;
        self->matched++;
        if (self->match_after < cell->position)
            self->match_after = cell->position;
    }
}

void paxos_learn(struct paxos *self, uint64_t commit)
{
    while (self->commit < commit) {
        struct paxos_cell *cell = paxos_window_at(&self->window, self->commit + 1);
        invariant(cell != NULL, "what is learned was accepted here");
        cell->index = self->commit_index + 1;
        self->commit_index += cell->count;
        self->commit++;
    }
}

/* A later instance keeps the log of the state that it began with until it writes a checkpoint, and for that a slot must
 * be chosen. So a full disk stores a small first proposal, as it stores promises. */
static bool opens_instance(const struct paxos *self, const struct paxos_entry *entry)
{
    return self->common.spec->instance > 0 && entry->slot == 1 && entry->bundle.size <= PAXOS_OPENING_BYTES_MAX;
}

/* Accepts one proposal. False: there is no room for it, nor for those after it. */
static bool take_proposal(struct paxos *self, const struct event *event, const struct paxos_entry *entry,
                          struct paxos_ballot ballot, struct effects *out)
{
    if (entry->slot <= self->commit)
        return true; /* chosen, so it is the same */
    struct paxos_cell *held = paxos_window_at(&self->window, entry->slot);
    if (held != NULL && !held->reported && paxos_ballot_same(held->ballot, ballot)) {
        if (held->count != entry->count || held->time_ns != entry->time || held->origin != entry->origin) {
            effect_note(out, "rejected: PAX-1 another value in the same slot and ballot", event->message.from.node);
            return false;
        }
        return true; /* doubled on the way */
    }
    paxos_make_room(self);
    if (!paxos_window_fits(&self->window, entry->slot) ||
        !(opens_instance(self, entry) || own_disk_takes(&self->common.disk, entry->bundle.size, event->now_ns)))
        return false; /* the prefix tells the leader, and it sends the rest again */
    struct paxos_entry accepted = *entry;
    accepted.reported = 0;
    (void)paxos_take_entry(self, event, &accepted, ballot, out);
    return true;
}

static bool entry_of(const struct record_view *record, struct paxos_ballot ballot, struct paxos_entry *entry)
{
    return record->type == PAXOS_ENTRY && record->slot == CONSENSUS_SLOT &&
           message_decode(&paxos_records.types[PAXOS_ENTRY], record->body, entry) && paxos_entry_sound(entry) &&
           paxos_ballot_compare(paxos_ballot_of(entry->round, entry->node), ballot) <= 0;
}

static void take_records(struct paxos *self, const struct event *event, struct span rest, struct paxos_ballot ballot,
                         struct effects *out)
{
    struct record_view record;
    for (uint32_t i = 0; i < PAXOS_ACCEPT_RECORDS_MAX && record_next(&rest, &record); i++) {
        struct paxos_entry entry;
        if (!entry_of(&record, ballot, &entry)) {
            effect_note(out, "rejected: malformed proposal", event->message.from.node);
            return;
        }
        if (!take_proposal(self, event, &entry, ballot, out))
            return;
    }
}

/* What a late leader proposes must not be accepted; with the rule switched off it is. */
static void accept_lower(struct paxos *self, const struct event *event, struct effects *out)
{
    const struct paxos_accept *accept = event->message.body;
    struct paxos_ballot ballot = paxos_ballot_of(accept->round, event->message.from.node);
    take_records(self, event, accept->records, ballot, out);
    const struct paxos_accepted ack = {.round = accept->round, .match = accept->last, .voter = 1};
    effect_send_one(out, &paxos_messages, CONSENSUS_SLOT, PAXOS_ACCEPTED, &ack, event->message.from.node)->after =
        own_disk_after(&self->common.disk, self->common.disk.written);
}

void paxos_on_accept(struct paxos *self, const struct event *event, struct effects *out)
{
    const struct paxos_accept *accept = event->message.body;
    struct paxos_ballot ballot = paxos_ballot_of(accept->round, event->message.from.node);
    if (paxos_ablated(self, PAXOS_ABLATION_ACCEPT_LOWER) && !paxos_may_accept(self->promised, ballot) &&
        accept->records.size > 0) {
        accept_lower(self, event, out);
        return;
    }
    if (!paxos_follow_leader(self, event, accept->round, accept->beat, out))
        return;
    takeover_hear(&self->common.takeover, accept->commit, accept->last);
    if (accept->records.size > 0)
        take_records(self, event, accept->records, ballot, out);
    match_on(self);
    self->common.ack_due |= accept->records.size > 0 || accept->ask;
    paxos_learn(self, accept->commit < self->matched ? accept->commit : self->matched);
    if (consensus_refills(&self->common))
        paxos_recover_progress(self, accept->last, out);
}

static void send_beat_ack(struct paxos *self, struct effects *out)
{
    const struct paxos_beat_ack ack = {
        .round = self->promised.round,
        .beat = self->common.beat_seen,
        .received = self->matched,
        .voter = consensus_word(&self->common),
    };
    effect_send_one(out, &paxos_messages, CONSENSUS_SLOT, PAXOS_BEAT_ACK, &ack, self->common.leader);
}

/* Phase 2b. It leaves when the promise and every acceptance that it tells of are on disk. */
static void send_accepted(struct paxos *self, const struct event *event, struct effects *out)
{
    const struct paxos_accepted ack = {
        .round = self->promised.round,
        .match = self->matched,
        .voter = consensus_word(&self->common),
    };
    uint64_t after = paxos_state_after(self, event, out);
    if (after < own_disk_after(&self->common.disk, self->match_after))
        after = self->match_after;
    if (paxos_ablated(self, PAXOS_ABLATION_ACCEPT_NOT_STORED))
        after = 0;
    effect_send_one(out, &paxos_messages, CONSENSUS_SLOT, PAXOS_ACCEPTED, &ack, self->common.leader)->after = after;
}

void paxos_accept_turn(struct paxos *self, const struct event *event, struct effects *out)
{
    if (self->common.leader != 0 && self->common.beat_ack_due)
        send_beat_ack(self, out);
    bool is_held = self->common.ack_due && self->common.takeover.is_done &&
                   own_disk_holds(&self->common.disk, self->match_after);
    if (self->common.leader != 0 && self->common.ack_due && !is_held)
        send_accepted(self, event, out);
    self->common.beat_ack_due = false;
    self->common.ack_due = is_held;
    reads_follow_turn(&self->common.reads, self->common.leader, event, out);
}
