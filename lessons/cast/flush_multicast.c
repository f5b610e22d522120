/* The flush in which every member sends to all (flush_multicast.h).
 *
 * Channels may be full, so nothing is sent where it is decided. Each peer has a note of what it is owed, and a turn
 * sends it that, in the order that the flush needs. */
#include "lessons/cast/flush_multicast.h"

#include "base/hash.h"
#include "contract/command.h"
#include "contract/text.h"
#include "lessons/group/footing.h"

enum { PLACES = FOOTING_MEMBERS_MAX };

struct kept {
    uint8_t *bytes; /* owned */
    size_t size;
};

/* Another member: as a sender, and as a receiver. */
struct peer {
    uint64_t life;                  /* as last heard; 0: never */
    uint64_t got;                   /* its messages up to this one are delivered here */
    struct kept ring[FLUSH_WINDOW]; /* the last of them, by number. Older ones were stable when it sent the newer */
    uint32_t flushed;               /* the view of its last FLUSH */
    uint64_t has[PLACES];           /* by sender: what it says that it has, */
    uint64_t sent[PLACES];          /* and what has been sent to it */
    bool owed_change, owed_flush, owed_have;
};

struct flush {
    struct footing footing;
    struct heap *heap;
    struct flush_standing at;
    struct peer *peers; /* by place; the own one too */
};

static uint32_t bit(uint32_t place)
{
    return UINT32_C(1) << place;
}

static uint32_t member_count(const struct flush *self)
{
    return self->footing.spec->member_count;
}

static bool is_other(const struct flush *self, uint32_t members, uint32_t place)
{
    return place != self->footing.place && (members & bit(place)) != 0;
}

static bool is_flushing(const struct flush *self)
{
    return self->at.next != self->at.view;
}

/* ---- messages ---- */

static void take(struct flush *self, uint32_t origin, struct span bundle, struct effects *out)
{
    struct peer *sender = &self->peers[origin];
    if (!footing_deliver(&self->footing, bundle, out))
        return;
    struct kept *kept = &sender->ring[++sender->got % FLUSH_WINDOW];
    heap_free(self->heap, kept->bytes);
    *kept = (struct kept){heap_alloc(self->heap, bundle.size), bundle.size};
    invariant(kept->bytes != NULL, "heap_size covers a window of each sender");
    memcpy(kept->bytes, bundle.data, bundle.size);
    for (uint32_t place = 0; place < member_count(self) && origin != self->footing.place; place++)
        self->peers[place].owed_have |= is_other(self, self->at.next, place);
}

static bool may_multicast(const struct flush *self)
{
    uint32_t own = self->footing.place;
    for (uint32_t place = 0; place < member_count(self); place++)
        if (is_other(self, self->at.view, place) && self->peers[place].has[own] + FLUSH_WINDOW <= self->peers[own].got)
            return false;
    return !is_flushing(self);
}

/* The next message of that sender which the peer may lack; 0: it lacks none. */
static uint64_t next_lacked(const struct flush *self, uint32_t to, uint32_t origin)
{
    const struct peer *peer = &self->peers[to];
    uint64_t got = self->peers[origin].got, known = got > FLUSH_WINDOW ? got - FLUSH_WINDOW : 0;
    known = peer->has[origin] > known ? peer->has[origin] : known;
    known = peer->sent[origin] > known ? peer->sent[origin] : known;
    return origin != to && known < got ? known + 1 : 0;
}

/* ---- views ---- */

/* Those that are left out get the FLUSH too, so that they do not wait for this member. */
static void shrink(struct flush *self, uint32_t to, bool announces)
{
    uint32_t next = (self->at.next & to) | bit(self->footing.place);
    for (uint32_t place = 0; place < member_count(self) && next != self->at.next; place++) {
        struct peer *peer = &self->peers[place];
        peer->owed_flush |= is_other(self, self->at.next, place);
        peer->owed_change = announces && is_other(self, next, place);
        peer->owed_have = false;
    }
    self->at.next = next;
}

static void tell_view(const struct flush *self, struct effects *out)
{
    const struct footing *footing = &self->footing;
    struct effect_view_member members[PLACES];
    uint32_t count = 0;
    memset(members, 0, sizeof members);
    for (uint32_t place = 0; place < member_count(self); place++) {
        if ((self->at.view & bit(place)) == 0)
            continue;
        members[count].node = footing->spec->members[place];
        members[count].incarnation = place == footing->place ? footing->incarnation
                                                             : fifo_peer_incarnation(footing->channels, place);
        members[count++].past = 1;
    }
    struct effect_view *view = effect_view(out, member_count(self) - count + 1, footing->spec->self);
    view->members = (const void *)effects_copy(out, members, count * sizeof *members).data;
    view->member_count = count;
    view->primary = 2 * count > member_count(self);
}

/* Has its FLUSH for the view that is in the making come? Then what follows in its channel belongs to that view. */
static bool has_flushed(const struct flush *self, uint32_t place)
{
    return is_flushing(self) && self->peers[place].flushed == self->at.next;
}

static bool install(struct flush *self, struct effects *out)
{
    if (!is_flushing(self))
        return false;
    uint64_t delivered = 0;
    for (uint32_t place = 0; place < member_count(self); place++) {
        bool awaited = !has_flushed(self, place) && !footing_lacks(&self->footing, FLUSH_NOT_AWAITED);
        if (is_other(self, self->at.next, place) && (awaited || self->peers[place].owed_flush))
            return false;
        delivered = hash_mix(delivered, self->peers[place].got);
    }
    self->at.view = self->at.next;
    self->at.delivered = delivered;
    tell_view(self, out);
    return true;
}

/* ---- channels ---- */

static bool send(struct flush *self, uint32_t to, struct fifo_data frame, struct effects *out)
{
    return fifo_send(self->footing.channels, to, &frame, self->footing.now_ns, out);
}

static bool send_message(struct flush *self, uint32_t to, uint32_t origin, uint64_t number, struct effects *out)
{
    const struct kept *kept = &self->peers[origin].ring[number % FLUSH_WINDOW];
    const struct fifo_data frame = {.kind = FLUSH_MESSAGE,
                                    .node = self->footing.spec->members[origin],
                                    .number = number,
                                    .bytes = span_of(kept->bytes, kept->size)};
    if (!send(self, to, frame, out))
        return false;
    self->peers[to].sent[origin] = number;
    return true;
}

static bool send_have(struct flush *self, uint32_t to, struct effects *out)
{
    uint8_t numbers[8 * PLACES];
    for (size_t origin = 0; origin < member_count(self); origin++)
        store_u64(numbers + 8 * origin, self->peers[origin].got);
    return send(self, to,
                (struct fifo_data){.kind = FLUSH_HAVE, .bytes = span_of(numbers, 8 * (size_t)member_count(self))}, out);
}

/* One frame that the peer is owed. False: there is none, or no room for it. */
static bool send_next(struct flush *self, uint32_t to, struct effects *out)
{
    struct peer *peer = &self->peers[to];
    if (peer->owed_change) {
        peer->owed_change = !send(self, to, (struct fifo_data){.kind = FLUSH_CHANGE, .number = self->at.next}, out);
        return !peer->owed_change;
    }
    bool forwards = peer->owed_flush && !footing_lacks(&self->footing, FLUSH_NOTHING_FORWARDED);
    for (uint32_t origin = 0; origin < member_count(self) && is_other(self, self->at.next, to); origin++)
        if ((forwards || origin == self->footing.place) && next_lacked(self, to, origin) != 0)
            return send_message(self, to, origin, next_lacked(self, to, origin), out);
    if (peer->owed_flush) {
        peer->owed_flush = !send(self, to, (struct fifo_data){.kind = FLUSH_FLUSH, .number = self->at.next}, out);
        return !peer->owed_flush;
    }
    if (!peer->owed_have || is_flushing(self) || !send_have(self, to, out))
        return false;
    peer->owed_have = false;
    return true;
}

static void on_frame(struct flush *self, uint32_t from, const struct fifo_data *frame, struct effects *out)
{
    struct peer *peer = &self->peers[from];
    int origin = spec_member_place(self->footing.spec, frame->node);
    uint32_t view = (uint32_t)frame->number;
    if (frame->kind == FLUSH_MESSAGE && origin >= 0 && frame->number == self->peers[origin].got + 1) {
        take(self, (uint32_t)origin, frame->bytes, out);
    } else if (frame->kind == FLUSH_CHANGE || frame->kind == FLUSH_FLUSH) {
        shrink(self, (view & bit(self->footing.place)) != 0 ? view : ~view, false);
        peer->flushed = frame->kind == FLUSH_FLUSH ? view : peer->flushed;
    } else if (frame->kind == FLUSH_HAVE && frame->bytes.size == 8 * (size_t)member_count(self)) {
        for (size_t place = 0; place < member_count(self); place++)
            peer->has[place] = load_u64(frame->bytes.data + 8 * place);
    }
}

static bool advance(void *state, struct effects *out)
{
    struct flush *self = state;
    bool sent = false;
    for (uint32_t to = 0; to < member_count(self); to++)
        sent |= send_next(self, to, out);
    if (sent || install(self, out))
        return true;
    for (uint32_t from = 0; from < member_count(self); from++) {
        struct fifo_data frame;
        if (has_flushed(self, from) || !fifo_peek(self->footing.channels, from, &frame))
            continue;
        if (is_other(self, self->at.next, from))
            on_frame(self, from, &frame, out);
        fifo_pop(self->footing.channels, from);
        return true;
    }
    return false;
}

/* ---- events ---- */

static void on_update(struct flush *self, const struct event_request *request, struct effects *out)
{
    bool taken = may_multicast(self);
    if (taken)
        take(self, self->footing.place, request->bytes, out);
    footing_settle(&self->footing, request, taken, out);
}

/* A new life has lost what was sent to the former one, and has not heard that it is left out. */
static void follow_life(struct flush *self, uint32_t place)
{
    struct peer *peer = &self->peers[place];
    uint64_t life = fifo_peer_incarnation(self->footing.channels, place);
    if (peer->life != 0 && peer->life != life) {
        shrink(self, ~bit(place), true);
        peer->owed_flush = true;
    }
    peer->life = life;
}

static void follow_detector(struct flush *self, struct effects *out)
{
    for (uint32_t place = 0; place < member_count(self); place++) {
        if (!is_other(self, self->at.next, place) || !footing_suspects(&self->footing, place))
            continue;
        effect_note(out, "suspects", self->footing.spec->members[place]);
        shrink(self, ~bit(place), true);
    }
}

static void step(void *state, const struct event *event, struct effects *out)
{
    struct flush *self = state;
    if (!footing_step(&self->footing, event, out))
        return;
    int from = event->kind == EVENT_MESSAGE ? spec_member_place(self->footing.spec, event->message.from.node) : -1;
    if (from >= 0)
        follow_life(self, (uint32_t)from);
    const struct event_request *request = footing_request(&self->footing, event, out);
    if (request != NULL) {
        on_update(self, request, out);
    } else if (event->kind == EVENT_START && event->start.kind == START_FIRST) {
        footing_store(&self->footing, out);
        tell_view(self, out);
    } else if (event->kind == EVENT_START) {
        shrink(self, 0, false);
    } else if (event->kind == EVENT_TURN && footing_durable(&self->footing)) {
        follow_detector(self, out);
        footing_turn(advance, self, out);
    }
}

/* ---- the table ---- */

struct flush_standing flush_multicast_standing(const void *self)
{
    return ((const struct flush *)self)->at;
}

static const char *check(void *state)
{
    const struct flush *self = state;
    const char *broken = footing_check(&self->footing);
    if (broken == NULL && ((self->at.next & ~self->at.view) != 0 || (self->at.next & bit(self->footing.place)) == 0))
        return "VS-4 the next view is no part of the present one, or lacks the member itself";
    return broken;
}

static const char *role(const struct flush *self)
{
    return is_flushing(self) ? "flushing" : "member";
}

static void status(const void *state, struct member_status *out)
{
    const struct flush *self = state;
    footing_status(&self->footing, role(self), member_count(self) - (uint32_t)__builtin_popcount(self->at.view) + 1,
                   out);
    out->orderer = self->footing.spec->self;
}

static uint64_t unstable_count(const struct flush *self)
{
    uint64_t count = 0;
    for (uint32_t origin = 0; origin < member_count(self); origin++) {
        uint64_t got = self->peers[origin].got, stable = got;
        for (uint32_t place = 0; place < member_count(self); place++)
            if (is_other(self, self->at.view, place) && place != origin && self->peers[place].has[origin] < stable)
                stable = self->peers[place].has[origin];
        count += got - stable < FLUSH_WINDOW ? got - stable : FLUSH_WINDOW;
    }
    return count;
}

static void print(const void *state, struct text *out)
{
    const struct flush *self = state;
    const char *before = "members=";
    for (uint32_t place = 0; place < member_count(self) && place < PLACES; place++) {
        if ((self->at.view & bit(place)) == 0)
            continue;
        text_add(out, before);
        text_add_u64(out, self->footing.spec->members[place]);
        before = ",";
    }
    text_add(out, " role=");
    text_add(out, role(self));
    text_add(out, " delivered=");
    text_add_u64(out, self->footing.index);
    text_add(out, " unstable=");
    text_add_u64(out, unstable_count(self));
}

static void canonical(const void *state, struct canon *out)
{
    const struct flush *self = state;
    footing_canonical(&self->footing, out);
    canon_bytes(out, &self->at, sizeof self->at);
    for (uint32_t place = 0; place < member_count(self); place++) {
        const struct peer *peer = &self->peers[place];
        const uint64_t words[] = {peer->life,        peer->got,        peer->flushed,
                                  peer->owed_change, peer->owed_flush, peer->owed_have};
        canon_bytes(out, words, sizeof words);
        canon_bytes(out, peer->has, member_count(self) * sizeof *peer->has);
        canon_bytes(out, peer->sent, member_count(self) * sizeof *peer->sent);
        for (const struct kept *kept = peer->ring; kept < peer->ring + FLUSH_WINDOW; kept++)
            if (kept->bytes != NULL)
                canon_bundle(out, span_of(kept->bytes, kept->size));
    }
}

/* Twice, for the gaps between blocks. */
static size_t heap_bytes(const struct group_spec *spec)
{
    size_t of_one = sizeof(struct peer) + (size_t)FLUSH_WINDOW * (FIFO_FRAME_BYTES_MAX + 64);
    return footing_heap_size(spec) + 2 * of_one * spec->member_count;
}

static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    invariant(spec->member_count <= PLACES, "a group that flushes has at most 32 members");
    struct flush *self = heap_alloc_zero(heap, sizeof *self);
    struct peer *peers = heap_alloc_zero(heap, spec->member_count * sizeof *peers);
    invariant(self != NULL && peers != NULL, "heap_size covers what a member takes");
    footing_init(&self->footing, heap, spec, seed, self, false);
    self->heap = heap;
    self->peers = peers;
    self->at.view = self->at.next = UINT32_MAX >> (PLACES - spec->member_count);
    return self;
}

/* A member that has stored nothing would begin its next life as if it were the first. So it stores this before it sends
 * a frame. */
static const struct message_type records[] = {{.name = "TOOK_PART"}};
static const struct timer_kind timers[] = {{0}};
static const char *const ablations[] = {
    [FLUSH_NOTHING_FORWARDED] = "nothing-forwarded", [FLUSH_NOT_AWAITED] = "flush-not-awaited", NULL};

const struct protocol flush_multicast_protocol = {
    .name = "flush-multicast",
    .question = "cast",
    .summary = "Before a new view, every member sends its unstable messages and then a FLUSH to all the others.",
    .order = ORDER_FIFO,
    .masks = MASKS_TIMING,
    .members_for_k = MEMBERS_ANY,
    .members_max = PLACES,
    .maturity = MATURITY_LAB,
    .records = {records, 1},
    .timers = timers,
    .parts = {[DETECTOR_SLOT] = &adaptive_heartbeat_detector.part, [FOOTING_CHANNEL_SLOT] = &fifo_part},
    .ablations = ablations,
    .heap_size = heap_bytes,
    .effects_max = footing_effects_max,
    .scratch_max = footing_scratch_max,
    .create = create,
    .step = step,
    .check = check,
    .status = status,
    .print = print,
    .canonical = canonical,
};
