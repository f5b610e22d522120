/* Raft: tables, sizes, creation and the dispatch of events (raft.h tells what the other files hold). */
#include "protocol/consensus/raft/raft_internal.h"
#include "protocol/detect/silence.h"

#define FIELDS(S, LIST) static const struct field S##_fields[] = {MESSAGE_FIELDS(S, LIST)};
FIELDS(raft_append, RAFT_APPEND_FIELDS)
FIELDS(raft_append_ack, RAFT_APPEND_ACK_FIELDS)
FIELDS(raft_round_ack, RAFT_ROUND_ACK_FIELDS)
FIELDS(raft_vote, RAFT_VOTE_FIELDS)
FIELDS(raft_vote_ack, RAFT_VOTE_ACK_FIELDS)
FIELDS(leader_forward, LEADER_FORWARD_FIELDS)
FIELDS(leader_refuse, LEADER_REFUSE_FIELDS)
FIELDS(leader_read, LEADER_READ_FIELDS)
FIELDS(leader_read_ack, LEADER_READ_ACK_FIELDS)
FIELDS(leader_count, LEADER_COUNT_FIELDS)
FIELDS(leader_count_ack, LEADER_COUNT_ACK_FIELDS)
FIELDS(leader_lease, LEADER_LEASE_FIELDS)
FIELDS(raft_install, RAFT_INSTALL_FIELDS)
FIELDS(leader_recover, LEADER_RECOVER_FIELDS)
FIELDS(raft_recover_ack, RAFT_RECOVER_ACK_FIELDS)
FIELDS(raft_entry, RAFT_ENTRY_FIELDS)
FIELDS(raft_hard_state, RAFT_HARD_STATE_FIELDS)
FIELDS(raft_base, RAFT_BASE_FIELDS)
FIELDS(raft_part, RAFT_PART_FIELDS)

static const struct message_type message_types[] = {
    [RAFT_APPEND] = MESSAGE_TYPE("APPEND", raft_append, raft_append_fields),
    [RAFT_APPEND_ACK] = MESSAGE_TYPE("APPEND_ACK", raft_append_ack, raft_append_ack_fields),
    [RAFT_ROUND_ACK] = MESSAGE_TYPE("ROUND_ACK", raft_round_ack, raft_round_ack_fields),
    [RAFT_VOTE] = MESSAGE_TYPE("VOTE", raft_vote, raft_vote_fields),
    [RAFT_VOTE_ACK] = MESSAGE_TYPE("VOTE_ACK", raft_vote_ack, raft_vote_ack_fields),
    [RAFT_FORWARD] = MESSAGE_TYPE("FORWARD", leader_forward, leader_forward_fields),
    [RAFT_REFUSE] = MESSAGE_TYPE("REFUSE", leader_refuse, leader_refuse_fields),
    [RAFT_READ] = MESSAGE_TYPE("READ", leader_read, leader_read_fields),
    [RAFT_READ_ACK] = MESSAGE_TYPE("READ_ACK", leader_read_ack, leader_read_ack_fields),
    [RAFT_COUNT] = MESSAGE_TYPE("COUNT", leader_count, leader_count_fields),
    [RAFT_COUNT_ACK] = MESSAGE_TYPE("COUNT_ACK", leader_count_ack, leader_count_ack_fields),
    [RAFT_INSTALL] = MESSAGE_TYPE("INSTALL", raft_install, raft_install_fields),
    [RAFT_RECOVER] = MESSAGE_TYPE("RECOVER", leader_recover, leader_recover_fields),
    [RAFT_RECOVER_ACK] = MESSAGE_TYPE("RECOVER_ACK", raft_recover_ack, raft_recover_ack_fields),
    [RAFT_LEASE] = MESSAGE_TYPE_SINCE(LEVEL_LEASES, "LEASE", leader_lease, leader_lease_fields),
    [RAFT_LEASE_ACK] = MESSAGE_TYPE_SINCE(LEVEL_LEASES, "LEASE_ACK", leader_lease, leader_lease_fields),
    [RAFT_INSIST] = MESSAGE_TYPE_SINCE(LEVEL_SHARDS, "INSIST", leader_forward, leader_forward_fields),
};
static const struct message_type record_types[] = {
    [RAFT_ENTRY] = MESSAGE_TYPE("ENTRY", raft_entry, raft_entry_fields),
    [RAFT_HARD_STATE] = MESSAGE_TYPE("HARD_STATE", raft_hard_state, raft_hard_state_fields),
    [RAFT_BASE] = MESSAGE_TYPE("BASE", raft_base, raft_base_fields),
};
_Static_assert(sizeof message_types / sizeof message_types[0] == RAFT_MESSAGE_COUNT, "every message is declared");
_Static_assert(sizeof record_types / sizeof record_types[0] == RAFT_RECORD_COUNT, "every record is declared");

const struct message_table raft_messages = {message_types, RAFT_MESSAGE_COUNT};
const struct message_table raft_records = {record_types, RAFT_RECORD_COUNT};
const struct message_type raft_part_type = MESSAGE_TYPE("PART", raft_part, raft_part_fields);

uint64_t raft_store(struct raft *self, const struct event *event, uint16_t type, const void *body,
                    struct effects *out)
{
    uint64_t position = effect_store(out, &raft_records, CONSENSUS_SLOT, type, body);
    own_disk_write(&self->common.disk, position, event->now_ns);
    return position;
}

static void hard_store(struct raft *self, const struct event *event, uint8_t flags, struct effects *out)
{
    uint64_t end = flags == RAFT_COMMITTED ? self->apply : self->log.tail;
    const struct raft_hard_state record = {
        .sequence = ++self->common.state_sequence,
        .term = self->term,
        .voted_for = self->voted_for,
        .flags = (uint8_t)(flags | consensus_flags(&self->common)),
        .last_index = raft_log_before_index(&self->log, end),
        .last_term = raft_log_before_term(&self->log, end),
    };
    self->common.state_position = raft_store(self, event, RAFT_HARD_STATE, &record, out);
    self->common.state_dirty = false;
}

void raft_store_loss(struct raft *self, const struct event *event, struct effects *out)
{
    consensus_forget(&self->common);
    hard_store(self, event, CONSENSUS_AFTER_LOSS, out);
}

/* While no checkpoint succeeds, the table fills up, and each election takes another slot. Once none is left nobody can
 * campaign, and members that restart would never learn what they may execute and put into a checkpoint. Those elections
 * need not commit anything. So a member stores how far it has executed well before that, and again whenever it has
 * executed enough for a checkpoint (checkpoints_tight). */
static void store_commit_if_tight(struct raft *self, const struct event *event, struct effects *out)
{
    uint64_t eighth = (self->log.mask + 1) / 8;
    if (raft_log_room(&self->log) > eighth + RAFT_ROOM_RESERVED || self->apply < self->commit_stored + eighth)
        return;
    self->commit_stored = self->apply;
    hard_store(self, event, RAFT_COMMITTED, out);
}

uint64_t raft_hard_after(struct raft *self, const struct event *event, struct effects *out)
{
    if (self->common.state_dirty)
        hard_store(self, event, 0, out);
    return own_disk_after(&self->common.disk, self->common.state_position);
}

bool raft_entry_sound(const struct raft_entry *entry)
{
    return entry->term != 0 && entry->index != 0 && entry->index <= UINT64_MAX - entry->count &&
           consensus_bundle_sound(entry->bundle, entry->count);
}

static void on_stored(struct raft *self, const struct event *event, struct effects *out)
{
    if (!own_disk_stored(&self->common.disk, &event->stored, event->now_ns))
        return;
    (void)raft_log_stored(&self->log, event->stored.position);
    if (self->common.role == CONSENSUS_LEADER)
        raft_lead_stored(self);
    else
        raft_election_stored(self, event, out);
}

static void on_peer(struct raft *self, const struct event *event, struct effects *out)
{
    struct peer *peer = consensus_on_peer(&self->common, event);
    if (peer == NULL)
        return;
    if (event->peer.state == PEER_ANEW) {
        raft_peer_anew(self, peer);
    } else if (self->common.role == CONSENSUS_LEADER && peer->pace == PACE_STREAM) {
        /* What was on the way is lost, or may be: find out where the logs agree. */
        raft_probe_from(self, peer, peer->match);
    } else if (event->peer.state == PEER_LOST && peer->node == self->common.leader) {
        raft_set_leader(self, event, 0, out);
        consensus_leader_lost(&self->common, event->now_ns, out);
    }
}

static void on_timeout(struct raft *self, const struct event *event, struct effects *out)
{
    if (event->timeout.slot != CONSENSUS_SLOT)
        return;
    if (event->timeout.name == CONSENSUS_TIMER_ELECTION)
        raft_election_timeout(self, event, out);
    else if (event->timeout.name == CONSENSUS_TIMER_HEARTBEAT)
        raft_heartbeat(self, event, out);
    else if (event->timeout.name == CONSENSUS_TIMER_READ && self->common.role != CONSENSUS_LEADER)
        reads_timeout(&self->common.reads, self->common.leader, event, out);
}

typedef void handler(struct raft *self, const struct event *event, struct effects *out);

/* The messages that are missing here mean the same in Raft and Paxos. */
static handler *const handlers[RAFT_MESSAGE_COUNT] = {
    [RAFT_APPEND] = raft_on_append,
    [RAFT_APPEND_ACK] = raft_on_append_ack,
    [RAFT_ROUND_ACK] = raft_on_round_ack,
    [RAFT_VOTE] = raft_on_vote,
    [RAFT_VOTE_ACK] = raft_on_vote_ack,
    [RAFT_INSTALL] = raft_on_install,
    [RAFT_RECOVER] = raft_on_recover,
    [RAFT_RECOVER_ACK] = raft_on_recover_ack,
    [RAFT_LEASE] = raft_on_lease,
};

static void on_message(struct raft *self, const struct event *event, struct effects *out)
{
    struct peer *peer;
    enum peer_life life = consensus_sender(&self->common, event, &peer, out);
    if (life == PEER_FORMER)
        return;
    if (life == PEER_RESTARTED)
        raft_peer_restarted(self, peer);
    if (handlers[event->message.type] != NULL)
        handlers[event->message.type](self, event, out);
    else
        consensus_on_leader_message(&self->common, event, out);
}

/* Everything of this turn is in. The followers come first, so that their disks work while this member's service does
 * (and while its own disk does: node/ writes after it has sent). */
static void on_turn(struct raft *self, const struct event *event, struct effects *out)
{
    if (self->common.role == CONSENSUS_LEADER)
        raft_lead_turn(self, event, out);
    else
        raft_follow_turn(self, event, out);
    raft_deliver(self, out);
    raft_read_deliver(self, out);
    raft_checkpoint(self, out);
    store_commit_if_tight(self, event, out);
}

static void step(void *member, const struct event *event, struct effects *out)
{
    struct raft *self = member;
    if (!consensus_begin_step(&self->common, event, out))
        return;
    switch (event->kind) {
    case EVENT_RESTORE:
        raft_restore(self, event);
        return;
    case EVENT_START:
        raft_start(self, event, out);
        break;
    case EVENT_STORED:
        on_stored(self, event, out);
        break;
    case EVENT_RESULT: /* Raft asks for no results */
        break;
    case EVENT_STATE:
        raft_on_state(self, event, out);
        break;
    case EVENT_PEER:
        on_peer(self, event, out);
        break;
    case EVENT_MESSAGE:
        on_message(self, event, out);
        break;
    case EVENT_REQUEST:
        raft_on_request(self, event, out);
        break;
    case EVENT_TIMEOUT:
        on_timeout(self, event, out);
        break;
    case EVENT_TURN:
        on_turn(self, event, out);
        break;
    }
    if (self->common.state_dirty)
        hard_store(self, event, 0, out);
}

static size_t heap_bytes(const struct group_spec *spec)
{
    size_t slots = raft_log_capacity(spec->tuning.log_entries_max);
    return consensus_heap_bytes(spec, sizeof(struct raft) + slots * sizeof(struct raft_slot));
}

/* The longest steps: an APPEND of a new leader (a record each, hard state, all waiting reads handed back, peers that
 * are trusted again), and a TURN (PACING_SENDS_MAX messages, one INSTALL, one answer to a read and one light message a
 * member, deliveries, reads). */
static uint32_t effects_max(const struct group_spec *spec)
{
    return RAFT_APPEND_RECORDS_MAX + RAFT_DELIVERIES_MAX + 3 * READS_RANGES_MAX + 32 +
           (PACING_SENDS_MAX + 6) * spec->member_count + DETECTOR_EFFECTS_MAX;
}

static size_t scratch_max(const struct group_spec *spec)
{
    return consensus_scratch_max(spec, effects_max(spec), sizeof(struct raft_append));
}

static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    struct raft *self = heap_alloc_zero(heap, sizeof *self);
    uint64_t capacity = raft_log_capacity(spec->tuning.log_entries_max);
    /* Not cleared: the table may be large, and its pages are to be touched only as the log grows. */
    struct raft_slot *ring = heap_alloc(heap, capacity * sizeof *ring);
    invariant(self != NULL && ring != NULL, "heap_size covers what a member takes");
    raft_log_init(&self->log, ring, capacity);
    consensus_create(&self->common, heap, spec, seed, &raft_order, &self->term);
    return self;
}

static void status(const void *member, struct member_status *out)
{
    const struct raft *self = member;
    *out = consensus_status(&self->common);
    out->commit_index = self->commit;
    out->applied_index = self->applied;
    out->last_index = raft_log_last_index(&self->log);
    out->time_ns = self->applied_time_ns;
}

uint64_t raft_term(const void *self)
{
    return ((const struct raft *)self)->term;
}

uint32_t raft_voted_for(const void *self)
{
    return ((const struct raft *)self)->voted_for;
}

uint64_t raft_commit_index(const void *self)
{
    return ((const struct raft *)self)->commit;
}

uint64_t raft_first_index(const void *self)
{
    return ((const struct raft *)self)->log.base_index + 1;
}

uint64_t raft_last_index(const void *self)
{
    return raft_log_last_index(&((const struct raft *)self)->log);
}

uint64_t raft_last_position(const void *self)
{
    const struct raft_log *log = &((const struct raft *)self)->log;
    return raft_log_count(log) > 0 ? raft_log_at(log, log->tail - 1)->position : 0;
}

bool raft_entry_at(const void *member, uint64_t index, uint64_t *term, uint64_t *first, uint32_t *count,
                   uint64_t *position)
{
    const struct raft *self = member;
    uint64_t ordinal;
    if (!raft_log_find(&self->log, index, &ordinal))
        return false;
    const struct raft_slot *slot = raft_log_at(&self->log, ordinal);
    *term = slot->term;
    *first = slot->index;
    *count = slot->count;
    *position = slot->position;
    return true;
}

static const char *const ablations[] = {
    "vote-not-stored", "commit-old-term", "read-without-round", "vote-any-log", "truncate-always", "amnesiac-votes",
    "count-self-early", "election-timer-not-rearmed", "former-life-counts", "part-by-name", "full-disk-leads", NULL};

const struct protocol raft_protocol = {
    .name = "raft",
    .question = "consensus",
    .summary = "One leader per term orders commands in a log that a majority keeps on disk.",
    .order = ORDER_TOTAL,
    .traits = TRAITS_OF_LOG(quorum_majority),
    .atomic = true,
    .durable = true,
    .rests = true,
    .heartbeat_answers = 1 << RAFT_APPEND_ACK | 1 << RAFT_ROUND_ACK | 1 << RAFT_LEASE_ACK,
    .masks = MASKS_TIMING,
    .members_for_k = MEMBERS_2K_PLUS_1,
    .maturity = MATURITY_PRODUCTION,
    .messages = {message_types, RAFT_MESSAGE_COUNT},
    .records = {record_types, RAFT_RECORD_COUNT},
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
    .check = raft_check,
    .status = status,
    .progress = consensus_progress,
    .undelivered = raft_undelivered,
    .print = raft_print,
    .canonical = raft_canonical,
};
