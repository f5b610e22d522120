/* Homes and visitor registers (home_location.h). */
#include "lessons/name/home_location.h"

#include "base/time.h"
#include "contract/settings_values.h"

/* The `detail` of a lookup's messages counts its questions, so that only the answer to the last one is followed. */
enum {
    HOME_REGISTER = LOCATING_MESSAGES,
    HOME_REGISTERED,
    HOME_VISIT,
    HOME_LOOKUP,
    HOME_ADDRESS,
    HOME_UNKNOWN,
    HOME_INVOKE,
    HOME_MOVED,
};

struct home_settings {
    int64_t tiers, region, lease_ms;
};

struct entry {
    uint64_t version, address;
};

struct home {
    struct locating base;
    struct {
        struct stay stays[LOCATING_ENTITIES];
        struct entry entries[LOCATING_ENTITIES]; /* at the home */
    } kept;
    struct {
        struct entry visitors[LOCATING_ENTITIES]; /* the version is 0 where there is none */
        uint64_t questions;
        uint64_t asked_home; /* in this attempt */
    } plain;
    struct home_settings settings;
    int64_t until_ns[LOCATING_ENTITIES];
    uint64_t checked[LOCATING_ENTITIES]; /* the versions that check() saw last */
};

static void found(struct locating *base, uint32_t entity)
{
    ((struct home *)base)->kept.entries[entity].address = base->home;
}

/* The keeper of this member's visitor register, or the home if there is none to ask. */
static uint32_t first_tier(const struct home *self)
{
    uint32_t size = (uint32_t)self->settings.region, region = self->base.clerk.place / size;
    return self->settings.tiers == 2 && region != self->base.home / size ? region * size : self->base.home;
}

/* ---- the holder ---- */

static bool announce(struct home *self, uint32_t entity, bool due)
{
    const struct stay *stay = &self->kept.stays[entity];
    const struct locating_message message = {.entity = (uint8_t)entity, .version = stay->version};
    bool registers = stay->holds && !stay->registered, visits = stay->holds && first_tier(self) != self->base.home;
    if (registers && due)
        locating_send(&self->base, self->base.home, HOME_REGISTER, message);
    if (visits && due)
        locating_send(&self->base, first_tier(self), HOME_VISIT, message);
    return registers || visits;
}

static void arrived(struct locating *base, uint32_t entity, uint32_t from, struct stay before)
{
    (void)from, (void)before;
    (void)announce((struct home *)base, entity, true);
}

static void on_invoke(struct home *self, const struct locating_message *message)
{
    bool answers = self->kept.stays[message->entity].holds || clerk_lack(&self->base.clerk, HOME_STALE_ANSWERS);
    locating_send(&self->base, message->asker, answers ? LOCATING_HERE : HOME_MOVED, *message);
}

/* ---- the home and the registers ---- */

static void expire(struct home *self, uint32_t entity)
{
    if (self->base.clerk.now_ns >= self->until_ns[entity] && !clerk_lack(&self->base.clerk, HOME_NEVER_EXPIRES))
        self->plain.visitors[entity] = (struct entry){0};
}

static void on_lookup(struct home *self, struct locating_message message)
{
    bool is_home = self->base.clerk.place == self->base.home;
    const struct entry *entry = is_home ? &self->kept.entries[message.entity] : &self->plain.visitors[message.entity];
    message.address = (uint8_t)entry->address;
    locating_send(&self->base, message.asker, is_home || entry->version != 0 ? HOME_ADDRESS : HOME_UNKNOWN, message);
}

/* ---- the caller ---- */

static void ask(struct home *self, uint32_t to, uint16_t type)
{
    struct locating_message question = locating_question(&self->base);
    question.detail = ++self->plain.questions;
    if (type == HOME_LOOKUP)
        self->plain.asked_home = to == self->base.home;
    locating_send(&self->base, to, type, question);
}

static void serve(struct locating *base, bool due)
{
    struct home *self = (struct home *)base;
    if (self->kept.stays[base->entity].holds)
        locating_answer(base, base->clerk.place);
    else if (due)
        ask(self, base->clerk.attempt % 2 == 0 ? first_tier(self) : base->home, HOME_LOOKUP);
}

/* If even the home's address is stale, the entity is on its way, and the next attempt will do. */
static void on_answer(struct home *self, uint32_t from, uint16_t type, const struct locating_message *message)
{
    if (type == LOCATING_HERE)
        locating_answer(&self->base, from);
    else if (message->detail == self->plain.questions && type == HOME_ADDRESS)
        ask(self, message->address, HOME_INVOKE);
    else if (message->detail == self->plain.questions && !self->plain.asked_home)
        ask(self, self->base.home, HOME_LOOKUP);
}

static void hear(struct locating *base, uint32_t from, uint16_t type, struct locating_message message)
{
    struct home *self = (struct home *)base;
    struct stay *stay = &self->kept.stays[message.entity];
    struct entry *entry = &self->kept.entries[message.entity], *visitor = &self->plain.visitors[message.entity];
    expire(self, message.entity);
    if (type == HOME_REGISTER) {
        if (message.version > entry->version || clerk_lack(&base->clerk, HOME_VERSION_IGNORED))
            *entry = (struct entry){message.version, from};
        locating_send(base, from, HOME_REGISTERED, message);
    } else if (type == HOME_REGISTERED) {
        stay->registered |= stay->holds && stay->version == message.version;
    } else if (type == HOME_VISIT) {
        if (message.version < visitor->version)
            return;
        *visitor = (struct entry){message.version, from};
        self->until_ns[message.entity] = base->clerk.now_ns + self->settings.lease_ms * NS_PER_MS;
    } else if (type == HOME_LOOKUP) {
        on_lookup(self, message);
    } else if (type == HOME_INVOKE) {
        on_invoke(self, &message);
    } else if (locating_awaits(base, &message)) {
        on_answer(self, from, type, &message);
    }
}

static bool advance(struct locating *base, uint32_t entity, bool tick)
{
    struct home *self = (struct home *)base;
    expire(self, entity);
    return announce(self, entity, tick) || self->plain.visitors[entity].version != 0;
}

/* ---- the table ---- */

static const char *check(void *state)
{
    struct home *self = state;
    for (uint32_t entity = 0; entity < LOCATING_ENTITIES && !self->base.clerk.lost; entity++) {
        if (self->kept.entries[entity].version < self->checked[entity])
            return "HB-1 the home has gone back to an older address";
        if (self->plain.visitors[entity].version != 0 && self->base.clerk.now_ns >= self->until_ns[entity])
            return "HB-3 a visitor's entry has outlasted its lease";
        self->checked[entity] = self->kept.entries[entity].version;
    }
    return locating_check(state);
}

static void print(const struct locating *base, uint32_t entity, struct text *out)
{
    const struct home *self = (const struct home *)base;
    const struct entry *visitor = &self->plain.visitors[entity];
    locating_print_address(base->clerk.place == base->home ? (uint32_t)self->kept.entries[entity].address
                           : visitor->version != 0         ? (uint32_t)visitor->address
                                                           : LOCATING_NOWHERE,
                           out);
}

static bool read_settings(const struct group_spec *spec, uint32_t *home, struct home_settings *out, struct text *why)
{
    *home = 0;
    *out = (struct home_settings){.tiers = 2, .region = 2, .lease_ms = 500};
    return locating_read_home(spec, home, why) && setting_within(spec->settings, "tiers", 1, 2, &out->tiers, why) &&
           setting_within(spec->settings, "region", 1, CLERK_MEMBERS_MAX, &out->region, why) &&
           setting_within(spec->settings, "lease", 1, NAMING_TTL_MS_MAX, &out->lease_ms, why);
}

static bool check_settings(const struct group_spec *spec, struct text *why)
{
    return read_settings(spec, &(uint32_t){0}, &(struct home_settings){0}, why);
}

static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    static const struct locator locator = {LOCATING_LESSON(struct home, 0, ""),
                                           .plain_size = sizeof((struct home *)NULL)->plain,
                                           .found = found,
                                           .serve = serve,
                                           .hear = hear,
                                           .arrived = arrived,
                                           .advance = advance,
                                           .print = print};
    struct home *self = (struct home *)locating_create(heap, spec, &locator);
    (void)seed; /* nothing is drawn */
    return self != NULL && read_settings(spec, &self->base.home, &self->settings, &(struct text){0}) ? self : NULL;
}

static const struct message_type message_types[] = {LOCATING_TYPES,
                                                    LOCATING_TYPE(HOME, REGISTER),
                                                    LOCATING_TYPE(HOME, REGISTERED),
                                                    LOCATING_TYPE(HOME, VISIT),
                                                    LOCATING_TYPE(HOME, LOOKUP),
                                                    LOCATING_TYPE(HOME, ADDRESS),
                                                    LOCATING_TYPE(HOME, UNKNOWN),
                                                    LOCATING_TYPE(HOME, INVOKE),
                                                    LOCATING_TYPE(HOME, MOVED)};

const struct protocol home_location_protocol = {
    NAMING_PROTOCOL(message_types),
    .name = "home-location",
    .summary = "A home keeps track of each entity, and a caller may ask a local register of visitors first.",
    .timers = clerk_timers,
    .ablations = (const char *const[]){LOCATING_ABLATION_NAMES, "version-ignored", "stale-answers", "never-expires",
                                       NULL},
    .settings = (const char *const[]){"home", "tiers", "region", "lease", NULL},
    .check_settings = check_settings,
    .create = create,
    .check = check,
    .print = locating_print,
};
