/* Paxos: a member that forgot (PMS assumes that what an acceptor promised and accepted never gets lost).
 *
 * refill.h tells what it does.
 *
 * Why that suffices. Let R be the majority of the others that answered. A promise or an acceptance of the lost disk
 * matters only to a candidate or leader that can still count it, and that needs another one from R besides. If that was
 * given before the answer, the answer told that ballot or a higher one: the member promises none that is lower, and
 * holds what the leader of that ballot, or of a later one, had proposed by then, which is all that may have been chosen
 * (PAX-3). If it is given later, it comes behind the news of the new life (PEER_ANEW), and the old one is dropped. */
#include "protocol/consensus/paxos/paxos_internal.h"

void paxos_on_recover(struct paxos *self, const struct event *event, struct effects *out)
{
    const struct leader_recover *question = event->message.body;
    if (self->common.refill.lives && self->common.recovering)
        return;
    const struct paxos_recover_ack ack = {
        .nonce = question->nonce,
        .round = self->promised.round,
        .node = self->promised.node,
        .last = consensus_abstains(&self->common) ? REFILL_UNSURE : self->window.top,
        .leads = self->common.role == CONSENSUS_LEADER,
    };
    effect_send_one(out, &paxos_messages, CONSENSUS_SLOT, PAXOS_RECOVER_ACK, &ack, event->message.from.node)
        ->to_incarnation = event->message.incarnation;
}

static struct refill_own own(const struct paxos *self)
{
    return (struct refill_own){.ballot = self->promised, .led = self->common.leader != 0, .matched = self->matched};
}

static void count_again(struct paxos *self, struct effects *out)
{
    self->common.recovering = self->common.refill.doubts = false;
    self->common.state_dirty = true;
    self->common.ack_due = true;
    effect_note(out, "RECOVERING -> ACCEPTOR", self->promised.round);
}

void paxos_on_recover_ack(struct paxos *self, const struct event *event, struct effects *out)
{
    const struct paxos_recover_ack *ack = event->message.body;
    if (!consensus_refills(&self->common) || ack->nonce != self->common.incarnation)
        return;
    const struct refill_answer answer = {event->message.from.node, {ack->round, ack->node}, ack->leads, ack->last};
    if (refill_answered(&self->common.refill, &answer, own(self).ballot, "enough promises are known", out))
        paxos_become_follower(self, event, self->common.refill.highest, 0, out);
    if (refill_done(&self->common.refill, own(self)))
        count_again(self, out);
}

void paxos_recover_progress(struct paxos *self, uint64_t last, struct effects *out)
{
    if (refill_leader_is_new(&self->common.refill, own(self).ballot))
        consensus_recover_ask(&self->common, out);
    if (refill_done_at(&self->common.refill, own(self), last))
        count_again(self, out);
}

void paxos_peer_anew(struct paxos *self, struct peer *peer)
{
    if (paxos_ablated(self, PAXOS_ABLATION_FORMER_LIFE))
        return;
    if (self->common.role == CONSENSUS_PRE_CANDIDATE && peer->granted)
        self->pre_grants--;
    if (self->common.role == CONSENSUS_CANDIDATE && self->fill_next == 0)
        self->reported[peer - self->common.peers.list] = 0; /* it is asked again with those who have not answered */
    paxos_peer_restarted(self, peer);
}
