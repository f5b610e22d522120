/* Checkpoints, and the frames of the journal (logger.h).
 *
 *   frame       = u8 anew, [checkpoint], u64 inputs, bytes of entries, and for each channel the bytes that came in
 *   checkpoint  = u64 version, identity, manner, position, inputs, outputs; the state's bytes; and for each channel
 *                 u64 life, offset in, offset out, and the bytes before that offset which the receiver may still need
 *   bytes       = u64 size, and so many
 *
 * A frame that is written anew holds all that the process must not forget, so it also ends a rollback. */
#include "base/error.h"
#include "lib/protocol/logging/logger_internal.h"

enum {
    VERSION = 1,
    EARLY_PARTS = 8 /* a checkpoint that a sender wants is taken after one such part of an interval */
};

/* ---- checkpoints ---- */

uint64_t logger_checkpoint_interval(const struct logger *self)
{
    return larger(self->options.checkpoint_bytes, self->kept.state.size);
}

static bool is_checkpoint_due(const struct logger *self)
{
    uint64_t since = self->position - self->kept.position;
    if (logger_is(self, LOGGER_NONE))
        return since > 0; /* it only lets go of what was delivered */
    if (logger_lacks_input(self) && logger_may_be_orphaned(self))
        return true;
    bool wanted = false;
    for (uint32_t place = 0; place < self->options.count; place++)
        wanted |= self->peers[place].kept.in < self->peers[place].wanted &&
                  self->peers[place].wanted <= self->peers[place].delivered;
    return since + self->next * sizeof(struct logger_entry) >= logger_checkpoint_interval(self) ||
           (wanted && since >= larger(self->options.checkpoint_bytes / EARLY_PARTS, self->kept.state.size));
}

static void save(struct logger *self, struct logger_checkpoint *checkpoint)
{
    buffer_clear(&checkpoint->state);
    checkpoint->position = self->position;
    checkpoint->inputs = self->inputs_delivered;
    checkpoint->outputs = self->outputs;
    if (!logger_is(self, LOGGER_NONE) && !self->door.save(self->door.context, &checkpoint->state))
        logger_fail(self, LOGGER_NO_MEMORY);
}

static void take(struct logger *self)
{
    save(self, &self->taken);
    self->has_taken = true;
    self->taken_ticks = 0;
    for (uint32_t place = 0; place <= self->options.count; place++) {
        struct logger_peer *peer = &self->peers[place];
        peer->taken = (struct logger_cut){peer->delivered, stream_end(&peer->out)};
        peer->owed |= !self->options.at_receiver && peer->released < peer->taken.out;
    }
}

/* Messages that their receivers may still need have to be written with the checkpoint. So it waits a little for the
 * receivers' checkpoints, and along a pipeline no message is ever written. In a cycle that wait must end by itself. */
static bool is_worth_waiting(const struct logger *self)
{
    bool needed = false;
    for (uint32_t place = 0; place < self->options.count; place++)
        needed |= place != self->options.self && self->peers[place].released < self->peers[place].taken.out;
    return needed && self->taken_ticks < TAKEN_TICKS_MAX && !logger_is(self, LOGGER_NONE) &&
           self->position - self->kept.position < (INTERVALS_MAX - 1) * logger_checkpoint_interval(self);
}

static void forget_order(struct logger *self)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < self->settled; i++)
        if (self->order.list[i].source != LOGGER_DEPENDS && self->order.list[i].end <= self->kept.position)
            count = i + 1;
    self->order.count -= count;
    if (count > 0)
        memmove(self->order.list, self->order.list + count, self->order.count * sizeof *self->order.list);
    self->settled -= count;
    self->next = self->next > count ? self->next - count : 0;
}

static void keep(struct logger *self)
{
    struct logger_checkpoint older = self->kept;
    self->kept = self->taken;
    self->taken = older;
    self->has_taken = false;
    self->rewrite = true;
    self->counts.checkpoints++;
    forget_order(self);
    for (uint32_t place = 0; place <= self->options.count; place++) {
        self->peers[place].kept = self->peers[place].taken;
        logger_trim(&self->peers[place].in, self->peers[place].kept.in);
    }
}

void logger_checkpoint(struct logger *self)
{
    if (!self->has_taken && is_checkpoint_due(self))
        take(self);
    if (!self->has_taken || self->writing || self->sink_busy || self->committed < self->taken.position ||
        self->emitted < self->taken.outputs || is_worth_waiting(self) || self->failure != LOGGER_SOUND)
        return;
    if (self->taken.outputs > self->kept.outputs && self->door.settle != NULL && !logger_is(self, LOGGER_NONE))
        self->sink_busy = !self->door.settle(self->door.context);
    if (!self->sink_busy)
        keep(self);
}

/* ---- writing ---- */

static void put_bytes(struct logger *self, struct span bytes)
{
    logger_put_u64(self, &self->frame, bytes.size);
    logger_put(self, &self->frame, bytes);
}

static void put_checkpoint(struct logger *self)
{
    const uint64_t head[] = {VERSION, self->options.identity, logger_manner(self), self->kept.position,
                             self->kept.inputs, self->kept.outputs};
    for (size_t i = 0; i < sizeof head / sizeof head[0]; i++)
        logger_put_u64(self, &self->frame, head[i]);
    put_bytes(self, buffer_span(&self->kept.state));
    for (uint32_t place = 0; place <= self->options.count; place++) {
        struct logger_peer *peer = &self->peers[place];
        logger_put_u64(self, &self->frame, peer->life);
        logger_put_u64(self, &self->frame, peer->kept.in);
        logger_put_u64(self, &self->frame, peer->kept.out);
        put_bytes(self, stream_part(&peer->out, larger(peer->released, peer->out.first), peer->kept.out));
        peer->written = peer->kept.in;
    }
    self->written = 0;
    self->held_written = 0;
}

static bool writes_order(const struct logger *self)
{
    return !logger_is(self, LOGGER_SENDER_BASED);
}

static void put_entries(struct logger *self)
{
    size_t start = self->frame.size;
    logger_put_u64(self, &self->frame, 0);
    if (!writes_order(self))
        return;
    for (; self->written < self->order.count; self->written++)
        logger_put_entry(self, &self->frame, &self->order.list[self->written]);
    for (uint32_t i = logger_held_after(self, self->held_written); i < self->held.count; i++)
        if (self->held.list[i].process != self->options.self && !logger_breaks(self, LOGGER_OTHERS_NOT_LOGGED))
            logger_put_entry(self, &self->frame, &self->held.list[i]);
    self->held_written = self->held_count;
    if (self->failure == LOGGER_SOUND)
        store_u64(self->frame.data + start, self->frame.size - start - 8);
}

/* The offset up to which the contents of a channel belong on disk. */
static uint64_t loggable_end(const struct logger *self, uint32_t place)
{
    const struct logger_peer *peer = &self->peers[place];
    if (place == self->options.count)
        return self->options.source_repeats ? peer->written : stream_end(&peer->in);
    return self->options.at_receiver ? smaller(peer->ordered, stream_end(&peer->in)) : peer->written;
}

static bool has_unwritten(const struct logger *self)
{
    bool some = self->rewrite ||
                (self->written < self->order.count && writes_order(self) && !logger_order_may_wait(self));
    for (uint32_t place = 0; place <= self->options.count; place++)
        some |= self->peers[place].written < loggable_end(self, place);
    return some;
}

void logger_write(struct logger *self)
{
    if (self->writing || logger_is(self, LOGGER_NONE) || !has_unwritten(self))
        return;
    buffer_clear(&self->frame);
    uint8_t *head = buffer_grow(&self->frame, self->options.frame_head_size + 1);
    if (head == NULL) {
        logger_fail(self, LOGGER_NO_MEMORY);
        return;
    }
    head[self->options.frame_head_size] = self->writing_anew = self->rewrite;
    if (self->rewrite)
        put_checkpoint(self);
    self->inputs_writing = self->options.source_repeats ? self->kept.inputs : self->inputs;
    logger_put_u64(self, &self->frame, self->inputs_writing);
    put_entries(self);
    for (uint32_t place = 0; place <= self->options.count; place++) {
        struct logger_peer *peer = &self->peers[place];
        put_bytes(self, stream_part(&peer->in, peer->written, loggable_end(self, place)));
        peer->written = loggable_end(self, place);
        peer->logging = writes_order(self) ? stream_end(&peer->out) : peer->logging;
    }
    if (self->failure != LOGGER_SOUND)
        return;
    self->writing_position = writes_order(self) ? logger_own(self)->known : self->kept.position;
    logger_note_load(self);
    self->rewrite = false;
    self->writing = true;
    self->counts.writes++;
    self->counts.written_bytes += self->frame.size;
    self->door.write(self->door.context, &self->frame, self->writing_anew);
}

void logger_write_anew(struct logger *self)
{
    self->rewrite = true;
}

void logger_written(struct logger *self)
{
    struct logger_peer *own = logger_own(self);
    if (logger_is(self, LOGGER_OPTIMISTIC) && self->writing_position > own->stable)
        logger_owe_all(self);
    own->stable = self->writing_position;
    self->inputs_durable = self->inputs_writing;
    self->writing = false;
    self->held_stale = true;
    for (uint32_t place = 0; place <= self->options.count; place++) {
        struct logger_peer *peer = &self->peers[place];
        peer->durable = peer->written;
        peer->logged = writes_order(self) ? larger(peer->logged, peer->logging) : peer->logged;
        peer->owed |= peer->safe < peer->kept.in;
        peer->safe = larger(peer->safe, peer->kept.in);
    }
    if (self->phase == LOGGER_OPENING) {
        self->phase = LOGGER_ASKING;
        logger_begin_session(self);
    }
}

/* ---- reading ---- */

/* What is missing reads as zeros, and leaves `rest` without data. */
static struct span take_span(struct span *rest, uint64_t size)
{
    const uint8_t *bytes = span_take(rest, size);
    if (bytes == NULL)
        *rest = span_of(NULL, 0);
    return span_of(bytes, bytes != NULL ? size : 0);
}

static uint64_t take_u64(struct span *rest)
{
    struct span bytes = take_span(rest, 8);
    return bytes.size > 0 ? load_u64(bytes.data) : 0;
}

static struct span take_bytes(struct span *rest)
{
    return take_span(rest, take_u64(rest));
}

static int read_checkpoint(struct logger *self, struct span *rest)
{
    uint64_t version = take_u64(rest), identity = take_u64(rest), manner = take_u64(rest);
    if (rest->data == NULL || version != VERSION)
        return rest->data == NULL ? ERROR_CORRUPT : ERROR_VERSION;
    if (identity != self->options.identity || manner != logger_manner(self))
        return identity != self->options.identity ? ERROR_WRONG_NODE : ERROR_INVALID;
    self->position = self->committed = self->kept.position = take_u64(rest);
    self->inputs_delivered = self->kept.inputs = take_u64(rest);
    self->emitted = self->outputs = self->kept.outputs = take_u64(rest);
    self->order.count = self->held.count = 0;
    buffer_clear(&self->kept.state);
    logger_put(self, &self->kept.state, take_bytes(rest));
    for (uint32_t place = 0; place <= self->options.count; place++) {
        struct logger_peer *peer = &self->peers[place];
        peer->life = take_u64(rest);
        peer->in.first = peer->delivered = peer->ordered = peer->committed = peer->kept.in = take_u64(rest);
        peer->kept.out = take_u64(rest);
        struct span needed = take_bytes(rest);
        if (needed.size > peer->kept.out || (self->position | peer->kept.in | peer->kept.out) > POSITION_MAX)
            return ERROR_CORRUPT;
        peer->out.first = peer->released = peer->received = peer->sent = peer->kept.out - needed.size;
        peer->in.bytes.size = peer->out.bytes.size = peer->known = 0;
        logger_put(self, &peer->out.bytes, needed);
    }
    logger_own(self)->known = self->position;
    self->restored = true;
    return OK;
}

int logger_restore(struct logger *self, struct span frame)
{
    const uint8_t *anew = span_take(&frame, 1);
    int error = anew == NULL ? ERROR_CORRUPT : *anew != 0 ? read_checkpoint(self, &frame) : OK;
    if (error != OK || !self->restored)
        return error != OK ? error : ERROR_CORRUPT;
    self->inputs = take_u64(&frame);
    struct span entries = take_bytes(&frame);
    for (const uint8_t *bytes; (bytes = span_take(&entries, LOGGER_ENTRY_SIZE)) != NULL;) {
        struct logger_entry entry;
        if (!logger_read_entry(self, bytes, &entry))
            return ERROR_CORRUPT;
        logger_learn(self, entry);
    }
    for (uint32_t place = 0; place <= self->options.count; place++)
        logger_put(self, &self->peers[place].in.bytes, take_bytes(&frame));
    if (self->failure != LOGGER_SOUND)
        return ERROR_NO_MEMORY;
    bool has_gap = stream_end(&logger_own(self)->in) < logger_own(self)->out.first; /* in its messages to itself */
    return frame.data == NULL || frame.size > 0 || entries.size > 0 || has_gap ? ERROR_CORRUPT : OK;
}

void logger_start(struct logger *self, uint32_t nonce, uint64_t emitted)
{
    struct logger_peer *own = logger_own(self);
    own->life = ((own->life >> 32) + 1) << 32 | nonce;
    self->emitted = larger(self->emitted, emitted);
    for (uint32_t place = 0; place < self->options.count; place++)
        self->peers[place].forgot = self->restored && logger_is(self, LOGGER_SENDER_BASED);
    if (self->restored)
        self->door.restore(self->door.context, buffer_span(&self->kept.state));
    else
        save(self, &self->kept);
    self->rewrite = true;
    if (logger_is(self, LOGGER_NONE))
        logger_written(self);
    else if (self->failure == LOGGER_SOUND)
        logger_write(self);
}
