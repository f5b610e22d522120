/* Multi-Paxos: tables, sizes, creation and the dispatch of events (paxos.h tells what the other files hold). */
#include "protocol/consensus/paxos/paxos_internal.h"
#include "protocol/detect/silence.h"

#define FIELDS(S, LIST) static const struct field S##_fields[] = {MESSAGE_FIELDS(S, LIST)};
FIELDS(paxos_prepare, PAXOS_PREPARE_FIELDS)
FIELDS(paxos_promise, PAXOS_PROMISE_FIELDS)
FIELDS(paxos_accept, PAXOS_ACCEPT_FIELDS)
FIELDS(paxos_accepted, PAXOS_ACCEPTED_FIELDS)
FIELDS(paxos_nack, PAXOS_NACK_FIELDS)
FIELDS(paxos_beat_ack, PAXOS_BEAT_ACK_FIELDS)
FIELDS(leader_forward, LEADER_FORWARD_FIELDS)
FIELDS(leader_refuse, LEADER_REFUSE_FIELDS)
FIELDS(leader_read, LEADER_READ_FIELDS)
FIELDS(leader_read_ack, LEADER_READ_ACK_FIELDS)
FIELDS(leader_count, LEADER_COUNT_FIELDS)
FIELDS(leader_count_ack, LEADER_COUNT_ACK_FIELDS)
FIELDS(leader_lease, LEADER_LEASE_FIELDS)
FIELDS(paxos_install, PAXOS_INSTALL_FIELDS)
FIELDS(leader_recover, LEADER_RECOVER_FIELDS)
FIELDS(paxos_recover_ack, PAXOS_RECOVER_ACK_FIELDS)
FIELDS(paxos_entry, PAXOS_ENTRY_FIELDS)
FIELDS(paxos_state, PAXOS_STATE_FIELDS)
FIELDS(paxos_renew, PAXOS_RENEW_FIELDS)
FIELDS(paxos_part, PAXOS_PART_FIELDS)

static const struct message_type message_types[] = {
    [PAXOS_PREPARE] = MESSAGE_TYPE("PREPARE", paxos_prepare, paxos_prepare_fields),
    [PAXOS_PROMISE] = MESSAGE_TYPE("PROMISE", paxos_promise, paxos_promise_fields),
    [PAXOS_ACCEPT] = MESSAGE_TYPE("ACCEPT", paxos_accept, paxos_accept_fields),
    [PAXOS_ACCEPTED] = MESSAGE_TYPE("ACCEPTED", paxos_accepted, paxos_accepted_fields),
    [PAXOS_NACK] = MESSAGE_TYPE("NACK", paxos_nack, paxos_nack_fields),
    [PAXOS_BEAT_ACK] = MESSAGE_TYPE("BEAT_ACK", paxos_beat_ack, paxos_beat_ack_fields),
    [PAXOS_FORWARD] = MESSAGE_TYPE("FORWARD", leader_forward, leader_forward_fields),
    [PAXOS_REFUSE] = MESSAGE_TYPE("REFUSE", leader_refuse, leader_refuse_fields),
    [PAXOS_READ] = MESSAGE_TYPE("READ", leader_read, leader_read_fields),
    [PAXOS_READ_ACK] = MESSAGE_TYPE("READ_ACK", leader_read_ack, leader_read_ack_fields),
    [PAXOS_COUNT] = MESSAGE_TYPE("COUNT", leader_count, leader_count_fields),
    [PAXOS_COUNT_ACK] = MESSAGE_TYPE("COUNT_ACK", leader_count_ack, leader_count_ack_fields),
    [PAXOS_INSTALL] = MESSAGE_TYPE("INSTALL", paxos_install, paxos_install_fields),
    [PAXOS_RECOVER] = MESSAGE_TYPE("RECOVER", leader_recover, leader_recover_fields),
    [PAXOS_RECOVER_ACK] = MESSAGE_TYPE("RECOVER_ACK", paxos_recover_ack, paxos_recover_ack_fields),
    [PAXOS_LEASE] = MESSAGE_TYPE_SINCE(LEVEL_LEASES, "LEASE", leader_lease, leader_lease_fields),
    [PAXOS_LEASE_ACK] = MESSAGE_TYPE_SINCE(LEVEL_LEASES, "LEASE_ACK", leader_lease, leader_lease_fields),
    [PAXOS_INSIST] = MESSAGE_TYPE_SINCE(LEVEL_SHARDS, "INSIST", leader_forward, leader_forward_fields),
};
static const struct message_type record_types[] = {
    [PAXOS_ENTRY] = MESSAGE_TYPE("ENTRY", paxos_entry, paxos_entry_fields),
    [PAXOS_STATE] = MESSAGE_TYPE("STATE", paxos_state, paxos_state_fields),
    [PAXOS_RENEW] = MESSAGE_TYPE("RENEW", paxos_renew, paxos_renew_fields),
};
_Static_assert(sizeof message_types / sizeof message_types[0] == PAXOS_MESSAGE_COUNT, "every message is declared");
_Static_assert(sizeof record_types / sizeof record_types[0] == PAXOS_RECORD_COUNT, "every record is declared");

const struct message_table paxos_messages = {message_types, PAXOS_MESSAGE_COUNT};
const struct message_table paxos_records = {record_types, PAXOS_RECORD_COUNT};
const struct message_type paxos_part_type = MESSAGE_TYPE("PART", paxos_part, paxos_part_fields);

uint64_t paxos_store(struct paxos *self, const struct event *event, uint16_t type, const void *body,
                    struct effects *out)
{
    uint64_t position = effect_store(out, &paxos_records, CONSENSUS_SLOT, type, body);
    own_disk_write(&self->common.disk, position, event->now_ns);
    return position;
}

static void state_store(struct paxos *self, const struct event *event, uint8_t flags, struct effects *out)
{
    const struct paxos_state record = {
        .sequence = ++self->common.state_sequence,
        .round = self->promised.round,
        .node = self->promised.node,
        .flags = (uint8_t)(flags | consensus_flags(&self->common)),
    };
    self->common.state_position = paxos_store(self, event, PAXOS_STATE, &record, out);
    self->common.state_dirty = false;
}

void paxos_store_loss(struct paxos *self, const struct event *event, struct effects *out)
{
    consensus_forget(&self->common);
    state_store(self, event, CONSENSUS_AFTER_LOSS, out);
}

uint64_t paxos_state_after(struct paxos *self, const struct event *event, struct effects *out)
{
    if (self->common.state_dirty)
        state_store(self, event, 0, out);
    return own_disk_after(&self->common.disk, self->common.state_position);
}

bool paxos_entry_sound(const struct paxos_entry *entry)
{
    return entry->slot != 0 && entry->slot != UINT64_MAX && consensus_bundle_sound(entry->bundle, entry->count);
}

struct paxos_cell *paxos_take_entry(struct paxos *self, const struct event *event, const struct paxos_entry *entry,
                                    struct paxos_ballot ballot, struct effects *out)
{
    enum { ENTRY_HEAD_SIZE = 49 }; /* encoded fields before the bundle */
    struct paxos_entry record = *entry;
    record.round = ballot.round;
    record.node = ballot.node;
    record.commit = self->commit;
    const struct paxos_cell *held = paxos_window_at(&self->window, entry->slot);
    if (paxos_ballot_compare(ballot, self->promised) > 0)
        self->broken = "PAX-2 accepted in a higher ballot than was promised";
    if (held != NULL && paxos_ballot_compare(ballot, held->ballot) < 0)
        self->broken = "PAX-2 the ballot of an acceptance fell";
    const struct paxos_cell cell = {
        .slot = entry->slot,
        .ballot = ballot,
        .position = paxos_store(self, event, PAXOS_ENTRY, &record, out),
        .time_ns = entry->time,
        .count = entry->count,
        .size = (uint32_t)(RECORD_PREFIX_SIZE + ENTRY_HEAD_SIZE + entry->bundle.size),
        .origin = entry->origin,
        .reported = entry->reported,
    };
    return paxos_window_put(&self->window, &cell);
}

static void on_stored(struct paxos *self, const struct event *event, struct effects *out)
{
    if (!own_disk_stored(&self->common.disk, &event->stored, event->now_ns))
        return;
    if (self->common.role == CONSENSUS_LEADER)
        paxos_lead_stored(self);
    else
        paxos_candidate_stored(self, event, out);
}

static void on_peer(struct paxos *self, const struct event *event, struct effects *out)
{
    struct peer *peer = consensus_on_peer(&self->common, event);
    if (peer == NULL)
        return;
    if (event->peer.state == PEER_ANEW) {
        paxos_peer_anew(self, peer);
    } else if (self->common.role == CONSENSUS_LEADER && peer->pace == PACE_STREAM) {
        /* What was on the way is lost, or may be. */
        paxos_stream_from(self, peer, peer->match);
    } else if (event->peer.state == PEER_LOST && peer->node == self->common.leader) {
        paxos_set_leader(self, event, 0, out);
        consensus_leader_lost(&self->common, event->now_ns, out);
    }
}

static void on_timeout(struct paxos *self, const struct event *event, struct effects *out)
{
    if (event->timeout.slot != CONSENSUS_SLOT)
        return;
    if (event->timeout.name == CONSENSUS_TIMER_ELECTION)
        paxos_election_timeout(self, event, out);
    else if (event->timeout.name == CONSENSUS_TIMER_HEARTBEAT)
        paxos_heartbeat(self, event, out);
    else if (event->timeout.name == CONSENSUS_TIMER_READ && self->common.role != CONSENSUS_LEADER)
        reads_timeout(&self->common.reads, self->common.leader, event, out);
}

typedef void handler(struct paxos *self, const struct event *event, struct effects *out);

/* The messages that are missing here mean the same in Raft and Paxos. */
static handler *const handlers[PAXOS_MESSAGE_COUNT] = {
    [PAXOS_PREPARE] = paxos_on_prepare,
    [PAXOS_PROMISE] = paxos_on_promise,
    [PAXOS_ACCEPT] = paxos_on_accept,
    [PAXOS_ACCEPTED] = paxos_on_accepted,
    [PAXOS_NACK] = paxos_on_nack,
    [PAXOS_BEAT_ACK] = paxos_on_beat_ack,
    [PAXOS_INSTALL] = paxos_on_install,
    [PAXOS_RECOVER] = paxos_on_recover,
    [PAXOS_RECOVER_ACK] = paxos_on_recover_ack,
    [PAXOS_LEASE] = paxos_on_lease,
};

static void on_message(struct paxos *self, const struct event *event, struct effects *out)
{
    struct peer *peer;
    enum peer_life life = consensus_sender(&self->common, event, &peer, out);
    if (life == PEER_FORMER)
        return;
    if (life == PEER_RESTARTED)
        paxos_peer_restarted(self, peer);
    if (handlers[event->message.type] != NULL)
        handlers[event->message.type](self, event, out);
    else
        consensus_on_leader_message(&self->common, event, out);
}

/* Everything of this turn is in. The followers come first, so that their disks work while this member's service does
 * (and while its own disk does: node/ writes after it has sent). */
static void on_turn(struct paxos *self, const struct event *event, struct effects *out)
{
    paxos_candidate_turn(self, event, out);
    if (self->common.role == CONSENSUS_LEADER)
        paxos_lead_turn(self, event, out);
    else
        paxos_accept_turn(self, event, out);
    paxos_deliver(self, out);
    paxos_read_deliver(self, out);
    paxos_checkpoint(self, out);
}

static void step(void *member, const struct event *event, struct effects *out)
{
    struct paxos *self = member;
    if (!consensus_begin_step(&self->common, event, out))
        return;
    switch (event->kind) {
    case EVENT_RESTORE:
        paxos_restore(self, event);
        return;
    case EVENT_START:
        paxos_start(self, event, out);
        break;
    case EVENT_STORED:
        on_stored(self, event, out);
        break;
    case EVENT_RESULT: /* Paxos asks for no results */
        break;
    case EVENT_STATE:
        paxos_on_state(self, event, out);
        break;
    case EVENT_PEER:
        on_peer(self, event, out);
        break;
    case EVENT_MESSAGE:
        on_message(self, event, out);
        break;
    case EVENT_REQUEST:
        paxos_on_request(self, event, out);
        break;
    case EVENT_TIMEOUT:
        on_timeout(self, event, out);
        break;
    case EVENT_TURN:
        on_turn(self, event, out);
        break;
    }
    if (self->common.state_dirty)
        state_store(self, event, 0, out);
}

static size_t heap_bytes(const struct group_spec *spec)
{
    size_t window_bytes = paxos_window_capacity(spec->tuning.log_entries_max) * sizeof(struct paxos_cell);
    return consensus_heap_bytes(spec, sizeof(struct paxos) + window_bytes + spec->member_count * sizeof(uint64_t));
}

/* The longest steps: an ACCEPT of a new leader (a record each, the promise, all waiting reads handed back, peers that
 * are trusted again), and a TURN (PAXOS_FILLS_MAX no-ops of one who begins to lead, PACING_SENDS_MAX messages, one
 * INSTALL, one answer to a read and one light message a member, deliveries, reads). */
static uint32_t effects_max(const struct group_spec *spec)
{
    return PAXOS_ACCEPT_RECORDS_MAX + PAXOS_FILLS_MAX + PAXOS_DELIVERIES_MAX + 3 * READS_RANGES_MAX + 32 +
           (PACING_SENDS_MAX + 6) * spec->member_count + DETECTOR_EFFECTS_MAX;
}

static size_t scratch_max(const struct group_spec *spec)
{
    return consensus_scratch_max(spec, effects_max(spec), sizeof(struct paxos_promise));
}

static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    struct paxos *self = heap_alloc_zero(heap, sizeof *self);
    uint64_t capacity = paxos_window_capacity(spec->tuning.log_entries_max);
    /* Not cleared: the window may be large, and its pages are to be touched only as it grows. */
    struct paxos_cell *ring = heap_alloc(heap, capacity * sizeof *ring);
    invariant(self != NULL && ring != NULL, "heap_size covers what a member takes");
    paxos_window_init(&self->window, ring, capacity);
    consensus_create(&self->common, heap, spec, seed, &paxos_order, &self->promised.round);
    if (paxos_ablated(self, PAXOS_ABLATION_QUORUM_SMALL) && self->common.peers.majority > 1)
        self->common.peers.majority--;
    self->reported = heap_alloc_zero(heap, spec->member_count * sizeof *self->reported);
    invariant(self->reported != NULL, "heap_size covers what a member takes");
    return self;
}

/* The index of a slot's last command, as far as it is known; of open slots at least that. */
static uint64_t index_of(const struct paxos *self, uint64_t slot)
{
    const struct paxos_cell *cell = paxos_window_at(&self->window, slot);
    if (slot >= self->commit)
        return self->commit_index + (slot - self->commit);
    return cell == NULL ? 0 : cell->index + cell->count - 1;
}

static void status(const void *member, struct member_status *out)
{
    const struct paxos *self = member;
    *out = consensus_status(&self->common);
    out->commit_index = self->commit_index;
    out->applied_index = self->applied_index;
    out->last_index = index_of(self, self->window.top > self->commit ? self->window.top : self->commit);
    out->time_ns = self->applied_time_ns;
}

static bool progress(const void *member, uint32_t place, struct member_progress *out)
{
    const struct paxos *self = member;
    if (!consensus_progress(self, place, out))
        return false;
    if (!consensus_refills(&self->common))
        out->stored_index = index_of(self, out->stored_index);
    return true;
}

static const char *const ablations[] = {
    "promise-not-stored", "accept-not-stored", "choose-own-value", "choose-first-seen", "accept-lower-ballot",
    "quorum-too-small", "no-gap-filling", "learn-before-quorum", "read-without-round", "amnesiac-promises",
    "former-life-counts", "part-by-name", "full-disk-leads", NULL};

const struct protocol paxos_protocol = {
    .name = "paxos",
    .question = "consensus",
    .summary = "A leader whose ballot a majority has promised fills log slots, which a majority accepts.",
    .order = ORDER_TOTAL,
    .traits = TRAITS_OF_LOG(quorum_majority),
    .atomic = true,
    .durable = true,
    .rests = true,
    .heartbeat_answers = 1 << PAXOS_ACCEPTED | 1 << PAXOS_BEAT_ACK | 1 << PAXOS_LEASE_ACK,
    .masks = MASKS_TIMING,
    .members_for_k = MEMBERS_2K_PLUS_1,
    .maturity = MATURITY_PRODUCTION,
    .messages = {message_types, PAXOS_MESSAGE_COUNT},
    .records = {record_types, PAXOS_RECORD_COUNT},
    .timers = consensus_timers,
    .parts = {[DETECTOR_SLOT] = &silence_detector.part},
    .ablations = ablations,
    .settings = lease_settings,
    .check_settings = lease_check_settings,
    .heap_size = heap_bytes,
    .effects_max = effects_max,
    .scratch_max = scratch_max,
    .create = create,
    .step = step,
    .check = paxos_check,
    .status = status,
    .progress = progress,
    .undelivered = paxos_undelivered,
    .print = paxos_print,
    .canonical = paxos_canonical,
};
