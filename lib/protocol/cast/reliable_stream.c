/* One stream at one member (reliable_member.h): its window, what is delivered from it, and what is said of it. */
#include <string.h>

#include "base/compare.h"
#include "base/panic.h"
#include "lib/protocol/cast/reliable_member.h"

struct kept {
    struct kept *next; /* among the dropped */
    size_t size;
    uint8_t bundle[];
};

/* ---- the window ---- */

struct span stream_bundle(const struct reliable *self, const struct stream *stream, uint64_t number)
{
    bool inside = number >= stream->at.first && number <= stream->at.known;
    const struct kept *kept = inside ? stream->ring[number % self->window] : NULL;
    return kept != NULL ? span_of(kept->bundle, kept->size) : (struct span){0};
}

bool stream_keeps(const struct reliable *self, const struct stream *stream, uint64_t number)
{
    return stream_bundle(self, stream, number).size > 0;
}

static void hand_up(struct reliable *self, struct stream *stream, uint64_t number)
{
    self->disordered |= number != stream->at.done + 1;
    self->time_ns = self->wall_ns > self->time_ns ? self->wall_ns : self->time_ns;
    struct span bundle = stream_bundle(self, stream, number);
    self->index += effect_deliver_bytes(self->out, DELIVER_UPDATE, self->index + 1, self->time_ns, bundle)->count;
}

static void deliver_next(struct reliable *self, struct stream *stream)
{
    for (; stream_keeps(self, stream, stream->at.done + 1); stream->at.done++)
        hand_up(self, stream, stream->at.done + 1);
}

/* The run of missing messages that comes next, up to `last` at most. */
static void lose_next(struct reliable *self, struct stream *stream, uint64_t last)
{
    uint64_t end = stream->at.done + 1;
    while (end < last && !stream_keeps(self, stream, end + 1))
        end = end < stream->at.known ? end + 1 : last;
    if (!reliable_breaks(self, RELIABLE_LOST_UNTOLD)) {
        effect_note(self->out, RELIABLE_LOST_OF, self->spec->members[stream->origin]);
        effect_note(self->out, RELIABLE_LOST, end - stream->at.done);
    }
    stream->at.done = stream->at.last_lost = end;
}

static void drop_below(struct reliable *self, struct stream *stream, uint64_t first)
{
    for (uint64_t number = stream->at.first; number < first && number <= stream->at.known; number++) {
        struct kept **kept = &stream->ring[number % self->window];
        if (*kept == NULL)
            continue;
        (*kept)->next = self->dropped;
        self->dropped = *kept;
        *kept = NULL;
    }
    stream->at.first = larger(stream->at.first, first);
}

void stream_skip(struct reliable *self, struct stream *stream, uint64_t first)
{
    while (stream->at.done + 1 < first) {
        lose_next(self, stream, first - 1);
        deliver_next(self, stream);
    }
}

void stream_discard(struct reliable *self, struct stream *stream, uint64_t first)
{
    stream_skip(self, stream, first);
    drop_below(self, stream, first);
}

void stream_learn(struct reliable *self, struct stream *stream, uint64_t number)
{
    if (number <= stream->at.known)
        return;
    if (number > self->window)
        stream_discard(self, stream, number - self->window + 1);
    stream->at.known = number;
}

void stream_take(struct reliable *self, struct stream *stream, uint64_t number, struct span bundle)
{
    stream_learn(self, stream, number);
    if (number <= stream->at.done || stream_keeps(self, stream, number))
        return;
    if (self->drops_early && number != stream->at.done + 1) {
        effect_note(self->out, RELIABLE_DISCARDS, number);
        return;
    }
    struct kept *kept = heap_alloc(self->heap, sizeof *kept + bundle.size);
    invariant(kept != NULL, "heap_size covers all windows");
    kept->size = bundle.size;
    memcpy(kept->bundle, bundle.data, bundle.size);
    stream->ring[number % self->window] = kept;
    if (reliable_breaks(self, RELIABLE_DELIVER_ON_ARRIVAL) && number != stream->at.done + 1)
        hand_up(self, stream, number);
    deliver_next(self, stream);
}

void stream_reset(struct reliable *self, struct stream *stream, uint64_t life)
{
    drop_below(self, stream, UINT64_MAX);
    stream->at = (struct reliable_position){.life = life, .first = 1};
}

void reliable_free_dropped(struct reliable *self)
{
    while (self->dropped != NULL) {
        struct kept *kept = self->dropped;
        self->dropped = kept->next;
        heap_free(self->heap, kept);
    }
}

/* ---- effects ---- */

void stream_send(struct reliable *self, const struct stream *stream, uint16_t type, void *body, uint32_t to)
{
    const struct group_spec *spec = self->spec;
    const struct reliable_about about = {spec->members[stream->origin], stream->at.life};
    memcpy(body, &about, sizeof about);
    if (to != RELIABLE_ALL) {
        effect_send(self->out, &spec->protocol->messages, 0, type, body, &spec->members[to], 1);
        return;
    }
    /* In the scratch, since a list that every member kept would make a large group's memory grow with its square. The
     * first member takes the own place. */
    struct span copy = effects_copy(self->out, spec->members, spec->member_count * sizeof *spec->members);
    uint32_t *others = (uint32_t *)(uintptr_t)copy.data;
    others[self->place] = others[0];
    if (spec->member_count > 1)
        effect_send(self->out, &spec->protocol->messages, 0, type, body, others + 1, spec->member_count - 1);
}

void stream_send_session(struct reliable *self, const struct stream *stream, uint32_t to)
{
    struct reliable_session session = {.first = stream->at.first, .last = stream->at.known, .sent_ns = self->wall_ns};
    stream_send(self, stream, RELIABLE_SESSION, &session, to);
}

void stream_repair(struct reliable *self, const struct stream *stream, uint64_t first, uint64_t last, uint32_t to)
{
    for (uint64_t number = larger(first, stream->at.first); number <= smaller(last, stream->at.known); number++) {
        struct reliable_data data = {.number = number, .bundle = stream_bundle(self, stream, number)};
        if (data.bundle.size > 0)
            stream_send(self, stream, RELIABLE_REPAIR, &data, to);
    }
}

void stream_ask(struct reliable *self, const struct stream *stream, uint64_t above, uint32_t to)
{
    for (uint64_t number = larger(above, stream->at.done) + 1; number <= stream->at.known; number++) {
        uint64_t first = number;
        while (number <= stream->at.known && !stream_keeps(self, stream, number))
            number++;
        if (number > first)
            stream_send(self, stream, RELIABLE_NAK, &(struct reliable_nak){.first = first, .last = number - 1}, to);
    }
}

void stream_answer(struct reliable *self, const struct stream *stream, const struct reliable_nak *nak, uint32_t to)
{
    stream_repair(self, stream, nak->first, nak->last, to);
    if (nak->first < stream->at.first)
        stream_send_session(self, stream, to);
}

void stream_arm(struct reliable *self, const struct stream *stream, uint16_t name, int64_t after_ns)
{
    effect_arm(self->out, 0, name, stream->origin, after_ns == EFFECT_DISARM ? EFFECT_DISARM : self->now_ns + after_ns);
}
