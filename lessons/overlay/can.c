/* A member of a CAN (can.h). */
#include "lessons/overlay/can.h"

#include "contract/settings_values.h"

/* A claim is a u32 node, and the corner, depth and version of a zone as u32, u8 and u64. */
#define CLAIMS_FIELDS(FIELD, S) FIELD(S, BYTES, claims)
MESSAGE_STRUCT(claims, CLAIMS_FIELDS)
enum { CLAIM_SIZE = 17, CLAIMS_MAX = 256, RECEIVERS_MAX = 4 * CAN_NEIGHBOURS_MAX };
enum { WAIT_MAX = 8, HOLE_WAIT = 6 }; /* periods */

static const uint64_t HANDOVER = UINT64_C(1) << 32; /* in a version */

struct receivers {
    uint32_t count, nodes[RECEIVERS_MAX];
};

/* ---- zones ---- */

bool can_zones_touch(uint32_t dimensions, const struct can_zones *zones, struct can_zone zone)
{
    for (uint32_t at = 0; at < zones->count; at++)
        if (can_touch(dimensions, zones->list[at], zone))
            return true;
    return false;
}

uint64_t can_zones_volume(const struct can_zones *zones)
{
    uint64_t volume = 0;
    for (uint32_t at = 0; at < zones->count; at++)
        volume += can_volume(zones->list[at]);
    return volume;
}

/* The place of the first that overlaps the zone, or the count. */
static uint32_t overlapping(const struct can_zones *zones, struct can_zone zone)
{
    uint32_t at = 0;
    while (at < zones->count && !can_overlap(zones->list[at], zone))
        at++;
    return at;
}

static struct can_zone take_out(struct can_zones *zones, uint32_t at)
{
    struct can_zone zone = zones->list[at];
    zones->list[at] = zones->list[--zones->count];
    return zone;
}

/* Merges it with its other half as often as possible. A zone without room stays a hole, for a neighbour to take. */
static void add_zone(struct can *self, struct can_zone zone)
{
    struct can_zones *zones = &self->zones;
    if (overlapping(zones, zone) < zones->count)
        return;
    while (zone.mask != 0) {
        uint32_t cut = can_cut(self->dimensions, can_depth(zone) - 1);
        uint32_t at = overlapping(zones, (struct can_zone){.corner = zone.corner ^ cut, .mask = zone.mask});
        if (at == zones->count || zones->list[at].mask != zone.mask)
            break;
        uint64_t version = take_out(zones, at).version;
        zone = (struct can_zone){zone.corner & ~cut, zone.mask & ~cut, version > zone.version ? version : zone.version};
    }
    if (zones->count < CAN_ZONES_MAX)
        zones->list[zones->count++] = zone;
}

static void give_up(struct can *self, uint32_t at, struct can_zone part)
{
    struct can_zone rest = take_out(&self->zones, at);
    for (; can_depth(rest) < can_depth(part); rest = can_half(self->dimensions, rest, part.corner))
        add_zone(self, can_half(self->dimensions, rest, ~part.corner));
}

static bool beats(struct can_zone zone, uint32_t node, struct can_zone other, uint32_t other_node)
{
    return zone.version != other.version ? zone.version > other.version : node < other_node;
}

static struct can_zone zone_of_point(uint32_t point)
{
    return (struct can_zone){.corner = point, .mask = (UINT32_C(1) << CAN_BITS) - 1};
}

static bool owns(const struct overlay *overlay, uint32_t key)
{
    const struct can_zones *zones = &((const struct can *)overlay)->zones;
    return overlapping(zones, zone_of_point(key)) < zones->count;
}

/* ---- neighbours ---- */

static struct can_neighbour *neighbour_of(struct can *self, uint32_t node)
{
    for (uint32_t at = 0; at < self->neighbour_count; at++)
        if (self->neighbours[at].node == node)
            return &self->neighbours[at];
    return NULL;
}

static bool borders(const struct can *self, const struct can_zones *zones)
{
    for (uint32_t at = 0; at < zones->count; at++)
        if (overlay_lacks(&self->overlay, CAN_NEIGHBOURS_KEPT) ||
            can_zones_touch(self->dimensions, &self->zones, zones->list[at]))
            return true;
    return false;
}

static void enter(struct can *self, const struct can_neighbour *neighbour)
{
    struct can_neighbour *entry = neighbour_of(self, neighbour->node);
    if (entry == NULL && self->neighbour_count < CAN_NEIGHBOURS_MAX)
        entry = &self->neighbours[self->neighbour_count++];
    if (entry != NULL)
        *entry = *neighbour;
}

static void prune(struct can *self)
{
    for (uint32_t at = self->neighbour_count; at-- > 0;)
        if (!borders(self, &self->neighbours[at].zones))
            self->neighbours[at] = self->neighbours[--self->neighbour_count];
}

static void add_receiver(struct receivers *to, uint32_t node)
{
    for (uint32_t at = 0; at < to->count; at++)
        if (to->nodes[at] == node)
            return;
    if (to->count < RECEIVERS_MAX)
        to->nodes[to->count++] = node;
}

static void add_neighbours(const struct can *self, struct receivers *to)
{
    for (uint32_t at = 0; at < self->neighbour_count; at++)
        add_receiver(to, self->neighbours[at].node);
}

static size_t write_claims(uint8_t *bytes, size_t size, uint32_t node, const struct can_zones *zones)
{
    for (uint32_t at = 0; at < zones->count && size < CLAIMS_MAX * CLAIM_SIZE; at++, size += CLAIM_SIZE) {
        store_u32(bytes + size, node);
        store_u32(bytes + size + 4, zones->list[at].corner);
        bytes[size + 8] = (uint8_t)can_depth(zones->list[at]);
        store_u64(bytes + size + 9, zones->list[at].version);
    }
    return size;
}

/* Returns the claim's node, or 0 if it is not valid. */
static uint32_t read_claim(const struct can *self, const uint8_t *bytes, struct can_zone *zone)
{
    uint32_t node = load_u32(bytes);
    *zone = (struct can_zone){.version = load_u64(bytes + 9)};
    for (uint32_t depth = 0; depth < bytes[8] && depth < CAN_BITS; depth++)
        zone->mask |= can_cut(self->dimensions, depth);
    zone->corner = load_u32(bytes + 4) & zone->mask;
    return spec_member_place(self->overlay.spec, node) >= 0 ? node : 0;
}

static void tell(struct can *self, const uint32_t *to, uint32_t count, uint16_t type)
{
    uint8_t bytes[CLAIMS_MAX * CLAIM_SIZE];
    if (count == 0)
        return;
    size_t size = write_claims(bytes, 0, self->overlay.node, &self->zones);
    for (const struct can_neighbour *at = self->neighbours; at < self->neighbours + self->neighbour_count; at++)
        if (at->silence < OVERLAY_SILENCE)
            size = write_claims(bytes, size, at->node, &at->zones);
    overlay_send_all(&self->overlay, to, count, type, &(struct claims){effects_copy(self->overlay.out, bytes, size)});
}

/* Gives up what the sender's claim beats, and forgets others' claims that it replaces. True: it overlaps an own one. */
static bool settle(struct can *self, uint32_t from, struct can_zone zone)
{
    bool contested = false;
    for (uint32_t at = self->zones.count; at-- > 0;) {
        if (!can_overlap(self->zones.list[at], zone) || overlay_lacks(&self->overlay, CAN_NO_VERSIONS))
            continue;
        contested = true;
        if (beats(zone, from, self->zones.list[at], self->overlay.node)) {
            effect_note(self->overlay.out, "yields to @", from);
            give_up(self, at, zone);
        }
    }
    for (struct can_neighbour *other = self->neighbours; other < self->neighbours + self->neighbour_count; other++)
        for (uint32_t at = other->zones.count; at-- > 0;)
            if (can_overlap(other->zones.list[at], zone) &&
                (other->silence > OVERLAY_SILENCE || beats(zone, from, other->zones.list[at], other->node)))
                (void)take_out(&other->zones, at);
    return contested;
}

static void on_claims(struct can *self, uint32_t from, uint16_t type, struct span claims)
{
    struct can_neighbour sender = {.node = from};
    struct receivers to = {0};
    bool contested = false, known = neighbour_of(self, from) != NULL;
    for (size_t at = 0; at + CLAIM_SIZE <= claims.size; at += CLAIM_SIZE) {
        struct can_zone zone;
        uint32_t node = read_claim(self, claims.data + at, &zone);
        if (node == from && sender.zones.count < CAN_ZONES_MAX) {
            sender.zones.list[sender.zones.count++] = zone;
            contested |= settle(self, from, zone);
        } else if (node != from && overlay_is_other(&self->overlay, node)) {
            if (sender.other_count < CAN_NEIGHBOURS_MAX)
                sender.others[sender.other_count++] = node;
            if (neighbour_of(self, node) == NULL && can_zones_touch(self->dimensions, &self->zones, zone))
                add_receiver(&to, node);
        }
    }
    enter(self, &sender);
    tell(self, to.nodes, type != CAN_GREET && type != CAN_REPLY ? to.count : 0, CAN_GREET);
    to.count = 0;
    if (contested)
        add_neighbours(self, &to);
    if (contested || !known || !borders(self, &sender.zones))
        add_receiver(&to, from);
    tell(self, to.nodes, type != CAN_REPLY ? to.count : 0, CAN_REPLY);
    prune(self);
    if (self->zones.count == 0)
        overlay_set_joined(&self->overlay, false);
}

static void hear(struct overlay *overlay, uint32_t from, uint16_t type, const void *body)
{
    struct can *self = (struct can *)overlay;
    if (type == OVERLAY_SEEN)
        return;
    struct span claims = ((const struct claims *)body)->claims;
    for (size_t at = 0; type == CAN_WELCOME && at + CLAIM_SIZE <= claims.size; at += CLAIM_SIZE) {
        struct can_zone zone;
        if (read_claim(self, claims.data + at, &zone) == overlay->node) {
            add_zone(self, zone);
            overlay_set_joined(overlay, true);
        }
    }
    if (overlay->joined)
        on_claims(self, from, type, claims);
}

/* ---- routing and joining ---- */

static void split(struct can *self, uint32_t newcomer, uint32_t point)
{
    uint32_t at = overlapping(&self->zones, zone_of_point(point));
    struct can_zone gift = self->zones.list[at];
    struct receivers to = {0};
    if (neighbour_of(self, newcomer) != NULL || self->neighbour_count == CAN_NEIGHBOURS_MAX ||
        can_depth(gift) == CAN_BITS)
        return;
    if (self->zones.count == 1)
        gift = can_half(self->dimensions, gift, point);
    give_up(self, at, gift);
    gift.version += HANDOVER;
    add_neighbours(self, &to);
    enter(self, &(struct can_neighbour){.node = newcomer, .zones = {1, {gift}}});
    tell(self, &newcomer, 1, CAN_WELCOME);
    tell(self, to.nodes, to.count, CAN_UPDATE);
    overlay_hand_over(&self->overlay);
    prune(self);
}

static uint64_t distance_of(const struct can *self, const struct can_zones *zones, uint32_t point)
{
    uint64_t least = UINT64_MAX;
    for (uint32_t at = 0; at < zones->count; at++) {
        uint64_t distance = can_distance(self->dimensions, zones->list[at], point);
        least = distance < least ? distance : least;
    }
    return least;
}

static void route(struct overlay *overlay, uint16_t type, struct errand errand)
{
    struct can *self = (struct can *)overlay;
    uint64_t least = distance_of(self, &self->zones, errand.key);
    uint32_t next = 0;
    for (const struct can_neighbour *at = self->neighbours; at < self->neighbours + self->neighbour_count; at++) {
        uint64_t distance = at->silence < OVERLAY_SILENCE ? distance_of(self, &at->zones, errand.key) : UINT64_MAX;
        next = distance < least ? at->node : next;
        least = distance < least ? distance : least;
    }
    if (!owns(overlay, errand.key))
        overlay_forward(overlay, next, type, errand);
    else if (type != OVERLAY_JOIN && type != OVERLAY_PROBE)
        overlay_serve(overlay, type, errand);
    else if (errand.origin != overlay->node && type == OVERLAY_JOIN)
        split(self, errand.origin, errand.key);
    else if (errand.origin != overlay->node)
        tell(self, &errand.origin, 1, CAN_GREET);
}

static void knock(struct overlay *overlay, uint32_t contact)
{
    overlay_send(overlay, contact, OVERLAY_JOIN,
                 &(struct errand){.key = ((struct can *)overlay)->point, .origin = overlay->node});
}

static void found(struct overlay *overlay, bool first)
{
    if (first && overlay->place > 0)
        return;
    add_zone((struct can *)overlay, (struct can_zone){.version = first ? HANDOVER : 0});
    overlay_set_joined(overlay, true);
}

/* ---- takeovers ---- */

/* Claims those zones of a silent neighbour whose time has come, and adds its neighbours to the receivers. */
static bool take_over(struct can *self, struct can_neighbour *dead, struct receivers *to)
{
    uint64_t volume = can_zones_volume(&self->zones);
    bool taken = false;
    for (uint32_t at = dead->zones.count; at-- > 0;) {
        struct can_zone zone = dead->zones.list[at];
        uint64_t wait = 2 * volume / can_volume(zone);
        if (dead->silence <= OVERLAY_SILENCE + (wait < WAIT_MAX ? wait : WAIT_MAX) ||
            !can_zones_touch(self->dimensions, &self->zones, zone))
            continue;
        (void)take_out(&dead->zones, at);
        zone.version = (zone.version / HANDOVER + 1) * HANDOVER + (UINT32_MAX - volume);
        if (!overlay_lacks(&self->overlay, CAN_NO_TAKEOVER))
            add_zone(self, zone);
        taken = true;
    }
    for (uint32_t at = 0; taken && at < dead->other_count; at++)
        add_receiver(to, dead->others[at]);
    if (taken)
        effect_note(self->overlay.out, "takes over from @", dead->node);
    return taken;
}

/* Looks within `zone` for a part next to the own zones, and no larger than the first, that nobody is known to have. */
static bool find_hole(const struct can *self, struct can_zone zone, struct can_zone *hole)
{
    bool partly = can_depth(zone) < can_depth(self->zones.list[0]);
    if (!can_zones_touch(self->dimensions, &self->zones, zone))
        return false;
    for (uint32_t place = 0; place <= self->neighbour_count; place++) {
        const struct can_zones *zones = place == 0 ? &self->zones : &self->neighbours[place - 1].zones;
        uint32_t at = overlapping(zones, zone);
        if (at < zones->count && (zones->list[at].mask & ~zone.mask) == 0)
            return false;
        partly |= at < zones->count;
    }
    *hole = zone;
    return !partly || find_hole(self, can_half(self->dimensions, zone, 0), hole) ||
           find_hole(self, can_half(self->dimensions, zone, UINT32_MAX), hole);
}

static void tick(struct overlay *overlay)
{
    struct can *self = (struct can *)overlay;
    struct receivers to = {0};
    struct can_zone hole;
    bool taken = false;
    add_neighbours(self, &to);
    for (struct can_neighbour *at = self->neighbours; at < self->neighbours + self->neighbour_count; at++)
        taken |= ++at->silence > OVERLAY_SILENCE && take_over(self, at, &to);
    bool open = find_hole(self, (struct can_zone){0}, &hole);
    self->hole_age = open ? self->hole_age + 1 : 0;
    if (self->hole_age > HOLE_WAIT + overlay->place % 4 && !overlay_lacks(overlay, CAN_NO_TAKEOVER)) {
        effect_note(overlay->out, "claims a hole", 0);
        add_zone(self, hole);
    }
    tell(self, to.nodes, to.count, taken ? CAN_TAKEOVER : CAN_UPDATE);
    prune(self);
    struct can_zone probed = open ? hole : self->zones.list[random_below(&overlay->random, self->zones.count)];
    uint32_t within = (uint32_t)random_below(&overlay->random, UINT32_C(1) << CAN_BITS) & ~probed.mask;
    overlay_send(overlay, overlay_probe_contact(overlay, open), OVERLAY_PROBE,
                 &(struct errand){.key = probed.corner | within, .origin = overlay->node});
}

/* ---- the table ---- */

static uint32_t point_of(uint32_t dimensions, const uint32_t *hundredths)
{
    uint32_t point = 0;
    for (uint32_t axis = 0; axis < dimensions; axis++)
        point |= (uint32_t)((uint64_t)hundredths[axis] * can_side(dimensions) / 100) << axis * (CAN_BITS / dimensions);
    return point;
}

static const char *read_key(const struct overlay *overlay, struct span word, uint32_t *key)
{
    uint32_t dimensions = ((const struct can *)overlay)->dimensions, numbers[OVERLAY_NUMBERS_MAX];
    *key &= (UINT32_C(1) << CAN_BITS) - 1;
    if (overlay_read_numbers(word, UINT32_MAX, numbers) < 0)
        return NULL;
    if (overlay_read_numbers(word, 100, numbers) != (int)dimensions)
        return "ERR a key of numbers is a point, with a number from 0 to 99 for each dimension, such as 20,80";
    *key = point_of(dimensions, numbers);
    return NULL;
}

/* `point` stays as it is unless the setting `points` is given. */
static bool read_settings(const struct group_spec *spec, uint32_t place, uint32_t *dimensions, uint32_t *point,
                          struct text *why)
{
    uint32_t numbers[OVERLAY_NUMBERS_MAX];
    int64_t count = 2;
    struct span points;
    bool rescues;
    if (!setting_within(spec->settings, "dimensions", 1, CAN_DIMENSIONS_MAX, &count, why) ||
        !overlay_read_rescue(spec, &rescues, why))
        return false;
    *dimensions = (uint32_t)count;
    if (!settings_find(spec->settings, "points", &points))
        return true;
    if (overlay_read_numbers(points, 100, numbers) != count * spec->member_count) {
        text_add(why, "points must list a number from 0 to 99 for each member and dimension, at most 32 in all");
        return false;
    }
    *point = point_of(*dimensions, numbers + place * count);
    return true;
}

static bool check_settings(const struct group_spec *spec, struct text *why)
{
    uint32_t dimensions, point;
    return read_settings(spec, 0, &dimensions, &point, why);
}

static size_t heap_bytes(const struct group_spec *spec)
{
    (void)spec;
    return HEAP_REGION_SIZE_MIN + 2 * sizeof(struct can);
}

static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    static const struct overlay_kind kind = {
        .route = route, .owns = owns, .hear = hear, .tick = tick, .knock = knock, .found = found, .read_key = read_key};
    struct can *self = overlay_create(heap, spec, seed, &kind, sizeof *self, offsetof(struct can, neighbours));
    struct text unused = text_begin(NULL, 0);
    self->point = (uint32_t)random_below(&self->overlay.random, UINT32_C(1) << CAN_BITS);
    (void)read_settings(spec, self->overlay.place, &self->dimensions, &self->point, &unused);
    return self;
}

static const char *check(void *state)
{
    const struct can_zones *zones = &((const struct can *)state)->zones;
    for (uint32_t at = 0; at < zones->count; at++)
        if (overlapping(zones, zones->list[at]) != at)
            return "CAN-1 two zones of one member overlap";
    return NULL;
}

/* A zone appears in hundredths, as 0-50x50-100. */
static void print(const void *state, struct text *out)
{
    const struct can *self = state;
    uint32_t dimensions = self->dimensions, percent = (uint32_t)(100 * can_zones_volume(&self->zones) >> CAN_BITS);
    text_add(out, self->zones.count > 0 ? "zones=" : "zones=none");
    for (uint32_t at = 0; at < self->zones.count; at++)
        for (uint32_t axis = 0; axis < dimensions; axis++) {
            uint64_t low = can_coordinate(dimensions, self->zones.list[at].corner, axis);
            text_add(out, axis > 0 ? "x" : at > 0 ? "," : "");
            text_add_u64(out, 100 * low / can_side(dimensions));
            text_add(out, "-");
            text_add_u64(out, 100 * (low + can_width(dimensions, self->zones.list[at], axis)) / can_side(dimensions));
        }
    overlay_print_list(out, "neighbours", &self->neighbour_count, 1);
    overlay_print_list(out, "keys", &self->overlay.item_count, 1);
    overlay_print_list(out, "percent", &percent, 1);
}

static const struct field claims_fields[] = {MESSAGE_FIELDS(claims, CLAIMS_FIELDS)};
#define TYPE(name) [CAN_##name] = MESSAGE_TYPE(#name, claims, claims_fields)
static const struct message_type types[CAN_MESSAGES] = {OVERLAY_TABLE_TYPES, TYPE(UPDATE),  TYPE(GREET),
                                                        TYPE(REPLY),         TYPE(WELCOME), TYPE(TAKEOVER)};

const struct protocol can_protocol = {
    OVERLAY_PROTOCOL(types),
    .name = "can",
    .summary = "Members divide a torus into zones, a key is a point, and a lookup goes from neighbour to neighbour.",
    .timers = overlay_timers,
    .ablations = (const char *const[]){"keys-stay", "no-versions", "no-takeover", "neighbours-kept", NULL},
    .settings = (const char *const[]){"dimensions", "points", "rescue", NULL},
    .check_settings = check_settings,
    .heap_size = heap_bytes,
    .create = create,
    .check = check,
    .print = print,
};
