/* The home agent, the server and its clients (home_agent.h). */
#include "lessons/name/home_agent.h"

#include "base/hash.h"
#include "base/time.h"
#include "contract/settings_values.h"

/* `detail` is the home token in a request, the care-of token in CARE_TEST, and the seal in an update. */
enum {
    AGENT_BINDING_UPDATE = LOCATING_MESSAGES,
    AGENT_BINDING_ACK,
    AGENT_REQUEST,
    AGENT_TUNNEL,
    AGENT_DIRECT,
    AGENT_MOVED,
    AGENT_CARE_TEST,
};

#define FORGED_VERSION (UINT64_C(1) << 62) /* which no real update can overtake */

struct binding {
    uint64_t version, address;
};

struct home_agent {
    struct locating base;
    struct {
        struct stay stays[LOCATING_ENTITIES];
        struct binding bindings[LOCATING_ENTITIES]; /* at the home agent */
    } kept;
    struct {
        struct binding cached[LOCATING_ENTITIES];
        uint64_t is_cached[LOCATING_ENTITIES];
        uint64_t home_tokens[LOCATING_ENTITIES][CLERK_MEMBERS_MAX]; /* at the server, by client */
    } plain;
    int64_t lifetime_ms;
    int64_t until_ns[LOCATING_ENTITIES];
    uint64_t checked[LOCATING_ENTITIES]; /* the versions that check() saw last */
};

/* What that client sends to that address. It derives its tokens again, and so keeps no state for a test. */
static uint64_t token_of(const struct locating *base, uint32_t entity, uint32_t address)
{
    const uint8_t bytes[] = {(uint8_t)base->clerk.place, (uint8_t)entity, (uint8_t)address};
    return hash_keyed(base->clerk.spec->hash_key, bytes, sizeof bytes);
}

static uint64_t seal_of(const uint64_t key[2], const struct locating_message *update)
{
    uint8_t bytes[10] = {update->entity, update->address};
    store_u64(bytes + 2, update->version);
    return hash_keyed(key, bytes, sizeof bytes);
}

static void found(struct locating *base, uint32_t entity)
{
    ((struct home_agent *)base)->kept.bindings[entity].address = base->home;
}

/* ---- the server ---- */

static void send_update(struct home_agent *self, uint32_t entity, uint32_t to, const uint64_t key[2])
{
    struct locating_message update = {.entity = (uint8_t)entity,
                                      .address = (uint8_t)self->base.clerk.place,
                                      .version = self->kept.stays[entity].version};
    update.detail = seal_of(key, &update);
    locating_send(&self->base, to, AGENT_BINDING_UPDATE, update);
}

static void arrived(struct locating *base, uint32_t entity, uint32_t from, struct stay before)
{
    (void)from, (void)before;
    send_update((struct home_agent *)base, entity, base->home, base->clerk.spec->hash_key);
}

/* A tunnelled request follows only newer versions, so it cannot go round in a circle. */
static void on_request(struct home_agent *self, uint16_t type, struct locating_message message)
{
    const struct stay *stay = &self->kept.stays[message.entity];
    if (stay->holds || message.version == FORGED_VERSION) {
        if (type == AGENT_TUNNEL)
            self->plain.home_tokens[message.entity][message.asker] = message.detail;
        message.detail = 0;
        locating_send(&self->base, message.asker, LOCATING_HERE, message);
    } else if (type == AGENT_DIRECT) {
        locating_send(&self->base, message.asker, AGENT_MOVED, message);
    } else if (stay->version > message.version) {
        message.version = stay->version;
        locating_send(&self->base, stay->address, AGENT_TUNNEL, message);
    }
}

/* ---- the home agent and the clients ---- */

static void on_update(struct home_agent *self, const struct locating_message *update)
{
    struct locating *base = &self->base;
    bool is_agent = base->clerk.place == base->home;
    const uint64_t tokens[2] = {token_of(base, update->entity, LOCATING_NOWHERE),
                                token_of(base, update->entity, update->address)};
    struct binding *binding = is_agent ? &self->kept.bindings[update->entity] : &self->plain.cached[update->entity];
    if (update->detail != seal_of(is_agent ? base->clerk.spec->hash_key : tokens, update) &&
        !clerk_lack(&base->clerk, AGENT_SEAL_UNCHECKED)) {
        effect_note(base->clerk.out, "refuses a forged update", 0);
        return;
    }
    if (update->version < binding->version && !clerk_lack(&base->clerk, AGENT_SEQUENCE_UNCHECKED)) {
        effect_note(base->clerk.out, "refuses an old update", 0);
        return;
    }
    *binding = (struct binding){update->version, update->address};
    self->plain.is_cached[update->entity] = !is_agent;
    self->until_ns[update->entity] = base->clerk.now_ns + self->lifetime_ms * NS_PER_MS;
    if (is_agent)
        locating_send(base, update->address, AGENT_BINDING_ACK, *update);
}

static void expire(struct home_agent *self, uint32_t entity)
{
    if (self->base.clerk.now_ns >= self->until_ns[entity] && !clerk_lack(&self->base.clerk, AGENT_NEVER_EXPIRES))
        self->plain.is_cached[entity] = false;
}

static void ask(struct home_agent *self, bool directly)
{
    struct locating_message request = locating_question(&self->base);
    const struct binding *cached = &self->plain.cached[request.entity];
    request.version = directly ? cached->version : 0;
    request.detail = directly ? 0 : token_of(&self->base, request.entity, LOCATING_NOWHERE);
    locating_send(&self->base, directly ? (uint32_t)cached->address : self->base.home,
                  directly ? AGENT_DIRECT : AGENT_REQUEST, request);
}

static void serve(struct locating *base, bool due)
{
    struct home_agent *self = (struct home_agent *)base;
    struct clerk *clerk = &base->clerk;
    expire(self, base->entity);
    if (clerk->command.op == NAME_OP_SPOOF) {
        clerk_send(clerk, ~(1u << clerk->place), AGENT_BINDING_UPDATE,
                   &(struct locating_message){
                       .entity = (uint8_t)base->entity, .address = (uint8_t)clerk->place, .version = FORGED_VERSION});
        clerk_answer_ok(clerk);
    } else if (self->kept.stays[base->entity].holds) {
        locating_answer(base, clerk->place);
    } else if (due) {
        ask(self, self->plain.is_cached[base->entity] && clerk->attempt % 2 == 0);
    }
}

static void on_here(struct home_agent *self, uint32_t from, struct locating_message message)
{
    struct locating *base = &self->base;
    bool bound = self->plain.is_cached[message.entity] && self->plain.cached[message.entity].address == from;
    message.detail = token_of(base, message.entity, from);
    if (!bound && self->lifetime_ms > 0 && base->clerk.place != base->home && from != base->home)
        locating_send(base, from, AGENT_CARE_TEST, message);
    locating_answer(base, from);
}

static void hear(struct locating *base, uint32_t from, uint16_t type, struct locating_message message)
{
    struct home_agent *self = (struct home_agent *)base;
    struct stay *stay = &self->kept.stays[message.entity];
    const uint64_t tokens[2] = {self->plain.home_tokens[message.entity][from], message.detail};
    if (type == AGENT_BINDING_UPDATE) {
        on_update(self, &message);
    } else if (type == AGENT_BINDING_ACK) {
        stay->registered |= stay->holds && stay->version == message.version;
    } else if (type == AGENT_REQUEST && base->clerk.place == base->home) {
        message.version = self->kept.bindings[message.entity].version;
        locating_send(base, (uint32_t)self->kept.bindings[message.entity].address, AGENT_TUNNEL, message);
    } else if (type == AGENT_TUNNEL || type == AGENT_DIRECT) {
        on_request(self, type, message);
    } else if (type == AGENT_CARE_TEST && stay->holds && tokens[0] != 0) {
        send_update(self, message.entity, from, tokens);
    } else if (type == LOCATING_HERE && locating_awaits(base, &message)) {
        on_here(self, from, message);
    } else if (type == AGENT_MOVED && locating_awaits(base, &message) && self->plain.is_cached[message.entity]) {
        self->plain.is_cached[message.entity] = false;
        ask(self, false);
    }
}

static bool advance(struct locating *base, uint32_t entity, bool tick)
{
    struct home_agent *self = (struct home_agent *)base;
    bool registers = self->kept.stays[entity].holds && !self->kept.stays[entity].registered;
    expire(self, entity);
    if (registers && tick)
        send_update(self, entity, base->home, base->clerk.spec->hash_key);
    return registers;
}

/* ---- the table ---- */

static const char *check(void *state)
{
    struct home_agent *self = state;
    for (uint32_t entity = 0; entity < LOCATING_ENTITIES && !self->base.clerk.lost; entity++) {
        if (self->kept.bindings[entity].version < self->checked[entity])
            return "HA-1 the home agent has gone back to an older binding";
        if (self->plain.is_cached[entity] && self->base.clerk.now_ns >= self->until_ns[entity])
            return "HA-3 a client's binding has outlasted its lifetime";
        self->checked[entity] = self->kept.bindings[entity].version;
    }
    return locating_check(state);
}

static void print(const struct locating *base, uint32_t entity, struct text *out)
{
    const struct home_agent *self = (const struct home_agent *)base;
    locating_print_address(base->clerk.place == base->home ? (uint32_t)self->kept.bindings[entity].address
                           : self->plain.is_cached[entity] ? (uint32_t)self->plain.cached[entity].address
                                                           : LOCATING_NOWHERE,
                           out);
}

static bool read_settings(const struct group_spec *spec, uint32_t *home, int64_t *lifetime_ms, struct text *why)
{
    *home = 0;
    *lifetime_ms = 1000;
    return locating_read_home(spec, home, why) &&
           setting_within(spec->settings, "lifetime", 0, NAMING_TTL_MS_MAX, lifetime_ms, why);
}

static bool check_settings(const struct group_spec *spec, struct text *why)
{
    return read_settings(spec, &(uint32_t){0}, &(int64_t){0}, why);
}

static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    static const struct locator locator = {LOCATING_LESSON(struct home_agent, NAMING_OP(SPOOF), ", SPOOF entity"),
                                           .plain_size = sizeof((struct home_agent *)NULL)->plain,
                                           .found = found,
                                           .serve = serve,
                                           .hear = hear,
                                           .arrived = arrived,
                                           .advance = advance,
                                           .print = print};
    struct home_agent *self = (struct home_agent *)locating_create(heap, spec, &locator);
    (void)seed; /* nothing is drawn */
    return self != NULL && read_settings(spec, &self->base.home, &self->lifetime_ms, &(struct text){0}) ? self : NULL;
}

static const struct message_type message_types[] = {LOCATING_TYPES,
                                                    LOCATING_TYPE(AGENT, BINDING_UPDATE),
                                                    LOCATING_TYPE(AGENT, BINDING_ACK),
                                                    LOCATING_TYPE(AGENT, REQUEST),
                                                    LOCATING_TYPE(AGENT, TUNNEL),
                                                    LOCATING_TYPE(AGENT, DIRECT),
                                                    LOCATING_TYPE(AGENT, MOVED),
                                                    LOCATING_TYPE(AGENT, CARE_TEST)};

const struct protocol home_agent_protocol = {
    NAMING_PROTOCOL(message_types),
    .name = "home-agent",
    .summary = "A server keeps its address while it moves: a home agent tunnels to it, until clients learn the way.",
    .timers = clerk_timers,
    .ablations = (const char *const[]){LOCATING_ABLATION_NAMES, "sequence-unchecked", "seal-unchecked", "never-expires",
                                       NULL},
    .settings = (const char *const[]){"home", "lifetime", NULL},
    .check_settings = check_settings,
    .create = create,
    .check = check,
    .print = locating_print,
};
