/* Raft and Paxos: how intake.h and lease.h see a member (consensus_internal.h).
 *
 * A disk may be full for a moment, until the log is cut: updates wait for that. One that stays full keeps its member
 * from storing what is ordered, so another one leads if a majority has room; and if none has, updates are refused,
 * which is better than to leave open what becomes of them. */
#include "protocol/consensus/shared/consensus_internal.h"

/* Bytes of the update that the event brings; 0: none. */
static uint64_t update_size(const struct leader_wire *wire, const struct event *event)
{
    if (event->kind == EVENT_REQUEST)
        return event->request.kind == REQUEST_UPDATE ? event->request.bytes.size : 0;
    const struct leader_forward *forward = event->message.body;
    return event->message.type == wire->forward || event->message.type == wire->insist ? forward->bundle.size : 0;
}

/* The member's part in what the event asks for. */
static struct intake_role part(const struct consensus *self, const struct event *event)
{
    const struct own_disk *disk = &self->disk;
    struct intake_role role = {.leads = self->role == CONSENSUS_LEADER, .leader = self->leader};
    if (!disk->full && !own_disk_fits(disk, update_size(self->wire, event))) {
        role.full_node = self->peers.self_node; /* smaller ones still fit */
        return role;
    }
    bool stays = own_disk_stays_full(disk, event->now_ns, self->spec->tuning.election_timeout_ns);
    if (!role.leads) { /* what it cannot store it cannot execute, and so not answer */
        role.full_node = stays ? self->peers.self_node : 0;
        return role;
    }
    role.full_node = disk->full && !stays ? 0 : peers_room(&self->peers, disk->full).full_node;
    role.waits = disk->full && role.full_node == 0;
    return role;
}

void consensus_on_request(struct consensus *self, const struct event *event, struct effects *out)
{
    intake_on_request(&self->intake, part(self, event), event, out);
}

void consensus_on_leader_message(struct consensus *self, const struct event *event, struct effects *out)
{
    if (event->message.type == self->wire->lease_ack) {
        const struct leader_lease *answer = event->message.body;
        if (self->role == CONSENSUS_LEADER && answer->term == *self->term)
            lease_on_answer(&self->lease, &self->peers, event);
        return;
    }
    const char *why = intake_on_message(&self->intake, part(self, event), event, out);
    if (why != NULL)
        effect_note(out, why, event->message.from.node);
}

struct effect_send *consensus_on_lease(struct consensus *self, const struct event *event, struct effects *out)
{
    const struct leader_lease *request = event->message.body;
    if (request->term != *self->term || event->message.from.node != self->leader || consensus_refills(self))
        return NULL;
    return lease_promise(&self->lease, event, &self->state_dirty, out);
}

int64_t consensus_leased_until_ns(const void *member)
{
    const struct consensus *self = member;
    return self->role == CONSENSUS_LEADER ? lease_until_ns(&self->lease, &self->peers) : 0;
}

uint32_t consensus_others_stored(const struct consensus *self, uint64_t mark)
{
    uint32_t count = 0;
    for (uint32_t i = 0; self->role == CONSENSUS_LEADER && i < self->peers.count; i++)
        count += i != self->peers.self_place && self->peers.list[i].match >= mark;
    return count;
}
