/* Raft: terms, votes and roles (thesis chapter 3.4, 3.6.1, 3.8, 4.2.3, 9.6).
 *
 * A follower that hears nothing from a leader for a time drawn from [T, 2T) first asks whether it would be elected
 * (pre-vote, 9.6), so that a member that was cut off cannot disturb the others with its terms; then it raises the term
 * and asks for real. Members ignore both while they hear a leader (4.2.3), unless their connection to it broke: a
 * reset connection starts an election at once, timeouts are for hangs and partitions.
 *
 * Invariants. A term never falls; in a term a member votes once. A vote leaves after the record that holds it is
 * stored. A candidate asks while its own vote is being written, which saves a disk write of each election, but it does
 * not lead before that write is done, however many votes it has: else it could crash, forget the term, win the same
 * term again from the same voters, and put other entries under the same index and term. */
#include "protocol/consensus/raft/raft_internal.h"

void raft_set_leader(struct raft *self, const struct event *event, uint32_t leader, struct effects *out)
{
    if (leader != 0)
        self->common.heard_ns = event->now_ns;
    if (self->common.leader == leader && (leader == 0 || self->view_term == self->term))
        return;
    self->common.leader = leader;
    self->view_term = self->term;
    effect_view(out, self->term, leader);
    reads_leader_changed(&self->common.reads, leader, out);
}

/* What agreed with the log of another leader, or of another term, need not agree with this one's; what is committed
 * does (thesis 3.6.3). */
static void forget_agreement(struct raft *self, uint32_t leader)
{
    self->matched = self->commit;
    self->matched_leader = leader;
    consensus_forget_leader(&self->common);
}

/* Thesis 3.3: whoever sees a higher term takes it over and is a follower from then on. */
static void take_term(struct raft *self, uint64_t term)
{
    if (term <= self->term)
        return;
    self->term = term;
    self->voted_for = 0;
    self->common.state_dirty = true;
    forget_agreement(self, 0);
}

void raft_become_follower(struct raft *self, const struct event *event, uint64_t term, uint32_t leader,
                          struct effects *out)
{
    take_term(self, term);
    if (leader != 0 && leader != self->matched_leader)
        forget_agreement(self, leader);
    (void)consensus_follow(&self->common, event->now_ns, out);
    raft_set_leader(self, event, leader, out);
    election_timer_arm(&self->common.timer, out);
}

static void ask_for_votes(struct raft *self, bool pre, struct effects *out)
{
    const struct raft_vote request = {
        .term = pre ? self->term + 1 : self->term,
        .last_index = raft_log_last_index(&self->log),
        .last_term = raft_log_last_term(&self->log),
        .nonce = self->common.incarnation,
        .pre = pre,
    };
    const struct peers *peers = &self->common.peers;
    for (uint32_t i = 0; i < peers->count; i++)
        peers->list[i].granted = peers->list[i].in_doubt = false;
    if (peers->count > 1)
        effect_send(out, &raft_messages, CONSENSUS_SLOT, RAFT_VOTE, &request, peers->others, peers->count - 1);
}

/* Thesis 3.4: raise the term, vote for oneself, ask the others. */
static void campaign(struct raft *self, const struct event *event, struct effects *out)
{
    if (self->term == UINT64_MAX)
        return; /* from a message that nobody meant; there is no term above it */
    take_term(self, self->term + 1);
    self->voted_for = self->common.peers.self_node;
    consensus_set_role(&self->common, CONSENSUS_CANDIDATE, out);
    self->votes = 0;
    self->own_vote_counted = false;
    (void)raft_hard_after(self, event, out);
    ask_for_votes(self, false, out);
    consensus_wait_anew(&self->common, event->now_ns, out);
}

/* Thesis 9.6: would a majority vote for me? Nothing is stored, no term is raised. While the connection to the leader
 * is known to be broken but others have not noticed yet, the question is repeated after a few milliseconds. */
static void pre_campaign(struct raft *self, const struct event *event, struct effects *out)
{
    raft_set_leader(self, event, 0, out);
    consensus_set_role(&self->common, CONSENSUS_PRE_CANDIDATE, out);
    self->votes = 1;
    election_timer_try(&self->common.timer, event->now_ns);
    if (refill_elects(&self->common.refill, self->votes)) {
        campaign(self, event, out);
        return;
    }
    ask_for_votes(self, true, out);
    if (!raft_ablated(self, RAFT_ABLATION_TIMER_NOT_REARMED))
        election_timer_arm(&self->common.timer, out);
}

void raft_election_timeout(struct raft *self, const struct event *event, struct effects *out)
{
    if (!consensus_election_due(&self->common, event, out))
        return;
    raft_log_make_room(self);
    if (!consensus_may_campaign(&self->common, event->now_ns) || raft_log_room(&self->log) == 0) {
        if (self->common.role != CONSENSUS_FOLLOWER || self->common.leader != 0)
            raft_become_follower(self, event, self->term, 0, out);
        consensus_wait_anew(&self->common, event->now_ns, out);
    } else if (election_timer_leaves(&self->common.timer, self->common.disk.full, event->now_ns)) {
        election_timer_arm(&self->common.timer, out);
    } else {
        pre_campaign(self, event, out);
    }
}

static void lead_if_elected(struct raft *self, const struct event *event, struct effects *out)
{
    if (refill_elects(&self->common.refill, self->votes) && self->own_vote_counted)
        raft_lead(self, event, out);
}

void raft_election_stored(struct raft *self, const struct event *event, struct effects *out)
{
    if (self->common.role != CONSENSUS_CANDIDATE || self->own_vote_counted ||
        self->common.disk.stored < self->common.state_position)
        return;
    self->own_vote_counted = true;
    self->votes++;
    lead_if_elected(self, event, out);
}

/* Thesis 3.6.1: the pair (last term, last index) is compared, not one of them. */
static bool log_current(const struct raft *self, const struct raft_vote *request)
{
    if (raft_ablated(self, RAFT_ABLATION_VOTE_ANY_LOG))
        return true;
    uint64_t last_term = raft_log_last_term(&self->log);
    if (request->last_term != last_term)
        return request->last_term > last_term;
    return request->last_index >= raft_log_last_index(&self->log);
}

static bool deserves_vote(const struct raft *self, const struct raft_vote *request)
{
    return consensus_trusts_other(&self->common) || (!consensus_abstains(&self->common) && log_current(self, request));
}

static struct effect_send *answer(struct raft *self, const struct event *event, bool granted, struct effects *out)
{
    const struct raft_vote *request = event->message.body;
    const struct raft_vote_ack ack = {
        .term = self->term,
        .asked = request->term,
        .nonce = request->nonce,
        .pre = request->pre,
        .granted = granted && self->common.refill.doubts ? REFILL_IN_DOUBT : granted,
    };
    struct effect_send *send = effect_send_one(out, &raft_messages, CONSENSUS_SLOT, RAFT_VOTE_ACK, &ack,
                                               event->message.from.node);
    send->to_incarnation = event->message.incarnation;
    return send;
}

/* Between distant members, two that miss their leader both collect pre-votes before either hears of the other's term,
 * and then split the vote, time after time. So one of them withdraws: the one whose log is older, or else the one with
 * the higher id. It has just granted `request`. */
static void yield_to_rival(struct raft *self, const struct event *event, struct effects *out)
{
    const struct raft_vote *request = event->message.body;
    bool same_log = request->last_term == raft_log_last_term(&self->log) &&
                    request->last_index == raft_log_last_index(&self->log);
    if (self->common.role != CONSENSUS_PRE_CANDIDATE || !election_timer_tries_overlap(&self->common.timer) ||
        (same_log && event->message.from.node > self->common.peers.self_node))
        return;
    self->common.timer.quick_tries = 0;
    election_timer_draw(&self->common.timer, event->now_ns);
    raft_become_follower(self, event, self->term, 0, out);
}

void raft_on_vote(struct raft *self, const struct event *event, struct effects *out)
{
    const struct raft_vote *request = event->message.body;
    uint32_t candidate = event->message.from.node;
    bool heard = consensus_leader_heard(&self->common, event->now_ns);
    if (lease_forbids_vote(&self->common.lease, event->now_ns)) {
        answer(self, event, false, out);
        return;
    }
    if (request->pre) {
        bool granted = !heard && request->term > self->term && deserves_vote(self, request);
        answer(self, event, granted, out);
        if (granted)
            yield_to_rival(self, event, out);
        return;
    }
    if (request->term > self->term) {
        if (heard)
            return;
        raft_become_follower(self, event, request->term, 0, out);
    }
    bool granted = request->term == self->term && (self->voted_for == 0 || self->voted_for == candidate) &&
                   deserves_vote(self, request);
    if (!granted) {
        answer(self, event, false, out);
        return;
    }
    if (self->common.role == CONSENSUS_PRE_CANDIDATE)
        raft_become_follower(self, event, self->term, 0, out);
    election_timer_postpone(&self->common.timer, event->now_ns);
    uint64_t after = 0;
    if (raft_ablated(self, RAFT_ABLATION_VOTE_NOT_STORED)) {
        (void)raft_hard_after(self, event, out);
        self->voted_for = candidate;
    } else {
        self->common.state_dirty |= self->voted_for != candidate;
        self->voted_for = candidate;
        after = raft_hard_after(self, event, out);
    }
    answer(self, event, true, out)->after = after;
}

void raft_on_vote_ack(struct raft *self, const struct event *event, struct effects *out)
{
    const struct raft_vote_ack *ack = event->message.body;
    if (ack->term > self->term && !(ack->pre && ack->granted)) {
        raft_become_follower(self, event, ack->term, 0, out);
        return;
    }
    struct peer *peer = peers_find(&self->common.peers, event->message.from.node);
    if (!ack->granted || ack->nonce != self->common.incarnation || peer->granted)
        return;
    bool pre = ack->pre && self->common.role == CONSENSUS_PRE_CANDIDATE && ack->asked == self->term + 1;
    bool real = !ack->pre && self->common.role == CONSENSUS_CANDIDATE && ack->asked == self->term;
    if (!pre && !real)
        return;
    peer->granted = true;
    peer->in_doubt = ack->granted == REFILL_IN_DOUBT;
    self->votes++;
    if (real)
        lead_if_elected(self, event, out);
    else if (refill_elects(&self->common.refill, self->votes))
        campaign(self, event, out);
}
