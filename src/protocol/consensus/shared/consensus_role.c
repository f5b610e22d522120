/* Raft and Paxos: when a member campaigns, and how it begins and ceases to lead (consensus_internal.h). */
#include "protocol/consensus/shared/consensus_internal.h"

/* By the old role and the new one. */
static const char *const role_notes[4][4] = {
    {NULL, "FOLLOWER -> PRE-CANDIDATE", "FOLLOWER -> CANDIDATE", "FOLLOWER -> LEADER"},
    {"PRE-CANDIDATE -> FOLLOWER", NULL, "PRE-CANDIDATE -> CANDIDATE", "PRE-CANDIDATE -> LEADER"},
    {"CANDIDATE -> FOLLOWER", "CANDIDATE -> PRE-CANDIDATE", NULL, "CANDIDATE -> LEADER"},
    {"LEADER -> FOLLOWER", NULL, NULL, NULL},
};

void consensus_set_role(struct consensus *self, enum consensus_role role, struct effects *out)
{
    if (self->role == role)
        return;
    effect_note(out, role_notes[self->role][role], *self->term);
    self->role = role;
}

bool consensus_election_due(struct consensus *self, const struct event *event, struct effects *out)
{
    election_timer_fired(&self->timer);
    if (self->role == CONSENSUS_LEADER)
        return false;
    if (self->role == CONSENSUS_CANDIDATE && self->peers.count == 1)
        return false; /* it leads when its state is stored; another try would only have to store another */
    if (consensus_refills(self))
        consensus_recover_ask(self, out); /* again, those who have not answered */
    if (event->now_ns < self->timer.deadline_ns) {
        election_timer_arm(&self->timer, out);
        return false;
    }
    return !lease_defers_campaign(&self->lease, &self->timer, event->now_ns, out);
}

bool consensus_may_campaign(const struct consensus *self, int64_t now_ns)
{
    bool hangs = own_disk_stalled(&self->disk, now_ns, election_timer_patience_ns(&self->timer));
    return !consensus_abstains(self) && !self->checkpoints.adopting && !hangs;
}

void consensus_wait_anew(struct consensus *self, int64_t now_ns, struct effects *out)
{
    election_timer_draw(&self->timer, now_ns);
    election_timer_arm(&self->timer, out);
}

void consensus_leader_lost(struct consensus *self, int64_t now_ns, struct effects *out)
{
    lease_leader_lost(&self->lease);
    election_timer_broken(&self->timer, now_ns);
    election_timer_arm(&self->timer, out);
}

bool consensus_leader_heard(const struct consensus *self, int64_t now_ns)
{
    return self->role == CONSENSUS_LEADER ||
           (self->leader != 0 && now_ns - self->heard_ns < election_timer_patience_ns(&self->timer));
}

void consensus_lead(struct consensus *self, const struct event *event, uint64_t next, struct effects *out)
{
    consensus_set_role(self, CONSENSUS_LEADER, out);
    consensus_doubt_no_more(self, "elected: it has all that it may have acknowledged", out);
    self->timer.quick_tries = 0;
    self->reads.remote_gathered = 0;
    self->lease.ask_due = true;
    peers_lead(&self->peers, next, event->now_ns + event->late_ns, self->spec->tuning.election_timeout_ns);
    self->peers.commit_due = true;
}

bool consensus_follow(struct consensus *self, int64_t now_ns, struct effects *out)
{
    bool led = self->role == CONSENSUS_LEADER;
    consensus_set_role(self, CONSENSUS_FOLLOWER, out);
    if (led) {
        effect_disarm(out, CONSENSUS_SLOT, CONSENSUS_TIMER_HEARTBEAT, 0);
        peers_unlead(&self->peers, out);
        reads_unlead(&self->reads, &self->peers);
        election_timer_draw(&self->timer, now_ns);
    }
    return led;
}

bool consensus_steps_down(struct consensus *self, uint64_t last, bool leads_full, int64_t now_ns, struct effects *out)
{
    int64_t timeout_ns = election_timer_patience_ns(&self->timer);
    if (peers_alone(&self->peers, now_ns, timeout_ns))
        effect_note(out, "steps down: no majority answers", *self->term);
    else if (self->peers.count > 1 && own_disk_stalled(&self->disk, now_ns, timeout_ns))
        effect_note(out, "steps down: the disk hangs", *self->term);
    else if (!leads_full && own_disk_stays_full(&self->disk, now_ns, timeout_ns) &&
             peers_room(&self->peers, true).elsewhere && peers_have_heir(&self->peers, last))
        effect_note(out, "steps down: the disk is full, and another's is not", *self->term);
    else
        return false;
    return true;
}

void consensus_arm_heartbeat(const struct consensus *self, int64_t now_ns, struct effects *out)
{
    effect_arm(out, CONSENSUS_SLOT, CONSENSUS_TIMER_HEARTBEAT, 0, now_ns + self->spec->tuning.heartbeat_ns);
}

void consensus_heartbeat(struct consensus *self, int64_t now_ns, struct effects *out)
{
    peers_heartbeat(&self->peers, now_ns, out);
    self->lease.ask_due = true;
    consensus_arm_heartbeat(self, now_ns, out);
}
