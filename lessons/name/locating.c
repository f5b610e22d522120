/* Entities, and how they are handed over (locating.h). */
#include "lessons/name/locating.h"

#include "base/panic.h"
#include "contract/settings_values.h"

const struct field locating_fields[] = {MESSAGE_FIELDS(locating_message, LOCATING_FIELDS)};

static struct stay *stay_of(struct locating *self, uint32_t entity)
{
    return (struct stay *)(self + 1) + entity;
}

static bool is_settled(const struct locating *self, uint32_t entity)
{
    return self->locator->is_settled == NULL || self->locator->is_settled(self, entity);
}

bool locating_read_home(const struct group_spec *spec, uint32_t *out, struct text *why)
{
    int64_t home = *out + 1;
    bool fits = setting_within(spec->settings, "home", 1, spec->member_count, &home, why);
    *out = (uint32_t)home - 1;
    return fits;
}

struct locating *locating_create(struct heap *heap, const struct group_spec *spec, const struct locator *locator)
{
    invariant(locator->lesson.kept_at == sizeof(struct locating), "the stays follow directly");
    struct locating *self = (struct locating *)clerk_create(heap, spec, &locator->lesson);
    if (self != NULL)
        self->locator = locator;
    return self;
}

void locating_found(struct clerk *clerk)
{
    struct locating *self = (struct locating *)clerk;
    bool home = clerk->place == self->home;
    for (uint32_t entity = 0; entity < LOCATING_ENTITIES; entity++) {
        *stay_of(self, entity) = (struct stay){
            .address = (uint8_t)(home ? self->home : LOCATING_NOWHERE), .holds = home, .registered = home};
        if (self->locator->found != NULL)
            self->locator->found(self, entity);
    }
}

/* ---- lookups ---- */

struct locating_message locating_question(const struct locating *self)
{
    return (struct locating_message){
        .entity = (uint8_t)self->entity, .asker = (uint8_t)self->clerk.place, .ticket = self->clerk.ticket};
}

void locating_send(struct locating *self, uint32_t to, uint16_t type, struct locating_message message)
{
    clerk_send(&self->clerk, 1u << to, type, &message);
}

void locating_answer(struct locating *self, uint32_t address)
{
    self->found = address;
    if (address == LOCATING_NOWHERE)
        clerk_answer_text(&self->clerk, NULL);
    else
        clerk_answer_member(&self->clerk, address);
}

/* ---- moves ---- */

static void send_entity(struct locating *self, uint32_t entity)
{
    const struct stay *stay = stay_of(self, entity);
    locating_send(self, stay->address, LOCATING_ENTITY,
                  (struct locating_message){.entity = (uint8_t)entity, .version = stay->version});
}

static void move(struct locating *self)
{
    struct clerk *clerk = &self->clerk;
    struct stay *stay = stay_of(self, self->entity);
    uint32_t to;
    if (clerk->exposed) {
        if (!stay->handing || stay->version != self->moved)
            clerk_answer_ok(clerk);
    } else if (!clerk_read_member(clerk, clerk->command.words[1], &to)) {
        return;
    } else if (self->locator->forbids != NULL && self->locator->forbids(self, to) != NULL) {
        clerk_refuse(clerk, self->locator->forbids(self, to));
    } else if (!stay->holds) {
        clerk_refuse(clerk, "ERR the entity is not at this member; ask the one that LOCATE names");
    } else if (to == clerk->place) {
        clerk_answer_ok(clerk);
    } else if (is_settled(self, self->entity) && stay->owed == 0) {
        self->moved = stay->version + 1;
        *stay = (struct stay){.version = self->moved, .address = (uint8_t)to, .handing = true};
        clerk->exposed = true;
        send_entity(self, self->entity);
    }
}

static void on_entity(struct locating *self, uint32_t from, const struct locating_message *message)
{
    struct stay *stay = stay_of(self, message->entity), before = *stay;
    if (message->version > stay->version || (!stay->holds && clerk_lack(&self->clerk, LOCATING_ARRIVES_TWICE))) {
        *stay = (struct stay){.version = message->version, .address = (uint8_t)self->clerk.place, .holds = true};
        if (self->locator->arrived != NULL)
            self->locator->arrived(self, message->entity, from, before);
    }
    if (message->version == stay->version && !is_settled(self, message->entity))
        stay->owed |= 1u << from;
    else
        locating_send(self, from, LOCATING_ARRIVED, *message);
}

/* ---- the hooks ---- */

void locating_serve(struct clerk *clerk, bool due)
{
    struct locating *self = (struct locating *)clerk;
    const char *word = clerk->command.words[0];
    if (word[0] < 'a' || word[0] >= 'a' + LOCATING_ENTITIES || word[1] != '\0') {
        clerk_refuse(clerk, "ERR there is no such entity; the entities are a, b, c, d and e");
        return;
    }
    self->entity = (uint32_t)(word[0] - 'a');
    if (clerk->command.op == NAME_OP_MOVE)
        move(self);
    else
        self->locator->serve(self, due);
}

void locating_hear(struct clerk *clerk, uint32_t from, uint16_t type, const void *body)
{
    struct locating *self = (struct locating *)clerk;
    const struct locating_message *message = body;
    if (message->entity >= LOCATING_ENTITIES || message->address >= clerk->count || message->asker >= clerk->count)
        return;
    struct stay *stay = stay_of(self, message->entity);
    if (type == LOCATING_ENTITY)
        on_entity(self, from, message);
    else if (type == LOCATING_ARRIVED)
        stay->handing &= message->version != stay->version;
    else
        self->locator->hear(self, from, type, *message);
}

bool locating_advance(struct clerk *clerk, bool tick)
{
    struct locating *self = (struct locating *)clerk;
    bool awaits = false;
    for (uint32_t entity = 0; entity < LOCATING_ENTITIES; entity++) {
        struct stay *stay = stay_of(self, entity);
        if (stay->handing && tick)
            send_entity(self, entity);
        awaits |= stay->handing;
        awaits |= self->locator->advance != NULL && self->locator->advance(self, entity, tick);
        if (stay->owed != 0 && is_settled(self, entity)) {
            clerk_send(clerk, stay->owed, LOCATING_ARRIVED,
                       &(struct locating_message){.entity = (uint8_t)entity, .version = stay->version});
            stay->owed = 0;
        }
    }
    return awaits;
}

void locating_canonical(const struct clerk *clerk, struct canon *out)
{
    const struct locating *self = (const struct locating *)clerk;
    canon_u64(out, clerk->serving && clerk->exposed ? self->moved : 0);
    canon_bytes(out, (const uint8_t *)(self + 1) + clerk->lesson->kept_size, self->locator->plain_size);
}

/* ---- what it tells ---- */

const char *locating_check(void *state)
{
    const struct locating *self = state;
    for (uint32_t entity = 0; entity < LOCATING_ENTITIES; entity++)
        if (locating_stay(self, entity)->holds && locating_stay(self, entity)->handing)
            return "LOC-1 a member holds an entity that it is handing over";
    return NULL;
}

void locating_print_address(uint32_t address, struct text *out)
{
    text_add(out, address == LOCATING_NOWHERE ? "none" : "P");
    if (address != LOCATING_NOWHERE)
        text_add_u64(out, address + 1);
}

void locating_print(const void *state, struct text *out)
{
    const struct locating *self = state;
    text_add(out, self->clerk.lost ? "lost=yes " : "");
    for (uint32_t entity = 0; entity < LOCATING_ENTITIES; entity++) {
        text_add(out, entity > 0 ? " " : "");
        text_add_bytes(out, (const char[]){(char)('a' + entity), '='}, 2);
        if (locating_stay(self, entity)->holds)
            text_add(out, "here");
        else
            self->locator->print(self, entity, out);
    }
}
