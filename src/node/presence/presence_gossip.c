/* Which nodes are up (presence.h).
 *
 * A node has evidence of the peers that it is connected with: it hears them, or it has lost a connection that it
 * needed. Each second, and soon after it has changed its mind, it tells the age of its latest evidence of every node to
 * a few others: the voters of the first group tell each other, and a follower exchanges it with the node that it
 * follows. The more recent evidence wins, and a node of which there is no recent evidence counts as down.
 *
 * An entry also has a digest of the node's *profile*, which is what its greeting and its ports would tell. A node that
 * has another profile asks for it.
 *
 *   entry = u32 node, u16 age in ticks with RUNNING, u16 digest */
#include "base/crc32c.h"
#include "base/time.h"
#include "node/node_links.h"
#include "node/presence/presence.h"
#include "node/succession/succession.h"

enum {
    ENTRY_SIZE = 8,
    RUNNING = 0x8000,
    TICK_MS = 20,
    SOON_MS = 50,
    SILENCE_MS = 3000,   /* of a connected node, which is asked for the time each second */
    OUTDATED_MS = 12000, /* evidence takes up to a second for each of at most seven steps between two followers */
    ADDRESSES_SIZE = sizeof(((struct peer *)0)->client_address) + sizeof(((struct peer *)0)->tls_address),
};

#define LIST_FIELDS(FIELD, S) FIELD(S, BYTES, entries)
#define ASK_FIELDS(FIELD, S) FIELD(S, NODE, node)
#define PROFILE_FIELDS(FIELD, S)                                                                                       \
    FIELD(S, NODE, node) FIELD(S, U64, start) FIELD(S, U8, level) FIELD(S, U8, holds_level)                            \
    FIELD(S, U32, command_mib) FIELD(S, U8, plain_closed) FIELD(S, U8, cluster_mode) FIELD(S, U32, cluster_port)       \
    FIELD(S, BYTES, addresses)
MESSAGE_STRUCT(presence_list, LIST_FIELDS)
MESSAGE_STRUCT(presence_ask, ASK_FIELDS)
MESSAGE_STRUCT(presence_profile, PROFILE_FIELDS)
static const struct field list_fields[] = {MESSAGE_FIELDS(presence_list, LIST_FIELDS)};
static const struct field ask_fields[] = {MESSAGE_FIELDS(presence_ask, ASK_FIELDS)};
static const struct field profile_fields[] = {MESSAGE_FIELDS(presence_profile, PROFILE_FIELDS)};
static const struct message_type list_type = MESSAGE_TYPE("PRESENCE", presence_list, list_fields);
static const struct message_type ask_type = MESSAGE_TYPE("PROFILE-ASK", presence_ask, ask_fields);
static const struct message_type profile_type = MESSAGE_TYPE("PROFILE", presence_profile, profile_fields);

/* ---- profiles ---- */

/* `addresses` gets the plain address, a zero, and the address for TLS. */
static struct presence_profile profile_of(const struct node *node, const struct peer *peer,
                                          uint8_t addresses[ADDRESSES_SIZE])
{
    size_t plain = strlen(peer->client_address) + 1, tls = strlen(peer->tls_address);
    memcpy(addresses, peer->client_address, plain);
    memcpy(addresses + plain, peer->tls_address, tls);
    return (struct presence_profile){.node = peer->id,
                                     .start = node_peer_latest_start(node, peer->id),
                                     .level = (uint8_t)peer->card.level,
                                     .holds_level = peer->card.holds_level,
                                     .command_mib = peer->card.command_mib,
                                     .plain_closed = peer->plain_closed,
                                     .cluster_mode = peer->cluster_mode,
                                     .cluster_port = peer->cluster_port,
                                     .addresses = span_of(addresses, plain + tls)};
}

static uint16_t profile_digest(const struct node *node, const struct peer *peer)
{
    uint8_t addresses[ADDRESSES_SIZE], head[MESSAGE_HEAD_SIZE_MAX];
    const struct presence_profile profile = profile_of(node, peer, addresses);
    struct span tail;
    size_t size = message_encode(&profile_type, &profile, head, &tail);
    return (uint16_t)crc32c(crc32c(0, head, size), tail.data, tail.size);
}

/* An address is passed on in lines of INFO and CLUSTER NODES, so it gets no characters that would break them. */
static void take_address(struct span *rest, char *out, size_t size)
{
    size_t length = 0;
    for (const uint8_t *byte; (byte = span_take(rest, 1)) != NULL && *byte != 0;)
        if (length + 1 < size)
            out[length++] = (char)(*byte > ' ' && *byte <= '~' && *byte != ',' ? *byte : '?');
    out[length] = '\0';
}

static void take_profile(struct node *node, const struct presence_profile *profile)
{
    struct peer *peer = node_peer_of(node, profile->node);
    if (peer == NULL || !peer_is_node(peer) || peer->connected)
        return;
    struct span addresses = profile->addresses;
    peer->told_start = profile->start;
    peer->card.level = profile->level;
    peer->card.holds_level = profile->holds_level != 0;
    peer->card.command_mib = profile->command_mib;
    peer->plain_closed = profile->plain_closed != 0;
    peer->cluster_mode = profile->cluster_mode != 0;
    peer->cluster_port = (uint16_t)profile->cluster_port;
    take_address(&addresses, peer->client_address, sizeof peer->client_address);
    take_address(&addresses, peer->tls_address, sizeof peer->tls_address);
}

static void tell_profile(struct node *node, struct peer *to, uint32_t id)
{
    const struct peer *peer = node_peer_of(node, id);
    uint8_t addresses[ADDRESSES_SIZE];
    if (peer == NULL || peer->card.level == 0)
        return;
    const struct presence_profile profile = profile_of(node, peer, addresses);
    node_talk_send(node, to, PRESENCE_PROFILE, &profile_type, &profile);
}

/* ---- evidence ---- */

static void judge(struct node *node, struct peer *peer)
{
    struct presence *self = presence_of(node);
    const struct peer_presence *state = peer_presence_of(node, peer);
    bool up = state->running && node->now_ns - state->as_of_ns < OUTDATED_MS * NS_PER_MS;
    if (up != peer->up && self->gossip_ns > self->told_ns + SOON_MS * NS_PER_MS)
        self->gossip_ns = self->told_ns + SOON_MS * NS_PER_MS;
    peer->up = up;
}

/* False: there is more recent evidence. */
static bool note(struct node *node, struct peer *peer, bool running, int64_t as_of_ns)
{
    struct peer_presence *state = peer_presence_of(node, peer);
    if (state->as_of_ns != 0 && as_of_ns < state->as_of_ns)
        return false;
    state->as_of_ns = as_of_ns;
    state->running = running;
    judge(node, peer);
    return true;
}

void presence_hint(struct node *node, uint32_t id, enum peer_state state)
{
    struct peer *peer = node_peer_of(node, id);
    if (peer != NULL && state == PEER_CONNECTED)
        peer->told_start = 0;
    if (peer != NULL && (state == PEER_CONNECTED || (state == PEER_LOST && peer_is_wanted(node, peer))))
        (void)note(node, peer, state == PEER_CONNECTED, node->now_ns);
}

static void observe(struct node *node, struct peer *peer)
{
    bool heard = node->now_ns - peer->last_heard_ns < SILENCE_MS * NS_PER_MS;
    if (peer->connected)
        (void)note(node, peer, heard, peer->last_heard_ns + (heard ? 0 : SILENCE_MS * NS_PER_MS / 2));
    judge(node, peer);
}

/* ---- telling ---- */

void presence_gossip(struct node *node)
{
    uint8_t entries[ROSTER_NODES_MAX * ENTRY_SIZE];
    size_t size = 0;
    struct peer *end = node->peers + node->peer_count;
    for (struct peer *peer = node->peers; peer < end && size < sizeof entries; peer++) {
        const struct peer_presence *state = peer_presence_of(node, peer);
        if (!peer_is_node(peer))
            continue;
        observe(node, peer);
        /* The age is rounded up, so that evidence does not become younger on its way. */
        int64_t ticks = (node->now_ns - state->as_of_ns + node->farthest_ns) / (TICK_MS * NS_PER_MS) + 1;
        if (state->as_of_ns == 0 || ticks < 0 || ticks > OUTDATED_MS / TICK_MS)
            continue;
        store_u32(entries + size, peer->id);
        store_u16(entries + size + 4, (uint16_t)(ticks | (state->running ? RUNNING : 0)));
        store_u16(entries + size + 6, profile_digest(node, peer));
        size += ENTRY_SIZE;
    }
    bool tells = !rule_is_off(&node->options->groups[0], SAFEGUARD_PRESENCE_TOLD);
    for (struct peer *peer = node->peers; tells && peer < end; peer++)
        if (peer_is_node(peer) && node_is_neighbour(node, peer))
            node_talk_send(node, peer, PRESENCE_LIST, &list_type, &(struct presence_list){span_of(entries, size)});
    presence_of(node)->told_ns = node->now_ns;
    presence_of(node)->gossip_ns = node->now_ns + NS_PER_S;
}

static void take_list(struct node *node, struct peer *from, struct span entries)
{
    for (const uint8_t *entry; (entry = span_take(&entries, ENTRY_SIZE)) != NULL;) {
        struct peer *peer = node_peer_of(node, load_u32(entry));
        uint16_t age = load_u16(entry + 4);
        if (peer == NULL || !peer_is_node(peer) || peer->connected)
            continue;
        bool recent = note(node, peer, (age & RUNNING) != 0, node->now_ns - (age & ~RUNNING) * (TICK_MS * NS_PER_MS));
        if ((recent || peer->card.level == 0) && load_u16(entry + 6) != profile_digest(node, peer))
            node_talk_send(node, from, PRESENCE_ASK, &ask_type, &(struct presence_ask){peer->id});
    }
}

void presence_receive(struct node *node, struct peer *from, const struct header *header, struct span body)
{
    struct presence_list list;
    struct presence_ask ask;
    struct presence_profile profile;
    if (header->type == PRESENCE_LIST && node_talk_decode(node, &list_type, body, &list))
        take_list(node, from, list.entries);
    else if (header->type == PRESENCE_ASK && node_talk_decode(node, &ask_type, body, &ask))
        tell_profile(node, from, ask.node);
    else if (header->type == PRESENCE_PROFILE && node_talk_decode(node, &profile_type, body, &profile))
        take_profile(node, &profile);
}
