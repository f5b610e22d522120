/* At a voter: keeps the order of a follower's messages when the follower has come from another voter (casting.h).
 *
 * To virtual synchrony, what the follower published through its former voter has another sender, and this voter may not
 * even have received it. The same holds for what the follower has heard there. So after a new line has opened, the
 * ordered posts of followers wait at a barrier:
 *
 *   1. This voter multicasts an empty safe message. When that is delivered, every member has reported how far it has
 *      come, the former voter too.
 *   2. This voter waits until it has come as far as any of them.
 *
 * The posts are then sent as causal, so no member delivers them before those messages. A new view also ends the wait,
 * since it follows all deliveries of the old one. */
#include "node/companion/casting.h"

static void pass(struct barrier *barrier)
{
    barrier->state = BARRIER_IDLE;
    barrier->lines_passed = barrier->lines_asked;
}

static void ask(struct casting *self)
{
    struct barrier *barrier = &self->barrier;
    struct buffer bundle = node_buffer_take(self->companion.node);
    size_t at = bundle_begin(&bundle) ? command_begin(&bundle, CAST_TALLY, 0, 0) : SIZE_MAX;
    if (at != SIZE_MAX) {
        command_end(&bundle, at);
        barrier->state = BARRIER_ASKS;
        barrier->lines_asked = barrier->lines_opened;
        barrier->number = self->next_number;
        if (!casting_hand_in(self, &bundle, 1, MANNER_SAFE))
            barrier->state = BARRIER_IDLE;
    }
    node_buffer_give(self->companion.node, &bundle);
}

bool barrier_waits(const struct casting *self, const struct post *post)
{
    const struct barrier *barrier = &self->barrier;
    if (post->lines_before <= barrier->lines_passed || barrier->state == BARRIER_IDLE)
        return false;
    return barrier->state == BARRIER_ASKS || !synchrony_has_reached(self->companion.runner.core, &barrier->frontier);
}

bool barrier_admits(struct casting *self, const struct post *post)
{
    struct barrier *barrier = &self->barrier;
    if (post->lines_before <= barrier->lines_passed)
        return true;
    if (barrier->state == BARRIER_IDLE)
        ask(self);
    else if (!barrier_waits(self, post))
        pass(barrier);
    return post->lines_before <= barrier->lines_passed;
}

void barrier_delivered(struct casting *self, uint64_t number)
{
    if (self->barrier.state != BARRIER_ASKS || self->barrier.number != number)
        return;
    self->barrier.state = BARRIER_CATCHES_UP;
    synchrony_frontier(self->companion.runner.core, &self->barrier.frontier);
}

void barrier_view_installed(struct casting *self)
{
    if (self->barrier.state != BARRIER_IDLE)
        pass(&self->barrier);
}
