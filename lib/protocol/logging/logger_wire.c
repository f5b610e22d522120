/* Packets: sessions, the channels, and what is piggybacked on them (logger.h).
 *
 * Every packet says all that its receiver needs to know of its sender. Who waits for something asks at each tick, and
 * sends again from the last acknowledgement when an answer shows no progress. So idle processes are silent. */
#include "base/hash.h"
#include "lib/protocol/logging/logger_internal.h"

enum { STALLED_TICKS = 2, ACKNOWLEDGEMENTS = 4 /* for a channel's worth of unacknowledged packets */ };

static const struct field fields[] = {MESSAGE_FIELDS(logger_packet, LOGGER_PACKET_FIELDS)};
const struct message_type logger_packet_types[LOGGER_PACKET_TYPES] = {
    [LOGGER_MESSAGE] = MESSAGE_TYPE("MESSAGE", logger_packet, fields),
    [LOGGER_STATUS] = MESSAGE_TYPE("STATUS", logger_packet, fields),
    [LOGGER_RECOVERY] = MESSAGE_TYPE("RECOVERY", logger_packet, fields),
    [LOGGER_ORDER] = MESSAGE_TYPE("ORDER", logger_packet, fields),
};

static bool has_vectors(const struct logger *self)
{
    return logger_is(self, LOGGER_OPTIMISTIC) || logger_holds(self);
}

/* Under the optimistic scheme, offsets and stable positions mean nothing while they may still be taken back. */
static bool is_firm(const struct logger *self, unsigned phase)
{
    return phase >= (logger_is(self, LOGGER_OPTIMISTIC) ? LOGGER_READY : LOGGER_ASKING);
}

static uint64_t flight_bytes(const struct logger *self)
{
    return smaller((uint64_t)self->options.packets_max * self->options.data_bytes_max, self->options.window_bytes);
}

/* ---- sessions ---- */

void logger_owe_all(struct logger *self)
{
    for (uint32_t place = 0; place < self->options.count; place++)
        self->peers[place].owed = true;
}

void logger_begin_session(struct logger *self)
{
    self->session = 0;
    for (uint32_t place = 0; place < self->options.count; place++) {
        struct logger_peer *peer = &self->peers[place];
        self->session = hash_mix(self->session, peer->life);
        peer->phase = LOGGER_OPENING;
        peer->owed = peer->asks = true;
        peer->held_sent = peer->held_acknowledged = peer->held_received = peer->awaited = 0;
        memset(peer->knows, 0, sizeof peer->knows);
        if (logger_is(self, LOGGER_OPTIMISTIC) && place != self->options.self)
            peer->stable = 0;
    }
    if (logger_is(self, LOGGER_OPTIMISTIC))
        self->phase = LOGGER_ASKING;
}

static void hear_lives(struct logger *self, const uint8_t *lives)
{
    bool later = false;
    for (uint32_t place = 0; place < self->options.count; place++) {
        uint64_t told = load_u64(lives + 8 * place), *life = &self->peers[place].life;
        if (place == self->options.self && told != *life && told >> 32 >= *life >> 32) {
            logger_fail(self, LOGGER_OUTDATED);
        } else if (told >> 32 > *life >> 32) {
            *life = told;
            later = true;
        }
    }
    if (later)
        logger_begin_session(self);
}

/* ---- receiving ---- */

static void hear_status(struct logger *self, struct logger_peer *peer, const struct logger_packet *packet)
{
    bool congested = (packet->flags & LOGGER_CONGESTED) != 0, was_firm = is_firm(self, peer->phase);
    self->met = peer->answered = true;
    peer->congested = congested;
    peer->lazy = (packet->flags & LOGGER_LAZY) != 0;
    self->hurried |= (packet->flags & LOGGER_AWAITS) != 0;
    peer->phase = (uint8_t)larger(peer->phase, packet->phase);
    if (packet->released > stream_end(&peer->in))
        logger_fail(self, LOGGER_OUTDATED);
    if (!is_firm(self, packet->phase))
        return;
    if (!was_firm)
        peer->sent = peer->received = packet->received;
    if (!was_firm || packet->received > peer->received || packet->held_received > peer->held_acknowledged)
        peer->stalled = 0;
    peer->received = larger(peer->received, packet->received);
    peer->released = larger(peer->released, packet->safe);
    peer->wanted = larger(peer->wanted, packet->wanted);
    peer->held_acknowledged = larger(peer->held_acknowledged, packet->held_received);
}

static void hear_vectors(struct logger *self, struct logger_peer *peer, const uint8_t *vectors, bool firm)
{
    for (uint32_t place = 0; place < self->options.count; place++) {
        struct logger_peer *whose = &self->peers[place];
        uint64_t stable = load_u64(vectors + 16 * place + 8);
        peer->knows[place] = larger(peer->knows[place], load_u64(vectors + 16 * place));
        if (place == self->options.self && stable > whose->stable && logger_holds(self))
            logger_fail(self, LOGGER_OUTDATED);
        if (place == self->options.self || !firm || stable <= whose->stable)
            continue;
        whose->stable = stable;
        self->held_stale = true;
        if (logger_holds(self))
            whose->known = larger(whose->known, stable);
    }
}

/* Nothing is taken behind a gap, so who holds a determinant also holds those of its causes. */
static bool hear_determinants(struct logger *self, struct logger_peer *peer, const struct logger_packet *packet,
                              const uint8_t *bytes)
{
    if (packet->held_from > peer->held_received)
        return false;
    struct logger_entry entry;
    for (uint32_t i = 0; i < packet->determinants; i++)
        if (logger_read_entry(self, bytes + (size_t)i * LOGGER_ENTRY_SIZE, &entry) &&
            (entry.process != self->options.self || self->phase == LOGGER_ASKING))
            logger_learn(self, entry);
    peer->held_received = larger(peer->held_received, packet->held_to);
    return true;
}

static void hear_data(struct logger *self, struct logger_peer *peer, uint64_t offset, struct span data,
                      const uint8_t *vectors)
{
    uint64_t end = stream_end(&peer->in);
    if (offset > end || !is_firm(self, self->phase) || span_take(&data, end - offset) == NULL || data.size == 0)
        return;
    logger_put(self, &peer->in.bytes, data);
    for (uint32_t place = 0; place < self->options.count && logger_is(self, LOGGER_OPTIMISTIC); place++)
        self->peers[place].needed = larger(self->peers[place].needed, load_u64(vectors + 16 * place));
    peer->owed |= stream_end(&peer->in) >= peer->acknowledged + flight_bytes(self) / ACKNOWLEDGEMENTS;
}

/* Of two that log in different ways, the newcomer gives up. */
static void hear_stranger(struct logger *self, struct logger_peer *peer, const struct logger_packet *packet)
{
    bool asks = (packet->flags & LOGGER_ASKS) != 0;
    peer->owed |= asks;
    if (!asks && !self->met)
        logger_fail(self, LOGGER_UNLIKE);
}

bool logger_receive(struct logger *self, uint32_t from, const struct logger_packet *packet)
{
    size_t count = self->options.count;
    if (from >= count || from == self->options.self || packet->phase == LOGGER_OPENING ||
        packet->phase > LOGGER_RUNNING)
        return false;
    struct logger_peer *peer = &self->peers[from];
    if (self->phase == LOGGER_OPENING || self->failure != LOGGER_SOUND)
        return true;
    if (packet->manner != logger_manner(self)) {
        hear_stranger(self, peer, packet);
        return true;
    }
    size_t lives_size = (packet->flags & LOGGER_HAS_LIVES) != 0 ? 8 * count : 0;
    size_t vectors_size = has_vectors(self) ? 16 * count : 0;
    size_t size = lives_size + vectors_size + (size_t)packet->determinants * LOGGER_ENTRY_SIZE;
    if (size > packet->bytes.size || (packet->determinants > 0 && !logger_holds(self)))
        return false;
    struct span data = packet->bytes;
    const uint8_t *lives = span_take(&data, lives_size), *vectors = span_take(&data, vectors_size);
    const uint8_t *determinants = span_take(&data, size - lives_size - vectors_size);
    if (lives_size > 0)
        hear_lives(self, lives);
    peer->owed |= (packet->flags & LOGGER_ASKS) != 0;
    if (packet->session != self->session) {
        peer->lacks_lives = true;
        return true;
    }
    hear_status(self, peer, packet);
    if (vectors_size > 0)
        hear_vectors(self, peer, vectors, is_firm(self, packet->phase));
    if (hear_determinants(self, peer, packet, determinants))
        hear_data(self, peer, packet->offset, data, vectors);
    if (logger_is(self, LOGGER_SENDER_BASED))
        logger_hear_order(self, from, packet);
    return true;
}

/* ---- sending ---- */

static uint64_t sendable_end(const struct logger *self, const struct logger_peer *peer)
{
    bool waits = (logger_is(self, LOGGER_PESSIMISTIC) || logger_is(self, LOGGER_SENDER_BASED)) &&
                 self->position > self->committed && !logger_breaks(self, LOGGER_SENT_BEFORE_LOGGED);
    return waits ? peer->logged : stream_end(&peer->out);
}

static void put_vectors(struct logger *self, struct logger_peer *peer, struct logger_packet *packet)
{
    buffer_clear(&self->packet);
    if (peer->phase == LOGGER_OPENING || peer->lacks_lives) {
        packet->flags |= LOGGER_HAS_LIVES;
        for (uint32_t place = 0; place < self->options.count; place++)
            logger_put_u64(self, &self->packet, self->peers[place].life);
    }
    for (uint32_t place = 0; place < self->options.count && has_vectors(self); place++) {
        logger_put_u64(self, &self->packet, self->peers[place].known);
        logger_put_u64(self, &self->packet, self->peers[place].stable);
    }
}

/* Adds those that the other may lack, as far as they fit. True: all did. */
static bool put_determinants(struct logger *self, struct logger_peer *peer, struct logger_packet *packet)
{
    packet->held_from = peer->held_sent;
    packet->held_to = self->held_count;
    for (uint32_t i = logger_held_after(self, peer->held_sent); i < self->held.count; i++) {
        const struct logger_entry *entry = &self->held.list[i];
        const struct logger_peer *whose = &self->peers[entry->process];
        bool of_third = whose != peer && whose != logger_own(self);
        if (entry->end <= larger(peer->knows[entry->process], whose->stable) ||
            (of_third && logger_is(self, LOGGER_SENDER_BASED)))
            continue;
        if (self->packet.size + LOGGER_ENTRY_SIZE > self->options.packet_bytes_max) {
            packet->held_to = entry->number - 1;
            return false;
        }
        logger_put_entry(self, &self->packet, entry);
        packet->determinants++;
    }
    return true;
}

static struct logger_packet status_for(const struct logger *self, const struct logger_peer *peer)
{
    return (struct logger_packet){
        .offset = peer->sent,
        .received = stream_end(&peer->in),
        .safe = peer->safe,
        .released = peer->released,
        .wanted = self->has_taken && !self->options.at_receiver ? peer->taken.out : 0,
        .held_received = peer->held_received,
        .session = self->session,
        .manner = logger_manner(self),
        .phase = (uint8_t)self->phase,
        .flags = (uint8_t)((peer->asks ? LOGGER_ASKS : 0) | (self->congested ? LOGGER_CONGESTED : 0) |
                           (peer->forgot ? LOGGER_FORGOT : 0) | (self->lazy ? LOGGER_LAZY : 0) |
                           (peer->awaited > peer->stable ? LOGGER_AWAITS : 0)),
    };
}

static bool lacks_own_order(const struct logger *self, const struct logger_peer *peer)
{
    return peer->knows[self->options.self] < peer->returned && peer->phase != LOGGER_OPENING;
}

/* False: there was nothing to say. */
static bool send_next(struct logger *self, uint32_t to)
{
    struct logger_peer *peer = &self->peers[to];
    peer->sent = larger(peer->sent, larger(peer->received, peer->out.first));
    bool open = is_firm(self, peer->phase) && (self->phase == LOGGER_RUNNING || logger_is(self, LOGGER_CAUSAL));
    uint64_t end = open ? smaller(sendable_end(self, peer), peer->received + flight_bytes(self)) : 0;
    bool collects = peer->phase == LOGGER_ASKING && peer->knows[to] < self->peers[to].known;
    bool returns = lacks_own_order(self, peer), carries = logger_is(self, LOGGER_CAUSAL) && peer->sent < end;
    bool piggybacks = logger_holds(self) && (carries || collects || returns) &&
                      !logger_breaks(self, LOGGER_NOT_PIGGYBACKED);
    if (!peer->owed && peer->sent >= end && !piggybacks)
        return false;
    struct logger_packet packet = status_for(self, peer);
    put_vectors(self, peer, &packet);
    if (piggybacks && !put_determinants(self, peer, &packet))
        end = 0;
    uint64_t room = smaller(self->options.packet_bytes_max - self->packet.size, self->options.data_bytes_max);
    struct span data = stream_part(&peer->out, peer->sent, smaller(end, peer->sent + room));
    logger_put(self, &self->packet, data);
    if ((!peer->owed && data.size == 0 && packet.determinants == 0) || self->failure != LOGGER_SOUND)
        return false;
    packet.bytes = buffer_span(&self->packet);
    peer->sent += data.size;
    peer->held_sent = larger(peer->held_sent, packet.held_to);
    peer->acknowledged = packet.received;
    peer->owed = peer->asks = peer->lacks_lives = false;
    bool recovers = self->phase != LOGGER_RUNNING || peer->phase <= LOGGER_ASKING;
    bool orders = logger_is(self, LOGGER_SENDER_BASED) && packet.determinants > 0;
    self->door.send(self->door.context, to,
                    data.size > 0 ? LOGGER_MESSAGE
                    : orders      ? LOGGER_ORDER
                    : recovers    ? LOGGER_RECOVERY
                                  : LOGGER_STATUS,
                    &packet, data);
    return true;
}

void logger_transmit(struct logger *self)
{
    for (uint32_t to = 0; to < self->options.count && self->phase != LOGGER_OPENING; to++) {
        const struct logger_peer *peer = &self->peers[to];
        if (to == self->options.self)
            continue;
        if (logger_is_current(self) && is_firm(self, peer->phase) && peer->received > stream_end(&peer->out))
            logger_fail(self, LOGGER_ORPHANED);
        uint32_t count = 0;
        while (count < self->options.packets_max && self->failure == LOGGER_SOUND && send_next(self, to))
            count++;
        self->again |= count == self->options.packets_max;
    }
}

/* ---- ticks ---- */

static bool is_unacknowledged(const struct logger_peer *peer)
{
    return peer->received < peer->sent || peer->held_acknowledged < peer->held_sent;
}

static bool waits_for(const struct logger *self, const struct logger_peer *peer)
{
    if (peer == logger_own(self))
        return false;
    return !is_firm(self, peer->phase) || self->phase != LOGGER_RUNNING || is_unacknowledged(peer) || peer->congested ||
           self->congested || (logger_is(self, LOGGER_OPTIMISTIC) && peer->known > peer->stable) || peer->forgot ||
           lacks_own_order(self, peer);
}

bool logger_is_waiting(const struct logger *self)
{
    bool waiting = self->sink_busy || (self->has_taken && self->taken_ticks < TAKEN_TICKS_MAX) ||
                   (self->lazy && self->written < self->order.count);
    for (uint32_t place = 0; place < self->options.count; place++)
        waiting |= waits_for(self, &self->peers[place]);
    return waiting;
}

void logger_tick(struct logger *self)
{
    self->sink_busy = false;
    self->hurried = self->lazy;
    self->taken_ticks = (uint8_t)smaller(self->taken_ticks + 1u, TAKEN_TICKS_MAX);
    for (uint32_t place = 0; place < self->options.count; place++) {
        struct logger_peer *peer = &self->peers[place];
        if (waits_for(self, peer))
            peer->owed = peer->asks = true;
        peer->stalled = is_unacknowledged(peer) ? (uint8_t)smaller(peer->stalled + 1u, STALLED_TICKS) : 0;
        if (peer->stalled == STALLED_TICKS && peer->answered) {
            peer->sent = peer->received;
            peer->held_sent = peer->held_acknowledged;
            peer->stalled = 0;
        }
        peer->answered = false;
    }
}
