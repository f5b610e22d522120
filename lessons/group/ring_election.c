/* Election on a ring (ring_election.h). */
#include "lessons/group/ring_election.h"

/* The place to which a message about that one goes next. */
static uint32_t successor(const struct footing *footing, uint32_t about)
{
    uint32_t place = footing->place;
    do
        place = (place + 1) % footing->spec->member_count;
    while (place != about && footing_suspects(footing, place));
    return place;
}

static void pass_on(const struct hierarchy *self, uint16_t type, uint32_t about, struct effects *out)
{
    uint32_t to = successor(&self->footing, about);
    if (to != self->footing.place)
        hierarchy_say(self, to, type, about, out);
}

static void support(struct hierarchy *self, uint32_t candidate, struct effects *out)
{
    pass_on(self, RING_ELECTION, candidate, out);
    hierarchy_wait(self, 2, out);
}

static void begin(struct hierarchy *self, struct effects *out)
{
    uint32_t own = self->footing.place;
    if (successor(&self->footing, own) == own)
        hierarchy_win(self, out);
    else
        support(self, own, out);
}

static void on_election(struct hierarchy *self, uint32_t candidate, uint64_t epoch, struct effects *out)
{
    uint32_t own = self->footing.place;
    if (epoch < self->stable.epoch && self->coordinator >= self->footing.spec->members[candidate])
        return; /* that election is over */
    hierarchy_hear_of(self, epoch, out);
    if (candidate > own) {
        support(self, candidate, out);
    } else if (candidate < own && !self->electing) {
        begin(self, out);
    } else if (candidate == own && self->electing) {
        hierarchy_win(self, out);
        pass_on(self, RING_ELECTED, own, out);
    }
}

static void on_message(struct hierarchy *self, uint16_t type, uint32_t about, uint64_t epoch, struct effects *out)
{
    if (type == RING_ELECTION)
        on_election(self, about, epoch, out);
    else if (about != self->footing.place && hierarchy_follow(self, about, epoch, out))
        pass_on(self, RING_ELECTED, about, out);
}

static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    static const struct election election = {begin, on_message, begin};
    return hierarchy_create(heap, spec, seed, &election);
}

static const struct message_type messages[RING_MESSAGES] = {
    HIERARCHY_MESSAGE_TYPES,
    [RING_ELECTION] = HIERARCHY_MESSAGE("ELECTION"),
    [RING_ELECTED] = HIERARCHY_MESSAGE("ELECTED"),
};

const struct protocol ring_election_protocol = {
    HIERARCHY_PROTOCOL,
    .name = "ring-election",
    .summary = "The candidate that travels round the ring wins, and its epoch fences earlier coordinators.",
    .messages = {messages, RING_MESSAGES},
    .timers = hierarchy_timers,
    .create = create,
};
