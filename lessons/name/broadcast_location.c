/* Locating by broadcast (broadcast_location.h). */
#include "lessons/name/broadcast_location.h"

#include "base/hash.h"
#include "base/time.h"
#include "contract/settings_values.h"

enum { BROADCAST_WHERE = LOCATING_MESSAGES }; /* the `detail` of HERE is its seal */

struct broadcast {
    struct locating base;
    struct stay kept[LOCATING_ENTITIES];
    struct {
        uint8_t cached[LOCATING_ENTITIES]; /* 1 + the address; 0: none */
        bool spoofs[LOCATING_ENTITIES];
    } plain;
    int64_t until_ns[LOCATING_ENTITIES];
};

static uint64_t seal_of(const struct locating *base, const struct locating_message *message, uint32_t address)
{
    uint8_t bytes[11] = {message->entity, message->asker, (uint8_t)address};
    store_u64(bytes + 3, message->ticket);
    return hash_keyed(base->clerk.spec->hash_key, bytes, sizeof bytes);
}

static uint32_t cached_address(const struct broadcast *self, uint32_t entity)
{
    const struct clerk *clerk = &self->base.clerk;
    bool fresh = clerk->now_ns < self->until_ns[entity] || clerk_lack(clerk, BROADCAST_NEVER_EXPIRES);
    return self->plain.cached[entity] != 0 && fresh ? self->plain.cached[entity] - 1u : LOCATING_NOWHERE;
}

static void serve(struct locating *base, bool due)
{
    struct broadcast *self = (struct broadcast *)base;
    const struct locating_message question = locating_question(base);
    if (base->clerk.command.op == NAME_OP_SPOOF) {
        self->plain.spoofs[base->entity] = true;
        clerk_answer_ok(&base->clerk);
    } else if (self->kept[base->entity].holds) {
        locating_answer(base, base->clerk.place);
    } else if (cached_address(self, base->entity) != LOCATING_NOWHERE) {
        locating_answer(base, cached_address(self, base->entity));
    } else if (due) {
        clerk_send(&base->clerk, ~(1u << base->clerk.place), BROADCAST_WHERE, &question);
    }
}

static void hear(struct locating *base, uint32_t from, uint16_t type, struct locating_message message)
{
    struct broadcast *self = (struct broadcast *)base;
    bool holds = self->kept[message.entity].holds;
    if (type == BROADCAST_WHERE && (holds || self->plain.spoofs[message.entity])) {
        message.detail = holds ? seal_of(base, &message, base->clerk.place) : 0;
        locating_send(base, from, LOCATING_HERE, message);
    }
    if (type != LOCATING_HERE || !locating_awaits(base, &message))
        return;
    if (message.detail != seal_of(base, &message, from) && !clerk_lack(&base->clerk, BROADCAST_SEAL_UNCHECKED)) {
        effect_note(base->clerk.out, "rejects the seal", 0);
        return;
    }
    self->plain.cached[message.entity] = (uint8_t)(base->ttl_ms > 0 ? from + 1 : 0);
    self->until_ns[message.entity] = base->clerk.begun_ns + base->ttl_ms * NS_PER_MS;
    locating_answer(base, from);
}

static void print(const struct locating *base, uint32_t entity, struct text *out)
{
    locating_print_address(cached_address((const struct broadcast *)base, entity), out);
}

static bool read_settings(const struct group_spec *spec, uint32_t *home, int64_t *ttl_ms, struct text *why)
{
    *home = 0;
    *ttl_ms = 200;
    return locating_read_home(spec, home, why) &&
           setting_within(spec->settings, "ttl", 0, NAMING_TTL_MS_MAX, ttl_ms, why);
}

static bool check_settings(const struct group_spec *spec, struct text *why)
{
    return read_settings(spec, &(uint32_t){0}, &(int64_t){0}, why);
}

static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    static const struct locator locator = {LOCATING_LESSON(struct broadcast, NAMING_OP(SPOOF), ", SPOOF entity"),
                                           .plain_size = sizeof((struct broadcast *)NULL)->plain, .serve = serve,
                                           .hear = hear, .print = print};
    struct locating *self = locating_create(heap, spec, &locator);
    (void)seed; /* nothing is drawn */
    return self != NULL && read_settings(spec, &self->home, &self->ttl_ms, &(struct text){0}) ? self : NULL;
}

static const struct message_type message_types[] = {LOCATING_TYPES, LOCATING_TYPE(BROADCAST, WHERE)};

const struct protocol broadcast_location_protocol = {
    NAMING_PROTOCOL(message_types),
    .name = "broadcast-location",
    .summary = "A member asks all others where an entity is, and remembers the holder's answer for a while.",
    .timers = clerk_timers,
    .ablations = (const char *const[]){LOCATING_ABLATION_NAMES, "seal-unchecked", "never-expires", NULL},
    .settings = (const char *const[]){"home", "ttl", NULL},
    .check_settings = check_settings,
    .create = create,
    .check = locating_check,
    .print = locating_print,
};
