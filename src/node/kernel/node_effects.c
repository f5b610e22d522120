/* Interpreting effects, in the order written.
 *
 * A SEND is sealed once, whatever the number of receivers. One that names a position which is not stored yet is kept,
 * sealed, until it is; so is a REPLY. */
#include <string.h>

#include "base/heap_move.h"
#include "base/panic.h"
#include "base/time.h"
#include "node/kernel/node_ahead.h"
#include "node/kernel/node_assembly.h"
#include "node/kernel/node_crowd.h"
#include "node/kernel/node_lane.h"
#include "node/kernel/node_merge.h"
#include "node/kernel/node_parts.h"
#include "node/kernel/node_peer.h"
#include "storage/wal_cold.h"

/* A held item: u64 position, u8 kind, u8 zero[3], u32 receivers or count, u32 size, then receivers (u32 each) and the
 * sealed message; or the reply's fields and text. */
enum { HELD_HEADER_SIZE = 20, HELD_SEND = 1, HELD_REPLY = 2, HELD_REPLY_FIELDS = 24 };
enum { UNHURRIED_MS_MAX = 10, FETCHED_BYTES_MAX = 32 << 20 };

static size_t records_size(struct member *member, const struct effect_send *send)
{
    size_t size = 0;
    if (send->records_first == 0) return 0;
    for (uint64_t position = send->records_first; position <= send->records_last; position++)
        size += RECORD_PREFIX_SIZE + wal_record_size(member->node->wal, member->spec->group, position);
    return size;
}

/* Copies the records that the message names to `out`, which has room for `room` bytes. If one cannot be read, the
 * message is lost, as any may be. Scrubbing then has the log cut behind it, so that the receiver gets a checkpoint. */
static bool copy_records(struct member *member, const struct effect_send *send, uint8_t *out, size_t room)
{
    if (send->records_first == 0) return room == 0;
    for (uint64_t position = send->records_first; position <= send->records_last; position++) {
        uint8_t slot;
        uint16_t type;
        struct span body;
        int error = wal_read(member->node->wal, member->spec->group, position, &slot, &type, &body);
        if (error == ERROR_NOT_FOUND)
            member_fail_to_read(member, error);
        if (error < 0)
            return false;
        invariant(room >= RECORD_PREFIX_SIZE + body.size, "a record has the size that the log told");
        record_prefix_write(out, (uint32_t)body.size, type, slot ^ member_record_slot(member));
        wal_move_body(member->node->wal, out + RECORD_PREFIX_SIZE, body);
        out += RECORD_PREFIX_SIZE + body.size;
        room -= RECORD_PREFIX_SIZE + body.size;
    }
    return true;
}

/* A Byzantine member asks for a request again until it has it, and each answer is a copy. So an answer is dropped when
 * much is still on its way to that member. */
static bool fetched_too_fast(const struct member *member, const struct effect_send *send, size_t size)
{
    const struct peer *peer = node_peer_of(member->node, send->to[0]);
    return send->records_first != 0 && !group_can(member->spec)->rely_on_leader && peer != NULL &&
           peer->large_bytes > 0 && peer->large_bytes + size > FETCHED_BYTES_MAX;
}

/* A leader offers a member that does not answer the same records at each heartbeat. Once they are old, each of them may
 * take a read of the disk, for which the whole node waits. */
static bool reads_in_vain(const struct member *member, const struct effect_send *send)
{
    return send->records_first != 0 && node_misses_all(member->node, send->to, send->to_count) &&
           wal_is_cold(member->node->wal, member->spec->group, send->records_first);
}

/* Lays out and seals the message of that kind: in node->message, or in a blob of its own if it is large. Empty when
 * memory or the log fails (then it is lost). */
static struct span seal(struct member *member, enum header_kind to_whom, const struct effect_send *send,
                        struct blob **blob)
{
    struct node *node = member->node;
    size_t records = records_size(member, send);
    const struct message_type *type = to_whom == HEADER_CLIENT
                                          ? &client_messages.types[send->type]
                                          : protocol_message(member->protocol, send->slot, send->type);
    invariant(type != NULL, "a member sends what its protocol declares");
    enum message_proof kind = proof_kind(member->spec, type);
    size_t proof = proof_size(member->spec, kind);
    size_t size = HEADER_SIZE + send->head.size + send->tail.size + records + proof;
    uint8_t *out;
    *blob = NULL;
    if (reads_in_vain(member, send))
        return (struct span){0};
    if (size > NODE_FRAME_SIZE_MAX) {
        if (send->after == 0 && node_drops_for_all(node, send->to, send->to_count, size))
            return (struct span){0};
        if (fetched_too_fast(member, send, size))
            return (struct span){0};
        *blob = node_blob_make(node, size);
        if (*blob == NULL) return (struct span){0};
        (*blob)->records_first = send->records_first;
        (*blob)->records_last = send->records_last;
        out = (*blob)->bytes;
    } else {
        buffer_clear(&node->message);
        out = buffer_grow(&node->message, size);
        if (out == NULL) return (struct span){0};
    }
    uint8_t *at = out + HEADER_SIZE;
    memcpy(at, send->head.data, send->head.size);
    at += send->head.size;
    if (to_whom == HEADER_CLIENT && send->type == CLIENT_ANSWERS)
        heap_move(node->heap, at, send->tail); /* answers are sealed once, for their one client */
    else if (send->tail.size > 0)
        memcpy(at, send->tail.data, send->tail.size);
    at += send->tail.size;
    if (!copy_records(member, send, at, records)) return (struct span){0};
    const struct node_tamper *tamper = &node->tamper;
    if (tamper->sends != NULL && to_whom == HEADER_MESSAGE)
        tamper->sends(tamper->context, member->spec->group, send->slot, send->type, out + HEADER_SIZE,
                      size - proof - HEADER_SIZE);
    struct header header = node_header(node, to_whom, member->spec->group, send->slot, send->type);
    header.sequence = member->spec->instance;
    if (to_whom == HEADER_MESSAGE)
        PARTS_CALL(stamps, member, &header);
    struct node_sending sending = {.group = member->spec->group,
                                   .kind = to_whom,
                                   .slot = send->slot,
                                   .type = send->type,
                                   .to = send->to[0],
                                   .to_self = send->to[0] == node->options->id,
                                   .body = out + HEADER_SIZE,
                                   .size = size - proof - HEADER_SIZE,
                                   .sender = &header.sender};
    if (tamper->sends_to != NULL && !tamper->sends_to(tamper->context, &sending)) return (struct span){0};
    if (proof > 0)
        proof_make(&node->options->proofs, member->spec, kind, &header,
                   (struct span){out + HEADER_SIZE, size - proof - HEADER_SIZE}, send->to[0], out + size - proof);
    header.length = (uint32_t)(size - HEADER_SIZE);
    header.position = send->to_incarnation;
    header_seal(0, &header, (struct span){out + HEADER_SIZE, header.length}, (struct span){0}, out);
    return (struct span){out, size};
}

static void hold(struct member *member, uint64_t after, uint8_t kind, const uint32_t *to, uint32_t to_count,
                 struct span bytes)
{
    uint8_t *out = buffer_grow(&member->held, HELD_HEADER_SIZE + to_count * 4 + bytes.size);
    invariant(out != NULL, "what waits for the disk has room in the node's heap");
    memset(out, 0, HELD_HEADER_SIZE);
    store_u64(out, after);
    out[8] = kind;
    store_u32(out + 12, to_count);
    store_u32(out + 16, (uint32_t)bytes.size);
    out += HELD_HEADER_SIZE;
    for (uint32_t i = 0; i < to_count; i++) store_u32(out + i * 4, to[i]);
    if (bytes.size > 0) memcpy(out + to_count * 4, bytes.data, bytes.size);
}

static bool stored_already(const struct member *member, uint64_t position)
{
    return position == 0 || position <= wal_stored_position(member->node->wal, member->spec->group);
}

static void send_alike(struct member *member, const struct effect_send *send)
{
    struct node *node = member->node;
    struct blob *blob;
    struct span message = seal(member, member->role->sends, send, &blob);
    if (message.size > 0 && !stored_already(member, send->after)) {
        hold(member, send->after, HELD_SEND, send->to, send->to_count, message);
    } else if (message.size > 0) {
        bool has_payload = send->tail.size > 0 || send->records_first != 0;
        for (uint32_t i = 0; i < send->to_count; i++)
            (has_payload ? node_send_in_order : node_send)(node, member, send->to[i], message, blob);
    }
    node_blob_release(node, blob);
}

/* Returns true if a large message with these records, which is queued already, does for this one too. That holds when
 * it is queued for the same receiver. A leader also sends the same to each follower, for whom an earlier message is
 * like one that was delayed. */
static bool send_queued_copy(struct member *member, const struct effect_send *send)
{
    struct node *node = member->node;
    const struct peer *receiver = send->records_first != 0 && send->to_count == 1 ? node_peer_of(node, send->to[0])
                                                                                  : NULL;
    if (receiver == NULL)
        return false;
    if (member_queued_copy(member, receiver, send) != NULL)
        return true;
    bool shares = member->orderer == node->options->id && group_can(member->spec)->rely_on_leader &&
                  send->to_incarnation == 0 && stored_already(member, send->after) && node->tamper.sends_to == NULL;
    for (uint32_t i = 0; shares && i < node->peer_count; i++) {
        struct blob *blob = member_queued_copy(member, &node->peers[i], send);
        if (blob != NULL) {
            node_send(node, member, receiver->id, span_of(blob->bytes, blob->size), blob);
            return true;
        }
    }
    return false;
}

/* Once for all receivers, unless they may be told different things. */
static void interpret_send(struct member *member, const struct effect_send *send)
{
    if (member->own_excuses > 0 && send->slot == 0 && send->type < 32 &&
        (member->protocol->heartbeat_answers >> send->type & 1) != 0)
        member->own_excuses = 0; /* it has heard its leader */
    if ((send->repeated && !member_may_repeat(member, send)) ||
        (send->fetches && node_awaits_bulk(member->node, member->spec->group)))
        return;
    if (send_queued_copy(member, send))
        return;
    if (member->node->tamper.sends_to == NULL) {
        send_alike(member, send);
        return;
    }
    for (uint32_t i = 0; i < send->to_count; i++) {
        struct effect_send one = *send;
        one.to = &send->to[i];
        one.to_count = 1;
        send_alike(member, &one);
    }
}

void member_send_client(struct member *member, uint32_t to, uint64_t incarnation, enum client_message type,
                        const void *body)
{
    uint8_t head[MESSAGE_HEAD_SIZE_MAX];
    struct effect_send send = {.to = &to, .to_count = 1, .type = (uint16_t)type, .to_incarnation = incarnation};
    size_t size = message_encode(&client_messages.types[type], body, head, &send.tail);
    send.head = span_of(head, size);
    struct blob *blob;
    struct span message = seal(member, HEADER_CLIENT, &send, &blob);
    if (message.size > 0)
        (type == CLIENT_REQUEST ? node_send_in_order : node_send)(member->node, member, to, message, blob);
    node_blob_release(member->node, blob);
}

static enum answer_kind answer_kind_of(enum reply_kind kind)
{
    if (kind == REPLY_REFUSED) return ANSWER_REFUSED;
    return kind == REPLY_INDETERMINATE ? ANSWER_INDETERMINATE : ANSWER_VALUE;
}

static void answer_numbers(struct member *member, const struct effect_reply *reply)
{
    struct lane *lane = &member->lanes[reply->read];
    struct answer answer = {.kind = answer_kind_of(reply->kind), .bytes = reply->bytes, .index = reply->index};
    for (uint32_t i = 0; i < reply->count; i++) lane_answer(member, lane, reply->first_number + i, &answer);
}

/* A core refuses only numbers that it has not taken before. It cannot know that a learner or a remote member has sent
 * them earlier, and that they may still be executed. */
static bool may_have_been_ordered(struct member *member, const struct effect_reply *reply)
{
    if (reply->read || !protocol_is_consensus(member->protocol) || !group_can(member->spec)->serve_outsiders)
        return false;
    const struct outgoing *outgoing = lane_find(&member->lanes[0], reply->first_number);
    return outgoing != NULL && outgoing->handed > 1;
}

static void interpret_reply(struct member *member, const struct effect_reply *reply)
{
    /* Its numbers would be taken for those of this node's own requests. */
    if (member->given_back != NULL) {
        *member->given_back |= reply->kind == REPLY_AGAIN && !reply->read;
        return;
    }
    switch (reply->kind) {
    case REPLY_AGAIN:
        lane_given_back(member, &member->lanes[reply->read], reply->first_number, reply->count);
        return;
    case REPLY_ORDER:
        lane_order_reads(member, reply->first_number, reply->count);
        return;
    case REPLY_COUNT:
        member_count_answer(member, reply);
        return;
    case REPLY_REFUSED:
        if (may_have_been_ordered(member, reply))
            return;
        break;
    case REPLY_ANSWER:
    case REPLY_INDETERMINATE:
        break;
    }
    if (stored_already(member, reply->after)) {
        answer_numbers(member, reply);
        return;
    }
    struct buffer fields = node_buffer_take(member->node);
    uint8_t *out = buffer_grow(&fields, HELD_REPLY_FIELDS);
    invariant(out != NULL && buffer_append(&fields, reply->bytes.data, reply->bytes.size), "a reply has room");
    store_u64(fields.data, reply->first_number);
    store_u32(fields.data + 8, reply->count);
    fields.data[12] = (uint8_t)reply->kind;
    fields.data[13] = reply->read;
    store_u64(fields.data + 16, reply->index);
    hold(member, reply->after, HELD_REPLY, NULL, 0, (struct span){fields.data, fields.size});
    node_buffer_give(member->node, &fields);
}

static void release_one(struct member *member, const uint8_t *item)
{
    uint32_t to_count = load_u32(item + 12), size = load_u32(item + 16);
    const uint8_t *bytes = item + HELD_HEADER_SIZE + to_count * 4;
    if (item[8] == HELD_REPLY) {
        const struct effect_reply reply = {.kind = (enum reply_kind)bytes[12],
                                           .read = bytes[13] != 0,
                                           .first_number = load_u64(bytes),
                                           .count = load_u32(bytes + 8),
                                           .bytes = {bytes + HELD_REPLY_FIELDS, size - HELD_REPLY_FIELDS},
                                           .index = load_u64(bytes + 16)};
        answer_numbers(member, &reply);
        return;
    }
    struct blob *blob = size > NODE_FRAME_SIZE_MAX ? node_blob_make(member->node, size) : NULL;
    if (blob != NULL)
        memcpy(blob->bytes, bytes, size); /* one copy for all receivers */
    for (uint32_t i = 0; i < to_count; i++)
        node_send(member->node, member, load_u32(item + HELD_HEADER_SIZE + i * 4), (struct span){bytes, size}, blob);
    node_blob_release(member->node, blob);
}

/* In the order they were held: the first that still waits keeps those behind it. */
void member_release_held(struct member *member, uint64_t stored)
{
    while (member->held_at < member->held.size) {
        const uint8_t *item = member->held.data + member->held_at;
        if (load_u64(item) > stored) break;
        member->held_at += HELD_HEADER_SIZE + (size_t)load_u32(item + 12) * 4 + load_u32(item + 16);
        release_one(member, item);
    }
    if (member->held_at == member->held.size) {
        buffer_clear(&member->held);
        if (member->held.capacity > POOL_BUFFER_BYTES_MAX)
            buffer_free(&member->held);
        member->held_at = 0;
    } else if (member->held_at > member->held.size / 2) {
        buffer_consume(&member->held, member->held_at);
        member->held_at = 0;
    }
}

bool node_write_waits(const struct node *node)
{
    return node->unhurried_until_ns > node->now_ns && node->unhurried_records == wal_counters(node->wal)->records;
}

/* Before it is appended. */
static void note_unhurried(struct node *node)
{
    if (wal_write_size(node->wal) == 0)
        node->unhurried_until_ns = node->now_ns + UNHURRIED_MS_MAX * NS_PER_MS;
    else if (!node_write_waits(node))
        return;
    node->unhurried_records = wal_counters(node->wal)->records + 1;
}

static void interpret_store(struct member *member, const struct effect_store *store)
{
    const struct wal_counters *log = wal_counters(member->node->wal);
    uint64_t position = 0, log_bytes = log->segment_bytes;
    if (store->unhurried)
        note_unhurried(member->node);
    int error = wal_append(member->node->wal, member->spec->group, store->slot ^ member_record_slot(member),
                           store->type, store->head, store->tail, &position);
    if (error < 0) {
        node_fail(member->node, "the log cannot take a record: %s (%s)", "log", error);
        return;
    }
    invariant(position == store->position, "a STORE gets the position that the member counted");
    if (log->segment_bytes > log_bytes && !group_can(member->spec)->checkpoint_alone)
        member->node->log_proven_bytes += log->segment_bytes - log_bytes;
    PARTS_CALL(stores, member, store->tail);
    if (store->tail.size > NODE_FRAME_SIZE_MAX)
        member_note_stored(member, store->tail, position);
    if (store->tail.size >= BULK_BYTES) {
        member->bulk_position = position;
        member_note_bulk_record(member, position, store->tail.size);
    }
}

/* Where members may lie, a large message is a request, which is as good in the next view. */
static void note_leader(struct member *member)
{
    uint32_t former = member->led_view_leader;
    if (former == member->orderer && member->led_view_number == member->view_number)
        return;
    member->led_view_leader = member->orderer;
    member->led_view_number = member->view_number;
    if (former != 0 && member->protocol->traits.needs_leader && group_can(member->spec)->rely_on_leader)
        member_drop_outdated(member, former != member->orderer ? former : 0);
}

void member_view_changed(struct member *member, uint64_t number, uint32_t orderer)
{
    bool changed = orderer != member->orderer || number != member->view_number;
    member_wave_note(member, number);
    member->view_number = number;
    member->orderer = orderer;
    if (changed)
        parts_on_member(member, MEMBER_VIEW_CHANGED);
    if (!changed || orderer == 0)
        return;
    note_leader(member);
    member->lanes[0].passed_record = wal_next_position(member->node->wal, member->spec->group) - 1;
    if (!member_postpones_updates(member))
        lane_orderer_changed(&member->lanes[0]);
    lane_orderer_changed(&member->lanes[1]);
    for (uint32_t i = 0; i < member->counts.count; i++)
        member->counts.list[i].sent = false;
    member->counts.due = member->counts.count > 0;
}

static void interpret_suspect(struct member *member, const struct effect_suspect *suspect)
{
    struct peer *peer = node_peer_of(member->node, suspect->node);
    if (peer != NULL && !peer->watched)
        peer->suspicion = suspect->level;
}

void member_withdraw_suspicions(struct member *member)
{
    for (uint32_t i = 0; member->orderer == member->spec->self && i < member->spec->member_count; i++)
        interpret_suspect(member, &(struct effect_suspect){.node = member->spec->members[i]});
}

/* A core counts from the STOP before its instance, and has nothing to do with what lies before its BEGIN. */
struct effect_deliver member_deliver_of(const struct member *member, struct effect_deliver deliver)
{
    deliver.index += member->spec->before;
    if (member->spec->instance > 0 && deliver.time_ns < member->instance.roster->time_ns)
        deliver.time_ns = member->instance.roster->time_ns;
    return deliver;
}

/* The record is delivered, or never will be, because a new leader or a checkpoint has replaced it. */
static void forget_bulk_record(struct member *member)
{
    wal_delivered(member->node->wal, member->spec->group, member->bulk_position);
    member->bulk_position = 0;
}

static void interpret_deliver(struct member *member, struct effect_deliver deliver)
{
    if (member->instance.closed)
        return;
    /* PBFT stores requests before they are ordered, so it may deliver a later record first. */
    if (member->bulk_position != 0 &&
        (deliver.record == member->bulk_position ||
         (deliver.record > member->bulk_position && group_can(member->spec)->rely_on_leader)))
        forget_bulk_record(member);
    if (deliver.record > member->lanes[0].passed_record)
        member->lanes[0].passed_record = deliver.record;
    deliver = member_deliver_of(member, deliver);
    member_deliver(member, &deliver);
}

/* Of a core's CHECKPOINT or ADOPT: true when it cannot be done now, and the core will hear that it failed. */
static bool member_refuses_state(struct member *member)
{
    if (!member->instance.stopped && !member->instance.checkpoint_orphaned &&
        wal_stored_position(member->node->wal, member->spec->group) >= member->instance.begin_position)
        return false;
    member_queue_state(member, &(struct event_state){.kind = STATE_FAILED, .index = member->state_index},
                       (struct span){0});
    return true;
}

static void interpret_checkpoint(struct member *member, struct effect_checkpoint checkpoint)
{
    if (member->instance.begin_position > 0 && checkpoint.keep_from <= member->instance.begin_position)
        checkpoint.keep_from = member->instance.begin_position + 1;
    if (!member_refuses_state(member))
        member_checkpoint_begin(member, &checkpoint);
}

static void interpret_adopt(struct member *member, struct effect_adopt adopt)
{
    adopt.index += member->spec->before;
    forget_bulk_record(member);
    if (!member_refuses_state(member))
        member_adopt_begin(member, &adopt);
}

static bool interpret_one(void *owner, const struct effect *effect)
{
    struct member *member = owner;
    if (member->node->failed)
        return false;
    switch (effect->kind) {
    case EFFECT_STORE: interpret_store(member, &effect->store); break;
    case EFFECT_SEND: interpret_send(member, &effect->send); break;
    case EFFECT_CHECKPOINT:
        interpret_checkpoint(member, effect->checkpoint);
        break;
    case EFFECT_ADOPT:
        interpret_adopt(member, effect->adopt);
        break;
    case EFFECT_DELIVER:
        interpret_deliver(member, effect->deliver);
        break;
    case EFFECT_REPLY: interpret_reply(member, &effect->reply); break;
    case EFFECT_SUSPECT: interpret_suspect(member, &effect->suspect); break;
    case EFFECT_VIEW:
        member_view_changed(member, effect->view.number, effect->view.orderer);
        break;
    case EFFECT_NOTE:
    case EFFECT_ARM:
    case EFFECT_AGAIN:
        break;
    }
    return true;
}

static bool observe_and_interpret(void *owner, const struct effect *effect)
{
    const struct member *member = owner;
    const struct node *node = member->node;
    if (node->observer.effect != NULL && !node->failed)
        node->observer.effect(node->observer.context, member->spec->group, effect);
    return interpret_one(owner, effect);
}

void member_interpret(struct member *member)
{
    bool room = runner_dispatch(&member->runner, observe_and_interpret, member);
    invariant(room, "a member arms at most 64 timers");
}

void member_interpret_unobserved(struct member *member)
{
    bool room = runner_dispatch(&member->runner, interpret_one, member);
    invariant(room, "a member arms at most 64 timers");
}
