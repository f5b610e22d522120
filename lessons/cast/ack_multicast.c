/* Feedback by acknowledgements over a tree (ack_multicast.h). A member's *rank* is its place counted on from the
 * sender's; with the fan-out f, the children of rank r are f r + 1 to f r + f. In any tree a parent's
 * rank is below its children's. */
#include "lessons/cast/ack_multicast.h"

#include "base/array.h"
#include "base/panic.h"
#include "contract/settings_values.h"
#include "lib/protocol/cast/reliable_member.h"
#include "lib/protocol/cast/sites.h"

enum { FAN_OUT = 8, FAN_OUT_SMALL = 2, SILENT_ROUNDS_MIN = 2 };
enum { TIMER_RESEND, TIMER_ACK };
enum { NO_RESEND = RELIABLE_RULE_OWN, FIRST_ACK_DISCARDS, ACK_FOR_ITSELF, NO_ADOPTION, WAIT_FOR_SILENT };

#define ACK_FIELDS(FIELD, S) RELIABLE_ABOUT_FIELDS(FIELD, S) FIELD(S, U64, own) FIELD(S, U64, all)
MESSAGE_STRUCT(ack, ACK_FIELDS)
enum { ACK = RELIABLE_OWN, DATA_ACK };

enum { CARRIER_SIZE = RELIABLE_SENDERS_MAX * ACK_CARRIED_SIZE + RELIABLE_BYTES_MAX };

struct manners {
    int64_t piggybacks, goes_back;
};

struct child {
    uint64_t own; /* as it said last: a restart takes that back */
    uint64_t all; /* the most that it said */
    uint32_t rank;
    uint32_t unanswered; /* rounds; one more than silent_rounds(): it is silent */
};

struct tree {
    uint32_t rank, parent;  /* the sender is its own parent */
    struct child *children; /* those of the first tree in their order, then the adopted ones */
    uint32_t child_count, child_capacity;
    uint64_t told; /* `all` of the last ACK */
    bool asked;    /* the parent waits for one */
    uint64_t due;  /* what the children are to have when the timer runs out; 0: it is not armed */
    /* So many children are known to let the message `passing` go, so that an ACK does not cost a look at all. */
    uint32_t passed;
    uint64_t passing;

    bool by_sites;
    uint8_t parents[SITES_MEMBERS_MAX]; /* then by rank */
    bool piggybacks, ack_waits;         /* TIMER_ACK is armed */
    uint8_t *carrier;                   /* of the own stream: the bytes of its last DATA_ACK */
};

/* ---- the shape ---- */

uint32_t ack_fan_out(uint32_t member_count)
{
    return member_count > FAN_OUT + 1 ? FAN_OUT : FAN_OUT_SMALL;
}

static bool is_flat(const struct reliable *self)
{
    return self->spec->protocol == &ack_multicast_protocol;
}

static uint32_t fan_out(const struct reliable *self)
{
    return is_flat(self) ? self->spec->member_count : ack_fan_out(self->spec->member_count);
}

static uint64_t first_child(const struct reliable *self, uint64_t rank)
{
    return rank * fan_out(self) + 1;
}

/* In the first tree. */
static uint32_t parent_of(const struct reliable *self, const struct tree *tree, uint32_t rank)
{
    return tree->by_sites ? tree->parents[rank] : rank > 0 ? (rank - 1) / fan_out(self) : 0;
}

static int64_t levels_below(const struct reliable *self, const struct tree *tree)
{
    if (tree->by_sites)
        return tree->rank == 0 ? 2 : 1;
    int64_t levels = 0;
    for (uint64_t rank = first_child(self, tree->rank); rank < self->spec->member_count; rank = first_child(self, rank))
        levels++;
    return levels;
}

static bool is_above(const struct reliable *self, const struct tree *tree, uint32_t ancestor, uint32_t rank)
{
    uint32_t at = rank;
    while (at > ancestor)
        at = parent_of(self, tree, at);
    return at == ancestor && rank != ancestor;
}

static uint32_t rank_of(const struct reliable *self, const struct stream *stream, uint32_t place)
{
    return (place + self->spec->member_count - stream->origin) % self->spec->member_count;
}

static uint32_t place_of(const struct reliable *self, const struct stream *stream, uint32_t rank)
{
    return (rank + stream->origin) % self->spec->member_count;
}

static void follow_sites(const struct reliable *self, const struct stream *stream, struct span sites)
{
    struct tree *tree = stream->feedback;
    tree->by_sites = sites.size > 0;
    for (uint32_t rank = 0; rank < sites.size; rank++) {
        uint32_t first = 0;
        while (!sites_shared(sites, place_of(self, stream, first), place_of(self, stream, rank)))
            first++;
        tree->parents[rank] = (uint8_t)(first < rank ? first : 0);
    }
}

/* Adds the children of that rank, of whom as much is known. */
static void adopt(struct reliable *self, struct tree *tree, uint32_t rank, uint64_t all)
{
    uint64_t first = tree->by_sites ? rank + 1 : first_child(self, rank);
    uint64_t end = tree->by_sites ? self->spec->member_count : first + fan_out(self);
    for (uint64_t at = first; at < end && at < self->spec->member_count; at++)
        if (parent_of(self, tree, (uint32_t)at) == rank)
            invariant(array_append(self->heap, &tree->children, &tree->child_count, &tree->child_capacity,
                                   (struct child){.own = all, .all = all, .rank = (uint32_t)at}),
                      "heap_size covers a child for each member");
    tree->passed = 0;
}

/* Leaves those below that rank to it again. */
static void give_back(const struct reliable *self, struct tree *tree, uint32_t rank)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < tree->child_count; i++)
        if (!is_above(self, tree, rank, tree->children[i].rank))
            tree->children[count++] = tree->children[i];
    tree->child_count = count;
    tree->passed = 0;
}

static struct child *child_of(const struct reliable *self, const struct tree *tree, uint32_t rank)
{
    uint64_t usual = rank - first_child(self, tree->rank);
    for (uint32_t i = !tree->by_sites && usual < fan_out(self) ? (uint32_t)usual : 0; i < tree->child_count; i++)
        if (tree->children[i].rank == rank)
            return &tree->children[i];
    return NULL;
}

/* ---- as a coordinator ---- */

static uint32_t silent_rounds(const struct reliable *self)
{
    int64_t rounds = self->spec->tuning.election_timeout_ns / self->spec->tuning.heartbeat_ns;
    return rounds > SILENT_ROUNDS_MIN ? (uint32_t)rounds : SILENT_ROUNDS_MIN;
}

static bool is_silent(const struct reliable *self, const struct child *child)
{
    return child->unanswered > silent_rounds(self);
}

static bool lets_go(const struct reliable *self, const struct stream *stream, const struct child *child,
                    uint64_t number)
{
    bool given_up = is_silent(self, child) && number + self->window / 2 <= stream->at.done;
    return child->all >= number || (given_up && !reliable_breaks(self, WAIT_FOR_SILENT));
}

static void discard_acknowledged(struct reliable *self, struct stream *stream)
{
    struct tree *tree = stream->feedback;
    for (uint64_t number = stream->at.first; number <= stream->at.done; number++) {
        tree->passed = tree->passing == number ? tree->passed : 0;
        tree->passing = number;
        while (tree->passed < tree->child_count && lets_go(self, stream, &tree->children[tree->passed], number))
            tree->passed++;
        if (tree->passed < tree->child_count)
            return;
        stream_discard(self, stream, number + 1);
    }
}

static void on_ack(struct reliable *self, struct stream *stream, uint32_t rank, const struct ack *ack)
{
    struct tree *tree = stream->feedback;
    struct child *child = child_of(self, tree, rank);
    if (child == NULL)
        return;
    bool was_silent = is_silent(self, child);
    *child = (struct child){.own = ack->own, .all = ack->all > child->all ? ack->all : child->all, .rank = rank};
    if (was_silent)
        give_back(self, tree, rank);
    if (reliable_breaks(self, FIRST_ACK_DISCARDS) && ack->all <= stream->at.done)
        stream_discard(self, stream, ack->all + 1);
}

/* What it lacks; or a SESSION, to which it answers, and which tells it what is gone. */
static void remind(struct reliable *self, const struct stream *stream, const struct child *child, uint64_t due)
{
    uint32_t to = place_of(self, stream, child->rank);
    if (is_silent(self, child) || child->own >= due || child->own + 1 < stream->at.first)
        stream_send_session(self, stream, to);
    else
        stream_repair(self, stream, child->own + 1, due, to);
}

static void resend(struct reliable *self, struct stream *stream)
{
    struct tree *tree = stream->feedback;
    for (uint32_t i = 0; i < tree->child_count && !reliable_breaks(self, NO_RESEND); i++) {
        struct child *child = &tree->children[i];
        if (child->all >= tree->due)
            continue;
        bool falls_silent = !is_flat(self) && !is_silent(self, child) && child->unanswered++ == silent_rounds(self);
        remind(self, stream, child, tree->due);
        if (falls_silent)
            effect_note(self->out, ACK_SILENT, self->spec->members[place_of(self, stream, child->rank)]);
        if (falls_silent && !reliable_breaks(self, NO_ADOPTION))
            adopt(self, tree, child->rank, child->all);
    }
    tree->due = 0;
}

/* What came as a repair is late already, so children that have not acknowledged it probably lack it too. */
static void pass_on(struct reliable *self, const struct stream *stream, uint64_t above)
{
    const struct tree *tree = stream->feedback;
    for (const struct child *child = tree->children; child < tree->children + tree->child_count; child++)
        if (!is_silent(self, child) && child->own < stream->at.done)
            stream_repair(self, stream, (child->own > above ? child->own : above) + 1, stream->at.done,
                          place_of(self, stream, child->rank));
}

static void time_children(struct reliable *self, const struct stream *stream)
{
    struct tree *tree = stream->feedback;
    uint64_t due = stream->at.first <= stream->at.done ? stream->at.done : 0;
    if ((due != 0) == (tree->due != 0))
        return;
    int64_t levels = levels_below(self, tree);
    tree->due = due;
    stream_arm(self, stream, TIMER_RESEND, due != 0 ? levels * self->spec->tuning.heartbeat_ns : EFFECT_DISARM);
}

/* ---- as a member ---- */

static void heard(struct reliable *self, struct stream *stream, const struct arrival *arrival)
{
    struct tree *tree = stream->feedback;
    uint32_t from = rank_of(self, stream, arrival->from);
    if (arrival->type == RELIABLE_OWN) {
        on_ack(self, stream, from, arrival->body);
    } else if (arrival->type == RELIABLE_NAK) {
        stream_answer(self, stream, arrival->body, arrival->from);
    } else if (arrival->type != RELIABLE_DATA && is_above(self, tree, from, tree->rank)) {
        bool helped = arrival->type == RELIABLE_REPAIR && stream->at.done > arrival->before.done;
        tree->asked |= !helped; /* else the ACK follows when the children have it */
        tree->parent = from;
        if (helped)
            pass_on(self, stream, arrival->before.done);
    }
    uint32_t parent = place_of(self, stream, tree->parent);
    bool gap_is_new = arrival->before.done == arrival->before.known && stream->at.done < stream->at.known;
    if (arrival->type == RELIABLE_DATA && !self->drops_early)
        stream_ask(self, stream, arrival->before.known, parent);
    else if (arrival->type == RELIABLE_DATA && gap_is_new)
        stream_send(self, stream, RELIABLE_NAK,
                    &(struct reliable_nak){.first = stream->at.done + 1, .last = stream->at.done + self->window},
                    parent);
}

static void let_ack_wait(struct reliable *self, const struct stream *stream, bool waits)
{
    struct tree *tree = stream->feedback;
    if (waits != tree->ack_waits)
        stream_arm(self, stream, TIMER_ACK, waits ? self->spec->tuning.heartbeat_ns / 2 : EFFECT_DISARM);
    tree->ack_waits = waits;
}

static void timeout(struct reliable *self, struct stream *stream, uint16_t name)
{
    struct tree *tree = stream->feedback;
    if (name == TIMER_RESEND) {
        resend(self, stream);
    } else {
        tree->asked |= tree->ack_waits;
        tree->ack_waits = false;
    }
}

static void turn(struct reliable *self, struct stream *stream)
{
    struct tree *tree = stream->feedback;
    discard_acknowledged(self, stream);
    time_children(self, stream);
    struct ack ack = {.own = stream->at.done};
    ack.all = reliable_breaks(self, ACK_FOR_ITSELF) ? ack.own : stream->at.first - 1;
    bool is_news = tree->rank != 0 && ack.all > tree->told;
    /* With half a window unacknowledged, the sender would soon stand still. */
    let_ack_wait(self, stream,
                 tree->piggybacks && is_news && !tree->asked && 2 * (ack.all - tree->told) < self->window);
    if (tree->ack_waits)
        return;
    if (is_news || (tree->rank != 0 && tree->asked))
        stream_send(self, stream, ACK, &ack, place_of(self, stream, tree->parent));
    tree->told = ack.all;
    tree->asked = false;
}

static bool read_settings(const struct group_spec *spec, struct manners *out, struct text *why)
{
    static const char *const acks[] = {"alone", "piggyback", NULL}, *const resends[] = {"lost", "all", NULL};
    *out = (struct manners){0};
    return setting_among(spec->settings, "acks", acks, &out->piggybacks, why) &&
           setting_among(spec->settings, "resend", resends, &out->goes_back, why);
}

static struct manners manners_of(const struct group_spec *spec)
{
    struct manners manners;
    (void)read_settings(spec, &manners, &(struct text){0});
    return manners;
}

static void begin(struct reliable *self, struct stream *stream)
{
    struct tree *tree = stream->feedback;
    *tree = (struct tree){.rank = rank_of(self, stream, self->place),
                          .children = tree->children,
                          .child_capacity = tree->child_capacity,
                          .piggybacks = manners_of(self->spec).piggybacks != 0};
    follow_sites(self, stream, sites_of(self->spec));
    tree->parent = parent_of(self, tree, tree->rank);
    adopt(self, tree, tree->rank, 0);
}

/* ---- acknowledgements that ride on data ---- */

static size_t carried_size(const struct reliable *self)
{
    return (size_t)reliable_sender_count(self->spec) * ACK_CARRIED_SIZE;
}

/* Writes the ACKs that wait, which then count as sent. False: there are none. */
static bool take_waiting(struct reliable *self, uint8_t *to)
{
    bool any = false;
    memset(to, 0, carried_size(self));
    for (uint32_t place = 0; place < reliable_sender_count(self->spec); place++, to += ACK_CARRIED_SIZE) {
        const struct stream *stream = self->streams[place];
        struct tree *tree = stream != NULL ? stream->feedback : NULL;
        if (tree == NULL || !tree->ack_waits)
            continue;
        tree->told = stream->at.done;
        store_u64(to, stream->at.life);
        store_u64(to + 8, tree->told);
        let_ack_wait(self, stream, false);
        any = true;
    }
    return any;
}

static bool send_data(struct reliable *self, struct stream *stream, const struct reliable_data *data)
{
    struct tree *tree = stream->feedback;
    if (!tree->piggybacks)
        return false;
    if (tree->carrier == NULL)
        tree->carrier = heap_alloc(self->heap, CARRIER_SIZE);
    invariant(tree->carrier != NULL, "heap_size covers one DATA_ACK");
    if (!take_waiting(self, tree->carrier))
        return false;
    memcpy(tree->carrier + carried_size(self), data->bundle.data, data->bundle.size);
    struct reliable_data both = {.number = data->number,
                                 .bundle = span_of(tree->carrier, carried_size(self) + data->bundle.size)};
    stream_send(self, stream, DATA_ACK, &both, RELIABLE_ALL);
    return true;
}

/* A DATA_ACK is taken as the two messages that it stands for. The ACK goes first, since it has no effects that the
 * second step could spoil. */
static void step(void *state, const struct event *event, struct effects *out)
{
    struct reliable *self = state;
    if (event->kind != EVENT_MESSAGE || event->message.slot != 0 || event->message.type != DATA_ACK) {
        reliable_step(self, event, out);
        return;
    }
    struct reliable_data data = *(const struct reliable_data *)event->message.body;
    const uint8_t *carried = span_take(&data.bundle, carried_size(self));
    if (carried == NULL)
        return;
    struct event part = *event;
    const uint8_t *own = self->place < RELIABLE_SENDERS_MAX ? carried + (size_t)self->place * ACK_CARRIED_SIZE : NULL;
    if (own != NULL && load_u64(own + 8) != 0) {
        const struct ack ack = {self->spec->self, load_u64(own), load_u64(own + 8), load_u64(own + 8)};
        part.message.type = ACK;
        part.message.body = &ack;
        reliable_step(self, &part, out);
    }
    part.message.type = RELIABLE_DATA;
    part.message.body = &data;
    reliable_step(self, &part, out);
}

/* ---- the tables ---- */

static const char *check(const struct reliable *self, const struct stream *stream)
{
    const struct tree *tree = stream->feedback;
    if (tree->rank != 0 && !is_above(self, tree, tree->parent, tree->rank))
        return "HFC-2 a member's parent is not above it";
    for (const struct child *child = tree->children; child < tree->children + tree->child_count; child++) {
        if (!is_above(self, tree, tree->rank, child->rank))
            return "HFC-2 a member's child is not below it";
        if (is_flat(self) && child->all + 1 < stream->at.first)
            return "RM-2 a message has left the history buffer before everybody acknowledged it";
    }
    return NULL;
}

static void print(const struct reliable *self, const struct stream *stream, struct text *out)
{
    const struct tree *tree = stream->feedback;
    stream_print(self, stream, "parent", self->spec->members[place_of(self, stream, tree->parent)], out);
    stream_print(self, stream, "children", tree->child_count, out);
}

static void canonical(const struct reliable *self, const struct stream *stream, struct canon *out)
{
    (void)self;
    const struct tree *tree = stream->feedback;
    const uint64_t words[] = {tree->parent, tree->told, tree->asked, tree->due, tree->child_count, tree->ack_waits};
    canon_bytes(out, words, sizeof words);
    canon_bytes(out, tree->children, tree->child_count * sizeof *tree->children);
}

static size_t state_size(const struct group_spec *spec)
{
    (void)spec;
    return sizeof(struct tree);
}

/* An array that doubles holds its old and its new elements at once. */
static size_t heap_bytes(const struct group_spec *spec)
{
    return 2 * CARRIER_SIZE +
           reliable_heap_size(spec, sizeof(struct tree) + 3 * (size_t)spec->member_count * sizeof(struct child));
}

static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    static const struct feedback feedback = {.acknowledged = true,
                                             .state_size = state_size,
                                             .heard = heard,
                                             .timeout = timeout,
                                             .begin = begin,
                                             .turn = turn,
                                             .send_data = send_data,
                                             .check = check,
                                             .print = print,
                                             .canonical = canonical};
    struct reliable *self = reliable_create(heap, spec, seed, &feedback);
    self->drops_early = manners_of(spec).goes_back != 0;
    return self;
}

static bool check_settings(const struct group_spec *spec, struct text *why)
{
    return read_settings(spec, &(struct manners){0}, why);
}

static const struct field ack_fields[] = {MESSAGE_FIELDS(ack, ACK_FIELDS)};
static const struct message_type messages[] = {
    RELIABLE_MESSAGE_TYPES, RELIABLE_NAK_TYPE, [ACK] = MESSAGE_TYPE("ACK", ack, ack_fields),
    [DATA_ACK] = MESSAGE_TYPE("DATA_ACK", reliable_data, reliable_data_fields)};
static const struct timer_kind flat_timers[] = {{"resend", TIMER_RESEND, false}, {"ack", TIMER_ACK, false}, {0}};
static const struct timer_kind tree_timers[] = {{"resend", TIMER_RESEND, false}, {0}};

#define FLAT_ABLATIONS RELIABLE_ABLATIONS, "no-resend", "first-ack-discards"
static const char *const flat_ablations[] = {FLAT_ABLATIONS, NULL};
static const char *const tree_ablations[] = {FLAT_ABLATIONS, "ack-for-itself", "no-adoption", "wait-for-silent", NULL};

const struct protocol ack_multicast_protocol = {
    RELIABLE_PROTOCOL_WITH(step),
    .name = "ack-multicast",
    .summary = "The sender keeps and repeats a message until every member has acknowledged it.",
    .masks = MASKS_NOTHING,
    .messages = {messages, sizeof messages / sizeof messages[0]},
    .timers = flat_timers,
    .ablations = flat_ablations,
    .settings = (const char *const[]){"acks", "resend", NULL},
    .check_settings = check_settings,
    .heap_size = heap_bytes,
    .create = create,
};

const struct protocol hierarchical_multicast_protocol = {
    RELIABLE_PROTOCOL,
    .name = "hierarchical-multicast",
    .summary = "Acknowledgements are gathered up a tree of coordinators, each of which repairs for its children.",
    .masks = MASKS_TIMING,
    .messages = {messages, ACK + 1},
    .timers = tree_timers,
    .ablations = tree_ablations,
    .settings = (const char *const[]){"sites", NULL},
    .check_settings = sites_check,
    .heap_size = heap_bytes,
    .create = create,
};
