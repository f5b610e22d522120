/* PBFT: following the order while a checkpoint is being fetched.
 *
 * The others forget a number when their low water mark passes it. A member that needs longer for a checkpoint than they
 * need for K numbers would then lack what follows it, and fetch one after the other. The papers get around that with
 * transfers of only what has changed. Here the member moves its low water mark along with theirs, so it goes on hearing
 * votes. What was committed below the mark and is not executed yet is its *backlog*; the requests are in its log. It
 * executes the backlog once it has the state. The others keep nothing for it and never wait, so a liar gains nothing.
 *
 * The backlog holds only committed values, and promises nothing. If a number is missing, or a request that nobody
 * hands over in time, the member adopts a later checkpoint. */
#include "lessons/pbft/pbft_internal.h"

static uint64_t capacity(const struct pbft *self)
{
    return PBFT_BACKLOG_WINDOWS * self->window;
}

void pbft_backlog_follow(struct pbft *self, struct effects *out)
{
    bool lacks_state = self->adopt_pending || self->executed < self->stable.number;
    if (!lacks_state || !pbft_cuts_alone(self) || pbft_disk_full(self))
        return;
    if (!pbft_is_long_move(self, pbft_stable_elsewhere(self)))
        return;
    const struct pbft_slot *last = pbft_slot_known(self, pbft_stable_elsewhere(self));
    if (last == NULL || last->committed) /* else its last votes are on their way */
        pbft_stable_of_others(self, out);
}

void pbft_backlog_extend(struct pbft *self, uint64_t stable)
{
    struct pbft_backlog *backlog = &self->backlog;
    uint64_t after = self->executed > self->stable.number ? self->executed : self->stable.number;
    for (uint64_t n = after + 1; n <= stable && n <= self->top; n++) {
        const struct pbft_slot *slot = pbft_slot_known(self, n);
        if (slot == NULL || !slot->committed)
            continue;
        if (n != backlog->last + 1)
            backlog->count = 0;
        backlog->count += backlog->count < capacity(self);
        backlog->last = n;
        backlog->values[n % capacity(self)] = slot->committed_value;
    }
}

const struct pbft_value *pbft_backlog_at(const struct pbft *self, uint64_t number)
{
    const struct pbft_backlog *backlog = &self->backlog;
    bool is_held = number <= backlog->last && backlog->last - number < backlog->count;
    return is_held ? &backlog->values[number % capacity(self)] : NULL;
}

uint64_t pbft_backlog_first(const struct pbft *self)
{
    return (self->adopt_pending ? self->adopt_mark.number : self->executed) + 1;
}

bool pbft_backlog_names(const struct pbft *self, const uint64_t digest[4])
{
    const struct pbft_value *value;
    for (uint64_t n = pbft_backlog_first(self); (value = pbft_backlog_at(self, n)) != NULL; n++)
        if (memcmp(value->digest, digest, sizeof value->digest) == 0)
            return true;
    return false;
}

bool pbft_backlog_goes_on(const struct pbft *self)
{
    const struct pbft_value *next = pbft_backlog_at(self, self->executed + 1);
    return next != NULL && (pbft_value_null(next) || pbft_known_find(self, next->digest) != NULL);
}

/* Young requests may be about to get their numbers. The others would have dropped them before this member asks. */
uint64_t pbft_backlog_needed_from(struct pbft *self)
{
    uint64_t position = UINT64_MAX;
    if (self->executed >= self->stable.number || pbft_disk_full(self))
        return position;
    for (const struct pbft_known *at = pbft_known_open(self); at != NULL; at = pbft_known_next(self, at))
        if (!at->parked && !pbft_known_done(self, at) && at->waited <= 2 * PBFT_STAND_RESENDS &&
            at->position < position)
            position = at->position;
    return position;
}
