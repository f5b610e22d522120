/* Messages in pieces (parcels.h). Pieces are numbered from 1. */
#include "lib/group/parcels.h"

#include "protocol/cast/number_set.h"

#define PIECE_FIELDS(FIELD, S)                                                                                         \
    RPC_ABOUT_FIELDS(FIELD, S) FIELD(S, U8, type) FIELD(S, U64, parcel) FIELD(S, U32, size) FIELD(S, U32, piece)       \
    FIELD(S, BYTES, bytes)
MESSAGE_STRUCT(piece, PIECE_FIELDS)

/* `life` is that of the parcel's sender; the last two are a struct number_set. */
#define GOT_FIELDS(FIELD, S) FIELD(S, U64, life) FIELD(S, U64, parcel) FIELD(S, U32, prefix) FIELD(S, U64, beyond)
MESSAGE_STRUCT(got, GOT_FIELDS)

static const struct field piece_fields[] = {MESSAGE_FIELDS(piece, PIECE_FIELDS)};
static const struct field got_fields[] = {MESSAGE_FIELDS(got, GOT_FIELDS)};
static const struct message_type piece_type = MESSAGE_TYPE("PIECE", piece, piece_fields);
static const struct message_type got_type = MESSAGE_TYPE("GOT", got, got_fields);

/* The window fits into the buffer that Linux gives a socket. */
enum { PIECE_HEAD_SIZE = 41, WINDOW_BYTES = 128 << 10, WINDOW_MIN = 4 };

struct parcel {
    struct parcel *next;
    struct parcel_label label;
    uint64_t number;
    struct number_set got;
    uint64_t sent;    /* the pieces up to this one have left */
    uint64_t hurried; /* those below this one that were overtaken have left again */
    uint32_t size;
    uint8_t bytes[];
};

/* The latest parcel of a sender. */
struct assembly {
    uint64_t life, number;
    uint32_t size;
    struct number_set got;
    uint8_t *bytes; /* NULL: it is over, whole or not */
    bool answer_due;
};

struct lane {
    struct lane *next;
    uint32_t station;
    struct parcel *parcels;
    bool heard, moved; /* since the last tick: there was a GOT, and one that told something new */
    bool stalled;
    bool reached; /* there was a GOT or a piece, ever */
    uint64_t out_silent_ticks, in_silent_ticks;
    struct assembly in;
};

static uint32_t piece_size(const struct parcels *self)
{
    return self->datagram_bytes - PIECE_HEAD_SIZE;
}

static uint32_t piece_count(const struct parcels *self, uint32_t size)
{
    return (size - 1) / piece_size(self) + 1;
}

static size_t piece_offset(const struct parcels *self, uint64_t piece)
{
    return (piece - 1) * piece_size(self);
}

static size_t size_of_piece(const struct parcels *self, uint32_t size, uint64_t piece)
{
    size_t left = size - piece_offset(self, piece);
    return left < piece_size(self) ? left : piece_size(self);
}

static void send(struct parcels *self, uint32_t to, uint16_t type, const void *body)
{
    uint8_t head[MESSAGE_HEAD_SIZE_MAX];
    struct span tail;
    size_t size = message_encode(type == PARCEL_PIECE ? &piece_type : &got_type, body, head, &tail);
    self->door.send(self->door.context, to, type, span_of(head, size), tail);
}

/* ---- lanes ---- */

static struct lane *find_lane(const struct parcels *self, uint32_t station)
{
    struct lane *lane = self->lanes;
    while (lane != NULL && lane->station != station)
        lane = lane->next;
    return lane;
}

/* NULL: there is no memory. */
static struct lane *make_lane(struct parcels *self, uint32_t station)
{
    struct lane *lane = find_lane(self, station);
    if (lane == NULL && (lane = heap_alloc(self->heap, sizeof *lane)) != NULL) {
        *lane = (struct lane){.next = self->lanes, .station = station};
        self->lanes = lane;
    }
    return lane;
}

static void drop_parcel(struct parcels *self, struct parcel **link)
{
    struct parcel *parcel = *link;
    *link = parcel->next;
    heap_free(self->heap, parcel);
}

static void end_assembly(struct parcels *self, struct assembly *in)
{
    heap_free(self->heap, in->bytes);
    in->bytes = NULL;
}

static void drop_lane(struct parcels *self, struct lane **link)
{
    struct lane *lane = *link;
    *link = lane->next;
    while (lane->parcels != NULL)
        drop_parcel(self, &lane->parcels);
    end_assembly(self, &lane->in);
    heap_free(self->heap, lane);
}

void parcels_free(struct parcels *self)
{
    while (self->lanes != NULL)
        drop_lane(self, &self->lanes);
}

void parcels_start(struct parcels *self, uint64_t life)
{
    parcels_free(self);
    self->life = life;
}

/* ---- out ---- */

/* The link to the parcel of that type and slot, or the one at the end. */
static struct parcel **find_parcel(struct lane *lane, const struct parcel_label *label)
{
    struct parcel **link = &lane->parcels;
    while (*link != NULL && !((*link)->label.type == label->type && (*link)->label.about.slot == label->about.slot))
        link = &(*link)->next;
    return link;
}

bool parcels_hold(const struct parcels *self, const struct parcel_label *label)
{
    struct lane *lane = find_lane(self, label->station);
    const struct parcel *parcel = lane != NULL ? *find_parcel(lane, label) : NULL;
    return parcel != NULL && parcel->label.about.life == label->about.life &&
           parcel->label.about.number == label->about.number;
}

bool parcels_reach(const struct parcels *self, uint32_t station)
{
    const struct lane *lane = find_lane(self, station);
    return lane != NULL && lane->reached;
}

/* A message with another head replaces the former of its slot, and goes behind all others. It is a request for a later
 * life, or belongs to the slot's next call, which says that the last is over. */
void parcels_add(struct parcels *self, const struct parcel_label *label, struct span head, struct span tail)
{
    struct lane *lane = make_lane(self, label->station);
    if (lane == NULL)
        return;
    struct parcel **link = find_parcel(lane, label);
    if (*link != NULL && memcmp((*link)->bytes, head.data, head.size) == 0)
        return;
    if (*link != NULL)
        drop_parcel(self, link);
    struct parcel *parcel = heap_alloc(self->heap, sizeof *parcel + head.size + tail.size);
    if (parcel == NULL)
        return;
    *parcel = (struct parcel){.label = *label, .number = ++self->numbers, .size = (uint32_t)(head.size + tail.size)};
    memcpy(parcel->bytes, head.data, head.size);
    memcpy(parcel->bytes + head.size, tail.data, tail.size);
    lane->moved |= lane->parcels == NULL;
    *find_parcel(lane, label) = parcel;
}

/* Those that have not come, behind `after` and up to `last`. */
static void send_pieces(struct parcels *self, const struct parcel *parcel, uint64_t after, uint64_t last)
{
    const struct parcel_label *label = &parcel->label;
    for (uint64_t piece = (after > parcel->got.prefix ? after : parcel->got.prefix) + 1; piece <= last; piece++)
        if (!number_set_has(parcel->got, piece))
            send(self, label->station, PARCEL_PIECE,
                 &(struct piece){
                     label->about.life, label->about.number, label->about.slot, (uint8_t)label->type, parcel->number,
                     parcel->size, (uint32_t)piece,
                     span_of(parcel->bytes + piece_offset(self, piece), size_of_piece(self, parcel->size, piece))});
}

static void send_window(struct parcels *self, struct parcel *parcel, bool stalled)
{
    uint64_t window = WINDOW_BYTES / piece_size(self), count = piece_count(self, parcel->size);
    window = stalled ? 1 : window < WINDOW_MIN ? WINDOW_MIN : window > NUMBER_SET_REACH ? NUMBER_SET_REACH : window;
    uint64_t beyond = parcel->got.beyond;
    uint64_t highest = parcel->got.prefix + (beyond != 0 ? NUMBER_SET_REACH - (uint64_t)__builtin_clzll(beyond) : 0);
    send_pieces(self, parcel, parcel->hurried, highest < parcel->sent ? highest : parcel->sent);
    parcel->hurried = highest;
    uint64_t last = parcel->got.prefix + window < count ? parcel->got.prefix + window : count;
    send_pieces(self, parcel, parcel->sent, last);
    parcel->sent = last > parcel->sent ? last : parcel->sent;
}

static void on_got(struct parcels *self, struct lane *lane, const struct got *got)
{
    struct parcel *parcel = lane != NULL ? lane->parcels : NULL;
    if (parcel == NULL || got->life != self->life || got->parcel != parcel->number)
        return;
    struct number_set told = number_set_of(got->prefix, got->beyond);
    lane->heard = lane->reached = true;
    lane->stalled = false;
    lane->moved |= !number_set_includes(parcel->got, told);
    parcel->got = number_set_union(parcel->got, told);
    if (parcel->got.prefix >= piece_count(self, parcel->size))
        drop_parcel(self, &lane->parcels);
}

/* ---- in ---- */

static bool is_sound(const struct parcels *self, const struct piece *piece)
{
    return (piece->type == RPC_REQUEST || piece->type == RPC_RESULT) && piece->size > 0 &&
           piece->size <= self->size_max && piece->piece > 0 && piece->piece <= piece_count(self, piece->size) &&
           piece->bytes.size == size_of_piece(self, piece->size, piece->piece);
}

/* A piece beyond reach shows that the sender counts on pieces which a former life has got, or a forgotten lane. */
static void on_piece(struct parcels *self, struct lane *lane, uint64_t life, const struct piece *piece,
                     struct span *whole)
{
    struct assembly *in = &lane->in;
    if (life < in->life || (life == in->life && piece->parcel < in->number))
        return;
    if (life > in->life || piece->parcel > in->number) {
        end_assembly(self, in);
        *in = (struct assembly){life, piece->parcel, piece->size, .bytes = heap_alloc(self->heap, piece->size)};
    }
    in->answer_due = lane->reached = true;
    lane->in_silent_ticks = 0;
    const struct parcel_label label = {
        lane->station, (enum rpc_message)piece->type, {piece->life, piece->number, piece->slot}};
    if (piece->size != in->size || piece->piece > in->got.prefix + NUMBER_SET_REACH ||
        !self->door.wants(self->door.context, &label))
        end_assembly(self, in);
    if (in->bytes == NULL || number_set_has(in->got, piece->piece))
        return;
    memcpy(in->bytes + piece_offset(self, piece->piece), piece->bytes.data, piece->bytes.size);
    number_set_add(&in->got, piece->piece);
    if (in->got.prefix == piece_count(self, in->size)) {
        *whole = span_of(in->bytes, in->size);
        in->bytes = NULL;
    }
}

bool parcels_receive(struct parcels *self, uint32_t from, uint64_t life, uint16_t type, struct span body,
                     enum rpc_message *whole_type, struct span *whole)
{
    struct got got;
    struct piece piece;
    *whole = (struct span){0};
    if (type == PARCEL_GOT) {
        if (!message_decode(&got_type, body, &got))
            return false;
        on_got(self, find_lane(self, from), &got);
        return true;
    }
    if (!message_decode(&piece_type, body, &piece) || !is_sound(self, &piece))
        return false;
    *whole_type = (enum rpc_message)piece.type;
    struct lane *lane = make_lane(self, from);
    if (lane != NULL)
        on_piece(self, lane, life, &piece, whole);
    return true;
}

/* ---- time ---- */

void parcels_turn(struct parcels *self)
{
    for (struct lane *lane = self->lanes; lane != NULL; lane = lane->next) {
        const struct assembly *in = &lane->in;
        if (in->answer_due)
            send(self, lane->station, PARCEL_GOT,
                 &(struct got){in->life, in->number, in->bytes != NULL ? (uint32_t)in->got.prefix : UINT32_MAX,
                               in->bytes != NULL ? in->got.beyond : 0});
        lane->in.answer_due = false;
        if (lane->parcels != NULL)
            send_window(self, lane->parcels, lane->stalled);
    }
}

static void tick_out(struct parcels *self, struct lane *lane)
{
    lane->out_silent_ticks = lane->heard || lane->parcels == NULL ? 0 : lane->out_silent_ticks + 1;
    for (struct parcel **link = &lane->parcels; *link != NULL;) {
        if (lane->out_silent_ticks <= self->patience_ticks &&
            self->door.carries(self->door.context, &(*link)->label, lane->heard))
            link = &(*link)->next;
        else
            drop_parcel(self, link);
    }
    lane->stalled = lane->parcels != NULL && !lane->moved;
    if (lane->stalled)
        lane->parcels->sent = lane->parcels->got.prefix;
    if (lane->parcels == NULL)
        lane->out_silent_ticks = 0;
    lane->heard = lane->moved = false;
}

void parcels_tick(struct parcels *self)
{
    for (struct lane **link = &self->lanes; *link != NULL;) {
        struct lane *lane = *link;
        tick_out(self, lane);
        bool silent = ++lane->in_silent_ticks > self->patience_ticks;
        if (silent)
            end_assembly(self, &lane->in);
        if (silent && lane->parcels == NULL)
            drop_lane(self, link);
        else
            link = &lane->next;
    }
}
