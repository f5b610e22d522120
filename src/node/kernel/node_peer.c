/* Messages in and out.
 *
 * Out: each peer has one buffer of whole messages, and a queue of messages that are too large for a frame; those leave
 * in fragments, behind what else there is to say, so that a heartbeat never waits for a 64 MB value. Only a small
 * message that continues a large one queues up behind it (node_send_in_order). Over its bound a peer's buffer drops:
 * that is loss, which every protocol must stand anyway.
 *
 * In: messages are checked (magic, version, length, CRC, sender) where they lie and queued as pointers for the turn.
 * Damage and nonsense are counted by reason and dropped; only a byte stream that has lost its framing ends the
 * connection. */
#include <string.h>

#include "base/array.h"
#include "base/crc32c.h"
#include "base/panic.h"
#include "base/time.h"
#include "node/kernel/node_assembly.h"
#include "node/kernel/node_parts.h"
#include "node/kernel/node_peer.h"
#include "node/node_busy.h"
#include "protocol/detect/detector.h"

enum {
    FRAGMENT_BYTES = 64 * 1024 - 64,
    REFILL_BYTES = 256 * 1024, /* fragments are laid out while less than this waits to be sent */
};

const char *reject_text(enum reject reason)
{
#define REJECT_TEXT(name, text) text,
    static const char *const texts[] = {REJECTS(REJECT_TEXT)};
    return texts[reason];
}

void node_reject(struct node *node, enum reject reason)
{
    node->counters.rejected[reason]++;
    if (node->observer.rejected != NULL) node->observer.rejected(node->observer.context, (int)reason);
}

/* Not inlined, so that node_peer_of may be. */
__attribute__((noinline)) static struct peer *search_peer(const struct node *node, uint32_t id)
{
    for (uint32_t i = 0; i < node->peer_count; i++)
        if (node->peers[i].id == id)
            return &node->peers[i];
    return NULL;
}

struct peer *node_peer_of(const struct node *node, uint32_t id)
{
    if (id == 0 || id == node->options->id || node->peer_count == 0)
        return NULL;
    struct peer *likely = &node->peers[node->peer_places[(uint8_t)id]];
    return likely->id == id ? likely : search_peer(node, id);
}

bool node_is_alone(const struct node *node)
{
    for (uint32_t i = 0; i < node->peer_count; i++)
        if (peer_is_node(&node->peers[i]))
            return false;
    return true;
}

struct header node_header(const struct node *node, enum header_kind kind, uint32_t group, uint8_t slot, uint16_t type)
{
    return (struct header){.magic = HEADER_MAGIC,
                           .version = HEADER_VERSION,
                           .slot = slot,
                           .type = type,
                           .kind = (uint8_t)kind,
                           .group = group,
                           .sender = node->options->id,
                           .incarnation = node->incarnation};
}

/* ---- connections ---- */

struct blob *node_blob_make(struct node *node, size_t size)
{
    struct blob *blob = heap_alloc(node->heap, sizeof(struct blob) + size);
    if (blob != NULL) *blob = (struct blob){.users = 1, .size = size};
    return blob;
}

void node_blob_release(struct node *node, struct blob *blob)
{
    if (blob != NULL && --blob->users == 0) heap_free(node->heap, blob);
}

static void drop_large(struct node *node, struct peer *peer)
{
    while (peer->large_first != NULL) {
        struct large *large = peer->large_first;
        peer->large_first = large->next;
        node_blob_release(node, large->blob);
        heap_free(node->heap, large);
    }
    peer->large_last = NULL;
    peer->large_bytes = 0;
}

static void drop_assembling(struct node *node, struct peer *peer)
{
    assembly_free(node, peer->assembling);
    peer->assembling = NULL;
}

static void forget_connection(struct node *node, struct peer *peer)
{
    buffer_clear(&peer->out);
    peer->out_sent = 0;
    drop_large(node, peer);
    drop_assembling(node, peer);
    peer->abandoned_stream = 0;
}

void node_peer_forget(struct node *node, struct peer *peer)
{
    forget_connection(node, peer);
    if (peer->connected)
        peer->lost_ns = node->now_ns;
    peer->connected = false;
    node->clocks_changed++;
}

void member_tell_peer(struct member *member, uint32_t peer, enum peer_state state)
{
    if (spec_member_place(member->spec, peer) < 0)
        return;
    parts_on_member(member, MEMBER_PEER_CHANGED);
    uint32_t room = sizeof(member->queued.peers) / sizeof(member->queued.peers[0]);
    /* A hint may be lost when a connection flaps many times within one turn: the last ones count. */
    if (member->queued.peer_count == room) {
        memmove(member->queued.peers, member->queued.peers + 1, (room - 1) * sizeof(struct queued_peer));
        member->queued.peer_count--;
    }
    member->queued.peers[member->queued.peer_count++] = (struct queued_peer){peer, state};
    member->touched = true;
    member->rest.calm = false; /* one that rests is left to the patrol */
}

void node_tell_members(struct node *node, uint32_t peer, enum peer_state state)
{
    for (uint32_t i = 0; i < node->member_count; i++) member_tell_peer(node->members[i], peer, state);
    node->patrol_ns = node->active_ns = node->now_ns;
    node_wake_parts(node);
    PARTS_CALL(peer_hint, node, peer, state);
}

void node_peer_greeted(struct node *node, struct peer *peer)
{
    parts_on_peer(node, peer, PEER_ON_GREETING);
    node_tell_members(node, peer->id, PEER_CONNECTED);
}

/* A node that has lost its identity cannot name its cluster, and still has to learn that it was removed. It is known by
 * the tag of its files and by a number that this cluster has given out. A gateway names no cluster either. */
static bool has_lost_identity(const struct node *node, const struct greeting *greeting)
{
    const struct roster *cluster = node_known_roster(node, node->options->groups[0].group);
    const struct node_card *card = &greeting->card;
    return card->standing == STANDING_NEW && card->birth_level != BIRTH_LEVEL_OF_GATEWAY &&
           card->tag == node->options->cluster && cluster != NULL && greeting->node <= cluster->highest;
}

bool node_takes_stranger(const struct node *node, const struct greeting *greeting)
{
    const struct node_card *card = &greeting->card;
    uint32_t strangers = 0;
    for (uint32_t i = 0; i < node->peer_count; i++)
        strangers += node->peers[i].kind == PEER_KIND_STRANGER;
    if (strangers >= STRANGERS_MAX || node->identity.cluster == 0)
        return false;
    return (card->standing == STANDING_MEMBER && card->cluster == node->identity.cluster) ||
           has_lost_identity(node, greeting);
}

/* The connections that were lost with a process that has ended, and its delays, say nothing about the network. */
static void forget_former_process(struct node_contact *contact)
{
    memset(contact->lost_ns, 0, sizeof contact->lost_ns);
    memset(contact->round_trips.latest_ns, 0, sizeof contact->round_trips.latest_ns);
}

void node_peer_connected(struct node *node, const struct greeting *greeting)
{
    struct peer *peer = node_peer_of(node, greeting->node);
    if (peer == NULL && node_takes_stranger(node, greeting) && (peer = node_peer_add(node, greeting->node)) != NULL) {
        peer->kind = PEER_KIND_STRANGER;
        peer->stranger_ns = node->now_ns;
    }
    if (peer == NULL) return;
    struct span client_address = greeting->client_address;
    forget_connection(node, peer);
    peer->connected = true;
    peer->heard = false;
    if (peer->incarnation != greeting->incarnation)
        forget_former_process(&peer->contact);
    peer->incarnation = greeting->incarnation;
    peer->card = greeting->card;
    peer->connected_ns = peer->last_heard_ns = node->now_ns;
    size_t size = client_address.size < sizeof(peer->client_address) ? client_address.size
                                                                     : sizeof(peer->client_address) - 1;
    /* It is passed on in lines of INFO and CLUSTER NODES, and in errors. No address has other characters. */
    for (size_t i = 0; i < size; i++) {
        uint8_t byte = client_address.data[i];
        peer->client_address[i] = (char)(byte > ' ' && byte <= '~' && byte != ',' ? byte : '?');
    }
    peer->client_address[size] = 0;
    parts_on_peer(node, peer, PEER_ON_CONNECTION);
    if (peer->kind != PEER_KIND_STRANGER)
        node_peer_greeted(node, peer);
    node_send_waiting(node, peer);
}

void node_peer_lost(struct node *node, uint32_t id)
{
    struct peer *peer = node_peer_of(node, id);
    if (peer == NULL || !peer->connected) return;
    struct node_contact *contact = &peer->contact;
    if (peer_is_wanted(node, peer)) /* else it was closed because it was idle */
        contact->lost_ns[contact->losses++ % (sizeof contact->lost_ns / sizeof contact->lost_ns[0])] = node->now_ns;
    node_peer_forget(node, peer);
    node_tell_members(node, id, PEER_LOST);
}

/* ---- out ---- */

static bool queue_large(struct node *node, struct peer *peer, struct span message, struct blob *blob)
{
    struct large *large = heap_alloc(node->heap, sizeof(struct large));
    if (large == NULL) return false;
    if (blob == NULL) { /* it is small or has waited for the disk, and lies elsewhere */
        blob = node_blob_make(node, message.size);
        if (blob == NULL) {
            heap_free(node->heap, large);
            return false;
        }
        memcpy(blob->bytes, message.data, message.size);
    } else {
        blob->users++;
    }
    *large = (struct large){.blob = blob, .stream = ++peer->next_stream};
    if (peer->large_last != NULL) peer->large_last->next = large;
    else peer->large_first = large;
    peer->large_last = large;
    peer->large_bytes += message.size;
    return true;
}

static bool has_room(const struct node *node, const struct peer *peer, size_t size)
{
    size_t waiting = peer->out.size - peer->out_sent + peer->large_bytes;
    /* A protocol that hears nothing of a large message sends it again, and each copy takes memory until it has left. */
    if (size > NODE_FRAME_SIZE_MAX && peer->large_bytes > 0 && peer_is_node(peer) &&
        peer->large_bytes + size > node->answer_bytes_max)
        return false;
    /* One message may be larger than the bound. A heartbeat must neither keep it out nor be kept out by it. */
    const struct large *first = peer->large_first;
    if (size > NODE_FRAME_SIZE_MAX && first == NULL)
        return waiting <= node->options->peer_output_bytes_max;
    if (size <= NODE_FRAME_SIZE_MAX && first != NULL)
        waiting -= first->blob->size - first->sent;
    return waiting == 0 || waiting + size <= node->options->peer_output_bytes_max;
}

bool node_drops_for_all(struct node *node, const uint32_t *to, uint32_t count, size_t size)
{
    for (uint32_t i = 0; i < count; i++) {
        const struct peer *peer = node_peer_of(node, to[i]);
        if (peer == NULL || (peer->connected ? has_room(node, peer, size) : peer->on_demand))
            return false;
    }
    for (uint32_t i = 0; i < count; i++) {
        struct peer *peer = node_peer_of(node, to[i]);
        ++*(peer->connected ? &peer->dropped : &peer->contact.unsent);
    }
    return true;
}

bool node_misses_all(const struct node *node, const uint32_t *to, uint32_t count)
{
    enum { SILENT_S = 3 }; /* nodes ask each other for the time every second */
    for (uint32_t i = 0; i < count; i++) {
        const struct peer *peer = node_peer_of(node, to[i]);
        if (peer == NULL || peer_is_dormant(peer) ||
            (peer->connected && node->now_ns - peer->last_heard_ns < SILENT_S * NS_PER_S))
            return false;
    }
    return true;
}

bool node_sends_large(const struct node *node)
{
    for (uint32_t i = 0; i < node->peer_count; i++)
        if (node->peers[i].large_first != NULL)
            return true;
    return false;
}

static bool is_of_protocol(const struct member *member, const struct header *header)
{
    return header->kind == HEADER_MESSAGE && header->group == member->spec->group &&
           header->sequence == member->spec->instance;
}

struct blob *member_queued_copy(const struct member *member, const struct peer *peer, const struct effect_send *send)
{
    for (const struct large *large = peer->large_first; large != NULL; large = large->next) {
        struct header header;
        header_decode(large->blob->bytes, &header);
        if (is_of_protocol(member, &header) && header.slot == send->slot && header.type == send->type &&
            header.position == send->to_incarnation && large->blob->records_first == send->records_first &&
            large->blob->records_last == send->records_last)
            return large->blob;
    }
    return NULL;
}

/* An empty first fragment makes the receiver free the part of a message that it has. */
static void cancel_stream(struct node *node, struct peer *peer)
{
    struct header header = node_header(node, HEADER_FRAGMENT, 0, 0, 0);
    uint8_t *out = buffer_grow(&peer->out, HEADER_SIZE);
    if (out != NULL)
        header_seal(0, &header, (struct span){0}, (struct span){0}, out);
}

static void drop_large_of(struct member *member, struct peer *peer)
{
    peer->large_last = NULL;
    for (struct large **link = &peer->large_first; *link != NULL;) {
        struct large *large = *link;
        struct header header;
        header_decode(large->blob->bytes, &header);
        if (!is_of_protocol(member, &header)) {
            peer->large_last = large;
            link = &large->next;
            continue;
        }
        if (large->sent > 0)
            cancel_stream(member->node, peer);
        *link = large->next;
        peer->large_bytes -= large->blob->size - large->sent;
        node_blob_release(member->node, large->blob);
        heap_free(member->node->heap, large);
    }
}

void member_drop_outdated(struct member *member, uint32_t former_leader)
{
    struct node *node = member->node;
    for (uint32_t i = 0; i < node->peer_count; i++)
        drop_large_of(member, &node->peers[i]);
    struct peer *former = node_peer_of(node, former_leader);
    struct header header;
    uint64_t stream = former != NULL ? assembly_peek(former->assembling, &header) : 0;
    if (stream != 0 && is_of_protocol(member, &header)) {
        former->abandoned_stream = stream;
        drop_assembling(node, former);
    }
}

static void send_to_peer(struct node *node, struct peer *peer, struct span message, struct blob *blob, bool queues)
{
    if (!peer->connected) {
        if (peer->on_demand)
            node_send_later(node, peer, message);
        else
            peer->contact.unsent++;
        return;
    }
    peer->needed_ns = node->now_ns;
    bool taken = has_room(node, peer, message.size) && (queues ? queue_large(node, peer, message, blob)
                                                               : buffer_append(&peer->out, message.data, message.size));
    if (!taken) {
        peer->dropped++;
        return;
    }
    node->counters.messages_out++;
    node->counters.bytes_out += message.size;
}

void node_send(struct node *node, struct member *member, uint32_t to, struct span message, struct blob *blob)
{
    if (to == node->options->id) {
        invariant(buffer_append(&member->queued.to_self, message.data, message.size),
                  "an own message has room in the heap");
        member->touched = true;
        return;
    }
    struct peer *peer = node_peer_of(node, to);
    if (peer != NULL)
        send_to_peer(node, peer, message, blob, message.size > NODE_FRAME_SIZE_MAX);
}

static bool has_queued_alike(const struct peer *peer, struct span message)
{
    struct header header, queued;
    header_decode(message.data, &header);
    for (const struct large *large = peer->large_first; large != NULL; large = large->next) {
        header_decode(large->blob->bytes, &queued);
        if (queued.kind == header.kind && queued.group == header.group && queued.slot == header.slot &&
            queued.type == header.type)
            return true;
    }
    return false;
}

void node_send_in_order(struct node *node, struct member *member, uint32_t to, struct span message, struct blob *blob)
{
    struct peer *peer = node_peer_of(node, to);
    if (peer != NULL && peer->large_first != NULL && has_queued_alike(peer, message))
        send_to_peer(node, peer, message, blob, true);
    else
        node_send(node, member, to, message, blob);
}

void node_send_own(struct node *node, uint32_t group, uint32_t to, uint16_t type, const struct message_type *layout,
                   const void *body)
{
    struct member *member = node_member_of(node, group);
    enum message_proof kind = layout->proof == PROOF_NONE ? PROOF_NONE : proof_kind(member->spec, layout);
    uint8_t head[MESSAGE_HEAD_SIZE_MAX];
    struct span tail = {0};
    size_t head_size = message_encode(layout, body, head, &tail), size = head_size + tail.size;
    struct header header = node_header(node, HEADER_NODE, group, 0, type);
    header.length = (uint32_t)(size + (kind == PROOF_NONE ? 0 : proof_size(member->spec, kind)));
    struct blob *blob = node_blob_make(node, HEADER_SIZE + header.length);
    if (blob == NULL)
        return;
    uint8_t *out = blob->bytes + HEADER_SIZE;
    memcpy(out, head, head_size);
    if (tail.size > 0)
        memcpy(out + head_size, tail.data, tail.size);
    if (kind != PROOF_NONE)
        proof_make(&node->options->proofs, member->spec, kind, &header, span_of(out, size), to, out + size);
    header_seal(0, &header, span_of(out, header.length), (struct span){0}, blob->bytes);
    (tail.size > 0 ? node_send_in_order : node_send)(node, member, to, span_of(blob->bytes, blob->size), blob);
    node_blob_release(node, blob);
}

/* Returns how many bytes of the message it has laid out; 0 if there is no memory. */
static size_t lay_out_next(struct node *node, struct peer *peer, const struct large *large)
{
    const struct blob *blob = large->blob;
    if (blob->size <= NODE_FRAME_SIZE_MAX)
        return buffer_append(&peer->out, blob->bytes, blob->size) ? blob->size : 0;
    size_t size = blob->size - large->sent < FRAGMENT_BYTES ? blob->size - large->sent : FRAGMENT_BYTES;
    struct span body = {blob->bytes + large->sent, size};
    struct header header = node_header(node, HEADER_FRAGMENT, 0, 0, 0);
    header.length = (uint32_t)size;
    header.sequence = large->stream;
    header.position = large->sent;
    header.synced = blob->size;
    uint8_t *out = buffer_grow(&peer->out, HEADER_SIZE + size);
    if (out == NULL)
        return 0;
    header_seal(0, &header, body, (struct span){0}, out);
    memcpy(out + HEADER_SIZE, body.data, size);
    return size;
}

/* Lays out the next fragment of the first queued message. */
static void add_fragment(struct node *node, struct peer *peer)
{
    struct large *large = peer->large_first;
    const struct blob *blob = large->blob;
    size_t size = lay_out_next(node, peer, large);
    large->sent += size;
    peer->large_bytes -= size;
    if (large->sent < blob->size) return;
    peer->large_first = large->next;
    if (peer->large_first == NULL) peer->large_last = NULL;
    node_blob_release(node, large->blob);
    heap_free(node->heap, large);
}

/* Not inlined: hosts ask for the output of each peer in each turn, and mostly there is none. */
__attribute__((noinline)) static void add_fragments(struct node *node, struct peer *peer)
{
    while (peer->large_first != NULL && peer->out.size - peer->out_sent < REFILL_BYTES) {
        size_t before = peer->out.size;
        add_fragment(node, peer);
        if (peer->out.size == before) break;
    }
}

struct span node_output(struct node *node, uint32_t id)
{
    struct peer *peer = node_peer_of(node, id);
    if (peer == NULL)
        return (struct span){0};
    if (peer->large_first != NULL)
        add_fragments(node, peer);
    if (peer->out.size == 0) return (struct span){0};
    return (struct span){peer->out.data + peer->out_sent, peer->out.size - peer->out_sent};
}

uint32_t node_next_with_output(const struct node *node, uint32_t *place)
{
    for (const struct peer *peer = node->peers + *place, *end = node->peers + node->peer_count; peer < end; peer++) {
        if ((peer->out.size > 0 || peer->large_first != NULL) && peer->id != 0) {
            *place = (uint32_t)(peer - node->peers) + 1;
            return peer->id;
        }
    }
    return 0;
}

void node_output_sent(struct node *node, uint32_t id, size_t size)
{
    struct peer *peer = node_peer_of(node, id);
    if (peer == NULL) return;
    peer->out_sent += size;
    if (peer->out_sent == peer->out.size) {
        buffer_clear(&peer->out);
        peer->out_sent = 0;
    } else if (peer->out_sent > REFILL_BYTES) {
        buffer_consume(&peer->out, peer->out_sent);
        peer->out_sent = 0;
    }
}

/* ---- in ---- */

static void queue_input(struct node *node, struct peer *peer, const uint8_t *bytes, struct assembly *assembly)
{
    bool room = array_reserve(node->heap, &node->inputs, &node->input_capacity, node->input_count + 1);
    invariant(room, "the list of a turn's messages has room in the node's heap");
    node->inputs[node->input_count++] = (struct input){.peer = peer, .bytes = bytes, .assembly = assembly};
}

/* A node may drop messages above its own limit, so a command that only some nodes take could block the log. The default
 * limit is the lowest that options can give, so a lying node cannot push the result below it. */
uint64_t node_command_bytes_max(const struct node *node)
{
    uint64_t bytes = node->options->groups[0].tuning.command_bytes_max;
    for (uint32_t i = 0; i < node->peer_count && bytes > COMMAND_BYTES_DEFAULT; i++) {
        uint64_t told = (uint64_t)node->peers[i].card.command_mib << 20;
        if (peer_is_node(&node->peers[i]) && node->peers[i].card.level != 0 && told >> 20 < bytes >> 20)
            bytes = told > COMMAND_BYTES_DEFAULT ? told : COMMAND_BYTES_DEFAULT;
    }
    return bytes;
}

/* The log may hold a command from a time when the limit was higher than this node's is now. The node takes it if its
 * memory has room for the three copies. Where nodes may lie, a correct one must still have that higher limit. */
static bool may_be_earlier_command(const struct node *node, uint64_t bytes)
{
    enum { HIGHEST_LIMIT_BYTES = 513 << 20 /* that options can give */, MEMORY_PARTS = 4 };
    if (bytes <= COMMAND_BYTES_DEFAULT || bytes > HIGHEST_LIMIT_BYTES ||
        bytes > node->options->memory_bytes / MEMORY_PARTS || bytes > node->options->working_bytes / MEMORY_PARTS)
        return false;
    const struct group_spec *spec = node->member_count > 0 ? node->members[0]->spec : &node->options->groups[0];
    uint32_t higher = 0;
    for (uint32_t i = 0; i < node->peer_count; i++)
        higher += peer_is_node(&node->peers[i]) && (uint64_t)node->peers[i].card.command_mib >= bytes >> 20;
    return group_can(spec)->trust_one_node || higher > spec->k;
}

static bool is_too_large(const struct node *node, const struct peer *peer, uint64_t size)
{
    const struct tuning *tuning = &node->options->groups[0].tuning;
    uint64_t beside_command = tuning->append_bytes_max + NODE_FRAME_SIZE_MAX;
    return size > tuning->command_bytes_max + beside_command &&
           !(peer_is_node(peer) && may_be_earlier_command(node, size - beside_command));
}

/* The whole message inside a stream of fragments is checked like one that came in one piece. */
static void assembled(struct node *node, struct peer *peer)
{
    struct span message = assembly_message(peer->assembling);
    const uint8_t *bytes = message.data;
    struct header header;
    header_decode(bytes, &header);
    struct span body = {bytes + HEADER_SIZE, message.size - HEADER_SIZE};
    bool good = header.magic == HEADER_MAGIC && header.length == body.size && header.sender == peer->id &&
                header.version >= HEADER_VERSION_OLDEST && header.version <= HEADER_VERSION &&
                (header.kind == HEADER_MESSAGE || header.kind == HEADER_CLIENT || header.kind == HEADER_NODE) &&
                header_crc(0, bytes, body, (struct span){0}) == header.crc;
    if (good) {
        queue_input(node, peer, NULL, peer->assembling);
        peer->assembling = NULL;
    } else {
        node_reject(node, REJECT_FRAGMENT);
        drop_assembling(node, peer);
    }
}

static void fragment(struct node *node, struct peer *peer, const struct header *header, const uint8_t *body)
{
    if (peer->abandoned_stream != 0 && header->sequence == peer->abandoned_stream)
        return;
    if (header->position == 0) {
        drop_assembling(node, peer);
        if (header->synced == 0 && header->length == 0)
            return; /* cancel_stream */
        if (header->synced <= HEADER_SIZE || is_too_large(node, peer, header->synced)) {
            node_reject(node, REJECT_LENGTH);
            return;
        }
        if (!node_takes_message(node, header->synced)) {
            peer->abandoned_stream = header->sequence;
            return;
        }
        peer->assembling = assembly_begin(node, header->sequence, header->synced);
    }
    if (peer->assembling == NULL || !assembly_add(node, peer->assembling, header, body))
        node_reject(node, REJECT_FRAGMENT);
    else if (assembly_is_complete(peer->assembling))
        assembled(node, peer);
}

/* The message bears no proof, and a gateway has no use for it. */
static void hear_busy(struct node *node, struct peer *peer)
{
    if (peer_is_node(peer) && node_can(node)->join_cluster)
        peer->is_busy = node->busy.has_news = true;
}

int64_t node_receive(struct node *node, uint32_t id, const uint8_t *bytes, size_t size)
{
    struct peer *peer = node_peer_of(node, id);
    if (peer == NULL || !peer->connected)
        return ERROR_INVALID;
    size_t at = 0;
    while (size - at >= HEADER_SIZE) {
        const uint8_t *message = bytes + at;
        struct header header;
        header_decode(message, &header);
        if (header.magic != HEADER_MAGIC || header.length > NODE_FRAME_SIZE_MAX) {
            node_reject(node, header.magic != HEADER_MAGIC ? REJECT_MAGIC : REJECT_LENGTH);
            return ERROR_INVALID;
        }
        size_t whole = HEADER_SIZE + (size_t)header.length;
        if (size - at < whole) break;
        at += whole;
        node->counters.messages_in++;
        struct span body = {message + HEADER_SIZE, header.length};
        if (header_crc(0, message, body, (struct span){0}) != header.crc) node_reject(node, REJECT_CRC);
        else if (header.version < HEADER_VERSION_OLDEST || header.version > HEADER_VERSION) node_reject(node, REJECT_VERSION);
        else if (header.sender != id) node_reject(node, REJECT_SENDER);
        else if (header.kind == HEADER_FRAGMENT) fragment(node, peer, &header, message + HEADER_SIZE);
        else if (header.kind == HEADER_NODE && header.type == NODE_BUSY)
            hear_busy(node, peer);
        else if (header.kind == HEADER_MESSAGE || header.kind == HEADER_NODE || header.kind == HEADER_CLIENT)
            queue_input(node, peer, message, NULL);
        else
            node_reject(node, REJECT_TYPE);
    }
    node->counters.bytes_in += at;
    return (int64_t)at;
}

void node_inputs_drop(struct node *node)
{
    for (uint32_t i = 0; i < node->input_count; i++)
        if (node->inputs[i].assembly != NULL)
            assembly_free(node, node->inputs[i].assembly);
    node->input_count = 0;
}

bool node_peer_status(const struct node *node, uint32_t place, struct node_peer_status *out)
{
    uint32_t at = 0;
    for (uint32_t used = 0; at < node->peer_count; at++)
        if (node->peers[at].id != 0 && used++ == place) break;
    if (at == node->peer_count) return false;
    const struct peer *peer = &node->peers[at];
    *out = (struct node_peer_status){.node = peer->id,
                                     .client = !peer_is_node(peer),
                                     .stranger = peer->kind == PEER_KIND_STRANGER,
                                     .connected = peer->connected || peer_is_dormant(peer),
                                     .heard = peer->heard || peer_is_dormant(peer),
                                     .incarnation = peer->incarnation,
                                     .client_address = span_string(peer->client_address),
                                     .tls_address = span_string(peer->tls_address),
                                     .plain_closed = peer->plain_closed,
                                     .cluster_mode = peer->cluster_mode,
                                     .cluster_port = peer->cluster_port,
                                     .connected_ns = peer->connected_ns,
                                     .last_heard_ns = peer_is_dormant(peer) ? node->now_ns : peer->last_heard_ns,
                                     .output_bytes = peer->out.size - peer->out_sent + peer->large_bytes,
                                     .dropped = peer->dropped,
                                     .unproven = peer->unproven,
                                     .contact = &peer->contact,
                                     .suspicion = peer->suspicion,
                                     .watched_by = peer->watched ? node->options->detector->part.name : NULL,
                                     .cut_off = peer->cut_off};
    return true;
}

static void proofs_enrol(const struct node *node, uint32_t client, const uint8_t *key)
{
    const struct proof_door *proofs = &node->options->proofs;
    if (proofs->enrol != NULL)
        proofs->enrol(proofs->context, client, key);
}

void node_peer_remove(struct node *node, struct peer *peer)
{
    if (peer->keyed)
        proofs_enrol(node, peer->id, NULL);
    node_peer_forget(node, peer);
    peer_drop_waiting(peer);
    peer_parts_clear(node, peer);
    *peer = (struct peer){.kind = PEER_KIND_GATEWAY, .out = peer->out}; /* messages of this turn that name it are
                                                                           dropped */
}

struct peer *node_peer_add(struct node *node, uint32_t id)
{
    uint32_t place = 0;
    while (place < node->peer_count && node->peers[place].id != 0)
        place++;
    if (place == node->peer_capacity)
        return NULL;
    if (place == node->peer_count)
        buffer_init(&node->peers[node->peer_count++].out, node->heap);
    node->peer_places[(uint8_t)id] = (uint16_t)place;
    peer_parts_clear(node, &node->peers[place]);
    node->peers[place] =
        (struct peer){.id = id, .kind = PEER_KIND_GATEWAY, .lost_ns = node->now_ns, .out = node->peers[place].out};
    return &node->peers[place];
}

void node_peer_key(struct node *node, struct peer *peer, const uint8_t *key)
{
    memcpy(peer->key, key, sizeof peer->key);
    peer->keyed = true;
    proofs_enrol(node, peer->id, key);
}

/* A client may be enrolled without a key, for groups that need none. */
bool member_may_prove(const struct member *member, const struct peer *client)
{
    return client->keyed || peer_is_node(client) || !spec_proven(member->spec);
}

const struct peer *member_client(const struct member *member, uint32_t id, uint64_t incarnation)
{
    const struct peer *peer = id == member->node->options->id ? NULL : node_peer_of(member->node, id);
    bool here = peer != NULL && peer_is_gateway(peer) && member->role->votes && peer->connected &&
                peer->incarnation == incarnation;
    return here && member_may_prove(member, peer) ? peer : NULL;
}

void node_peer_seated(struct node *node, struct peer *peer)
{
    parts_on_peer(node, peer, PEER_ON_SEAT);
}

void node_talk_send(struct node *node, struct peer *to, uint16_t type, const struct message_type *layout,
                    const void *body)
{
    if (!to->connected)
        return;
    uint8_t head[MESSAGE_HEAD_SIZE_MAX];
    struct span tail;
    size_t size = message_encode(layout, body, head, &tail);
    struct header header = node_header(node, HEADER_NODE, 0, 0, type);
    header.length = (uint32_t)(size + tail.size);
    uint8_t *out = buffer_grow(&to->out, HEADER_SIZE + header.length);
    invariant(out != NULL, "what nodes say of themselves has room in the node's heap");
    header_seal(0, &header, span_of(head, size), tail, out);
    memcpy(out + HEADER_SIZE, head, size);
    if (tail.size > 0)
        memcpy(out + HEADER_SIZE + size, tail.data, tail.size);
}

bool node_talk_decode(struct node *node, const struct message_type *layout, struct span body, void *out)
{
    if (message_decode(layout, body, out))
        return true;
    node_reject(node, REJECT_BODY);
    return false;
}

bool node_doubts(const struct node *node)
{
    return !group_can(&node->options->groups[0])->trust_one_node;
}
