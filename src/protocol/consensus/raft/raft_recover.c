/* Raft: a member that forgot (not in the thesis, which assumes that term, vote and log never get lost).
 *
 * refill.h tells what it does. With its term it stores a vote for its leader, if it knows of no other.
 *
 * Why that suffices. Let R be the majority of the others that answered. Votes: let the member have voted in term v
 * before it forgot, for a candidate that can still count that. To be elected it needs another vote from R (all but the
 * two are fewer than a majority without it). If that was given before the answer, the answer told v or more, and the
 * member votes in no lower term, and in v only for the leader, who is elected. If it is given later, it comes behind
 * the news of the new life (PEER_ANEW), and the candidate drops the old vote. Entries: let the lost disk have
 * acknowledged an entry, and a leader count that. The same holds for the acknowledgement from R that it needs besides:
 * either it came before the answer, and then whoever is elected without the forgotten member has the entry
 * (thesis 3.6.3), and names an index beyond it; or the leader has dropped the old one. */
#include "protocol/consensus/raft/raft_internal.h"

void raft_on_recover(struct raft *self, const struct event *event, struct effects *out)
{
    const struct leader_recover *question = event->message.body;
    if (self->common.refill.lives && self->common.recovering)
        return;
    const struct raft_recover_ack ack = {
        .nonce = question->nonce,
        .term = self->term,
        .last = consensus_abstains(&self->common) ? REFILL_UNSURE : raft_log_last_index(&self->log),
        .leads = self->common.role == CONSENSUS_LEADER,
    };
    effect_send_one(out, &raft_messages, CONSENSUS_SLOT, RAFT_RECOVER_ACK, &ack, event->message.from.node)
        ->to_incarnation = event->message.incarnation;
}

static struct refill_own own(const struct raft *self)
{
    return (struct refill_own){
        .ballot = {.round = self->term}, .led = self->common.leader != 0, .matched = self->matched};
}

static void count_again(struct raft *self, struct effects *out)
{
    self->common.recovering = self->common.refill.doubts = false;
    if (self->voted_for == 0)
        self->voted_for = self->common.leader;
    self->common.state_dirty = true;
    self->common.ack_due = true;
    effect_note(out, "RECOVERING -> VOTER", self->term);
}

void raft_on_recover_ack(struct raft *self, const struct event *event, struct effects *out)
{
    const struct raft_recover_ack *ack = event->message.body;
    if (!consensus_refills(&self->common) || ack->nonce != self->common.incarnation)
        return;
    const struct refill_answer answer = {event->message.from.node, {.round = ack->term}, ack->leads, ack->last};
    if (refill_answered(&self->common.refill, &answer, own(self).ballot, "enough terms are known", out))
        raft_become_follower(self, event, self->common.refill.highest.round, 0, out);
    if (refill_done(&self->common.refill, own(self)))
        count_again(self, out);
}

void raft_recover_progress(struct raft *self, uint64_t last, struct effects *out)
{
    if (refill_leader_is_new(&self->common.refill, own(self).ballot))
        consensus_recover_ask(&self->common, out);
    if (refill_done_at(&self->common.refill, own(self), last))
        count_again(self, out);
}

void raft_peer_anew(struct raft *self, struct peer *peer)
{
    if (raft_ablated(self, RAFT_ABLATION_FORMER_LIFE))
        return;
    if (peer->granted && (self->common.role == CONSENSUS_PRE_CANDIDATE || self->common.role == CONSENSUS_CANDIDATE)) {
        peer->granted = false;
        self->votes--;
    }
    raft_peer_restarted(self, peer);
}
