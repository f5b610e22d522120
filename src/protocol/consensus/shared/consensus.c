/* Raft and Paxos: sizes, creation, news of peers, and what a member tells of itself (consensus_internal.h). */
#include "contract/command.h"
#include "protocol/consensus/shared/consensus_internal.h"
#include "protocol/print_number.h"

_Static_assert((int)CONSENSUS_TIMER_READ < THRIFT_TIMER, "the timers have different numbers");
const struct timer_kind consensus_timers[] = {{"election", CONSENSUS_TIMER_ELECTION, false},
                                              {"heartbeat", CONSENSUS_TIMER_HEARTBEAT, false},
                                              {"read", CONSENSUS_TIMER_READ, false},
                                              {"thrift", THRIFT_TIMER, false},
                                              {0}};

static const char *const role_names[] = {"follower", "pre-candidate", "candidate", "leader"};

/* Memory comes as a few blocks whose sizes follow from the specification. The heap's own header, its classes' runs
 * and the rounding of each block are covered by an eighth and a fixed sum. */
size_t consensus_heap_bytes(const struct group_spec *spec, size_t own_bytes)
{
    size_t bytes = own_bytes + peers_bytes(spec);
    bytes += bytes / 8 + ((size_t)128 << 10);
    return bytes > HEAP_REGION_SIZE_MIN ? bytes : HEAP_REGION_SIZE_MIN;
}

/* An effect's head is never longer than its struct, aligned; besides there are lists of receivers. */
size_t consensus_scratch_max(const struct group_spec *spec, uint32_t effects_max, size_t message_size)
{
    return effects_max * (message_size + 32) +
           (size_t)(PACING_SENDS_MAX + 4) * (spec->member_count * sizeof(uint32_t) + 8) + 1024 + DETECTOR_SCRATCH_MAX;
}

void consensus_create(struct consensus *self, struct heap *heap, const struct group_spec *spec, uint64_t seed,
                      const struct intake_order *order, const uint64_t *term)
{
    self->spec = self->reads.spec = spec;
    self->wire = self->reads.wire = order->wire;
    self->term = term;
    random_seed(&self->random, seed);
    peers_create(&self->peers, heap, spec, seed);
    election_timer_create(&self->timer, &self->random, spec->tuning.election_timeout_ns, CONSENSUS_SLOT,
                          CONSENSUS_TIMER_ELECTION);
    self->refill.peers = &self->peers;
    self->peers.thrift = (struct thrift){.disk = &self->disk, .period_ns = spec->tuning.thrift_ns};
    self->intake = (struct intake){.order = order, .self = self, .peers = &self->peers, .reads = &self->reads};
    lease_create(&self->lease, spec, order->wire);
}

bool consensus_bundle_sound(struct span bytes, uint32_t count)
{
    struct bundle bundle;
    return count != 0 && bundle_open(bytes, &bundle) && count == (bytes.size == 0 ? 1 : bundle.count);
}

enum peer_life consensus_sender(struct consensus *self, const struct event *event, struct peer **peer,
                                struct effects *out)
{
    const struct event_message *message = &event->message;
    *peer = peers_find(&self->peers, message->from.node);
    if (*peer == NULL || message->from.node == self->peers.self_node || message->slot != CONSENSUS_SLOT ||
        message->type >= self->wire->table->count) {
        effect_note(out, "rejected: not from a member, or of no known type", message->from.node);
        return PEER_FORMER;
    }
    return peers_life(*peer, message->incarnation);
}

static void on_rested(struct consensus *self, const struct event *event)
{
    if (self->role == CONSENSUS_LEADER) {
        peers_expect(&self->peers, event->now_ns + event->late_ns, self->spec->tuning.election_timeout_ns);
        own_disk_excuse(&self->disk, event->now_ns);
        lease_rested(&self->lease, &self->peers, event->now_ns);
    } else if (self->leader == event->peer.node) {
        self->heard_ns = event->now_ns;
        election_timer_led(&self->timer, event->now_ns);
    }
}

struct peer *consensus_on_peer(struct consensus *self, const struct event *event)
{
    if (event->peer.state == PEER_RESTED) {
        on_rested(self, event);
        return NULL;
    }
    struct peer *peer = peers_find(&self->peers, event->peer.node);
    if (peer == NULL || peer->node == self->peers.self_node)
        return NULL;
    if (event->peer.state == PEER_CONNECTED) {
        peer->incarnation_open = true;
        if (self->role == CONSENSUS_LEADER && peer->pace != PACE_STREAM)
            peer->paused = false;
    }
    return peer;
}

bool consensus_may_checkpoint(struct consensus *self, struct effects *out)
{
    /* It may be on disk before the log is: else it would say of a member that was just filled that it counts, before
     * what it was filled with is there. */
    if (self->state_dirty || self->state_position > self->disk.stored)
        return false;
    if (!thrift_end(&self->peers))
        return true;
    effect_again(out); /* else a deferred follower might have to fetch the checkpoint */
    return false;
}

enum consensus_role consensus_role(const void *member)
{
    return ((const struct consensus *)member)->role;
}

bool consensus_recovering(const void *member)
{
    return ((const struct consensus *)member)->recovering;
}

struct member_status consensus_status(const struct consensus *self)
{
    return (struct member_status){
        .role = consensus_refills(self) ? "recovering" : role_names[self->role],
        .term = *self->term,
        .orderer = self->leader,
        .voter = !self->recovering,
        .doubts = self->refill.doubts,
    };
}

bool consensus_progress(const void *member, uint32_t place, struct member_progress *out)
{
    const struct consensus *self = member;
    bool refills = consensus_refills(self);
    if ((self->role != CONSENSUS_LEADER && !refills) || place + 1 >= self->peers.count)
        return false;
    const struct peer *peer = &self->peers.list[place + (place >= self->peers.self_place)];
    *out = (struct member_progress){peer->node, refills ? 0 : peer->match, peer->suspected ? 1 : 0,
                                    refills && !peer->recover_answered};
    return true;
}

void consensus_print_role(const struct consensus *self, struct text *out)
{
    text_add(out, "role=");
    text_add(out, self->recovering ? "recovering" : role_names[self->role]);
}

void consensus_print_end(const struct consensus *self, uint64_t checkpoint_mark, struct text *out)
{
    if (checkpoint_mark > 0)
        print_number(out, "checkpoint", checkpoint_mark);
    if (self->checkpoints.adopting)
        text_add(out, " adopts=yes");
    lease_print(&self->lease, &self->peers, self->role == CONSENSUS_LEADER, self->now_ns, out);
    if (self->disk.full)
        text_add(out, " disk=full");
}
