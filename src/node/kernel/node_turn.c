/* One turn: the order of events, and stepping.
 *
 * Within a turn each member sees STORED, RESULT, STATE, PEER, MESSAGE, REQUEST, TIMEOUT, then TURN. Timers come last,
 * so that after a pause everything that arrived meanwhile is heard before anybody's silence is acted on. */
#include <string.h>

#include "base/panic.h"
#include "base/sorted.h"
#include "base/time.h"
#include "node/kernel/node_ahead.h"
#include "node/kernel/node_assembly.h"
#include "node/kernel/node_crowd.h"
#include "node/kernel/node_lane.h"
#include "node/kernel/node_merge.h"
#include "node/kernel/node_parts.h"
#include "node/kernel/node_pressure.h"

enum { TIMEOUTS_A_TURN_MAX = 64, ROOM_SCARCE = 1 << 30 };

struct member *node_member_of(const struct node *node, uint32_t group)
{
    uint32_t low = 1, high = node->member_count;
    if (high > 0 && node->members[0]->spec->group == group)
        return node->members[0];
    /* Unless groups were dropped, or have other nodes, the place is the number. */
    for (uint32_t at = group < high ? group : high - 1; low < high && at > 0; at = low + (high - low) / 2) {
        uint32_t found = node->members[at]->spec->group;
        if (found == group)
            return node->members[at];
        if (found < group)
            low = at + 1;
        else
            high = at;
    }
    return NULL;
}

uint32_t node_remote_place(const struct node *node, uint32_t group)
{
    uint32_t low = 0;
    sorted_search(low, node->remote_count, node->remotes[middle]->spec->group < group);
    return low;
}

struct member *node_remote_of(const struct node *node, uint32_t group)
{
    uint32_t place = node_remote_place(node, group);
    return place < node->remote_count && node->remotes[place]->spec->group == group ? node->remotes[place] : NULL;
}

struct member *node_asker_of(const struct node *node, uint32_t group)
{
    if (node->members[0]->spec->group == group)
        return node->members[0];
    struct member *member = node_member_of(node, group);
    if (member != NULL)
        return member->stand_in != NULL ? member->stand_in : member;
    return node_remote_of(node, group);
}

struct member *node_reach_asker(struct node *node, uint32_t group)
{
    FOR_PARTS_WITH(reach, if (!part->reach(node, group)) return NULL);
    return node_asker_of(node, group);
}

static void step_peers(struct member *member);

static inline void step_begin(struct member *member, struct event *event)
{
    struct node *node = member->node;
    invariant(!member->stepping, "interpreting effects never steps a member");
    member->stepping = true;
    int64_t wall_ns = member_time_ns(member), late_ns = node_late_ns(node) + member_awaited_round_trip_ns(member);
    if (node->now_ns < node->wave_ends_ns)
        late_ns += member_wave_late_ns(member);
    FOR_PARTS_WITH(patience_ns, late_ns += part->patience_ns(member));
    runner_stamp(event, node->now_ns, wall_ns, late_ns, member_level(member));
    node->counters.steps++;
}

static inline void step_core(struct member *member, const struct event *event)
{
    const struct node *node = member->node;
    /* While the directory is opened there is no log yet, and nothing may be stored. */
    uint64_t next_position = node->wal != NULL ? wal_next_position(node->wal, member->spec->group) : 0;
    runner_step(&member->runner, event, next_position, member_level_written(member));
}

static inline void step_observe(const struct member *member, const struct event *event)
{
    const struct node *node = member->node;
    if (node->observer.event != NULL) node->observer.event(node->observer.context, member->spec->group, event);
}

static inline void step_end(struct member *member, const struct event *event)
{
    struct node *node = member->node;
    member->stepping = false;
    if (event->kind != EVENT_TURN) member->touched = true;
    if (node->observer.stepped != NULL) node->observer.stepped(node->observer.context, member->spec->group);
}

static void step_once(struct member *member, struct event *event)
{
    step_begin(member, event);
    step_observe(member, event);
    step_core(member, event);
    member_interpret(member);
    step_end(member, event);
}

/* Without these a member could not even be wrong: it would not exist, or never store again. */
static bool comes_once(enum event_kind kind)
{
    return kind == EVENT_RESTORE || kind == EVENT_START || kind == EVENT_STATE || kind == EVENT_TURN;
}

void member_step(struct member *member, struct event *event)
{
    const struct node_tamper *tamper = &member->node->tamper;
    uint32_t times = 1;
    member->rest.calm = false;
    if (member->rest.state != REST_AWAKE) {
        member_wake(member);
        step_peers(member);
    }
    if (!member_has_core(member)) {
        member->role->step(member, event);
        return;
    }
    if (tamper->event != NULL && !comes_once(event->kind))
        times = tamper->event(tamper->context, member->spec->group, event);
    for (; times > 0 && !member->node->failed; times--) step_once(member, event);
}

bool member_step_for_client(struct member *member, struct event *event)
{
    bool given_back = false;
    member->given_back = &given_back;
    member_step(member, event);
    member->given_back = NULL;
    return !given_back;
}

void member_queue_state(struct member *member, const struct event_state *event, struct span part)
{
    invariant(!member->queued.has_state, "one CHECKPOINT or ADOPT at a time");
    buffer_clear(&member->queued.state_part);
    if (part.size > 0)
        invariant(buffer_append(&member->queued.state_part, part.data, part.size), "a checkpoint's part has room");
    member->queued.state = *event;
    member->queued.has_state = true;
    member->touched = true;
}

void member_step_stored(struct member *member)
{
    struct node *node = member->node;
    uint64_t stored = wal_stored_position(node->wal, member->spec->group);
    uint64_t room = wal_room(node->wal);
    /* Where there is little, a record may wait until there is room for all of it. */
    bool room_turned = (room == 0) != (member->room_told == 0) ||
                       (room > member->room_told && member->room_told < ROOM_SCARCE);
    uint64_t cut = member_log_cut(member);
    bool has_news = stored > member->stored_told || room_turned || cut != 0;
    if (!has_news && member->rest.state == REST_RESTS)
        return; /* it has nothing to hold back, and hears of back-pressure once it is awake */
    uint64_t held_from = member_held_from(member);
    if (!has_news && held_from == member->cutting.held_from)
        return;
    if (stored < member->stored_told) stored = member->stored_told;
    member_release_held(member, stored);
    member->stored_told = stored;
    member->room_told = room;
    member->cutting.held_from = held_from;
    if (stored == member->instance.stop_position && stored > member->start.position)
        stored--; /* that record is not the core's */
    struct event event = {.kind = EVENT_STORED};
    event.stored = (struct event_stored){.position = stored,
                                         .room_bytes = room,
                                         .cut = cut,
                                         .latency_ns = node->counters.last_sync_ns,
                                         .spacing = member_checkpoint_spacing(member),
                                         .held_from = held_from};
    member_step(member, &event);
}

static void step_results(struct member *member)
{
    size_t at = 0;
    while (at < member->queued.results.size) {
        const uint8_t *entry = member->queued.results.data + at;
        size_t size = load_u32(entry + 8);
        struct event event = {.kind = EVENT_RESULT};
        event.result = (struct event_result){.tag = load_u64(entry), .bytes = {entry + 12, size}};
        at += 12 + size;
        member_step(member, &event);
    }
    buffer_clear(&member->queued.results);
}

static void step_state(struct member *member)
{
    if (!member->queued.has_state)
        return;
    member->queued.has_state = false;
    struct event event = {.kind = EVENT_STATE, .state = member->queued.state};
    event.state.index -= member->spec->before;
    event.state.part = (struct span){member->queued.state_part.data, member->queued.state_part.size};
    member_step(member, &event);
    if (event.state.kind == STATE_ADOPTED)
        member_time_restored(member);
}

/* Before anything else that comes from whoever told it. */
static void step_lives(struct node *node)
{
    if (!node->lives_anew)
        return;
    node->lives_anew = false;
    for (uint32_t p = 0; p < node->peer_count; p++) {
        struct peer *peer = &node->peers[p];
        if (!peer->anew)
            continue;
        peer->anew = false;
        for (uint32_t i = 0; i < node->member_count; i++) {
            struct member *member = node->members[i];
            struct event event = {.kind = EVENT_PEER, .peer = {.node = peer->id, .state = PEER_ANEW}};
            if (member->started && spec_member_place(member->spec, peer->id) >= 0)
                member_step(member, &event);
        }
    }
}

static void step_peers(struct member *member)
{
    member->rest.state = REST_AWAKE;
    for (uint32_t i = 0; i < member->queued.peer_count; i++) {
        struct event event = {.kind = EVENT_PEER};
        event.peer = (struct event_peer){member->queued.peers[i].node, member->queued.peers[i].state};
        member_step(member, &event);
    }
    member->queued.peer_count = 0;
}

bool member_take_proof(const struct member *member, const struct message_type *type, const struct header *header,
                       struct span *body, struct span *proof)
{
    enum message_proof kind = proof_kind(member->spec, type);
    *proof = (struct span){0};
    if (kind == PROOF_NONE) return true;
    size_t size = proof_size(member->spec, kind);
    if (body->size < size) return false;
    body->size -= size;
    *proof = (struct span){body->data + body->size, size};
    return proof_check(&member->node->options->proofs, member->spec, kind, header, *body, proof->data);
}

/* NULL: the member takes no such message. */
static const struct message_type *type_of(const struct member *member, const struct header *header)
{
    if (member->role->compares_answers && header->type != CLIENT_ANSWERS)
        return NULL;
    return protocol_message(member->protocol, header->slot, header->type);
}

/* Checking a signature takes as long as hundreds of steps. */
static bool is_needless(struct member *member, const struct message_type *type, const struct header *header,
                        struct span body)
{
    if (member->protocol->needless == NULL || proof_kind(member->spec, type) != PROOF_SIGNATURE ||
        !member_has_core(member) || body.size < PROOF_SIGNATURE_SIZE)
        return false;
    const struct event_message message = {
        .from = {header->sender, header->group}, .slot = header->slot, .type = header->type, .body = member->decoded};
    return message_decode(type, span_of(body.data, body.size - PROOF_SIGNATURE_SIZE), member->decoded) &&
           member->protocol->needless(member->runner.core, &message);
}

/* Some bear no proof, so they do not show that a gateway and a member accept each other's keys. */
static bool shows_life(const struct node *node, const struct peer *from, const struct node_part *receiver,
                       uint16_t type)
{
    return receiver == NULL || (receiver->messages_unproven & MESSAGE_BIT(type)) == 0 ||
           (peer_is_node(from) && node_can(node)->join_cluster);
}

void node_step_message(struct node *node, struct peer *from, const uint8_t *bytes)
{
    struct header header;
    header_decode(bytes, &header);
    struct span body = {bytes + HEADER_SIZE, header.length};
    if (from != NULL && from->id != header.sender) { /* a client that was expelled since it came */
        node_reject(node, REJECT_SENDER);
        return;
    }
    const struct node_part *receiver = from != NULL && header.kind == HEADER_NODE ? parts_receiver(header.type) : NULL;
    if (from != NULL && shows_life(node, from, receiver, header.type)) {
        from->heard = true;
        from->last_heard_ns = node->now_ns;
    }
    if (receiver != NULL && (peer_is_node(from) || (receiver->messages_of_gateways & MESSAGE_BIT(header.type)) != 0)) {
        if ((receiver->messages_routine & MESSAGE_BIT(header.type)) == 0)
            node_wake_parts(node);
        receiver->receive(node, from, &header, body);
        if (!node->arriving)
            step_lives(node);
        return;
    }
    struct member *member = node_member_of(node, header.group);
    if (member == NULL) {
        node_reject(node, REJECT_GROUP);
        return;
    }
    /* What an earlier start of it sent may arrive behind the greeting of this one. */
    bool former = from != NULL && (header.incarnation < from->since || header.incarnation < from->incarnation);
    if (from != NULL && (node->arriving || former || (node->lives_due && from->since > 0))) {
        node_reject(node, REJECT_INCARNATION);
        return;
    }
    if (header.kind != HEADER_NODE && !parts_admit(member, from, &header, bytes))
        return;
    if (!member->role->may_receive(member, from, header.kind)) {
        node_reject(node, REJECT_ROLE);
        return;
    }
    if (header.kind == HEADER_NODE) {
        if (from != NULL && header.type == NODE_REST)
            member_rest_message(member, from, body);
        else if (from != NULL)
            member_adopt_message(member, from, header.type, body);
        return;
    }
    if (member_rest_ignores(member, from, &header))
        return;
    member->rest.offered = false;
    member_wake_for(member, from);
    if (header.position != 0 && header.position != node->incarnation) {
        node_reject(node, REJECT_INCARNATION);
        return;
    }
    if (from != NULL && header.kind != member->role->sends) {
        node->for_gateways->receive(member, from, &header, body);
        return;
    }
    const struct message_type *type = type_of(member, &header);
    if (type == NULL) {
        node_reject(node, REJECT_TYPE);
        return;
    }
    if (is_needless(member, type, &header, body))
        return;
    struct span proof;
    if (!member_take_proof(member, type, &header, &body, &proof)) {
        if (from != NULL) from->unproven++;
        node_reject(node, REJECT_PROOF);
        return;
    }
    if (!message_decode(type, body, member->decoded)) {
        node_reject(node, REJECT_BODY);
        return;
    }
    struct event event = {.kind = EVENT_MESSAGE};
    event.message = (struct event_message){.from = {header.sender, header.group},
                                           .incarnation = header.incarnation,
                                           .slot = header.slot,
                                           .type = header.type,
                                           .body = member->decoded,
                                           .proof = proof};
    member_step(member, &event);
}

/* Messages of members, or requests of clients: a turn's requests come behind its messages. */
static void step_inputs(struct node *node, bool clients)
{
    for (uint32_t i = 0; i < node->input_count; i++) {
        const struct input *input = &node->inputs[i];
        if (peer_is_node(input->peer) != clients)
            node_step_message(node, input->peer,
                              input->assembly != NULL ? assembly_message(input->assembly).data : input->bytes);
    }
}

static void step_messages_to_self(struct member *member)
{
    if (member->queued.to_self.size == 0)
        return;
    /* What these steps send to the own member again comes in the next turn. */
    struct buffer batch = member->queued.to_self;
    member->queued.to_self = node_buffer_take(member->node);
    for (size_t at = 0; at < batch.size; at += HEADER_SIZE + load_u32(batch.data + at + 4))
        node_step_message(member->node, NULL, batch.data + at);
    node_buffer_give(member->node, &batch);
}

static void step_timeouts(struct member *member)
{
    const struct node_tamper *tamper = &member->node->tamper;
    bool hastened = tamper->hastens != NULL && member->runner.timers.count > 0 &&
                    tamper->hastens(tamper->context, member->spec->group);
    for (int fired = 0;
         fired < TIMEOUTS_A_TURN_MAX && (hastened || runner_next_ns(&member->runner) <= member->node->now_ns);
         fired++, hastened = false) {
        /* A gateway that stopped waiting for a large answer would make every member send it a second time. */
        if (member->role->compares_answers && node_awaits_bulk(member->node, member->spec->group)) {
            runner_move_earliest(&member->runner, member->node->now_ns + member->spec->tuning.heartbeat_ns);
            continue;
        }
        node_late(member->node, false, member->node->now_ns - runner_next_ns(&member->runner));
        struct event event = runner_take_earliest(&member->runner);
        member_step(member, &event);
    }
}

static bool orders(const struct member *member) { return member->orderer == member->node->options->id; }

static void tick_if_due(struct member *member)
{
    const struct node *node = member->node;
    if (member->tick.at_ns == SERVICE_NO_TICK || member->tick.at_ns > member_time_ns(member) || member->tick.pending ||
        !orders(member))
        return;
    if (member->adopting.phase == ADOPT_NONE && member->tick.again_at_ns <= node->now_ns)
        member_submit_tick(member);
}

static void step_turn(struct member *member)
{
    if (!member->touched && !member->runner.again)
        return;
    member->touched = member->runner.again = false;
    struct event event = {.kind = EVENT_TURN};
    member_step(member, &event);
}

static void after_turn(struct member *member)
{
    parts_on_member(member, MEMBER_STEPPED);
    member_note_work(member);
    member_checkpoint_drive(member);
    member->rest.untidy = member->service->tidy != NULL && member->service->tidy(member->service_self);
    member_adopt_drive(member);
    member_close_unserved(member);
    /* The memory of a large answer is not kept for smaller ones, and is freed before the answer is copied again. */
    if (member->reply.capacity > POOL_BUFFER_BYTES_MAX)
        buffer_free(&member->reply);
    parts_on_member(member, MEMBER_TURN_ENDS);
    member_note_calm(member);
}

/* Else member_step has more to do than one step. */
static bool steps_plainly(const struct member *member)
{
    return member->rest.state == REST_AWAKE && member_has_core(member);
}

/* step_turn and after_turn of several, whose services may execute at the same time (node_ahead.h). An observer still
 * sees one whole step after the other. */
static void turn_together(struct node *node, struct member *const *members, uint32_t count)
{
    struct member *stepped[NODE_AHEAD_MAX] = {0};
    struct event events[NODE_AHEAD_MAX];
    uint32_t steps = 0;
    for (uint32_t i = 0; i < count; i++)
        if (!steps_plainly(members[i]))
            step_turn(members[i]);
    for (uint32_t i = 0; i < count && !node->failed; i++) {
        struct member *member = members[i];
        if (!steps_plainly(member) || (!member->touched && !member->runner.again))
            continue;
        member->touched = member->runner.again = member->rest.calm = false;
        events[steps] = (struct event){.kind = EVENT_TURN};
        step_begin(member, &events[steps]);
        step_core(member, &events[steps]);
        stepped[steps++] = member;
    }
    if (members_catch_up(stepped, steps)) {
        members_end_merged(stepped, events, steps);
    } else {
        if (node->options->crew.run != NULL)
            node_execute_ahead(node, stepped, steps);
        for (uint32_t i = 0; i < steps; i++) {
            step_observe(stepped[i], &events[i]);
            member_interpret(stepped[i]);
            step_end(stepped[i], &events[i]);
        }
        node_ahead_end(node);
    }
    for (uint32_t i = 0; i < count; i++)
        after_turn(members[i]);
}

/* What follows the messages. */
static void turn_of_members(struct node *node)
{
    struct member *gathered[NODE_AHEAD_MAX];
    uint32_t count = 0;
    for (struct member *member = node->awake; member != NULL; member = member->rest.next) {
        if (member_stays_calm(member))
            continue;
        if (member->idle.set == 0 && node->idle.set != 0)
            member_find_idle_parts(member);
        tick_if_due(member);
        parts_on_member(member, MEMBER_PROPOSES);
        member_requests_expire(member);
        member_requests_turn(member);
        parts_on_member(member, MEMBER_REQUESTED);
        step_timeouts(member);
        if ((node->options->crew.run == NULL && !node_merges(node)) ||
            (node->awake->rest.next == NULL && !node->options->crew.always)) {
            step_turn(member);
            after_turn(member);
            continue;
        }
        gathered[count++] = member;
        if (count == NODE_AHEAD_MAX) {
            turn_together(node, gathered, count);
            count = 0;
        }
    }
    if (count > 0)
        turn_together(node, gathered, count);
}

/* Nothing but what nodes say of themselves is heard, and requests wait. */
static void turn_of_stranger(struct node *node)
{
    step_inputs(node, false);
    node_inputs_drop(node);
    for (uint32_t i = 0; i < node->member_count; i++)
        member_requests_expire(node->members[i]);
    parts_on_node(node, TURN_ARRIVING);
}

void member_start(struct member *member)
{
    struct node *node = member->node;
    parts_on_member(member, MEMBER_STARTS);
    member->started = true;
    for (uint32_t i = 0; i < node->peer_count; i++)
        if (node->peers[i].lost_ns == 0)
            node->peers[i].lost_ns = node->now_ns; /* it may come yet */
    struct event event = {.kind = EVENT_START, .start = member->start};
    member_step(member, &event);
    member_time_restored(member);
    member_loading_begin(member);
    member->room_told = UINT64_MAX; /* it has heard nothing of a full disk yet */
    member->cutting.held_from = member->cutting.admitted = 0;
    member_start_service(member);
}

int64_t node_doubt_ns(const struct node *node, bool is_torn)
{
    const int64_t century_ns = NS_PER_S * 3600 * 24 * 365 * 100;
    return node->identity.copied ? century_ns : is_torn ? node->options->doubt_ns : 0;
}

/* Not the core of an instance that has ended. */
static void start_member(struct member *member)
{
    if (member->started)
        return;
    member->start.doubt_ns = node_doubt_ns(member->node, member->node->torn);
    parts_on_member(member, MEMBER_UNSTARTED);
    if (!member->started)
        member_start(member);
}

static void note_write_latency(struct node *node)
{
    if (!node->stored_changed) return;
    node->stored_changed = false;
    /* What completed may also have been the allocation of a segment. */
    if (!node->writing) return;
    node->writing = false;
    int64_t latency = node->now_ns - node->write_began_ns;
    node->counters.last_sync_ns = latency;
    node_late(node, true, latency);
    if (latency > node->counters.max_sync_ns) node->counters.max_sync_ns = latency;
}

void node_turn(struct node *node, int64_t now_ns, int64_t wall_ns)
{
    if (node->failed) return;
    if (now_ns > node->now_ns) node->now_ns = now_ns;
    node->wall_ns = wall_ns;
    node->counters.turns++;
    node_late_refresh(node);
    if (node->bulk.came)
        node_note_bulk(node);
    node_find_idle_parts(node);
    parts_on_node(node, TURN_BEGINS);
    note_write_latency(node);
    node_leave_room(node);
    wal_tick(node->wal, node->now_ns);
    if (node->arriving)
        turn_of_stranger(node);
    if (node->arriving || node->failed)
        return;
    parts_on_node(node, TURN_HOSTING);
    node_kept_turn(node);
    node_busy_turn(node);
    node_measure_excess(node);
    node_measure_backlog(node);
    for (struct member *member = node->awake; member != NULL; member = member->rest.next) {
        if (member_stays_calm(member))
            continue;
        start_member(member);
        if (member == node->awake)
            step_lives(node);
        member_step_stored(member);
        step_results(member);
        step_state(member);
        step_peers(member);
        step_messages_to_self(member);
    }
    node->torn = false;
    step_inputs(node, false);
    step_inputs(node, true);
    node_inputs_drop(node);
    parts_on_node(node, TURN_RECEIVED);
    node_rest_turn(node);
    turn_of_members(node);
    parts_on_node(node, TURN_DELIVERED);
    parts_on_node(node, TURN_RECORDING);
    parts_on_node(node, TURN_ENDS);
    node_count_admitted(node);
    wal_shed(node->wal);
}

bool member_has_input(const struct member *member)
{
    if (!member->started || member->runner.again || member->queued.has_state || member->touched)
        return true;
    if (member->queued.results.size > 0 || member->queued.calls.size > 0 || member->queued.to_self.size > 0)
        return true;
    if (member->queued.peer_count > 0 || member->rest.untidy)
        return true;
    if (wal_stored_position(member->node->wal, member->spec->group) > member->stored_told)
        return true;
    if (member_hand_in_due(member) || member->counts.due || parts_busy(member, NEEDS_TURN_NOW))
        return true;
    return member_checkpoint_busy(member) || member_adopt_busy(member);
}

bool node_wants_turn(const struct node *node)
{
    if (node->failed) return false;
    if (node->arriving)
        return node->input_count > 0;
    if (node->input_count > 0 || parts_want_turn(node))
        return true;
    for (const struct member *member = node->awake; member != NULL; member = member->rest.next)
        if (!member->rest.calm && member_has_input(member))
            return true;
    return false;
}

/* A tick is due by the group's time; the host sleeps by the monotone one. */
static int64_t tick_in_monotone(const struct member *member)
{
    bool waits = member->tick.at_ns != SERVICE_NO_TICK && !member->tick.pending && orders(member);
    if (!waits || member->adopting.phase != ADOPT_NONE) return INT64_MAX;
    const struct agreed *agreed = &member->agreed;
    int64_t wait = member->tick.at_ns - (agreed->time_ns + member->node->now_ns - agreed->at_ns);
    int64_t at_ns = wait <= 0 ? member->node->now_ns : member->node->now_ns + wait;
    return at_ns > member->tick.again_at_ns ? at_ns : member->tick.again_at_ns;
}

int64_t member_chores_next_ns(const struct member *member)
{
    int64_t next = earlier_ns(parts_member_next_ns(member), member_requests_next_ns(member));
    next = earlier_ns(next, member_adopt_next_ns(member));
    return earlier_ns(next, member_checkpoint_next_ns(member));
}

int64_t member_next_ns(const struct member *member)
{
    return earlier_ns(earlier_ns(runner_next_ns(&member->runner), tick_in_monotone(member)),
                      earlier_ns(parts_member_poll_ns(member), member_chores_next_ns(member)));
}

int64_t node_next_timer_ns(const struct node *node)
{
    int64_t next = earlier_ns(earlier_ns(node_kept_next_ns(node), wal_next_ns(node->wal)), parts_next_ns(node));
    next = earlier_ns(next, node_write_waits(node) ? node->unhurried_until_ns : INT64_MAX);
    next = earlier_ns(next, node_rest_next_ns(node));
    for (const struct member *member = node->awake; member != NULL; member = member->rest.next)
        next = earlier_ns(next, member->rest.calm ? member->rest.due_ns : member_next_ns(member));
    return next;
}

int node_write(struct node *node)
{
    if (node->failed || !wal_wants_write(node->wal) || node_write_waits(node))
        return 0;
    if (!node->writing) node->write_began_ns = node->now_ns;
    node->writing = true;
    int done = wal_write(node->wal);
    if (done < 0) {
        node_fail(node, "the log could not be written: %s (%s); a failed sync is never tried again", "disk", done);
        return done;
    }
    if (done == 1) node->stored_changed = true;
    return done;
}

size_t node_write_size(const struct node *node) { return wal_write_size(node->wal); }

void node_disk_complete(struct node *node, uint64_t token, int status)
{
    if (node->failed) return;
    if (disk_token_owner(token) == DISK_TOKEN_LOG) {
        int done = wal_complete(node->wal, disk_token_value(token), status);
        if (done < 0) node_fail(node, "the log could not be written: %s (%s); a failed sync is never tried again",
                                "disk", done);
        node->stored_changed = true;
        return;
    }
    if (disk_token_owner(token) == DISK_TOKEN_INVENTORY) {
        node_kept_complete(node, status);
        return;
    }
    node_wake_parts(node);
    bool of_checkpoint = disk_token_owner(token) == DISK_TOKEN_CHECKPOINT;
    for (struct member *member = node->awake; of_checkpoint && member != NULL; member = member->rest.next)
        member_checkpoint_complete(member, disk_token_value(token), status);
    PARTS_CALL(disk_complete, node, of_checkpoint ? disk_token_value(token) : token, status);
}
