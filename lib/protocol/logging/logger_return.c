/* Sender-based logging: the receiver returns the order of its deliveries to the sender (logger.h).
 *
 * Johnson and Zwaenepoel, "Sender-based message logging" (FTCS 1987). There the receiver returns the number of one
 * delivery. Here it returns all of its order that this sender lacks, so whoever holds a determinant holds the earlier
 * ones too, and no gap can arise. The order of input, and of messages to itself, goes to the next process.
 *
 * A process that restarts has forgotten the others' orders, until each has returned its own again. A process that
 * crashes before it has done so cannot know whether the order that it collects is complete, and waits for ever. */
#include "lib/protocol/logging/logger_internal.h"

void logger_return_order(struct logger *self, uint32_t source)
{
    bool other = source < self->options.count && source != self->options.self;
    self->peers[other ? source : (self->options.self + 1) % self->options.count].returned = self->position;
}

uint64_t logger_order_kept(const struct logger *self)
{
    uint64_t kept = logger_own(self)->stable;
    for (uint32_t place = 0; place < self->options.count; place++)
        kept = larger(kept, self->peers[place].knows[self->options.self]);
    return kept;
}

/* Messages leave in batches: those that were sent up to `gate_position`, when that is committed. */
void logger_open_gate(struct logger *self)
{
    for (int round = 0; round < 2 && self->committed >= self->gate_position; round++) {
        self->gate_position = self->position;
        for (uint32_t place = 0; place < self->options.count; place++) {
            self->peers[place].logged = self->peers[place].logging;
            self->peers[place].logging = stream_end(&self->peers[place].out);
        }
    }
}

void logger_hear_order(struct logger *self, uint32_t from, const struct logger_packet *packet)
{
    struct logger_peer *peer = &self->peers[from];
    const struct logger_peer *own = logger_own(self);
    bool remembers = (packet->flags & LOGGER_FORGOT) == 0;
    peer->owed |= packet->determinants > 0;
    peer->forgot &= packet->phase != LOGGER_RUNNING || peer->known < peer->knows[from];
    peer->collected |= (remembers || logger_breaks(self, LOGGER_FORGETFUL_SENDER_TRUSTED)) &&
                       peer->knows[self->options.self] <= own->known;
    if (!remembers)
        peer->returned = own->known;
}
