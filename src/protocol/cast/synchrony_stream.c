/* The streams of a view: every member comes to hold every message, and keeps it until all are done with it.
 *
 * A receiver asks for the gaps that it sees (NAK). STATE says how long a stream is, so that a lost last message is a
 * gap too, and what its sender has placed and delivered. A stream runs at most a window ahead of the slowest member,
 * which bounds memory and is the flow control. */
#include "base/panic.h"
#include "protocol/cast/synchrony_member.h"
#include "protocol/clock/lamport_clock.h"

enum { ACK_SIZE = SET_SIZE + 8, ACKS_A_WINDOW = 8 };

static void spend(struct synchrony *self, struct synchrony_cast **slot)
{
    if (*slot == NULL)
        return;
    (*slot)->next_spent = self->spent;
    self->spent = *slot;
    *slot = NULL;
}

/* The slot's former message is a window older, so its origin knew that all are done with it. */
static struct synchrony_cast *hold(struct synchrony *self, uint32_t origin, const struct synchrony_cast *like)
{
    struct synchrony_stream *stream = &self->streams[origin];
    struct synchrony_cast **slot = &stream->casts[like->number % self->window];
    spend(self, slot);
    *slot = heap_alloc(self->heap, sizeof **slot + like->size);
    invariant(*slot != NULL, "heap_size covers a window of each stream");
    memcpy(*slot, like, sizeof *like);
    uint64_t before = stream->held.prefix;
    number_set_add(&stream->held, like->number);
    if (stream->held.prefix > before)
        stream->time = cast_of(self, origin, stream->held.prefix)->time;
    return *slot;
}

static void send_cast(const struct synchrony *self, uint32_t places, uint32_t origin, const struct synchrony_cast *cast,
                      struct effects *out)
{
    struct synchrony_cast_message message = {.view = self->view.number,
                                             .origin = self->spec->members[origin],
                                             .number = cast->number,
                                             .manner = cast->manner,
                                             .time = cast->time,
                                             .bytes = {cast->bytes, cast->size}};
    synchrony_send(self, places, (enum synchrony_message)cast->type, &message, out);
}

uint32_t synchrony_stream_room(const struct synchrony *self)
{
    const struct synchrony_stream *own = &self->streams[self->place];
    return self->window - (uint32_t)(own->held.prefix - own->released);
}

void synchrony_cast(struct synchrony *self, enum synchrony_message type, uint8_t manner, struct span head,
                    struct span tail, struct effects *out)
{
    struct synchrony_cast like = {.number = self->streams[self->place].held.prefix + 1,
                                  .time = lamport_tick(&self->clock),
                                  .size = (uint32_t)(head.size + tail.size),
                                  .type = (uint8_t)type,
                                  .manner = manner};
    struct synchrony_cast *cast = hold(self, self->place, &like);
    self->requests_under_way += type == SYNCHRONY_DATA;
    if (head.size > 0)
        memcpy(cast->bytes, head.data, head.size);
    if (tail.size > 0)
        memcpy(cast->bytes + head.size, tail.data, tail.size);
    send_cast(self, self->view.members, self->place, cast, out);
}

static bool is_well_formed(const struct synchrony *self, enum synchrony_message type,
                           const struct synchrony_cast_message *message)
{
    size_t size = message->bytes.size;
    if (type == SYNCHRONY_DATA) {
        size_t vector = manner_has(message->manner, MANNER_CAUSAL) ? 8 * self->count : 0;
        return size >= vector && size - vector <= synchrony_request_bytes_max(self->spec);
    }
    if (type == SYNCHRONY_CLOCK)
        return message->manner == 0 && size == 0;
    return message->manner == 0 && size >= LINK_HEAD_SIZE && size <= LINK_HEAD_SIZE + 8 * LINK_ENTRIES_MAX &&
           size % 8 == LINK_HEAD_SIZE % 8 && places_have(self->view.members, message->bytes.data[8]);
}

/* The place of a stream of this view, of which one of its members speaks; else -1. */
static int stream_meant(const struct synchrony *self, uint32_t from, uint64_t view, uint32_t origin)
{
    int place = spec_member_place(self->spec, origin);
    bool meant = view == self->view.number && is_seated(self, &self->view, from) && place >= 0 &&
                 places_have(self->view.members, (uint32_t)place);
    return meant ? place : -1;
}

void synchrony_on_cast(struct synchrony *self, uint32_t from, enum synchrony_message type,
                       const struct synchrony_cast_message *message)
{
    int origin = stream_meant(self, from, message->view, message->origin);
    if (origin < 0 || (uint32_t)origin == self->place || !is_well_formed(self, type, message))
        return;
    struct synchrony_stream *stream = &self->streams[origin];
    uint64_t number = message->number;
    if (number <= stream->held.prefix || number > stream->done.prefix + self->window ||
        number_set_has(stream->held, number))
        return;
    struct synchrony_cast like = {.number = number,
                                  .time = message->time,
                                  .size = (uint32_t)message->bytes.size,
                                  .type = (uint8_t)type,
                                  .manner = message->manner};
    struct synchrony_cast *cast = hold(self, (uint32_t)origin, &like);
    if (cast->size > 0)
        memcpy(cast->bytes, message->bytes.data, cast->size);
    lamport_hear(&self->clock, message->time);
    if (number > stream->known)
        stream->known = number;
}

void synchrony_on_nak(struct synchrony *self, uint32_t from, const struct synchrony_nak_message *nak,
                      struct effects *out)
{
    int origin = stream_meant(self, from, nak->view, nak->origin);
    for (uint64_t rest = origin < 0 ? 0 : nak->missing; rest != 0;) {
        const struct synchrony_cast *cast = cast_of(self, (uint32_t)origin, number_take(nak->base, &rest));
        if (cast != NULL)
            send_cast(self, place_bit(from), (uint32_t)origin, cast, out);
    }
}

void synchrony_ask(struct synchrony *self, uint32_t origin, struct number_set wanted, uint32_t holders,
                   struct effects *out)
{
    struct synchrony_stream *stream = &self->streams[origin];
    uint64_t base = stream->held.prefix;
    uint64_t missing = number_set_bits(wanted, base) & ~stream->held.beyond &
                       ~number_set_bits((struct number_set){stream->asked, 0}, base);
    if (missing == 0)
        return;
    stream->asked = base + NUMBER_SET_REACH - (uint64_t)__builtin_clzll(missing);
    struct synchrony_nak_message nak = {self->view.number, self->spec->members[origin], base, missing};
    synchrony_send(self, holders, SYNCHRONY_NAK, &nak, out);
}

void synchrony_streams_hear(struct synchrony *self, uint32_t from, const struct synchrony_state_message *state)
{
    if (state->name != self->view.name || !is_seated(self, &self->view, from) ||
        state->streams.size != ACK_SIZE * places_count(self->view.members))
        return;
    if (state->sent > self->streams[from].known && !synchrony_lacks(self, SYNCHRONY_TAIL_UNASKED))
        self->streams[from].known = state->sent;
    const uint8_t *at = state->streams.data;
    for (uint32_t rest = self->view.members, origin; places_take(&rest, &origin); at += ACK_SIZE) {
        struct synchrony_stream *stream = &self->streams[origin];
        stream->placed_by[from] = number_set_union(stream->placed_by[from], set_load(at));
        if (load_u64(at + SET_SIZE) > stream->done_by[from])
            stream->done_by[from] = load_u64(at + SET_SIZE);
    }
}

void synchrony_frontier(const void *state, struct synchrony_frontier *out)
{
    const struct synchrony *self = state;
    *out = (struct synchrony_frontier){0};
    for (uint32_t origins = self->view.members, origin; places_take(&origins, &origin);)
        for (uint32_t members = self->view.members, member; places_take(&members, &member);)
            if (self->streams[origin].placed_by[member].prefix > out->placed[origin])
                out->placed[origin] = self->streams[origin].placed_by[member].prefix;
}

bool synchrony_has_reached(const void *state, const struct synchrony_frontier *frontier)
{
    const struct synchrony *self = state;
    for (uint32_t rest = self->view.members, origin; places_take(&rest, &origin);)
        if (self->streams[origin].placed.prefix < frontier->placed[origin])
            return false;
    return true;
}

static void release(struct synchrony *self, uint32_t origin)
{
    struct synchrony_stream *stream = &self->streams[origin];
    uint64_t done = stream->done.prefix;
    for (uint32_t rest = self->view.members & ~place_bit(self->place), place; places_take(&rest, &place);)
        if (stream->done_by[place] < done)
            done = stream->done_by[place];
    while (stream->released < done) {
        const struct synchrony_cast *cast = cast_of(self, origin, ++stream->released);
        if (cast == NULL)
            continue;
        self->requests_under_way -= origin == self->place && cast->type == SYNCHRONY_DATA;
        spend(self, &stream->casts[stream->released % self->window]);
    }
}

static void send_state(struct synchrony *self, struct effects *out)
{
    uint8_t acks[ACK_SIZE * PLACES], *at = acks;
    bool to_all = (self->view.members & ~self->state_due & ~place_bit(self->place)) == 0;
    for (uint32_t rest = self->view.members, origin; places_take(&rest, &origin); at += ACK_SIZE) {
        struct synchrony_stream *stream = &self->streams[origin];
        set_store(at, stream->placed);
        store_u64(at + SET_SIZE, stream->done.prefix);
        if (to_all)
            stream->done_told = stream->done.prefix;
    }
    const struct synchrony_word *word = own_word(self);
    struct synchrony_state_message state = {.view = word->view,
                                            .name = word->name,
                                            .promised = word->promised,
                                            .promised_to = word->promised_to,
                                            .leader = word->leader,
                                            .trusts = word->trusts,
                                            .company = word->company,
                                            .wish = word->wish,
                                            .sent = self->streams[self->place].held.prefix,
                                            .streams = effects_copy(out, acks, (size_t)(at - acks))};
    synchrony_send(self, self->state_due, SYNCHRONY_STATE, &state, out);
    self->state_due = 0;
}

void synchrony_streams_turn(struct synchrony *self, struct effects *out)
{
    for (uint32_t rest = self->view.members, origin; places_take(&rest, &origin);) {
        struct synchrony_stream *stream = &self->streams[origin];
        release(self, origin);
        if (!is_flushing(self))
            synchrony_ask(self, origin, (struct number_set){stream->known, 0}, place_bit(origin), out);
        if ((stream->done.prefix - stream->done_told) * ACKS_A_WINDOW >= self->window)
            self->state_due |= self->view.members;
    }
    if (self->state_due != 0)
        send_state(self, out);
}

void synchrony_streams_clear(struct synchrony *self)
{
    for (uint32_t rest = self->view.members, origin; places_take(&rest, &origin);) {
        for (uint32_t slot = 0; slot < self->window; slot++)
            spend(self, &self->streams[origin].casts[slot]);
        memset(&self->streams[origin], 0, sizeof self->streams[origin]);
    }
    self->clock = self->requests_under_way = 0;
}
