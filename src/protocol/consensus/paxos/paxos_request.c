/* Paxos: what its clients ask for: how intake.h and reads.h see its slots.
 *
 * Reads (MPX-4) are confirmed by a majority of which nobody has promised a higher ballot. Whatever was chosen before,
 * in any ballot up to its own, the leader knew or had to choose again; so it must have chosen all that it took over
 * before it serves any. The read's mark is the commit slot. */
#include "protocol/consensus/paxos/paxos_internal.h"

static const struct leader_wire wire = {
    .table = &paxos_messages,
    .slot = CONSENSUS_SLOT,
    .forward = PAXOS_FORWARD,
    .insist = PAXOS_INSIST,
    .refuse = PAXOS_REFUSE,
    .read = PAXOS_READ,
    .read_ack = PAXOS_READ_ACK,
    .count = PAXOS_COUNT,
    .count_ack = PAXOS_COUNT_ACK,
    .lease = PAXOS_LEASE,
    .lease_ack = PAXOS_LEASE_ACK,
    .recover = PAXOS_RECOVER,
    .read_timer = CONSENSUS_TIMER_READ,
};

/* A leader takes no more than its window and its followers can bear. */
static enum intake_load load(void *member)
{
    struct paxos *self = member;
    paxos_make_room(self);
    if (paxos_window_room(&self->window) <= PAXOS_ROOM_RESERVED)
        return INTAKE_TABLE_FULL;
    uint64_t bytes_max = intake_window_bytes(&self->common.intake, &self->common.spec->tuning);
    return self->open_bytes > bytes_max ? INTAKE_WINDOW_FULL : INTAKE_HAS_ROOM;
}

static void append(void *member, const struct event *event, struct span bundle, uint32_t count, uint32_t origin,
                   struct effects *out)
{
    struct paxos *self = member;
    /* The first slot must fit on a full disk (opens_instance in paxos_accept.c), so a no-op precedes a large bundle. */
    if (self->common.spec->instance > 0 && self->window.top == 0 && bundle.size > PAXOS_OPENING_BYTES_MAX)
        paxos_propose(self, event, (struct span){0}, 1, 0, out);
    paxos_propose(self, event, bundle, count, origin, out);
}

/* The slot whose commands end at or after `index`; what lies before the window is chosen and was stored everywhere. */
static uint64_t slot_of(const struct paxos *self, uint64_t index)
{
    uint64_t low = self->window.head, high = self->commit + 1;
    while (low < high) {
        uint64_t middle = low + (high - low) / 2;
        const struct paxos_cell *cell = paxos_window_at(&self->window, middle);
        if (cell->index + cell->count - 1 < index)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* Is that slot on the own disk? */
static bool stored_here(const struct paxos *self, uint64_t slot)
{
    const struct paxos_cell *cell = paxos_window_at(&self->window, slot);
    return slot < self->window.head || (cell != NULL && cell->position <= self->common.disk.stored);
}

static uint32_t count_stored(void *member, uint64_t index)
{
    struct paxos *self = member;
    uint64_t slot = slot_of(self, index);
    return stored_here(self, slot) + consensus_others_stored(&self->common, slot);
}

const struct intake_order paxos_order = {&wire, load, append, count_stored};

void paxos_on_request(struct paxos *self, const struct event *event, struct effects *out)
{
    if (event->request.kind == REQUEST_CALL)
        effect_note(out, "rejected: Paxos carries no calls between members", event->request.to.node);
    else
        consensus_on_request(&self->common, event, out);
}

void paxos_on_lease(struct paxos *self, const struct event *event, struct effects *out)
{
    struct effect_send *answer = consensus_on_lease(&self->common, event, out);
    if (answer != NULL)
        answer->after = paxos_state_after(self, event, out);
}

void paxos_read_beats(struct paxos *self, const struct event *event, struct effects *out)
{
    const struct reads_leader leader = {
        .commit = self->commit,
        .current = self->commit >= self->takeover_last,
        .leased = lease_covers_reads(&self->common.lease, &self->common.peers, event->now_ns),
        .trust = paxos_ablated(self, PAXOS_ABLATION_READ_NO_ROUND),
        .time_ns = event->wall_ns > self->applied_time_ns ? event->wall_ns : self->applied_time_ns,
    };
    reads_lead_turn(&self->common.reads, &self->common.peers, &leader, out);
}

void paxos_read_deliver(struct paxos *self, struct effects *out)
{
    if (self->common.checkpoints.adopting)
        return;
    const struct reads_applied applied = {self->applied, self->applied_index, self->applied_time_ns,
                                          self->common.role == CONSENSUS_LEADER};
    reads_deliver(&self->common.reads, &applied, out);
}
