/* Which message is delivered when.
 *
 * A message is placed once those are that it must follow: the earlier ones of its stream (FIFO), those that its vector
 * clock names (causal). A total one waits for its turn besides, which is found in one of three ways (Defago, Schiper
 * and Urban, "Total order broadcast and multicast algorithms", 2004):
 *
 *   sequencer  the first member names the messages in the order in which it could place them;
 *   token      who holds it names its own, and hands it round the ring while others' are waiting;
 *   Lamport    by their times: a message's turn comes when every stream has reached its time.
 *
 * Orders and the token are links of one chain, and travel in their makers' streams. So they are repeated like any
 * message, and are part of the cut: how a view ends is a function of the set of messages alone. The chain is followed
 * as far as it holds; what it does not name comes behind it, by time; what depends on a lost message is dropped.
 *
 * What is placed is delivered at once, but a safe message stops the queue until all members have placed it. */
#include "base/hash.h"
#include "protocol/cast/synchrony_member.h"
#include "protocol/clock/lamport_clock.h"
#include "protocol/clock/vector_clock.h"

/* Of one stream, the messages that wait to be placed. */
struct waiting {
    uint64_t base, bits;
};

/* `cut`, here and below: how the view ends; NULL: it goes on, with all that is held. */
static struct waiting waiting_of(const struct synchrony *self, const struct number_set *cut, uint32_t origin)
{
    const struct synchrony_stream *stream = &self->streams[origin];
    uint64_t base = stream->placed.prefix, bits = number_set_bits(stream->held, base) & ~stream->placed.beyond;
    return (struct waiting){base, cut != NULL ? bits & number_set_bits(cut[origin], base) : bits};
}

static const struct synchrony_cast *waiting_next(const struct synchrony *self, uint32_t origin, struct waiting *waiting)
{
    return waiting->bits != 0 ? cast_of(self, origin, number_take(waiting->base, &waiting->bits)) : NULL;
}

static bool is_total(const struct synchrony *self, const struct synchrony_cast *cast)
{
    return manner_has(cast->manner, MANNER_TOTAL) && !synchrony_lacks(self, SYNCHRONY_TOTAL_ON_RECEIPT);
}

static bool may_follow(const struct synchrony *self, uint32_t origin, const struct synchrony_cast *cast)
{
    if (manner_has(cast->manner, MANNER_CAUSAL) && !synchrony_lacks(self, SYNCHRONY_CAUSAL_NOT_HELD)) {
        uint64_t placed[PLACES], stamp[PLACES];
        for (uint32_t i = 0; i < self->count; i++) {
            placed[i] = self->streams[i].placed.prefix;
            stamp[i] = load_u64(cast->bytes + 8 * i);
        }
        return vector_admits(placed, stamp, origin, self->count);
    }
    return !manner_has(cast->manner, MANNER_FIFO) || cast->number == self->streams[origin].placed.prefix + 1 ||
           synchrony_lacks(self, SYNCHRONY_FIFO_NOT_HELD);
}

static uint64_t *queue_at(const struct synchrony *self, uint32_t at)
{
    return &self->queue[(self->queue_first + at) % (self->count * self->window)];
}

static void place(struct synchrony *self, uint32_t origin, const struct synchrony_cast *cast)
{
    struct synchrony_stream *stream = &self->streams[origin];
    number_set_add(&stream->placed, cast->number);
    if (cast->type != SYNCHRONY_DATA) {
        number_set_add(&stream->done, cast->number);
        return;
    }
    uint64_t entry = entry_of(origin, cast->number);
    *queue_at(self, self->queue_count++) = entry;
    self->tally.set += hash_mix(1, entry);
    if (manner_has(cast->manner, MANNER_TOTAL))
        self->tally.order = hash_mix(self->tally.order + ++self->tally.totals, entry);
    if (manner_has(cast->manner, MANNER_SAFE))
        self->state_due |= self->view.members;
    self->cut_wanted |= manner_has(cast->manner, MANNER_CUTS);
}

/* All that need no turn. `links`: the chain is over, and what is left of it must not hold up a stream. */
static void place_free(struct synchrony *self, const struct number_set *cut, bool links)
{
    for (bool placed = true; placed;) {
        placed = false;
        for (uint32_t rest = self->view.members, origin; places_take(&rest, &origin);) {
            struct waiting waiting = waiting_of(self, cut, origin);
            for (const struct synchrony_cast *cast; (cast = waiting_next(self, origin, &waiting)) != NULL;) {
                if (cast->type == SYNCHRONY_ORDER ? !links : is_total(self, cast) || !may_follow(self, origin, cast))
                    continue;
                place(self, origin, cast);
                placed = true;
            }
        }
    }
}

/* ---- the chain ---- */

static const struct synchrony_cast *next_link(const struct synchrony *self, const struct number_set *cut)
{
    struct waiting waiting = waiting_of(self, cut, self->chain.holder);
    const struct synchrony_cast *cast;
    while ((cast = waiting_next(self, self->chain.holder, &waiting)) != NULL)
        if (cast->type == SYNCHRONY_ORDER && load_u64(cast->bytes) == self->chain.links + 1)
            break;
    return cast;
}

static bool place_entry(struct synchrony *self, const struct number_set *cut, uint64_t entry)
{
    uint32_t origin = entry % PLACES;
    uint64_t number = entry / PLACES;
    if (!places_have(self->view.members, origin))
        return false;
    if (number_set_has(self->streams[origin].placed, number))
        return true; /* by who made the link */
    const struct synchrony_cast *cast = cast_of(self, origin, number);
    if (cast == NULL || !is_total(self, cast) || (cut != NULL && !number_set_has(cut[origin], number)))
        return false;
    if (!may_follow(self, origin, cast))
        place_free(self, cut, false);
    if (!may_follow(self, origin, cast))
        return false;
    place(self, origin, cast);
    return true;
}

static void follow_chain(struct synchrony *self, const struct number_set *cut)
{
    struct synchrony_chain *chain = &self->chain;
    for (const struct synchrony_cast *link; (link = next_link(self, cut)) != NULL;) {
        for (; LINK_HEAD_SIZE + 8 * chain->at < link->size; chain->at++)
            if (!place_entry(self, cut, load_u64(link->bytes + LINK_HEAD_SIZE + 8 * chain->at)))
                return;
        place(self, chain->holder, link);
        *chain = (struct synchrony_chain){.links = chain->links + 1, .holder = link->bytes[8]};
    }
}

/* Places total messages of those streams, as many as `entries` has room for, and notes them there. */
static uint32_t choose(struct synchrony *self, uint32_t origins, uint8_t *entries, uint32_t count)
{
    for (uint32_t rest = origins, origin; places_take(&rest, &origin);) {
        struct waiting waiting = waiting_of(self, NULL, origin);
        for (const struct synchrony_cast *cast; (cast = waiting_next(self, origin, &waiting)) != NULL;) {
            if (count == LINK_ENTRIES_MAX || !is_total(self, cast) || !may_follow(self, origin, cast))
                continue;
            place(self, origin, cast);
            store_u64(entries + 8 * count++, entry_of(origin, cast->number));
        }
    }
    return count;
}

/* The time of the latest total message of those streams that waits; 0: none does. */
static uint64_t latest_waiting(const struct synchrony *self, uint32_t origins)
{
    uint64_t latest = 0;
    for (uint32_t rest = origins, origin; places_take(&rest, &origin);) {
        struct waiting waiting = waiting_of(self, NULL, origin);
        for (const struct synchrony_cast *cast; (cast = waiting_next(self, origin, &waiting)) != NULL;)
            if (is_total(self, cast) && cast->time > latest)
                latest = cast->time;
    }
    return latest;
}

/* The own messages come first: links that fill the window behind one that has no turn yet would never be released. */
static bool make_link(struct synchrony *self, struct effects *out)
{
    uint8_t link[LINK_HEAD_SIZE + 8 * LINK_ENTRIES_MAX];
    uint32_t others = self->view.members & ~place_bit(self->place), next = self->place;
    uint32_t count = choose(self, place_bit(self->place), link + LINK_HEAD_SIZE, 0);
    if (self->version.orderer == ORDERER_SEQUENCER) {
        count = choose(self, others, link + LINK_HEAD_SIZE, count);
    } else if (latest_waiting(self, others) != 0 && latest_waiting(self, place_bit(self->place)) == 0 &&
               !synchrony_lacks(self, SYNCHRONY_TOKEN_KEPT)) {
        uint32_t higher = others >> self->place << self->place;
        next = (uint32_t)__builtin_ctz(higher != 0 ? higher : others);
    }
    if (count == 0 && next == self->place)
        return false;
    store_u64(link, self->chain.links + 1);
    link[8] = (uint8_t)next;
    synchrony_cast(self, SYNCHRONY_ORDER, 0, span_of(link, LINK_HEAD_SIZE + 8 * count), (struct span){0}, out);
    return true;
}

static void order_by_chain(struct synchrony *self, struct effects *out)
{
    do {
        follow_chain(self, NULL);
        place_free(self, NULL, false);
    } while (self->chain.holder == self->place && synchrony_stream_room(self) > 0 && make_link(self, out));
}

/* ---- by time ---- */

/* Places the earliest total message that may follow, if its time is at most `until`. */
static bool place_earliest(struct synchrony *self, const struct number_set *cut, uint64_t until)
{
    const struct synchrony_cast *earliest = NULL;
    struct lamport_stamp stamp = {until, PLACES};
    for (uint32_t rest = self->view.members, origin; places_take(&rest, &origin);) {
        struct waiting waiting = waiting_of(self, cut, origin);
        for (const struct synchrony_cast *cast; (cast = waiting_next(self, origin, &waiting)) != NULL;) {
            struct lamport_stamp own = {cast->time, origin};
            if (cut != NULL && origin == self->place && synchrony_lacks(self, SYNCHRONY_REST_UNSORTED))
                own.time = 0;
            if (is_total(self, cast) && lamport_before(own, stamp) && may_follow(self, origin, cast)) {
                earliest = cast;
                stamp = own;
            }
        }
    }
    if (earliest != NULL)
        place(self, stamp.process, earliest);
    return earliest != NULL;
}

/* A member that has nothing to say sends its clock, for the others wait until its stream has come that far. */
static void order_by_time(struct synchrony *self, struct effects *out)
{
    const struct synchrony_stream *own = &self->streams[self->place];
    if (latest_waiting(self, self->view.members) > own->time && synchrony_stream_room(self) > 0)
        synchrony_cast(self, SYNCHRONY_CLOCK, 0, (struct span){0}, (struct span){0}, out);
    uint64_t until = own->time;
    for (uint32_t rest = self->view.members, origin; places_take(&rest, &origin);)
        if (self->streams[origin].time < until && !synchrony_lacks(self, SYNCHRONY_CLOCKS_UNHEARD))
            until = self->streams[origin].time;
    do
        place_free(self, NULL, false);
    while (place_earliest(self, NULL, until));
}

/* ---- delivering ---- */

static bool is_stable(const struct synchrony *self, uint32_t origin, uint64_t number)
{
    for (uint32_t rest = self->view.members & ~place_bit(self->place), member; places_take(&rest, &member);)
        if (!number_set_has(self->streams[origin].placed_by[member], number))
            return synchrony_lacks(self, SYNCHRONY_SAFE_ON_RECEIPT);
    return true;
}

static const struct synchrony_cast *queued(const struct synchrony *self, uint32_t at)
{
    return cast_of(self, *queue_at(self, at) % PLACES, *queue_at(self, at) / PLACES);
}

static struct span request_in(const struct synchrony *self, const struct synchrony_cast *cast)
{
    size_t vector = manner_has(cast->manner, MANNER_CAUSAL) ? 8 * self->count : 0;
    return span_of(cast->bytes + vector, cast->size - vector);
}

static void deliver(struct synchrony *self, bool all, struct effects *out)
{
    for (; self->queue_count > 0; self->queue_count--) {
        uint32_t origin = *queue_at(self, 0) % PLACES;
        const struct synchrony_cast *cast = queued(self, 0);
        if (!all && manner_has(cast->manner, MANNER_SAFE) && !is_stable(self, origin, cast->number))
            return;
        effect_deliver_bytes(out, DELIVER_UPDATE, ++self->delivered, self->time_ns, request_in(self, cast));
        number_set_add(&self->streams[origin].done, cast->number);
        self->queue_first = (self->queue_first + 1) % (self->count * self->window);
    }
}

void synchrony_order_turn(struct synchrony *self, struct effects *out)
{
    if (self->view.number == 0)
        return;
    if (is_flushing(self) && synchrony_lacks(self, SYNCHRONY_DELIVERS_IN_FLUSH))
        place_free(self, NULL, false);
    else if (!is_flushing(self))
        (self->version.orderer == ORDERER_LAMPORT ? order_by_time : order_by_chain)(self, out);
    deliver(self, false, out);
}

void synchrony_order_finish(struct synchrony *self, const struct number_set *cut, struct effects *out)
{
    follow_chain(self, cut);
    do
        place_free(self, cut, true);
    while (place_earliest(self, cut, UINT64_MAX));
    deliver(self, true, out);
}

void synchrony_order_abandon(const struct synchrony *self, struct effects *out)
{
    uint32_t count = self->queue_count;
    while (count > 0 && !manner_has(queued(self, count - 1)->manner, MANNER_SAFE))
        count--;
    for (uint32_t at = 0; at < count; at++)
        effect_deliver_bytes(out, DELIVER_UPDATE, 0, self->time_ns, request_in(self, queued(self, at)));
}
