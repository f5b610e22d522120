/* Forwarding pointers (forwarding_pointers.h). */
#include "lessons/name/forwarding_pointers.h"

#include "contract/settings_values.h"

enum {
    POINTERS_INVOKE = LOCATING_MESSAGES, /* `detail` is the set of members that have forwarded it */
    POINTERS_SHORTCUT,
    POINTERS_RELEASE, /* `detail` is an enum referrer, which needs no listing with a lower version any more */
    POINTERS_REGISTER,
    POINTERS_REGISTERED,
};

static void found(struct locating *base, uint32_t entity)
{
    ((struct forwarding_pointers *)base)->kept.references[entity].address = base->home;
}

static void release(struct locating *base, uint64_t address, uint32_t entity, enum referrer by, uint64_t version)
{
    if (address != LOCATING_NOWHERE && address != base->home)
        locating_send(base, (uint32_t)address, POINTERS_RELEASE,
                      (struct locating_message){.entity = (uint8_t)entity, .version = version, .detail = by});
}

/* ---- the holder ---- */

/* Tells these members that the entity is here. */
static void tell(struct forwarding_pointers *self, uint32_t members, uint16_t type, struct locating_message message)
{
    enum referrer by = type == LOCATING_HERE ? BY_REFERENCE : BY_POINTER;
    message.version = self->kept.stays[message.entity].version;
    message.detail = 0;
    for (uint32_t place = 0; place < self->base.clerk.count; place++)
        if ((members >> place & 1) != 0 && (by == BY_POINTER || self->settings.shortcut != SHORTCUT_NONE))
            self->kept.listed[message.entity][by][place] = message.version;
    clerk_send(&self->base.clerk, members, type, &message);
}

static void register_at_home(struct forwarding_pointers *self, uint32_t entity)
{
    tell(self, 1u << self->base.home, POINTERS_REGISTER, (struct locating_message){.entity = (uint8_t)entity});
}

static void arrived(struct locating *base, uint32_t entity, uint32_t from, struct stay before)
{
    struct forwarding_pointers *self = (struct forwarding_pointers *)base;
    struct stay *stay = &self->kept.stays[entity];
    release(base, before.address, entity, BY_POINTER, stay->version);
    self->kept.listed[entity][BY_POINTER][from] = stay->version;
    stay->registered = !self->settings.fallback || from == base->home || base->clerk.place == base->home;
    if (!stay->registered)
        register_at_home(self, entity);
}

/* An INVOKE that has overtaken the entity finds no newer pointer. It is dropped, and the caller repeats it. */
static void on_invoke(struct forwarding_pointers *self, uint32_t from, struct locating_message message)
{
    const struct stay *stay = &self->kept.stays[message.entity];
    uint32_t own = 1u << self->base.clerk.place;
    if (stay->holds) {
        tell(self, 1u << message.asker, LOCATING_HERE, message);
        if (self->settings.shortcut == SHORTCUT_PATH)
            tell(self, (uint32_t)message.detail & ~own & ~(1u << from), POINTERS_SHORTCUT, message);
    } else if (stay->address != LOCATING_NOWHERE && stay->version > message.version) {
        message.version = stay->version;
        message.detail |= own;
        locating_send(&self->base, stay->address, POINTERS_INVOKE, message);
    }
}

/* ---- pointers and references ---- */

static void on_shortcut(struct forwarding_pointers *self, uint32_t from, const struct locating_message *message)
{
    struct stay *stay = &self->kept.stays[message->entity];
    if (!stay->holds && stay->address != LOCATING_NOWHERE && message->version > stay->version) {
        if (stay->address != from)
            release(&self->base, stay->address, message->entity, BY_POINTER, message->version);
        *stay = (struct stay){.version = message->version, .address = (uint8_t)from};
    } else if (stay->address != from) {
        release(&self->base, from, message->entity, BY_POINTER, message->version + 1);
    }
}

static void on_here(struct forwarding_pointers *self, uint32_t from, const struct locating_message *message)
{
    struct reference *reference = &self->kept.references[message->entity];
    if (locating_awaits(&self->base, message)) {
        self->answered[message->entity] = message->version;
        locating_answer(&self->base, from);
    }
    if (self->settings.shortcut == SHORTCUT_NONE || clerk_lack(&self->base.clerk, POINTERS_ANSWER_FORGOTTEN))
        return;
    if (message->version > reference->version) {
        if (reference->address != from)
            release(&self->base, reference->address, message->entity, BY_REFERENCE, message->version);
        *reference = (struct reference){message->version, from};
    } else if (reference->address != from) {
        release(&self->base, from, message->entity, BY_REFERENCE, message->version + 1);
    }
}

static void hear(struct locating *base, uint32_t from, uint16_t type, struct locating_message message)
{
    struct forwarding_pointers *self = (struct forwarding_pointers *)base;
    struct stay *stay = &self->kept.stays[message.entity];
    if (type == POINTERS_INVOKE) {
        on_invoke(self, from, message);
    } else if (type == LOCATING_HERE) {
        on_here(self, from, &message);
    } else if (type == POINTERS_REGISTERED) {
        stay->registered |= stay->holds && stay->version == message.version;
    } else if (type == POINTERS_RELEASE) {
        if (message.detail < REFERRERS && self->kept.listed[message.entity][message.detail][from] < message.version)
            self->kept.listed[message.entity][message.detail][from] = 0;
    } else {
        on_shortcut(self, from, &message);
        if (type == POINTERS_REGISTER)
            locating_send(base, from, POINTERS_REGISTERED, message);
    }
}

static void serve(struct locating *base, bool due)
{
    const struct forwarding_pointers *self = (const struct forwarding_pointers *)base;
    struct reference start = self->kept.references[base->entity];
    struct locating_message question = locating_question(base);
    if (self->kept.stays[base->entity].holds)
        start = (struct reference){0, base->clerk.place};
    else if (self->settings.fallback && base->clerk.attempt % 2 == 1)
        start = (struct reference){0, base->home};
    question.version = start.version;
    if (due)
        locating_send(base, (uint32_t)start.address, POINTERS_INVOKE, question);
}

static bool advance(struct locating *base, uint32_t entity, bool tick)
{
    static const uint64_t nobody[REFERRERS][CLERK_MEMBERS_MAX];
    struct forwarding_pointers *self = (struct forwarding_pointers *)base;
    struct stay *stay = &self->kept.stays[entity];
    if (stay->holds && !stay->registered && tick)
        register_at_home(self, entity);
    if (!stay->holds && !stay->handing && stay->address != LOCATING_NOWHERE && base->clerk.place != base->home &&
        (memcmp(self->kept.listed[entity], nobody, sizeof nobody) == 0 ||
         clerk_lack(&base->clerk, POINTERS_REMOVES_EARLY))) {
        release(base, stay->address, entity, BY_POINTER, stay->version + 1);
        stay->address = LOCATING_NOWHERE;
    }
    return stay->holds && !stay->registered;
}

/* ---- the table ---- */

static const char *check(void *state)
{
    const struct forwarding_pointers *self = state;
    for (uint32_t entity = 0; entity < LOCATING_ENTITIES && self->settings.shortcut != SHORTCUT_NONE; entity++)
        if (self->kept.references[entity].version < self->answered[entity])
            return "FP-2 a reference is older than the answer that its caller got";
    return locating_check(state);
}

static void print_pointer(const struct locating *base, uint32_t entity, struct text *out)
{
    locating_print_address(base->clerk.lives > 0 ? locating_stay(base, entity)->address : LOCATING_NOWHERE, out);
}

/* "a=P2 b=none … references=[P1,P1,…]" */
static void print(const void *state, struct text *out)
{
    const struct forwarding_pointers *self = state;
    locating_print(state, out);
    for (uint32_t entity = 0; entity < LOCATING_ENTITIES; entity++) {
        text_add(out, entity == 0 ? " references=[" : ",");
        locating_print_address((uint32_t)self->kept.references[entity].address, out);
    }
    text_add(out, "]");
}

static bool read_settings(const struct group_spec *spec, uint32_t *home, struct pointers_settings *out,
                          struct text *why)
{
    static const char *const shortcuts[] = {"none", "caller", "path", NULL}, *const choices[] = {"no", "yes", NULL};
    *home = 0;
    *out = (struct pointers_settings){.shortcut = SHORTCUT_CALLER};
    return locating_read_home(spec, home, why) &&
           setting_among(spec->settings, "shortcut", shortcuts, &out->shortcut, why) &&
           setting_among(spec->settings, "fallback", choices, &out->fallback, why);
}

static bool check_settings(const struct group_spec *spec, struct text *why)
{
    return read_settings(spec, &(uint32_t){0}, &(struct pointers_settings){0}, why);
}

static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    static const struct locator locator = {LOCATING_LESSON(struct forwarding_pointers, 0, ""),
                                           .found = found,
                                           .serve = serve,
                                           .hear = hear,
                                           .arrived = arrived,
                                           .advance = advance,
                                           .print = print_pointer};
    struct forwarding_pointers *self = (struct forwarding_pointers *)locating_create(heap, spec, &locator);
    (void)seed; /* nothing is drawn */
    return self != NULL && read_settings(spec, &self->base.home, &self->settings, &(struct text){0}) ? self : NULL;
}

static const struct message_type message_types[] = {LOCATING_TYPES,
                                                    LOCATING_TYPE(POINTERS, INVOKE),
                                                    LOCATING_TYPE(POINTERS, SHORTCUT),
                                                    LOCATING_TYPE(POINTERS, RELEASE),
                                                    LOCATING_TYPE(POINTERS, REGISTER),
                                                    LOCATING_TYPE(POINTERS, REGISTERED)};

const struct protocol forwarding_pointers_protocol = {
    NAMING_PROTOCOL(message_types),
    .name = "forwarding-pointers",
    .summary = "An entity leaves a pointer where it was, and a lookup follows the chain and then shortens it.",
    .timers = clerk_timers,
    .ablations = (const char *const[]){LOCATING_ABLATION_NAMES, "removes-early", "answer-forgotten", NULL},
    .settings = (const char *const[]){"home", "shortcut", "fallback", NULL},
    .check_settings = check_settings,
    .create = create,
    .check = check,
    .print = print,
};
