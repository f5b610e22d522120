/* Reliable multicast (reliable.h): the events of a member, and what it says of itself. */
#include <string.h>

#include "base/panic.h"
#include "contract/command.h"
#include "contract/text.h"
#include "lib/protocol/cast/reliable_member.h"

/* No sender gets so far, and sums of such numbers do not wrap. */
static const uint64_t NUMBER_MAX = UINT64_C(1) << 62;

enum { BLOCK_OVERHEAD = 64, HEAP_SPARE = 256 << 10 };

const struct field reliable_data_fields[] = {MESSAGE_FIELDS(reliable_data, RELIABLE_DATA_FIELDS)};
const struct field reliable_session_fields[] = {MESSAGE_FIELDS(reliable_session, RELIABLE_SESSION_FIELDS)};
const struct field reliable_nak_fields[] = {MESSAGE_FIELDS(reliable_nak, RELIABLE_NAK_FIELDS)};

/* ---- making ---- */

uint32_t reliable_window(const struct group_spec *spec)
{
    return spec->tuning.append_inflight_max > 0 ? 2 * spec->tuning.append_inflight_max : 2;
}

static size_t bundle_bytes_max(const struct group_spec *spec)
{
    return spec->tuning.command_bytes_max < RELIABLE_BYTES_MAX ? spec->tuning.command_bytes_max : RELIABLE_BYTES_MAX;
}

/* A window more for what a step has dropped, and all of it twice, for the gaps between blocks. */
size_t reliable_heap_size(const struct group_spec *spec, size_t feedback_bytes)
{
    size_t stream = sizeof(struct stream) + reliable_window(spec) * (bundle_bytes_max(spec) + BLOCK_OVERHEAD);
    return HEAP_SPARE + 2 * (reliable_sender_count(spec) + 1) * (stream + feedback_bytes);
}

/* For each message of a window: a repair to each member, a delivery or two notes, a NAK. For each member a word and a
 * note; and the timers. */
uint32_t reliable_effects_max(const struct group_spec *spec)
{
    return (reliable_window(spec) + 2) * (spec->member_count + 6);
}

size_t reliable_scratch_max(const struct group_spec *spec)
{
    return (size_t)reliable_effects_max(spec) * (sizeof(struct reliable_session) + 8) + EFFECT_SCRATCH_SIZE_MAX +
           (reliable_window(spec) + 1) * (spec->member_count * sizeof *spec->members + 8);
}

static void *allocate(struct heap *heap, size_t size)
{
    void *block = heap_alloc_zero(heap, size);
    invariant(block != NULL, "heap_size covers a member and its streams");
    return block;
}

void *reliable_create(struct heap *heap, const struct group_spec *spec, uint64_t seed, const struct feedback *feedback)
{
    struct reliable *self = allocate(heap, sizeof *self);
    self->spec = spec;
    self->feedback = feedback;
    self->heap = heap;
    self->place = (uint32_t)spec_member_place(spec, spec->self);
    self->window = reliable_window(spec);
    random_seed(&self->random, seed);
    return self;
}

/* The stream of that life, begun if it is the latest; NULL: a later one is known. */
static struct stream *stream_of(struct reliable *self, uint32_t origin, uint64_t life)
{
    struct stream *stream = self->streams[origin];
    if (stream != NULL && life <= stream->at.life)
        return life == stream->at.life ? stream : NULL;
    if (stream == NULL) {
        size_t ring_size = self->window * sizeof *stream->ring;
        stream = allocate(self->heap, sizeof *stream + ring_size + self->feedback->state_size(self->spec));
        stream->origin = origin;
        stream->ring = (struct kept **)(stream + 1);
        stream->feedback = stream->ring + self->window;
        self->streams[origin] = stream;
    }
    stream_reset(self, stream, life);
    if (self->feedback->begin != NULL)
        self->feedback->begin(self, stream);
    return stream;
}

/* ---- messages ---- */

static void tell_feedback(struct reliable *self, struct stream *stream, const struct arrival *arrival)
{
    self->feedback->heard(self, stream, arrival);
    if (self->feedback->turn != NULL)
        self->touched |= UINT64_C(1) << stream->origin;
}

static bool is_sound(const struct reliable *self, const struct event_message *message, bool own_stream)
{
    const struct reliable_data *data = message->body;
    const struct reliable_session *session = message->body;
    struct bundle bundle;
    if (message->type == RELIABLE_DATA || message->type == RELIABLE_REPAIR)
        return data->number <= NUMBER_MAX && data->bundle.size > 0 &&
               data->bundle.size <= bundle_bytes_max(self->spec) && bundle_open(data->bundle, &bundle) &&
               (!own_stream || message->type == RELIABLE_REPAIR);
    return message->type != RELIABLE_SESSION || (session->last <= NUMBER_MAX && session->first <= session->last + 1);
}

static void on_message(struct reliable *self, const struct event_message *message)
{
    if (protocol_message(self->spec->protocol, message->slot, message->type) == NULL)
        return;
    struct reliable_about about;
    memcpy(&about, message->body, sizeof about);
    int from = spec_member_place(self->spec, message->from.node), origin = spec_member_place(self->spec, about.origin);
    bool own = origin == (int)self->place;
    if (from < 0 || from == (int)self->place || origin < 0 || origin >= RELIABLE_SENDERS_MAX ||
        !is_sound(self, message, own) || (own && (about.life != self->incarnation || self->streams[origin] == NULL)))
        return;
    struct stream *stream = stream_of(self, (uint32_t)origin, about.life);
    if (stream == NULL)
        return;
    const struct arrival arrival = {message->type, (uint32_t)from, message->body, stream->at};
    if (!own && (arrival.type == RELIABLE_DATA || arrival.type == RELIABLE_REPAIR)) {
        const struct reliable_data *data = message->body;
        stream_take(self, stream, data->number, data->bundle);
    } else if (!own && arrival.type == RELIABLE_SESSION) {
        const struct reliable_session *session = message->body;
        stream_learn(self, stream, session->last);
        stream_discard(self, stream, session->first);
    }
    tell_feedback(self, stream, &arrival);
}

/* ---- requests ---- */

bool reliable_has_room(const void *state)
{
    const struct reliable *self = state;
    const struct reliable_position *at = reliable_position(self, self->place);
    return !self->feedback->acknowledged || at == NULL || at->known + 1 - at->first < self->window;
}

static const char *refusal(const struct reliable *self, const struct event_request *request)
{
    if (self->place >= RELIABLE_SENDERS_MAX)
        return "ERR only the first 16 members of this group may send; ask one of them";
    if (request->bytes.size > bundle_bytes_max(self->spec))
        return "TOOLARGE commands that are sent together may have 16 KiB in this group, or its limit for one command "
               "where that is less; send less at once";
    return request->bytes.size < BUNDLE_HEADER_SIZE ? "ERR malformed bundle" : NULL;
}

static void multicast(struct reliable *self, struct span bundle)
{
    struct stream *stream = stream_of(self, self->place, self->incarnation);
    struct reliable_data data = {.number = stream->at.known + 1, .bundle = bundle};
    const struct arrival arrival = {RELIABLE_DATA, self->place, &data, stream->at};
    if (self->feedback->send_data == NULL || !self->feedback->send_data(self, stream, &data))
        stream_send(self, stream, RELIABLE_DATA, &data, RELIABLE_ALL);
    stream_take(self, stream, data.number, bundle);
    tell_feedback(self, stream, &arrival);
}

static void on_update(struct reliable *self, const struct event_request *request)
{
    uint64_t first = request->first_number;
    if (first <= self->taken)
        return;
    bool overtakes = first > self->taken + 1 && first > request->first_incomplete; /* one that was given back */
    if (overtakes || !reliable_has_room(self)) {
        effect_reply(self->out, REPLY_AGAIN, false, first, request->count, (struct span){0});
        return;
    }
    self->taken = first + request->count - 1;
    const char *why_not = refusal(self, request);
    if (why_not != NULL)
        effect_reply(self->out, REPLY_REFUSED, false, first, request->count, span_string(why_not));
    else
        multicast(self, request->bytes);
}

static void on_request(struct reliable *self, const struct event_request *request)
{
    switch (request->kind) {
    case REQUEST_UPDATE:
        on_update(self, request);
        break;
    case REQUEST_READ:
        effect_deliver_reads(self->out, self->index, self->time_ns, request->first_number, request->count);
        break;
    case REQUEST_COUNT: /* nobody stores anything */
        effect_reply(self->out, REPLY_COUNT, false, request->first_number, request->count, (struct span){0});
        break;
    case REQUEST_CALL:
        break;
    }
}

/* ---- steps ---- */

static void on_timeout(struct reliable *self, const struct event_timeout *timeout)
{
    struct stream *stream = self->streams[timeout->key % RELIABLE_SENDERS_MAX];
    if (stream == NULL)
        return;
    self->feedback->timeout(self, stream, timeout->name);
    if (self->feedback->turn != NULL)
        self->touched |= UINT64_C(1) << stream->origin;
}

void reliable_give_up(void *state, uint32_t place)
{
    struct reliable *self = state;
    if (reliable_position(self, place) != NULL && place != self->place)
        self->given_up |= UINT64_C(1) << place;
}

/* To the feedback it is a SESSION of the member's own. */
static void give_up(struct reliable *self, struct stream *stream)
{
    const struct reliable_session session = {.first = stream->at.first, .last = stream->at.known};
    const struct arrival arrival = {RELIABLE_SESSION, self->place, &session, stream->at};
    stream_skip(self, stream, stream->at.known + 1);
    tell_feedback(self, stream, &arrival);
}

void reliable_step(void *state, const struct event *event, struct effects *out)
{
    struct reliable *self = state;
    self->out = out;
    self->now_ns = event->now_ns;
    self->wall_ns = event->wall_ns;
    reliable_free_dropped(self);
    if (event->kind == EVENT_MESSAGE) {
        on_message(self, &event->message);
    } else if (event->kind == EVENT_TURN) {
        for (; self->given_up != 0; self->given_up &= self->given_up - 1)
            give_up(self, self->streams[__builtin_ctzll(self->given_up)]);
        for (; self->touched != 0; self->touched &= self->touched - 1)
            self->feedback->turn(self, self->streams[__builtin_ctzll(self->touched)]);
    } else if (event->kind == EVENT_TIMEOUT) {
        on_timeout(self, &event->timeout);
    } else if (event->kind == EVENT_REQUEST) {
        on_request(self, &event->request);
    } else if (event->kind == EVENT_START) {
        self->incarnation = event->start.incarnation;
        self->restarted = event->start.kind != START_FIRST;
        effect_view(out, self->incarnation, self->spec->self); /* everybody takes what is asked of it */
    }
}

/* ---- what it says of itself ---- */

const struct reliable_position *reliable_position(const void *state, uint32_t place)
{
    const struct reliable *self = state;
    return place < RELIABLE_SENDERS_MAX && self->streams[place] != NULL ? &self->streams[place]->at : NULL;
}

bool reliable_has_restarted(const void *state)
{
    return ((const struct reliable *)state)->restarted;
}

const char *reliable_check(void *state)
{
    const struct reliable *self = state;
    const char *broken = self->disordered ? "RM-1 a message was delivered twice, or before an earlier one" : NULL;
    for (uint32_t place = 0; place < reliable_sender_count(self->spec) && broken == NULL; place++) {
        const struct reliable_position *at = reliable_position(self, place);
        if (at != NULL && (at->first > at->done + 1 || at->done > at->known || at->known >= at->first + self->window))
            broken = "RM-1 the window does not hold what is to be delivered";
        else if (at != NULL && self->feedback->check != NULL)
            broken = self->feedback->check(self, self->streams[place]);
    }
    return broken;
}

void reliable_status(const void *state, struct member_status *out)
{
    const struct reliable *self = state;
    *out = (struct member_status){.role = "member",
                                  .orderer = self->spec->self,
                                  .commit_index = self->index,
                                  .applied_index = self->index,
                                  .last_index = self->index,
                                  .time_ns = self->time_ns,
                                  .voter = true};
}

void stream_print(const struct reliable *self, const struct stream *stream, const char *name, uint64_t value,
                  struct text *out)
{
    text_add(out, " ");
    text_add(out, name);
    text_add_u64(out, self->spec->members[stream->origin]);
    text_add(out, "=");
    text_add_u64(out, value);
}

void reliable_print(const void *state, struct text *out)
{
    const struct reliable *self = state;
    text_add(out, "delivered=");
    text_add_u64(out, self->index);
    for (uint32_t place = 0; place < reliable_sender_count(self->spec); place++) {
        const struct stream *stream = self->streams[place];
        if (stream == NULL)
            continue;
        stream_print(self, stream, "done", stream->at.done, out);
        stream_print(self, stream, "known", stream->at.known, out);
        stream_print(self, stream, "first", stream->at.first, out);
        if (self->feedback->print != NULL)
            self->feedback->print(self, stream, out);
    }
}

/* Trees and the keys of timers go by places, so members are not interchangeable. */
void reliable_canonical(const void *state, struct canon *out)
{
    const struct reliable *self = state;
    canon_u64(out, self->taken);
    canon_u8(out, self->disordered);
    for (uint32_t place = 0; place < reliable_sender_count(self->spec); place++) {
        const struct stream *stream = self->streams[place];
        canon_u8(out, stream != NULL);
        if (stream == NULL)
            continue;
        canon_bytes(out, &stream->at, sizeof stream->at);
        for (uint64_t number = stream->at.first; number <= stream->at.known; number++)
            canon_bundle(out, stream_bundle(self, stream, number));
        if (self->feedback->canonical != NULL)
            self->feedback->canonical(self, stream, out);
    }
}
