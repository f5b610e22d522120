/* The phases after a restart, and the rollback of orphans (logger.h). */
#include "lib/protocol/logging/logger_internal.h"

void logger_enter(struct logger *self, enum logger_phase phase)
{
    self->phase = phase;
    logger_owe_all(self);
}

static bool have_all_reached(const struct logger *self, enum logger_phase phase)
{
    for (uint32_t place = 0; place < self->options.count; place++)
        if (place != self->options.self && self->peers[place].phase < phase)
            return false;
    return true;
}

/* ---- causal and sender-based ---- */

static bool has_collected(const struct logger *self)
{
    for (uint32_t place = 0; place < self->options.count; place++)
        if (logger_is(self, LOGGER_SENDER_BASED)
                ? place != self->options.self && !self->peers[place].collected
                : self->peers[place].knows[self->options.self] > logger_own(self)->known)
            return false;
    return have_all_reached(self, LOGGER_ASKING);
}

/* ---- optimistic ---- */

bool logger_may_be_orphaned(const struct logger *self)
{
    for (uint32_t place = 0; place < self->options.count && logger_is(self, LOGGER_OPTIMISTIC); place++) {
        const struct logger_peer *peer = &self->peers[place];
        if (place != self->options.self && (stream_end(&peer->in) > 0 || peer->ordered > 0 || peer->known > 0))
            return true;
    }
    return false;
}

bool logger_lacks_input(const struct logger *self)
{
    return logger_is(self, LOGGER_OPTIMISTIC) && logger_outside(self)->in.first > logger_outside(self)->kept.in;
}

/* How many entries come before the first deliveries that depend on a position which its process cannot replay.
 * Dependencies are transitive, so one comparison finds all that must be undone. A vector goes as a whole, since its
 * other positions may be undone as well. */
static uint32_t count_sound(const struct logger *self)
{
    uint32_t count = self->settled;
    for (uint32_t i = count; i < self->order.count; i++) {
        const struct logger_entry *entry = &self->order.list[i];
        if (entry->source != LOGGER_DEPENDS)
            count = i + 1;
        else if (entry->end > self->peers[entry->process].knows[entry->process] &&
                 !logger_breaks(self, LOGGER_ORPHANS_STAY))
            break;
    }
    return count;
}

/* Keeps so many entries, and derives again what follows from them. */
static void shorten_order(struct logger *self, uint32_t count)
{
    struct logger_peer *own = logger_own(self);
    for (uint32_t place = 0; place <= self->options.count; place++) {
        self->peers[place].known = 0;
        self->peers[place].ordered = self->peers[place].kept.in;
    }
    own->known = self->kept.position;
    self->order.count = 0;
    for (uint32_t i = 0; i < count; i++)
        logger_learn(self, self->order.list[i]);
    own->stable = smaller(own->stable, own->known);
    self->writing_position = smaller(self->writing_position, own->known);
    self->next = 0;
    self->rewrite = true;
}

/* Replay then brings the state up to the end of the shortened order. */
static void return_to_checkpoint(struct logger *self)
{
    if (self->door.rolls_back != NULL)
        self->door.rolls_back(self->door.context, logger_own(self)->known);
    self->counts.rollbacks++;
    self->position = self->kept.position;
    self->inputs_delivered = self->kept.inputs;
    self->outputs = self->kept.outputs;
    self->has_taken = false;
    logger_cut(&self->pending, self->pending_from);
    for (uint32_t place = 0; place <= self->options.count; place++) {
        struct logger_peer *peer = &self->peers[place];
        peer->delivered = peer->kept.in;
        if (peer->in.first > peer->kept.in)
            logger_cut(&peer->in, peer->kept.in);
        logger_cut(&peer->out, peer->kept.out);
    }
    self->door.restore(self->door.context, buffer_span(&self->kept.state));
}

/* Messages that no determinant covers may come from a lost state. Their senders repeat the others. */
static void undo_orphans(struct logger *self)
{
    uint32_t count = count_sound(self);
    if (count < self->order.count)
        shorten_order(self, count);
    if (self->position > logger_own(self)->known)
        return_to_checkpoint(self);
    for (uint32_t place = 0; place < self->options.count; place++) {
        struct logger_peer *peer = &self->peers[place];
        logger_cut(&peer->in, peer->ordered);
        peer->written = smaller(peer->written, peer->ordered);
        peer->durable = smaller(peer->durable, peer->ordered);
        peer->needed = peer->wanted = 0;
    }
}

static void recover_together(struct logger *self)
{
    if (self->phase == LOGGER_ASKING && have_all_reached(self, LOGGER_ASKING)) {
        undo_orphans(self);
        self->phase = LOGGER_UNDOING;
    }
    if (self->phase == LOGGER_UNDOING && !self->rewrite && !(self->writing && self->writing_anew))
        logger_enter(self, LOGGER_READY);
    if (self->phase == LOGGER_READY && have_all_reached(self, LOGGER_READY))
        self->phase = LOGGER_RUNNING;
}

/* ---- all ---- */

/* Under the pessimistic scheme the own log is all there is to know, and so it is in a process's first life. */
void logger_recover(struct logger *self)
{
    if (logger_is(self, LOGGER_OPTIMISTIC))
        recover_together(self);
    else if (self->phase == LOGGER_ASKING && (!logger_holds(self) || !self->restored || has_collected(self) ||
                                              logger_breaks(self, LOGGER_NOT_COLLECTED)))
        logger_enter(self, LOGGER_RUNNING);
}
