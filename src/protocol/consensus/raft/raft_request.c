/* Raft: what its clients ask for (thesis 6.2 to 6.4): how intake.h and reads.h see its log.
 *
 * Reads are served by a leader that has committed an entry of its own term, else its commit index may be behind (6.4,
 * step 1). The read's mark is the commit index. */
#include "protocol/consensus/raft/raft_internal.h"

static const struct leader_wire wire = {
    .table = &raft_messages,
    .slot = CONSENSUS_SLOT,
    .forward = RAFT_FORWARD,
    .insist = RAFT_INSIST,
    .refuse = RAFT_REFUSE,
    .read = RAFT_READ,
    .read_ack = RAFT_READ_ACK,
    .count = RAFT_COUNT,
    .count_ack = RAFT_COUNT_ACK,
    .lease = RAFT_LEASE,
    .lease_ack = RAFT_LEASE_ACK,
    .recover = RAFT_RECOVER,
    .read_timer = CONSENSUS_TIMER_READ,
};

/* A leader takes no more than its table and its followers can bear. */
static enum intake_load load(void *member)
{
    struct raft *self = member;
    raft_log_make_room(self);
    if (raft_log_room(&self->log) <= RAFT_ROOM_RESERVED)
        return INTAKE_TABLE_FULL;
    uint64_t bytes_max = intake_window_bytes(&self->common.intake, &self->common.spec->tuning);
    return self->uncommitted_bytes > bytes_max ? INTAKE_WINDOW_FULL : INTAKE_HAS_ROOM;
}

static void append(void *member, const struct event *event, struct span bundle, uint32_t count, uint32_t origin,
                   struct effects *out)
{
    raft_append_entry(member, event, bundle, count, origin, out);
}

static uint32_t count_stored(void *member, uint64_t index)
{
    struct raft *self = member;
    return (raft_log_stored(&self->log, self->common.disk.stored) >= index) +
           consensus_others_stored(&self->common, index);
}

const struct intake_order raft_order = {&wire, load, append, count_stored};

void raft_on_request(struct raft *self, const struct event *event, struct effects *out)
{
    if (event->request.kind == REQUEST_CALL)
        effect_note(out, "rejected: Raft carries no calls between members", event->request.to.node);
    else
        consensus_on_request(&self->common, event, out);
}

void raft_on_lease(struct raft *self, const struct event *event, struct effects *out)
{
    struct effect_send *answer = consensus_on_lease(&self->common, event, out);
    if (answer != NULL)
        answer->after = raft_hard_after(self, event, out);
}

void raft_read_rounds(struct raft *self, const struct event *event, struct effects *out)
{
    const struct reads_leader leader = {
        .commit = self->commit,
        .current = self->commit >= self->term_first,
        .leased = lease_covers_reads(&self->common.lease, &self->common.peers, event->now_ns),
        .trust = raft_ablated(self, RAFT_ABLATION_READ_NO_ROUND),
        .time_ns = event->wall_ns > self->applied_time_ns ? event->wall_ns : self->applied_time_ns,
    };
    reads_lead_turn(&self->common.reads, &self->common.peers, &leader, out);
}

void raft_read_deliver(struct raft *self, struct effects *out)
{
    if (self->common.checkpoints.adopting)
        return;
    const struct reads_applied applied = {self->applied, self->applied, self->applied_time_ns,
                                          self->common.role == CONSENSUS_LEADER};
    reads_deliver(&self->common.reads, &applied, out);
}
