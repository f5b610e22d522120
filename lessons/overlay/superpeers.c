/* Weak peers and superpeers (superpeers.h). */
#include "lessons/overlay/superpeers.h"

#include "contract/settings_values.h"

/* `other` is a superpeer worth knowing. `list` has 4 bytes for each key in ATTACH, and each superpeer in PROMOTE. */
#define NEWS_FIELDS(FIELD, S) FIELD(S, NODE, other) FIELD(S, U32, load) FIELD(S, BYTES, list)
MESSAGE_STRUCT(news, NEWS_FIELDS)

enum { REDIRECTS_MAX = 4, IDLE_PERIODS = 2 * OVERLAY_SILENCE };

static bool is_super(const struct superpeers *self)
{
    return self->superpeer == self->overlay.node;
}

static void set_superpeer(struct superpeers *self, uint32_t node)
{
    self->superpeer = node;
    self->silence = self->fellow_count = self->entry_count = 0;
    overlay_set_joined(&self->overlay, node != 0);
}

/* ---- a weak peer ---- */

static void attach(struct overlay *overlay, uint32_t to)
{
    uint8_t keys[4 * OVERLAY_KEYS_MAX];
    for (size_t at = 0; at < overlay->item_count; at++)
        store_u32(keys + 4 * at, overlay->items[at].key);
    overlay_send(overlay, to, SUPERPEERS_ATTACH,
                 &(struct news){.list = effects_copy(overlay->out, keys, 4 * (size_t)overlay->item_count)});
}

static void written(struct overlay *overlay, const struct overlay_item *item)
{
    (void)item;
    attach(overlay, ((struct superpeers *)overlay)->superpeer);
}

static void on_redirect(struct superpeers *self, uint32_t from, uint32_t to)
{
    if (from == self->superpeer && !overlay_lacks(&self->overlay, SUPERPEERS_NO_REATTACH))
        set_superpeer(self, 0);
    self->overlay.lonely = 0;
    if (self->superpeer == 0 && self->redirects++ < REDIRECTS_MAX)
        attach(&self->overlay, to);
}

static void on_accept(struct superpeers *self, uint32_t from, uint32_t spare)
{
    if (self->superpeer == 0)
        effect_note(self->overlay.out, "attaches to @", from);
    if (self->superpeer != 0 && self->superpeer != from)
        return;
    set_superpeer(self, from);
    self->spare = spare;
}

/* ---- a superpeer ---- */

static struct superpeers_fellow *fellow_of(struct superpeers *self, uint32_t node)
{
    for (uint32_t at = 0; at < self->fellow_count; at++)
        if (self->fellows[at].node == node)
            return &self->fellows[at];
    return NULL;
}

static void enter_fellow(struct superpeers *self, uint32_t node, uint32_t load)
{
    struct superpeers_fellow *fellow = fellow_of(self, node);
    if (fellow == NULL && self->fellow_count < SUPERPEERS_FELLOWS_MAX && overlay_is_other(&self->overlay, node))
        fellow = &self->fellows[self->fellow_count++];
    if (fellow != NULL)
        *fellow = (struct superpeers_fellow){.node = node, .load = load};
}

static void forget_fellow(struct superpeers *self, uint32_t node)
{
    struct superpeers_fellow *fellow = fellow_of(self, node);
    if (fellow != NULL)
        *fellow = self->fellows[--self->fellow_count];
}

/* The fullest that still has room, among those below a node, so that the emptiest can step down. */
static struct superpeers_fellow *fellow_with_room(struct superpeers *self, uint32_t below)
{
    struct superpeers_fellow *best = NULL;
    for (struct superpeers_fellow *at = self->fellows; at < self->fellows + self->fellow_count; at++)
        if (at->load < self->capacity && at->node < below && at->silence < OVERLAY_SILENCE &&
            (best == NULL || at->load > best->load))
            best = at;
    return best;
}

static struct news greeting(const struct superpeers *self, uint64_t turn)
{
    return (struct news){.other = self->fellow_count > 0 ? self->fellows[turn % self->fellow_count].node : 0,
                         .load = self->entry_count};
}

static void tell_fellows(struct superpeers *self, uint16_t type, const void *body)
{
    uint32_t nodes[SUPERPEERS_FELLOWS_MAX];
    for (uint32_t at = 0; at < self->fellow_count; at++)
        nodes[at] = self->fellows[at].node;
    overlay_send_all(&self->overlay, nodes, self->fellow_count, type, body);
}

static void greet_stranger(struct superpeers *self, uint32_t node)
{
    if (fellow_of(self, node) == NULL)
        overlay_send(&self->overlay, node, SUPERPEERS_HELLO, &(struct news){.load = self->entry_count});
}

static void remove_entry(struct superpeers *self, uint32_t at)
{
    memmove(self->index + at, self->index + at + 1, (--self->entry_count - at) * sizeof *self->index);
}

static void promote(struct superpeers *self)
{
    uint8_t nodes[4 * SUPERPEERS_FELLOWS_MAX];
    for (size_t at = 0; at < self->fellow_count; at++)
        store_u32(nodes + 4 * at, self->fellows[at].node);
    overlay_send(&self->overlay, self->index[0].node, SUPERPEERS_PROMOTE,
                 &(struct news){.list = effects_copy(self->overlay.out, nodes, 4 * (size_t)self->fellow_count)});
    enter_fellow(self, self->index[0].node, 0);
    remove_entry(self, 0);
}

/* Until they tell their loads, the others count as full. */
static void on_promote(struct superpeers *self, uint32_t from, struct span fellows)
{
    effect_note(self->overlay.out, "becomes a superpeer", 0);
    set_superpeer(self, self->overlay.node);
    enter_fellow(self, from, self->capacity);
    for (size_t at = 0; at + 4 <= fellows.size; at += 4)
        enter_fellow(self, load_u32(fellows.data + at), self->capacity);
    tell_fellows(self, SUPERPEERS_HELLO, &(struct news){0});
}

static void on_attach(struct superpeers *self, uint32_t from, struct span keys)
{
    uint32_t at = 0;
    forget_fellow(self, from);
    while (at < self->entry_count && self->index[at].node != from)
        at++;
    bool is_new = at == self->entry_count;
    if (at == self->capacity) {
        struct superpeers_fellow *other = fellow_with_room(self, UINT32_MAX);
        if (other != NULL) {
            other->load++;
            overlay_send(&self->overlay, from, SUPERPEERS_REDIRECT, &(struct news){.other = other->node});
            return;
        }
        promote(self);
    }
    struct superpeers_entry *entry = &self->index[is_new ? self->entry_count++ : at];
    entry->node = from;
    entry->silence = 0;
    if (is_new || !overlay_lacks(&self->overlay, SUPERPEERS_INDEX_ONCE)) {
        entry->key_count = keys.size / 4 < OVERLAY_KEYS_MAX ? (uint32_t)(keys.size / 4) : OVERLAY_KEYS_MAX;
        for (size_t key = 0; key < entry->key_count; key++)
            entry->keys[key] = load_u32(keys.data + 4 * key);
    }
    struct news news = greeting(self, self->overlay.place);
    overlay_send(&self->overlay, from, SUPERPEERS_ACCEPT, &news);
}

static void keep_house(struct superpeers *self)
{
    struct overlay *overlay = &self->overlay;
    for (uint32_t at = self->entry_count; at-- > 0;)
        if (++self->index[at].silence > OVERLAY_SILENCE && !overlay_lacks(overlay, SUPERPEERS_INDEX_KEPT))
            remove_entry(self, at);
    for (uint32_t at = self->fellow_count; at-- > 0;)
        if (++self->fellows[at].silence > OVERLAY_SILENCE)
            self->fellows[at] = self->fellows[--self->fellow_count];
    self->silence = self->entry_count == 0 ? self->silence + 1 : 0;
    const struct superpeers_fellow *other = self->silence > IDLE_PERIODS ? fellow_with_room(self, overlay->node) : NULL;
    if (other != NULL) {
        effect_note(overlay->out, "steps down", 0);
        attach(overlay, other->node);
        set_superpeer(self, 0);
        return;
    }
    struct news news = greeting(self, overlay->ticks + overlay->place);
    tell_fellows(self, SUPERPEERS_HELLO, &news);
    greet_stranger(self, overlay_probe_contact(overlay, true));
}

/* ---- both ---- */

static uint32_t holder_of(const struct superpeers *self, uint32_t key)
{
    for (const struct superpeers_entry *entry = self->index; entry < self->index + self->entry_count; entry++)
        for (uint32_t at = 0; at < entry->key_count; at++)
            if (entry->keys[at] == key)
                return entry->node;
    return 0;
}

/* A search is `last` once a superpeer has passed it on, and is not spread again. */
static void route(struct overlay *overlay, uint16_t type, struct errand errand)
{
    struct superpeers *self = (struct superpeers *)overlay;
    uint32_t holder = holder_of(self, errand.key);
    bool spread = errand.last;
    errand.last = is_super(self);
    if (type == OVERLAY_PUT || overlay_item(overlay, errand.key) != NULL) {
        overlay_serve(overlay, type, errand);
    } else if (holder != 0) {
        overlay_forward(overlay, holder, type, errand);
    } else if (!is_super(self) && !spread) {
        overlay_forward(overlay, self->superpeer, type, errand);
    } else if (!spread) {
        errand.hops++;
        tell_fellows(self, type, &errand);
    }
    for (struct overlay_request *at = overlay->requests; at < overlay->requests + OVERLAY_REQUESTS_MAX; at++)
        at->seen |= is_super(self) && at->errand.ticket == errand.ticket;
}

static void hear(struct overlay *overlay, uint32_t from, uint16_t type, const void *body)
{
    struct superpeers *self = (struct superpeers *)overlay;
    const struct news *news = body;
    if (is_super(self) && type == SUPERPEERS_ATTACH) {
        on_attach(self, from, news->list);
    } else if (is_super(self) && type == SUPERPEERS_HELLO) {
        enter_fellow(self, from, news->load);
        greet_stranger(self, news->other);
    } else if (is_super(self) && type == SUPERPEERS_REDIRECT) {
        forget_fellow(self, from);
        greet_stranger(self, news->other);
    } else if (is_super(self)) {
        return;
    } else if (type == SUPERPEERS_ACCEPT) {
        on_accept(self, from, news->other);
    } else if (type == SUPERPEERS_REDIRECT) {
        on_redirect(self, from, news->other);
    } else if (type == SUPERPEERS_PROMOTE && from == self->superpeer) {
        on_promote(self, from, news->list);
    } else if ((type == SUPERPEERS_ATTACH || type == SUPERPEERS_HELLO) && overlay->joined) {
        overlay_send(overlay, from, SUPERPEERS_REDIRECT, &(struct news){.other = self->superpeer});
    }
}

static void knock(struct overlay *overlay, uint32_t contact)
{
    ((struct superpeers *)overlay)->redirects = 0;
    attach(overlay, contact);
}

static void tick(struct overlay *overlay)
{
    struct superpeers *self = (struct superpeers *)overlay;
    if (is_super(self)) {
        keep_house(self);
        return;
    }
    if (++self->silence > OVERLAY_SILENCE && !overlay_lacks(overlay, SUPERPEERS_NO_REATTACH)) {
        effect_note(overlay->out, "takes @ for dead", self->superpeer);
        set_superpeer(self, 0);
    }
    knock(overlay, self->superpeer != 0 ? self->superpeer : self->spare);
}

static void found(struct overlay *overlay, bool first)
{
    if (!first || overlay->place == 0)
        set_superpeer((struct superpeers *)overlay, overlay->node);
}

static bool owns(const struct overlay *overlay, uint32_t key)
{
    (void)overlay, (void)key;
    return true;
}

/* ---- the survey ---- */

static bool is_indexed(const struct superpeers_entry *entry, const struct superpeers *peer)
{
    bool same = entry->key_count == peer->overlay.item_count;
    for (uint32_t at = 0; same && at < entry->key_count; at++)
        same = overlay_item(&peer->overlay, entry->keys[at]) != NULL;
    return same;
}

static const char *survey_superpeer(const void *const *members, const struct superpeers *self, uint32_t superpeers)
{
    for (const struct superpeers_entry *entry = self->index; entry < self->index + self->entry_count; entry++) {
        const struct superpeers *peer = overlay_member(members, &self->overlay, entry->node);
        if (peer == NULL || peer->superpeer != self->overlay.node || !is_indexed(entry, peer))
            return "SP-2 an index differs from the keys of the attached peers";
    }
    bool exact = self->fellow_count + 1 == superpeers;
    for (uint32_t at = 0; exact && at < self->fellow_count; at++) {
        const struct superpeers *fellow = overlay_member(members, &self->overlay, self->fellows[at].node);
        exact = fellow != NULL && is_super(fellow);
    }
    return exact ? NULL : "SP-3 a superpeer does not know exactly the other superpeers";
}

const char *superpeers_survey(const void *const *members, uint32_t count)
{
    const char *wrong = NULL;
    uint32_t superpeers = 0, weak = 0, entries = 0;
    for (uint32_t place = 0; place < count; place++) {
        const struct superpeers *self = members[place];
        if (self == NULL)
            continue;
        const struct superpeers *above = overlay_member(members, &self->overlay, self->superpeer);
        if (above == NULL || !is_super(above))
            return "SP-1 a weak peer has no live superpeer";
        superpeers += is_super(self);
        weak += !is_super(self);
        entries += self->entry_count;
    }
    for (uint32_t place = 0; place < count && wrong == NULL; place++)
        if (members[place] != NULL && is_super(members[place]))
            wrong = survey_superpeer(members, members[place], superpeers);
    return wrong == NULL && entries != weak ? "SP-2 a weak peer is missing from its superpeer's index" : wrong;
}

/* ---- the table ---- */

/* The default is the square root of the group's size, with which peers and fellows burden a superpeer equally. */
static bool read_capacity(const struct group_spec *spec, int64_t *out, struct text *why)
{
    int64_t least = 1 + (spec->member_count - 1) / SUPERPEERS_CAPACITY_MAX;
    for (*out = 1; *out * *out < spec->member_count && *out < SUPERPEERS_CAPACITY_MAX;)
        ++*out;
    return setting_within(spec->settings, "capacity", least, SUPERPEERS_CAPACITY_MAX, out, why);
}

static bool check_settings(const struct group_spec *spec, struct text *why)
{
    int64_t capacity;
    bool rescues;
    return read_capacity(spec, &capacity, why) && overlay_read_rescue(spec, &rescues, why);
}

static size_t heap_bytes(const struct group_spec *spec)
{
    (void)spec;
    return HEAP_REGION_SIZE_MIN + 2 * sizeof(struct superpeers);
}

static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    static const struct overlay_kind kind = {.route = route,
                                             .owns = owns,
                                             .hear = hear,
                                             .tick = tick,
                                             .knock = knock,
                                             .found = found,
                                             .written = written,
                                             .floods = true};
    struct superpeers *self = overlay_create(heap, spec, seed, &kind, sizeof *self,
                                             offsetof(struct superpeers, fellows));
    struct text unused = text_begin(NULL, 0);
    int64_t capacity;
    (void)read_capacity(spec, &capacity, &unused);
    self->capacity = (uint32_t)capacity;
    return self;
}

static const char *check(void *state)
{
    const struct superpeers *self = state;
    return self->entry_count > self->capacity ? "SP-3 a superpeer has more peers than its capacity" : NULL;
}

static void print(const void *state, struct text *out)
{
    const struct superpeers *self = state;
    uint32_t indexed = 0;
    for (uint32_t at = 0; at < self->entry_count; at++)
        indexed += self->index[at].key_count;
    overlay_print_list(out, "superpeer", &self->superpeer, self->superpeer != 0);
    overlay_print_list(out, "peers", &self->entry_count, 1);
    overlay_print_list(out, "indexed", &indexed, 1);
    overlay_print_list(out, "fellows", &self->fellow_count, 1);
    overlay_print_list(out, "keys", &self->overlay.item_count, 1);
}

static const struct field news_fields[] = {MESSAGE_FIELDS(news, NEWS_FIELDS)};
#define TYPE(name) [SUPERPEERS_##name] = MESSAGE_TYPE(#name, news, news_fields)
static const struct message_type types[SUPERPEERS_MESSAGES] = {OVERLAY_SEARCH_TYPES, TYPE(ATTACH),  TYPE(ACCEPT),
                                                               TYPE(REDIRECT),       TYPE(PROMOTE), TYPE(HELLO)};

const struct protocol superpeers_protocol = {
    OVERLAY_PROTOCOL(types),
    .name = "superpeers",
    .summary = "Weak peers attach to a superpeer, which indexes their keys and asks the other superpeers for the rest.",
    .timers = overlay_timers,
    .ablations = (const char *const[]){"no-reattach", "index-kept", "index-once", NULL},
    .settings = (const char *const[]){"capacity", "rescue", NULL},
    .check_settings = check_settings,
    .heap_size = heap_bytes,
    .create = create,
    .check = check,
    .print = print,
};
