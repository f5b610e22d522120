/* When the optimistic and the causal scheme write their determinants (logger.h).
 *
 * A write costs the processor as much as thousands of small messages, and only outputs and checkpoints wait for it. So
 * a process under heavy load is *lazy*: it writes when one of those waits, and otherwise once in a tick. Under the
 * optimistic scheme they wait for other processes' writes too, and ask the lazy ones for them. */
#include "lib/protocol/logging/logger_internal.h"

/* Does an output or a checkpoint wait for more than that position? */
static bool waits_beyond(const struct logger *self, uint64_t position)
{
    struct span outputs = stream_part(&self->pending, self->pending_from, stream_end(&self->pending));
    return (outputs.size > 0 && load_u64(outputs.data) > position) ||
           (self->has_taken && self->taken.position > position);
}

void logger_pace(struct logger *self)
{
    if (!logger_is(self, LOGGER_OPTIMISTIC) || !waits_beyond(self, self->committed))
        return;
    for (uint32_t place = 0; place < self->options.count; place++) {
        struct logger_peer *peer = &self->peers[place];
        if (peer->lazy && peer->awaited <= peer->stable && peer->known > peer->stable) {
            peer->awaited = peer->known;
            peer->owed = true;
        }
    }
}

bool logger_order_may_wait(const struct logger *self)
{
    return self->lazy && !self->hurried && !waits_beyond(self, logger_own(self)->stable);
}

void logger_note_load(struct logger *self)
{
    uint64_t lazy_bytes = self->options.lazy_bytes;
    self->hurried = false;
    self->lazy = (logger_is(self, LOGGER_OPTIMISTIC) || logger_is(self, LOGGER_CAUSAL)) && lazy_bytes > 0 &&
                 self->writing_position >= logger_own(self)->stable + lazy_bytes;
}
