/* Deliveries, their commitment, and output (logger.h). */
#include "base/array.h"
#include "lib/protocol/logging/logger_internal.h"

enum { OUTPUT_HEAD_SIZE = 12 }; /* its position and its size */

const char *const logger_scheme_names[] = {"pessimistic", "optimistic", "causal", "none", "sender-based"};

/* ---- for the other files ---- */

void logger_fail(struct logger *self, enum logger_failure failure)
{
    if (self->failure == LOGGER_SOUND)
        self->failure = failure;
}

void logger_put(struct logger *self, struct buffer *buffer, struct span bytes)
{
    if (bytes.size > 0 && !buffer_append(buffer, bytes.data, bytes.size))
        logger_fail(self, LOGGER_NO_MEMORY);
}

void logger_put_u64(struct logger *self, struct buffer *buffer, uint64_t value)
{
    uint8_t bytes[8];
    store_u64(bytes, value);
    logger_put(self, buffer, span_of(bytes, sizeof bytes));
}

void logger_put_entry(struct logger *self, struct buffer *buffer, const struct logger_entry *entry)
{
    uint8_t bytes[LOGGER_ENTRY_SIZE] = {entry->process, entry->source};
    store_u64(bytes + 2, entry->end);
    logger_put(self, buffer, span_of(bytes, sizeof bytes));
}

bool logger_read_entry(const struct logger *self, const uint8_t *bytes, struct logger_entry *out)
{
    *out = (struct logger_entry){.end = load_u64(bytes + 2), .process = bytes[0], .source = bytes[1]};
    if (out->process >= self->options.count || out->end > POSITION_MAX)
        return false;
    bool own = out->process == self->options.self;
    if (out->source == LOGGER_DEPENDS)
        return logger_is(self, LOGGER_OPTIMISTIC) && !own;
    return out->source <= self->options.count && (own || logger_holds(self));
}

static void append_entry(struct logger *self, struct logger_entries *entries, struct logger_entry entry)
{
    if (!array_append(self->heap, &entries->list, &entries->count, &entries->capacity, entry))
        logger_fail(self, LOGGER_NO_MEMORY);
}

void logger_learn(struct logger *self, struct logger_entry entry)
{
    struct logger_peer *whose = &self->peers[entry.process];
    if (entry.end <= whose->known)
        return;
    bool own = entry.process == self->options.self;
    if (own)
        self->peers[entry.source].ordered += entry.end - whose->known;
    whose->known = entry.end;
    if (own || entry.source == LOGGER_DEPENDS)
        append_entry(self, &self->order, entry);
    if (logger_holds(self)) {
        entry.number = ++self->held_count;
        append_entry(self, &self->held, entry);
    }
}

uint32_t logger_held_after(const struct logger *self, uint64_t number)
{
    uint32_t low = 0, high = self->held.count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (self->held.list[middle].number > number)
            high = middle;
        else
            low = middle + 1;
    }
    return low;
}

void logger_trim(struct logger_stream *stream, uint64_t offset)
{
    uint64_t size = offset > stream->first ? smaller(offset - stream->first, stream->bytes.size) : 0;
    if (size == 0 || size < stream->bytes.size / 2)
        return;
    buffer_consume(&stream->bytes, size);
    stream->first += size;
}

void logger_cut(struct logger_stream *stream, uint64_t offset)
{
    stream->first = smaller(stream->first, offset);
    stream->bytes.size = smaller(stream->bytes.size, offset - stream->first);
}

/* ---- what the program gives ---- */

/* Returns the `head` bytes before the size, or NULL. */
static uint8_t *append_message(struct logger *self, struct logger_stream *stream, size_t head, struct span message)
{
    uint8_t *room = buffer_grow(&stream->bytes, head + LOGGER_PREFIX_SIZE + message.size);
    if (room == NULL) {
        logger_fail(self, LOGGER_NO_MEMORY);
        return NULL;
    }
    store_u32(room + head, (uint32_t)message.size);
    if (message.size > 0)
        memcpy(room + head + LOGGER_PREFIX_SIZE, message.data, message.size);
    return room;
}

void logger_send(struct logger *self, uint32_t to, struct span message)
{
    append_message(self, &self->peers[to].out, 0, message);
}

void logger_output(struct logger *self, struct span output)
{
    uint8_t *head = ++self->outputs > self->emitted ? append_message(self, &self->pending, 8, output) : NULL;
    if (head != NULL)
        store_u64(head, self->position);
}

bool logger_has_room(const struct logger *self)
{
    const struct logger_peer *outside = logger_outside(self);
    return stream_end(&outside->in) - outside->delivered < self->options.window_bytes;
}

void logger_input(struct logger *self, struct span message)
{
    self->inputs += append_message(self, &logger_outside(self)->in, 0, message) != NULL;
}

/* ---- deliveries ---- */

/* Messages to itself need no packet and no write: they are lost only together with the state that sent them. */
static void loop_back(struct logger *self)
{
    struct logger_peer *own = logger_own(self);
    if (stream_end(&own->in) < own->out.first) { /* a process with an old journal has undone what was committed */
        logger_fail(self, LOGGER_OUTDATED);
        return;
    }
    logger_put(self, &own->in.bytes, stream_part(&own->out, stream_end(&own->in), stream_end(&own->out)));
    own->sent = own->received = stream_end(&own->out);
    own->released = own->safe;
}

/* Delivers whole messages from one channel, up to the offset `end`, while the position is below `stop`. */
static uint64_t deliver_from(struct logger *self, uint32_t source, uint64_t end, uint64_t stop)
{
    struct logger_peer *peer = &self->peers[source];
    struct span rest = stream_part(&peer->in, peer->delivered, end);
    uint64_t count = 0;
    self->handling = true;
    while (rest.size >= LOGGER_PREFIX_SIZE && self->position < stop && self->failure == LOGGER_SOUND) {
        size_t size = LOGGER_PREFIX_SIZE + (size_t)load_u32(rest.data);
        const uint8_t *message = span_take(&rest, size);
        if (message == NULL)
            break;
        peer->delivered += size;
        self->position += size;
        self->door.handle(self->door.context, source, span_of(message + LOGGER_PREFIX_SIZE, size - LOGGER_PREFIX_SIZE));
        count++;
    }
    self->handling = false;
    self->inputs_delivered += source == self->options.count ? count : 0;
    return count;
}

/* It may have to wait for a sender, which may be replaying too. */
static void replay(struct logger *self, uint64_t stop)
{
    for (; self->next < self->order.count; self->next++) {
        const struct logger_entry entry = self->order.list[self->next];
        if (entry.source == LOGGER_DEPENDS || entry.end <= self->position)
            continue;
        loop_back(self);
        const struct logger_peer *peer = &self->peers[entry.source];
        uint64_t end = peer->delivered + (entry.end - self->position), there = stream_end(&peer->in);
        self->counts.replayed += deliver_from(self, entry.source, smaller(end, there), stop);
        if (self->position == entry.end)
            continue;
        if (self->position < stop && there >= end)
            logger_fail(self, LOGGER_DIVERGED);
        return;
    }
}

static bool is_anybody_congested(const struct logger *self)
{
    bool congested = self->congested;
    for (uint32_t place = 0; place < self->options.count; place++)
        congested |= self->peers[place].congested;
    return congested;
}

/* Messages from others never wait for room, since processes that wait for each other's room could deadlock. Only new
 * work is held back: input, and what a process sends to itself. */
static uint64_t deliverable_end(const struct logger *self, uint32_t source)
{
    const struct logger_peer *peer = &self->peers[source];
    bool input = source == self->options.count;
    if (input || source == self->options.self ? is_anybody_congested(self) : logger_lacks_input(self))
        return peer->delivered;
    bool written_first = input && !logger_is(self, LOGGER_NONE) && !self->options.source_repeats;
    return written_first ? peer->durable : stream_end(&peer->in);
}

static void record_deliveries(struct logger *self, uint32_t source)
{
    for (uint32_t place = 0; place < self->options.count && logger_is(self, LOGGER_OPTIMISTIC); place++)
        if (place != self->options.self && !logger_lacks_input(self))
            logger_learn(self, (struct logger_entry){self->peers[place].needed, 0, (uint8_t)place, LOGGER_DEPENDS});
    logger_learn(self, (struct logger_entry){self->position, 0, (uint8_t)self->options.self, (uint8_t)source});
    self->next = self->order.count;
    if (logger_is(self, LOGGER_SENDER_BASED))
        logger_return_order(self, source);
}

static void deliver(struct logger *self)
{
    uint64_t stop = self->position + self->options.turn_bytes_max;
    if (self->phase == LOGGER_RUNNING || (self->phase == LOGGER_ASKING && logger_is(self, LOGGER_CAUSAL)))
        replay(self, stop);
    loop_back(self);
    for (uint32_t i = 0; i <= self->options.count && logger_is_current(self) && self->position < stop; i++) {
        uint32_t source = self->last_source = (self->last_source + 1) % (self->options.count + 1);
        uint64_t count = deliver_from(self, source, deliverable_end(self, source), stop);
        if (count > 0)
            record_deliveries(self, source);
        self->counts.delivered += count;
    }
    const struct logger_peer *own = logger_own(self);
    self->again |= self->position >= stop || stream_end(&own->out) > stream_end(&own->in);
}

/* ---- commitment ---- */

/* A state is committed when all determinants on which it depends are on some disk, or returned to a sender. */
static void commit(struct logger *self)
{
    if (logger_is(self, LOGGER_NONE))
        logger_own(self)->stable = self->position;
    bool returns = logger_is(self, LOGGER_SENDER_BASED);
    for (uint32_t i = self->settled; i < self->order.count; i++) {
        const struct logger_entry *entry = &self->order.list[i];
        bool depends = entry->source == LOGGER_DEPENDS;
        if (entry->end > (returns ? logger_order_kept(self) : self->peers[entry->process].stable) &&
            !(depends && logger_breaks(self, LOGGER_OWN_LOG_SUFFICES)))
            break;
        if (!depends) {
            self->peers[entry->source].committed += entry->end - self->committed;
            self->committed = entry->end;
            self->settled = i + 1;
        }
    }
    if (returns)
        logger_open_gate(self);
}

static void emit(struct logger *self)
{
    uint64_t stop = self->pending_from + self->options.turn_bytes_max;
    while (self->pending_from < stream_end(&self->pending) && !self->sink_busy && self->failure == LOGGER_SOUND) {
        const uint8_t *head = self->pending.bytes.data + (self->pending_from - self->pending.first);
        if (load_u64(head) > self->committed && !logger_breaks(self, LOGGER_OUTPUT_AT_ONCE))
            break;
        if (self->pending_from >= stop) {
            self->again = true;
            break;
        }
        struct span output = span_of(head + OUTPUT_HEAD_SIZE, load_u32(head + 8));
        self->sink_busy = !self->door.emit(self->door.context, self->emitted + 1, output);
        if (!self->sink_busy) {
            self->emitted++;
            self->pending_from += OUTPUT_HEAD_SIZE + output.size;
        }
    }
    logger_trim(&self->pending, self->pending_from);
}

/* Delivered messages stay until the next checkpoint if a write or a rollback needs them. A sender repeats its own for a
 * rollback, as it does after a crash. */
static void forget_delivered(struct logger *self)
{
    for (uint32_t place = 0; place < self->options.count && !self->options.at_receiver; place++)
        logger_trim(&self->peers[place].in, self->peers[place].delivered);
    if (self->options.source_repeats && !logger_may_be_orphaned(self))
        logger_trim(&logger_outside(self)->in, logger_outside(self)->delivered);
}

static void release(struct logger *self)
{
    forget_delivered(self);
    for (uint32_t place = 0; place < self->options.count; place++) {
        struct logger_peer *peer = &self->peers[place];
        uint64_t safe = self->options.at_receiver ? smaller(peer->committed, peer->durable) : 0;
        if (logger_is(self, LOGGER_NONE) ||
            (logger_breaks(self, LOGGER_RELEASED_ON_RECEIPT) && place != self->options.self))
            peer->safe = stream_end(&peer->in);
        peer->owed |= safe > peer->safe;
        peer->safe = larger(peer->safe, safe);
        logger_trim(&peer->out, peer->released);
    }
    if (!self->held_stale)
        return;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < self->held.count; i++)
        if (self->held.list[i].end > self->peers[self->held.list[i].process].stable)
            self->held.list[kept++] = self->held.list[i];
    self->held.count = kept;
    self->held_stale = false;
}

static void note_congestion(struct logger *self)
{
    uint64_t window = self->options.window_bytes;
    bool congested = self->position - self->kept.position > INTERVALS_MAX * logger_checkpoint_interval(self) ||
                     stream_end(&self->pending) - self->pending_from > window;
    for (uint32_t place = 0; place < self->options.count; place++) {
        const struct logger_peer *peer = &self->peers[place];
        if (place != self->options.self)
            congested |= stream_end(&peer->out) > peer->received + window ||
                         stream_end(&peer->in) > peer->delivered + window;
    }
    if (congested == self->congested)
        return;
    self->congested = congested;
    self->again |= !congested;
    logger_owe_all(self);
}

bool logger_turn(struct logger *self)
{
    static void (*const steps[])(struct logger *) = {
        logger_recover,    note_congestion, deliver,     commit,       emit,           release,
        logger_checkpoint, note_congestion, logger_pace, logger_write, logger_transmit};
    self->again = false;
    for (size_t i = 0; i < sizeof steps / sizeof steps[0] && self->failure == LOGGER_SOUND; i++)
        steps[i](self);
    return self->again && self->failure == LOGGER_SOUND;
}

/* ---- looking in ---- */

bool logger_is_current(const struct logger *self)
{
    return self->phase == LOGGER_RUNNING && self->position == logger_own(self)->known;
}

bool logger_is_idle(const struct logger *self)
{
    bool idle = logger_is_current(self) && self->committed == self->position &&
                self->pending_from == stream_end(&self->pending);
    for (uint32_t place = 0; place <= self->options.count; place++) {
        const struct logger_peer *peer = &self->peers[place];
        bool other = place != self->options.self && place != self->options.count;
        idle &= peer->delivered == stream_end(&peer->in) && peer->received == stream_end(&peer->out) &&
                (!other || peer->phase != LOGGER_OPENING || peer->received == 0);
    }
    return idle;
}

uint64_t logger_bytes(const struct logger *self)
{
    uint64_t bytes = self->pending.bytes.size +
                     ((uint64_t)self->order.count + self->held.count) * sizeof(struct logger_entry);
    for (uint32_t place = 0; place <= self->options.count; place++)
        bytes += self->peers[place].in.bytes.size + self->peers[place].out.bytes.size;
    return bytes;
}

/* ---- making ---- */

bool logger_init(struct logger *self, struct heap *heap, const struct logger_options *options,
                 const struct logger_door *door)
{
    const struct buffer empty = {.heap = heap};
    *self = (struct logger){
        *options,       *door,          heap, .pending.bytes = empty, .kept.state = empty, .taken.state = empty,
        .frame = empty, .packet = empty};
    self->peers = heap_alloc_zero(heap, (options->count + 1) * sizeof *self->peers);
    for (uint32_t place = 0; self->peers != NULL && place <= options->count; place++)
        self->peers[place].in.bytes = self->peers[place].out.bytes = empty;
    return self->peers != NULL;
}

void logger_free(struct logger *self)
{
    for (uint32_t place = 0; self->peers != NULL && place <= self->options.count; place++) {
        buffer_free(&self->peers[place].in.bytes);
        buffer_free(&self->peers[place].out.bytes);
    }
    heap_free(self->heap, self->peers);
    heap_free(self->heap, self->order.list);
    heap_free(self->heap, self->held.list);
    buffer_free(&self->pending.bytes);
    buffer_free(&self->kept.state);
    buffer_free(&self->taken.state);
    buffer_free(&self->frame);
    buffer_free(&self->packet);
}
