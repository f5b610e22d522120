/* The directory nodes of the hierarchical location service (hierarchical_location.h). */
#include "lessons/name/hierarchical_location.h"

#include "contract/settings_values.h"

enum {
    HLS_LOOKUP = LOCATING_MESSAGES, /* `version` is the attempt, and `detail` counts the hops */
    HLS_NONE,
    HLS_INSERT, /* `version` is the number */
    HLS_DELETE,
    HLS_ACK,
};

/* A lookup that meets a deleted record goes up again, and may be sent back until the DELETE has arrived. */
enum { HOPS_MAX = 2 * CLERK_MEMBERS_MAX };

static const struct hierarchical_location *tree_of(const struct locating *base)
{
    return (const struct hierarchical_location *)base;
}

static uint32_t first_leaf(uint32_t count, int64_t fanout, int64_t roots)
{
    return (uint32_t)((count - roots + fanout - 1) / fanout + roots - 1);
}

static bool is_root(const struct locating *base, uint32_t entity)
{
    return base->clerk.place == hls_root(tree_of(base), entity);
}

static const char *forbids(const struct locating *base, uint32_t place)
{
    bool is_leaf = place >= first_leaf(base->clerk.count, tree_of(base)->fanout, tree_of(base)->roots);
    return is_leaf ? NULL : "ERR that member is an inner node of the tree; entities are only at leaves";
}

static bool is_address(const struct locating *base, uint32_t entity)
{
    const struct stay *stay = locating_stay(base, entity);
    return stay->holds || (stay->handing && !clerk_lack(&base->clerk, HLS_DELETES_FIRST)) ||
           tree_of(base)->kept.records[entity].copy;
}

static bool has_record(const struct locating *base, uint32_t entity)
{
    return is_address(base, entity) || tree_of(base)->kept.records[entity].children != 0;
}

static bool is_settled(const struct locating *base, uint32_t entity)
{
    const struct hls_record *record = &tree_of(base)->kept.records[entity];
    return is_root(base, entity) || (record->told == has_record(base, entity) && !record->unacknowledged);
}

static void found(struct locating *base, uint32_t entity)
{
    struct hierarchical_location *self = (struct hierarchical_location *)base;
    struct hls_record *record = &self->kept.records[entity];
    for (uint32_t place = base->home; place >= self->roots; place = hls_parent(self, place, entity))
        if (hls_parent(self, place, entity) == base->clerk.place)
            record->children = (uint16_t)(1u << place);
    record->told = has_record(base, entity);
}

/* ---- lookups ---- */

/* Attempts take turns among the children, in case one of them is down. */
static uint32_t child_for(uint32_t children, uint64_t attempt)
{
    for (uint64_t skipped = attempt % (uint64_t)__builtin_popcount(children); skipped > 0; skipped--)
        children &= children - 1;
    return (uint32_t)__builtin_ctz(children);
}

static void on_lookup(struct locating *base, struct locating_message message)
{
    uint32_t children = tree_of(base)->kept.records[message.entity].children;
    if (is_address(base, message.entity))
        locating_send(base, message.asker, LOCATING_HERE, message);
    else if (message.detail++ >= HOPS_MAX)
        return;
    else if (children != 0)
        locating_send(base, child_for(children, message.version), HLS_LOOKUP, message);
    else if (!is_root(base, message.entity))
        locating_send(base, hls_parent(tree_of(base), base->clerk.place, message.entity), HLS_LOOKUP, message);
    else
        locating_send(base, message.asker, HLS_NONE, message);
}

static void serve(struct locating *base, bool due)
{
    struct clerk *clerk = &base->clerk;
    struct locating_message question = locating_question(base);
    question.version = clerk->attempt;
    if (clerk->command.op == NAME_OP_LOCATE) {
        if (is_address(base, base->entity))
            locating_answer(base, clerk->place);
        else if (due)
            on_lookup(base, question);
    } else if (forbids(base, clerk->place) != NULL) {
        clerk_refuse(clerk, forbids(base, clerk->place));
    } else {
        ((struct hierarchical_location *)base)->kept.records[base->entity].copy = clerk->command.op == NAME_OP_COPY;
        clerk->exposed = true;
        if (is_settled(base, base->entity))
            clerk_answer_ok(clerk);
    }
}

/* ---- inserts and deletes ---- */

static void hear(struct locating *base, uint32_t from, uint16_t type, struct locating_message message)
{
    struct hierarchical_location *self = (struct hierarchical_location *)base;
    struct hls_record *record = &self->kept.records[message.entity];
    if (type == HLS_LOOKUP) {
        on_lookup(base, message);
    } else if (type == HLS_ACK) {
        record->unacknowledged &= message.version != record->number;
    } else if (type == LOCATING_HERE || type == HLS_NONE) {
        if (locating_awaits(base, &message))
            locating_answer(base, type == LOCATING_HERE ? from : LOCATING_NOWHERE);
    } else if (message.version >= record->heard[from] || clerk_lack(&base->clerk, HLS_UNNUMBERED)) {
        record->heard[from] = message.version;
        record->children = (uint16_t)((record->children & ~(1u << from)) | (uint32_t)(type == HLS_INSERT) << from);
        record->owed |= (uint16_t)(1u << from);
    }
}

static bool advance(struct locating *base, uint32_t entity, bool tick)
{
    struct hierarchical_location *self = (struct hierarchical_location *)base;
    struct hls_record *record = &self->kept.records[entity];
    bool changes = !is_root(base, entity) && record->told != has_record(base, entity);
    if (changes) {
        record->told = !record->told;
        record->number++;
        record->unacknowledged = true;
    }
    if (record->unacknowledged && (changes || tick))
        locating_send(base, hls_parent(self, base->clerk.place, entity), record->told ? HLS_INSERT : HLS_DELETE,
                      (struct locating_message){.entity = (uint8_t)entity, .version = record->number});
    uint32_t due = record->owed & (record->unacknowledged ? ~(uint32_t)record->children : ~0u);
    record->owed &= (uint16_t)~due;
    for (uint32_t child = 0; due >> child != 0; child++)
        if ((due >> child & 1) != 0)
            locating_send(base, child, HLS_ACK,
                          (struct locating_message){.entity = (uint8_t)entity, .version = record->heard[child]});
    return record->unacknowledged;
}

/* ---- the table ---- */

static const char *check(void *state)
{
    const struct locating *base = state;
    return base->found == LOCATING_NOWHERE ? "HLS-2 a lookup has found no address, since the root knew none"
                                           : locating_check(state);
}

/* "old" for the address of an entity that has left, "copy", or the pointers as "P2+P3". */
static void print(const struct locating *base, uint32_t entity, struct text *out)
{
    const struct hls_record *record = &tree_of(base)->kept.records[entity];
    if (record->children == 0)
        text_add(out, record->copy ? "copy" : is_address(base, entity) ? "old" : "none");
    for (uint32_t rest = record->children; rest != 0; rest &= rest - 1) {
        text_add(out, rest != record->children ? "+" : "");
        locating_print_address((uint32_t)__builtin_ctz(rest), out);
    }
}

static bool read_settings(const struct group_spec *spec, uint32_t *home, int64_t *fanout, int64_t *roots,
                          struct text *why)
{
    *fanout = 2;
    *roots = 1;
    if (!setting_within(spec->settings, "fanout", 2, CLERK_MEMBERS_MAX - 1, fanout, why) ||
        !setting_within(spec->settings, "roots", 1, spec->member_count > 1 ? spec->member_count - 1 : 1, roots, why))
        return false;
    uint32_t first = *home = first_leaf(spec->member_count, *fanout, *roots);
    if (!locating_read_home(spec, home, why))
        return false;
    if (*home < first) {
        text_add(why, "home must be a leaf, and the first leaf is member ");
        text_add_u64(why, first + 1);
    }
    return *home >= first;
}

static bool check_settings(const struct group_spec *spec, struct text *why)
{
    return read_settings(spec, &(uint32_t){0}, &(int64_t){0}, &(int64_t){0}, why);
}

static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    static const struct locator locator = {
        LOCATING_LESSON(struct hierarchical_location, NAMING_OP(COPY) | NAMING_OP(DROP), ", COPY entity, DROP entity"),
        .found = found,
        .serve = serve,
        .hear = hear,
        .forbids = forbids,
        .is_settled = is_settled,
        .advance = advance,
        .is_address = is_address,
        .print = print};
    struct hierarchical_location *self = (struct hierarchical_location *)locating_create(heap, spec, &locator);
    (void)seed; /* nothing is drawn */
    bool fits = self != NULL && read_settings(spec, &self->base.home, &self->fanout, &self->roots, &(struct text){0});
    return fits ? self : NULL;
}

static const struct message_type message_types[] = {LOCATING_TYPES,
                                                    LOCATING_TYPE(HLS, LOOKUP),
                                                    LOCATING_TYPE(HLS, NONE),
                                                    LOCATING_TYPE(HLS, INSERT),
                                                    LOCATING_TYPE(HLS, DELETE),
                                                    LOCATING_TYPE(HLS, ACK)};

const struct protocol hierarchical_location_protocol = {
    NAMING_PROTOCOL(message_types),
    .name = "hierarchical-location",
    .summary = "A lookup climbs a tree of domains to the first node that knows the entity, and follows pointers down.",
    .timers = clerk_timers,
    .ablations = (const char *const[]){LOCATING_ABLATION_NAMES, "deletes-first", "unnumbered", NULL},
    .settings = (const char *const[]){"home", "fanout", "roots", NULL},
    .check_settings = check_settings,
    .create = create,
    .check = check,
    .print = locating_print,
};
