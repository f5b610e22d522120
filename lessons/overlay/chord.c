/* A member of a Chord ring (chord.h). */
#include "lessons/overlay/chord.h"

#include "base/sorted.h"
#include "contract/settings_values.h"

/* A member's predecessor and successors, as 4 bytes each. In FINGER, `key` is that of the FIX. */
#define STATE_FIELDS(FIELD, S) FIELD(S, U32, key) FIELD(S, NODE, predecessor) FIELD(S, BYTES, successors)
MESSAGE_STRUCT(state, STATE_FIELDS)
#define STAMP_FIELDS(FIELD, S) FIELD(S, TIME, sent)
MESSAGE_STRUCT(stamp, STAMP_FIELDS)

/* A member and those that follow it. */
struct chain {
    uint32_t nodes[1 + CHORD_SUCCESSORS_MAX], count;
};

/* A bijection of 32 bits, so that no two nodes get one identifier. */
uint32_t chord_id(const struct chord *self, uint32_t node)
{
    if (self->settings.id_count > 0)
        return self->settings.ids[(uint32_t)spec_member_place(self->overlay.spec, node) % OVERLAY_NUMBERS_MAX];
    for (int round = 0; round < 3; round++)
        node = (node ^ node >> 15) * 0x9e3779b1u;
    return node;
}

static uint64_t distance_to(const struct chord *self, uint32_t node)
{
    return chord_distance(self, self->id, chord_id(self, node));
}

static bool owns(const struct overlay *overlay, uint32_t key)
{
    const struct chord *self = (const struct chord *)overlay;
    uint32_t before = chord_id(self, self->predecessor);
    return chord_distance(self, before, key) <= chord_distance(self, before, self->id);
}

static void send_state(struct chord *self, uint32_t to, uint16_t type, uint32_t key)
{
    uint8_t list[4 * CHORD_SUCCESSORS_MAX];
    for (size_t at = 0; at < self->successor_count; at++)
        store_u32(list + 4 * at, self->successors[at]);
    struct span kept = effects_copy(self->overlay.out, list, 4 * (size_t)self->successor_count);
    overlay_send(&self->overlay, to, type, &(struct state){key, self->predecessor, kept});
}

static void send_stamp(struct chord *self, uint32_t to, uint16_t type)
{
    overlay_send(&self->overlay, to, type, &(struct stamp){self->overlay.now_ns});
}

/* `first`, unless it is 0, and then the successors that a message lists. */
static struct chain chain_of(const struct chord *self, uint32_t first, const struct state *state)
{
    struct chain chain = {.nodes = {first}, .count = first != 0};
    for (size_t at = 0; at < state->successors.size / 4 && at < CHORD_SUCCESSORS_MAX; at++) {
        uint32_t node = load_u32(state->successors.data + 4 * at);
        if (spec_member_place(self->overlay.spec, node) >= 0)
            chain.nodes[chain.count++] = node;
    }
    return chain;
}

/* ---- fingers ---- */

/* Enters the successor of one finger's start for all fingers that begin before it, and those that follow it as
 * candidates. Returns the first finger that is left. */
static uint32_t set_fingers(struct chord *self, uint32_t finger, const uint32_t *nodes, uint32_t count)
{
    for (uint64_t reach = distance_to(self, nodes[0]); finger < self->settings.bits && reach >> finger > 0; finger++)
        for (uint32_t row = 0; row < self->settings.candidates; row++) {
            uint64_t distance = row == 0 ? reach : row < count ? distance_to(self, nodes[row]) : 0;
            struct chord_finger *entry = &self->fingers[row][finger];
            uint32_t node = row == 0 || distance >> finger == 1 ? nodes[row] : 0;
            if (entry->node != node)
                *entry = (struct chord_finger){.node = node, .distance = distance, .round_trip_ns = INT64_MAX};
            if (self->settings.candidates > 1 && distance >> finger == 1 && entry->round_trip_ns == INT64_MAX)
                send_stamp(self, node, CHORD_PING);
        }
    return finger;
}

static void on_finger(struct chord *self, uint32_t from, const struct state *state)
{
    uint32_t finger = 63 - (uint32_t)__builtin_clzll(chord_distance(self, self->id, state->key));
    struct chain chain = chain_of(self, from, state);
    finger = set_fingers(self, finger, chain.nodes, chain.count);
    self->next_finger = finger > self->next_finger ? finger : self->next_finger;
}

/* Begins or ends the wait for that node's acknowledgement, and notes a round trip unless it is negative. */
static void mark_fingers(struct chord *self, uint32_t node, bool awaited, int64_t round_trip_ns)
{
    for (uint32_t row = 0; row < self->settings.candidates; row++)
        for (struct chord_finger *at = self->fingers[row]; at < self->fingers[row] + self->settings.bits; at++) {
            if (at->node != node)
                continue;
            at->awaited = awaited ? at->awaited + (at->awaited == 0) : 0;
            at->round_trip_ns = round_trip_ns >= 0 ? round_trip_ns : at->round_trip_ns;
        }
}

/* ---- routing ---- */

/* The nearest candidate of the furthest finger within that distance; or else the successor. */
static uint32_t finger_within(const struct chord *self, uint64_t distance)
{
    const struct chord_finger *best = NULL;
    for (int64_t finger = self->settings.bits - 1; finger >= 0 && best == NULL; finger--)
        for (uint32_t row = 0; row < self->settings.candidates; row++) {
            const struct chord_finger *at = &self->fingers[row][finger];
            bool usable = at->node != 0 && at->node != self->overlay.node && at->distance <= distance;
            if (usable && at->distance >> finger == 1 && (best == NULL || at->round_trip_ns < best->round_trip_ns))
                best = at;
        }
    return best != NULL ? best->node : self->successors[0];
}

uint32_t chord_next_hop(const struct chord *self, uint32_t key)
{
    uint64_t distance = chord_distance(self, self->id, key);
    return distance <= distance_to(self, self->successors[0]) ? self->successors[0] : finger_within(self, distance);
}

static void forward(struct chord *self, uint32_t to, uint16_t type, struct errand errand)
{
    mark_fingers(self, to, true, -1);
    overlay_forward(&self->overlay, to, type, errand);
}

/* JOIN and PROBE end at the member that precedes their origin. A member that has restarted is not let in while its
 * former life is still the successor. */
static void route_to_predecessor(struct chord *self, uint16_t type, struct errand errand)
{
    uint64_t distance = distance_to(self, errand.origin), next = distance_to(self, self->successors[0]);
    if (distance > next)
        forward(self, finger_within(self, distance - 1), type, errand);
    else if (distance < next && type == OVERLAY_JOIN)
        send_state(self, errand.origin, CHORD_WELCOME, 0);
    else if (distance < next)
        send_stamp(self, errand.origin, CHORD_STABILIZE);
}

static void route(struct overlay *overlay, uint16_t type, struct errand errand)
{
    struct chord *self = (struct chord *)overlay;
    bool inherits = errand.last && self->predecessor_silence > OVERLAY_SILENCE;
    if (self->successor_count == 0)
        return;
    if (type == OVERLAY_JOIN || type == OVERLAY_PROBE) {
        route_to_predecessor(self, type, errand);
    } else if (!owns(overlay, errand.key) && !inherits) {
        /* If the sender took this member for the owner, it does not know of a newcomer between the two yet. */
        uint32_t to = errand.last ? self->predecessor : chord_next_hop(self, errand.key);
        errand.last |= chord_distance(self, self->id, errand.key) <= distance_to(self, to);
        forward(self, to, type, errand);
    } else if (type != CHORD_FIX) {
        overlay_serve(overlay, type, errand);
    } else if (errand.origin != overlay->node) {
        send_state(self, errand.origin, CHORD_FINGER, errand.key);
    } else {
        on_finger(self, overlay->node, &(struct state){.key = errand.key});
    }
}

static void send_copies(struct overlay *overlay, const struct overlay_item *item)
{
    const struct chord *self = (const struct chord *)overlay;
    uint32_t count = 0;
    while (count < self->successor_count && count + 1 < self->settings.successors &&
           self->successors[count] != overlay->node)
        count++;
    if (!overlay_lacks(overlay, CHORD_NO_COPIES))
        overlay_send_all(overlay, self->successors, count, CHORD_COPY,
                         &(struct errand){.key = item->key, .version = item->version, .value = item->value});
}

/* ---- the ring ---- */

static void adopt(struct chord *self, const struct chain *chain)
{
    uint64_t reached = 0;
    self->successor_count = self->successor_silence = 0;
    for (uint32_t at = 0; at < chain->count && at < self->settings.successors; at++) {
        uint64_t distance = distance_to(self, chain->nodes[at]);
        if (distance <= reached)
            break;
        reached = distance;
        self->successors[self->successor_count++] = chain->nodes[at];
    }
}

static void on_welcome(struct chord *self, uint32_t from, const struct state *state)
{
    struct chain chain = chain_of(self, 0, state);
    if (chain.count == 0)
        return;
    if (overlay_lacks(&self->overlay, CHORD_LISTS_LATE))
        chain.count = 1;
    adopt(self, &chain);
    self->predecessor = from;
    self->predecessor_silence = 0;
    overlay_set_joined(&self->overlay, true);
    effect_note(self->overlay.out, "joins", 0);
}

static void on_state(struct chord *self, uint32_t from, const struct state *state)
{
    if (self->successor_count == 0 || distance_to(self, from) > distance_to(self, self->successors[0]))
        return;
    struct chain chain = chain_of(self, from, state);
    adopt(self, &chain);
    if (overlay_is_other(&self->overlay, state->predecessor) &&
        distance_to(self, state->predecessor) < distance_to(self, from)) {
        if (overlay_lacks(&self->overlay, CHORD_LISTS_LATE))
            self->successors[0] = state->predecessor;
        else
            send_stamp(self, state->predecessor, CHORD_STABILIZE);
    }
    if (!overlay_lacks(&self->overlay, CHORD_NO_NOTIFY))
        send_stamp(self, self->successors[0], CHORD_NOTIFY);
}

static void rectify(struct chord *self, uint32_t from)
{
    bool changes = from != self->predecessor;
    if (changes && !owns(&self->overlay, chord_id(self, from)) && self->predecessor_silence <= OVERLAY_SILENCE)
        return;
    self->predecessor = from;
    self->predecessor_silence = 0;
    if (changes)
        overlay_hand_over(&self->overlay);
}

static void hear(struct overlay *overlay, uint32_t from, uint16_t type, const void *body)
{
    struct chord *self = (struct chord *)overlay;
    if (type == CHORD_WELCOME && !overlay->joined)
        on_welcome(self, from, body);
    else if (!overlay->joined)
        return;
    else if (type == CHORD_STABILIZE)
        send_state(self, from, CHORD_STATE, 0);
    else if (type == CHORD_STATE)
        on_state(self, from, body);
    else if (type == CHORD_NOTIFY)
        rectify(self, from);
    else if (type == CHORD_FINGER)
        on_finger(self, from, body);
    else if (type == CHORD_COPY)
        (void)overlay_keep(overlay, body);
    else if (type == CHORD_PING)
        overlay_send(overlay, from, CHORD_PONG, body);
    else if (type == CHORD_PONG && ((const struct stamp *)body)->sent >= 0)
        mark_fingers(self, from, false, overlay->now_ns - ((const struct stamp *)body)->sent);
    else if (type == OVERLAY_SEEN)
        mark_fingers(self, from, false, -1);
    else if (type == CHORD_FIX) {
        overlay_send(overlay, from, OVERLAY_SEEN, body);
        route(overlay, type, *(const struct errand *)body);
    }
}

/* Forgets the fingers that have not acknowledged an errand for a whole period, and looks up the next one. */
static void fix_fingers(struct chord *self)
{
    for (uint32_t row = 0; row < self->settings.candidates; row++)
        for (struct chord_finger *at = self->fingers[row]; at < self->fingers[row] + self->settings.bits; at++)
            if (at->awaited > 0 && ++at->awaited > 2)
                *at = (struct chord_finger){0};
    uint32_t first = set_fingers(self, 0, self->successors, self->successor_count);
    if (self->next_finger < first || self->next_finger >= self->settings.bits)
        self->next_finger = first;
    if (first < self->settings.bits)
        route(&self->overlay, CHORD_FIX,
              (struct errand){.key = chord_start(self, self->next_finger++), .origin = self->overlay.node});
}

static void tick(struct overlay *overlay)
{
    struct chord *self = (struct chord *)overlay;
    if (self->successor_count > 0 && self->successors[0] != overlay->node &&
        ++self->successor_silence > OVERLAY_SILENCE) {
        effect_note(overlay->out, CHORD_DROPS, self->successors[0]);
        memmove(self->successors, self->successors + 1, --self->successor_count * sizeof *self->successors);
        self->successor_silence = 1;
    }
    if (self->successor_count == 0) {
        overlay_set_joined(overlay, !overlay->rescues);
        return;
    }
    bool alone = self->successors[0] == overlay->node;
    if (++self->predecessor_silence > OVERLAY_SILENCE && alone)
        self->predecessor = overlay->node;
    send_stamp(self, alone ? self->predecessor : self->successors[0], CHORD_STABILIZE);
    fix_fingers(self);
    for (uint32_t at = 0; at < overlay->item_count && overlay->ticks % 2 == 0; at++)
        if (owns(overlay, overlay->items[at].key))
            send_copies(overlay, &overlay->items[at]);
    overlay_send(overlay, overlay_probe_contact(overlay, false), OVERLAY_PROBE,
                 &(struct errand){.key = self->id, .origin = overlay->node});
}

static void knock(struct overlay *overlay, uint32_t contact)
{
    overlay_send(overlay, contact, OVERLAY_JOIN,
                 &(struct errand){.key = ((struct chord *)overlay)->id, .origin = overlay->node});
}

static void found(struct overlay *overlay, bool first)
{
    struct chord *self = (struct chord *)overlay;
    uint32_t founders = overlay_lacks(overlay, CHORD_RING_OF_ONE) ? 1 : (uint32_t)self->settings.successors + 1;
    struct chain ring = {0};
    if (first && overlay->place >= founders)
        return;
    for (uint32_t place = 0; first && place < founders && place < overlay->spec->member_count; place++)
        sorted_insert(ring.nodes, ring.count++, overlay->spec->members[place],
                      distance_to(self, listed) > distance_to(self, added));
    if (!first)
        ring.nodes[ring.count++] = overlay->node;
    adopt(self, &ring);
    self->predecessor = ring.nodes[ring.count > 1 ? ring.count - 2 : 0];
    overlay_set_joined(overlay, true);
}

/* ---- the table ---- */

static const char *read_key(const struct overlay *overlay, struct span word, uint32_t *key)
{
    uint64_t size = UINT64_C(1) << ((const struct chord *)overlay)->settings.bits;
    int64_t number;
    if (!number_parse_i64(word, &number))
        number = (int64_t)(*key % size);
    *key = (uint32_t)number;
    return (uint64_t)number < size ? NULL : "ERR a key that is a number must be on the ring, from 0 to 2^bits - 1";
}

static bool read_settings(const struct group_spec *spec, struct chord_settings *out, struct text *why)
{
    struct span ids;
    bool rescues;
    *out = (struct chord_settings){.bits = CHORD_BITS_MAX, .successors = 3, .candidates = 1};
    if (!setting_within(spec->settings, "bits", 1, CHORD_BITS_MAX, &out->bits, why) ||
        !setting_within(spec->settings, "successors", 1, CHORD_SUCCESSORS_MAX, &out->successors, why) ||
        !setting_within(spec->settings, "candidates", 1, CHORD_CANDIDATES_MAX, &out->candidates, why) ||
        !overlay_read_rescue(spec, &rescues, why))
        return false;
    if (settings_find(spec->settings, "ids", &ids))
        out->id_count = overlay_read_numbers(ids, UINT64_C(1) << out->bits, out->ids);
    bool fits = out->id_count == (int)spec->member_count || (out->id_count == 0 && out->bits == CHORD_BITS_MAX);
    for (int at = 0; at < out->id_count; at++)
        for (int before = 0; before < at; before++)
            fits &= out->ids[before] != out->ids[at];
    if (!fits)
        text_add(why, "ids must list a different number below 2^bits for each of at most 32 members, such as 1,4,9; "
                      "it can be left out only with 32 bits");
    return fits;
}

static bool check_settings(const struct group_spec *spec, struct text *why)
{
    struct chord_settings unused;
    return read_settings(spec, &unused, why);
}

static size_t heap_bytes(const struct group_spec *spec)
{
    (void)spec;
    return HEAP_REGION_SIZE_MIN + 2 * sizeof(struct chord);
}

static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    static const struct overlay_kind kind = {.route = route,
                                             .owns = owns,
                                             .hear = hear,
                                             .tick = tick,
                                             .knock = knock,
                                             .found = found,
                                             .read_key = read_key,
                                             .written = send_copies,
                                             .copy_periods = 2 * OVERLAY_SILENCE,
                                             .acknowledges = true};
    struct chord *self = overlay_create(heap, spec, seed, &kind, sizeof *self, sizeof *self);
    struct text unused = text_begin(NULL, 0);
    (void)read_settings(spec, &self->settings, &unused);
    self->id = chord_id(self, spec->self);
    return self;
}

static const char *check(void *state)
{
    const struct chord *self = state;
    for (uint32_t at = 1; at < self->successor_count; at++)
        if (distance_to(self, self->successors[at - 1]) >= distance_to(self, self->successors[at]))
            return "CH-5 a list of successors is out of order";
    return NULL;
}

/* Members appear by their identifiers, and a finger that repeats the one before it only in a small ring. */
static void print(const void *state, struct text *out)
{
    const struct chord *self = state;
    uint32_t ids[CHORD_BITS_MAX] = {0}, count = 0;
    overlay_print_list(out, "id", &self->id, 1);
    for (uint32_t at = 0; at < self->successor_count; at++)
        ids[at] = chord_id(self, self->successors[at]);
    overlay_print_list(out, "successors", ids, self->successor_count);
    ids[0] = self->overlay.joined ? chord_id(self, self->predecessor) : 0;
    overlay_print_list(out, "predecessor", ids, self->overlay.joined);
    overlay_print_list(out, "keys", &self->overlay.item_count, 1);
    for (const struct chord_finger *at = self->fingers[0]; at < self->fingers[0] + self->settings.bits; at++)
        if (at->node != 0 && (self->settings.bits <= 8 || count == 0 || at[-1].node != at->node))
            ids[count++] = chord_id(self, at->node);
    overlay_print_list(out, "fingers", ids, count);
}

static const struct field state_fields[] = {MESSAGE_FIELDS(state, STATE_FIELDS)},
                          stamp_fields[] = {MESSAGE_FIELDS(stamp, STAMP_FIELDS)};
#define TYPE(name, body) [CHORD_##name] = MESSAGE_TYPE(#name, body, body##_fields)
static const struct message_type types[CHORD_MESSAGES] = {
    OVERLAY_TABLE_TYPES, TYPE(STABILIZE, stamp), TYPE(STATE, state), TYPE(NOTIFY, stamp), TYPE(WELCOME, state),
    TYPE(FIX, errand),   TYPE(FINGER, state),    TYPE(PING, stamp),  TYPE(PONG, stamp),   TYPE(COPY, errand)};

const struct protocol chord_protocol = {
    OVERLAY_PROTOCOL(types),
    .name = "chord",
    .summary = "Members form a ring, a key belongs to its successor, and each hop of a lookup halves the distance.",
    .timers = overlay_timers,
    .ablations = (const char *const[]){"keys-stay", "lists-late", "ring-of-one", "no-notify", "no-copies", NULL},
    .settings = (const char *const[]){"bits", "ids", "successors", "candidates", "rescue", NULL},
    .check_settings = check_settings,
    .heap_size = heap_bytes,
    .create = create,
    .check = check,
    .print = print,
};
