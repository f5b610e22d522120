/* The bully election (bully.h). */
#include "lessons/group/bully.h"

static void win(struct hierarchy *self, struct effects *out)
{
    hierarchy_win(self, out);
    hierarchy_proclaim(self, out);
}

static void begin(struct hierarchy *self, struct effects *out)
{
    const struct footing *footing = &self->footing;
    bool asked = false;
    for (uint32_t place = footing->place + 1; place < footing->spec->member_count; place++) {
        if (footing_suspects(footing, place))
            continue;
        hierarchy_say(self, place, BULLY_ELECTION, footing->place, out);
        asked = true;
    }
    self->outranked = false;
    if (asked)
        hierarchy_wait(self, 1, out);
    else
        win(self, out);
}

static void on_message(struct hierarchy *self, uint16_t type, uint32_t from, uint64_t epoch, struct effects *out)
{
    uint32_t own = self->footing.place;
    hierarchy_hear_of(self, epoch, out);
    if (type == BULLY_ELECTION && from < own) {
        hierarchy_say(self, from, BULLY_ANSWER, own, out);
        if (self->coordinator == self->footing.spec->self)
            hierarchy_say(self, from, HIERARCHY_COORDINATOR, own, out);
        else if (!self->electing && epoch == self->stable.epoch) /* else that election is over */
            begin(self, out);
    } else if (type == BULLY_ANSWER && from > own && self->electing && !self->outranked) {
        self->outranked = true;
        hierarchy_wait(self, 2, out);
    }
}

static void on_timeout(struct hierarchy *self, struct effects *out)
{
    if (self->outranked)
        begin(self, out);
    else
        win(self, out);
}

static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    static const struct election election = {begin, on_message, on_timeout};
    return hierarchy_create(heap, spec, seed, &election);
}

static const struct message_type messages[BULLY_MESSAGES] = {
    HIERARCHY_MESSAGE_TYPES,
    [BULLY_ELECTION] = HIERARCHY_MESSAGE("ELECTION"),
    [BULLY_ANSWER] = HIERARCHY_MESSAGE("ANSWER"),
};

const struct protocol bully_protocol = {
    HIERARCHY_PROTOCOL,
    .name = "bully",
    .summary = "The highest responding member becomes coordinator, and its epoch fences earlier coordinators.",
    .messages = {messages, BULLY_MESSAGES},
    .timers = hierarchy_timers,
    .create = create,
};
