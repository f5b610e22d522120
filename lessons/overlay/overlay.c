/* Requests, keys, first contacts and the period of an overlay's member (overlay.h). */
#include "lessons/overlay/overlay.h"

#include "base/hash.h"
#include "base/panic.h"
#include "contract/lesson_ops.h"
#include "contract/settings_values.h"
#include "lessons/lesson.h"

enum { REPEAT_EVERY = 3, LONELY_MIN = 6, PHASES = 16 };

const struct field errand_fields[] = {MESSAGE_FIELDS(errand, OVERLAY_ERRAND_FIELDS)};
const struct timer_kind overlay_timers[] = {{"period", 0, false}, {0}};

/* ---- sending ---- */

bool overlay_is_other(const struct overlay *self, uint32_t node)
{
    return node != 0 && node != self->node && spec_member_place(self->spec, node) >= 0;
}

void overlay_send(struct overlay *self, uint32_t to, uint16_t type, const void *body)
{
    if (overlay_is_other(self, to))
        effect_send_one(self->out, &self->spec->protocol->messages, 0, type, body, to);
}

void overlay_send_all(struct overlay *self, const uint32_t *to, uint32_t count, uint16_t type, const void *body)
{
    if (count == 0)
        return;
    const void *kept = effects_copy(self->out, to, count * sizeof *to).data;
    effect_send(self->out, &self->spec->protocol->messages, 0, type, body, kept, count);
}

/* Stale tables can lead an errand in a circle, which the bound on its hops ends. */
void overlay_forward(struct overlay *self, uint32_t to, uint16_t type, struct errand errand)
{
    if (errand.hops++ <= 2 * self->spec->member_count)
        overlay_send(self, to, type, &errand);
}

/* ---- keys ---- */

const struct overlay_item *overlay_item(const struct overlay *self, uint32_t key)
{
    for (uint32_t at = 0; at < self->item_count; at++)
        if (self->items[at].key == key)
            return &self->items[at];
    return NULL;
}

static struct overlay_item *item_of(struct overlay *self, uint32_t key)
{
    const struct overlay_item *item = overlay_item(self, key);
    return item != NULL ? &self->items[item - self->items] : NULL;
}

struct overlay_item *overlay_keep(struct overlay *self, const struct errand *errand)
{
    struct overlay_item *item = item_of(self, errand->key);
    if (item == NULL && self->item_count == OVERLAY_KEYS_MAX)
        return NULL;
    if (item == NULL)
        item = &self->items[self->item_count++];
    else if (item->version > errand->version || (item->version == errand->version && item->value > errand->value))
        return item;
    *item = (struct overlay_item){.key = errand->key, .version = errand->version, .value = errand->value};
    return item;
}

void overlay_hand_over(struct overlay *self)
{
    for (uint32_t at = 0; at < self->item_count; at++) {
        const struct overlay_item *item = &self->items[at];
        if (!self->kind->owns(self, item->key) && (item->mine || item->age >= self->kind->copy_periods) &&
            !overlay_lacks(self, OVERLAY_KEYS_STAY))
            self->kind->route(self, OVERLAY_HAND,
                              (struct errand){.key = item->key,
                                              .origin = self->node,
                                              .ticket = self->ticks,
                                              .version = item->version,
                                              .value = item->value});
    }
}

/* An old confirmation counts for nothing, since its sender may have handed the key back meanwhile. */
static void on_taken(struct overlay *self, const struct errand *taken)
{
    struct overlay_item *item = item_of(self, taken->key);
    if (item == NULL || item->version != taken->version || self->ticks - taken->ticket > OVERLAY_SILENCE ||
        !self->joined || self->kind->owns(self, item->key))
        return;
    item->mine = false;
    if (item->age >= self->kind->copy_periods)
        *item = self->items[--self->item_count];
}

/* ---- requests ---- */

static void reply(struct overlay *self, struct overlay_request *request, enum reply_kind kind, const char *text)
{
    effect_reply(self->out, kind, false, request->number, 1, effects_copy(self->out, text, strlen(text)));
    request->number = 0;
}

static struct overlay_request *request_of(struct overlay *self, uint64_t ticket)
{
    for (struct overlay_request *at = self->requests; at < self->requests + OVERLAY_REQUESTS_MAX; at++)
        if (at->number != 0 && at->errand.ticket == ticket)
            return at;
    return NULL;
}

static void on_answer(struct overlay *self, uint32_t owner, uint16_t type, const struct errand *answer)
{
    struct overlay_request *request = request_of(self, answer->ticket);
    char line[64];
    struct text text = text_begin(line, sizeof line);
    if (request == NULL)
        return;
    if (type == OVERLAY_FULL) {
        reply(self, request, REPLY_REFUSED, "ERR the key's owner holds 64 keys, which is the most in this lesson");
        return;
    }
    if (request->type == OVERLAY_LOOKUP) {
        text_add(&text, "*2\r\n:");
        text_add_u64(&text, owner);
        text_add(&text, "\r\n:");
        text_add_u64(&text, answer->hops);
    } else if (request->type == OVERLAY_GET && answer->version != 0) {
        text_add(&text, ":");
        text_add_i64(&text, answer->value);
    } else {
        text_add(&text, request->type == OVERLAY_PUT ? "+OK" : "_");
    }
    text_add(&text, "\r\n");
    reply(self, request, REPLY_ANSWER, line);
}

void overlay_serve(struct overlay *self, uint16_t type, struct errand errand)
{
    const struct overlay_item *held = overlay_item(self, errand.key);
    uint16_t answer = type == OVERLAY_HAND ? OVERLAY_TAKEN : OVERLAY_ANSWER;
    if (type == OVERLAY_HAND && errand.origin == self->node)
        return;
    if (type != OVERLAY_HAND)
        errand.version = held != NULL ? held->version : 0;
    if (type == OVERLAY_GET && held != NULL)
        errand.value = held->value;
    if (type == OVERLAY_PUT)
        errand.version = 1 + (self->wall_ns > (int64_t)errand.version ? (uint64_t)self->wall_ns : errand.version);
    if (type == OVERLAY_PUT || type == OVERLAY_HAND) {
        struct overlay_item *item = overlay_keep(self, &errand);
        if (item != NULL)
            item->mine = true;
        if (item != NULL && self->kind->written != NULL)
            self->kind->written(self, item);
        answer = item != NULL ? answer : OVERLAY_FULL;
    }
    if (errand.origin == self->node)
        on_answer(self, self->node, answer, &errand);
    else
        overlay_send(self, errand.origin, answer, &errand);
}

static const char *execute(void *state, const struct command *command, uint64_t number, struct effects *out)
{
    static const uint64_t seed[2] = {0};
    struct overlay *self = state;
    struct overlay_request made = {.number = number, .type = (uint16_t)(command->op - OVERLAY_OP_LOOKUP)};
    struct span rest = command->arguments, key, value;
    (void)out;
    if (made.type > OVERLAY_PUT || !argument_next(&rest, &key))
        return "ERR an overlay takes only LOOKUP key, GET key and PUT key value";
    made.errand = (struct errand){.key = (uint32_t)hash_keyed(seed, key.data, key.size),
                                  .origin = self->node,
                                  .ticket = hash_mix(self->incarnation, number)};
    if (made.type == OVERLAY_PUT && !(argument_next(&rest, &value) && number_parse_i64(value, &made.errand.value)))
        return "ERR a value in an overlay is a whole number of 64 bits";
    const char *wrong = self->kind->read_key != NULL ? self->kind->read_key(self, key, &made.errand.key) : NULL;
    if (wrong != NULL)
        return wrong;
    struct overlay_request *request = self->requests;
    while (request->number != 0)
        if (++request == self->requests + OVERLAY_REQUESTS_MAX)
            return "BUSY 8 requests wait at this member; the command has not been executed";
    *request = made;
    if (self->joined)
        self->kind->route(self, made.type, made.errand);
    return NULL;
}

static void repeat(struct overlay *self, struct overlay_request *request)
{
    if (++request->age % REPEAT_EVERY != 0)
        return;
    if (self->kind->floods && request->seen && request->age > REPEAT_EVERY)
        reply(self, request, REPLY_ANSWER, "_\r\n");
    else if (request->age >= OVERLAY_GIVE_UP && request->type == OVERLAY_PUT)
        reply(self, request, REPLY_INDETERMINATE,
              "INDETERMINATE the key's owner has not answered for 30 periods; it may or may not have the value");
    else if (request->age >= OVERLAY_GIVE_UP)
        reply(self, request, REPLY_REFUSED, "CLUSTERDOWN the key's owner has not answered for 30 periods; ask again");
    else if (self->joined)
        self->kind->route(self, request->type, request->errand);
}

/* ---- joining ---- */

void overlay_set_joined(struct overlay *self, bool joined)
{
    self->joined = joined;
    self->knocks = self->lonely = 0;
}

static uint32_t other_at(const struct overlay *self, uint64_t place)
{
    return self->spec->members[(place == self->place ? place + 1 : place) % self->spec->member_count];
}

uint32_t overlay_probe_contact(struct overlay *self, bool urgent)
{
    if (!self->rescues || (!urgent && (self->ticks + self->place) % OVERLAY_PROBE_EVERY != 0))
        return 0;
    return other_at(self, random_below(&self->random, self->spec->member_count));
}

/* Contacts are by turns the first members, who have founded the overlay, and random ones. Members that find nobody
 * wait for different times, so that most join what the first of them founds. */
static void knock(struct overlay *self)
{
    uint32_t count = self->spec->member_count, turn = self->knocks++;
    if (self->rescues && ++self->lonely > LONELY_MIN + 3 * (self->place % 8)) {
        effect_note(self->out, "finds nobody, and begins alone", 0);
        self->kind->found(self, false);
    } else {
        self->kind->knock(self, other_at(self, turn % 2 == 0 ? turn / 2 % count : random_below(&self->random, count)));
    }
}

/* ---- events ---- */

static void tick(struct overlay *self)
{
    self->ticks++;
    effect_arm(self->out, 0, 0, 0, self->now_ns + overlay_period_ns(&self->spec->tuning));
    if (self->joined)
        self->kind->tick(self);
    else
        knock(self);
    for (struct overlay_item *item = self->items; self->joined && item < self->items + self->item_count; item++) {
        bool owned = self->kind->owns(self, item->key);
        item->mine |= owned;
        item->age = owned ? 0 : item->age + 1;
    }
    if (self->joined)
        overlay_hand_over(self);
    for (struct overlay_request *at = self->requests; at < self->requests + OVERLAY_REQUESTS_MAX; at++)
        if (at->number != 0)
            repeat(self, at);
}

static void on_message(struct overlay *self, uint32_t from, uint16_t type, const void *body)
{
    const struct errand *errand = body;
    if (type <= OVERLAY_PROBE) {
        if (self->joined && (self->kind->acknowledges || from == errand->origin))
            overlay_send(self, from, OVERLAY_SEEN, errand);
        if (self->joined && spec_member_place(self->spec, errand->origin) >= 0)
            self->kind->route(self, type, *errand);
    } else if (type == OVERLAY_ANSWER || type == OVERLAY_FULL) {
        on_answer(self, from, type, errand);
    } else if (type == OVERLAY_TAKEN) {
        on_taken(self, errand);
    } else {
        struct overlay_request *request = type == OVERLAY_SEEN ? request_of(self, errand->ticket) : NULL;
        if (request != NULL)
            request->seen = true;
        self->lonely = type == OVERLAY_SEEN ? 0 : self->lonely;
        self->kind->hear(self, from, type, body);
    }
}

void overlay_step(void *state, const struct event *event, struct effects *out)
{
    struct overlay *self = state;
    self->out = out;
    self->now_ns = event->now_ns;
    self->wall_ns = event->wall_ns;
    if (event->kind == EVENT_START) {
        self->incarnation = event->start.incarnation;
        effect_view(out, self->incarnation, self->node);
        effect_arm(out, 0, 0, 0,
                   self->now_ns + overlay_period_ns(&self->spec->tuning) * (self->place % PHASES + 1) / (PHASES + 1));
        if (event->start.kind == START_FIRST)
            self->kind->found(self, true);
    } else if (event->kind == EVENT_TIMEOUT) {
        tick(self);
    } else if (event->kind == EVENT_REQUEST) {
        lesson_on_request(self, execute, &self->highest_request, event, out);
    } else if (event->kind == EVENT_MESSAGE && event->message.slot == 0 &&
               overlay_is_other(self, event->message.from.node)) {
        on_message(self, event->message.from.node, event->message.type, event->message.body);
    }
    self->out = NULL;
}

/* ---- for the lessons' tables ---- */

bool overlay_read_rescue(const struct group_spec *spec, bool *out, struct text *why)
{
    int64_t word = 1;
    bool fits = setting_among(spec->settings, "rescue", (const char *const[]){"no", "yes", NULL}, &word, why);
    *out = word == 1;
    return fits;
}

int overlay_read_numbers(struct span text, uint64_t limit, uint32_t out[OVERLAY_NUMBERS_MAX])
{
    int count = 0;
    for (size_t begin = 0, end = 0; end <= text.size; end++) {
        int64_t number;
        if (end < text.size && text.data[end] != ',')
            continue;
        if (count == OVERLAY_NUMBERS_MAX || !number_parse_i64(span_of(text.data + begin, end - begin), &number) ||
            (uint64_t)number >= limit)
            return -1;
        out[count++] = (uint32_t)number;
        begin = end + 1;
    }
    return count;
}

void *overlay_create(struct heap *heap, const struct group_spec *spec, uint64_t seed, const struct overlay_kind *kind,
                     size_t size, size_t zeroed)
{
    struct overlay *self = heap_alloc(heap, size);
    struct text unused = text_begin(NULL, 0);
    int place = spec_member_place(spec, spec->self);
    invariant(self != NULL, "heap_size() counts what create() needs");
    memset(self, 0, zeroed);
    self->spec = spec;
    self->kind = kind;
    self->node = spec->self;
    self->place = place < 0 ? 0 : (uint32_t)place;
    random_seed(&self->random, seed);
    (void)overlay_read_rescue(spec, &self->rescues, &unused);
    return self;
}

const void *overlay_member(const void *const *members, const struct overlay *any, uint32_t node)
{
    int place = node != 0 ? spec_member_place(any->spec, node) : -1;
    const struct overlay *member = place >= 0 ? members[place] : NULL;
    return member != NULL && member->joined ? member : NULL;
}

void overlay_print_list(struct text *out, const char *name, const uint32_t *numbers, uint32_t count)
{
    text_add(out, out->length > 0 ? " " : "");
    text_add(out, name);
    text_add(out, count > 0 ? "=" : "=none");
    for (uint32_t at = 0; at < count; at++) {
        text_add(out, at > 0 ? "," : "");
        text_add_u64(out, numbers[at]);
    }
}

void overlay_status(const void *state, struct member_status *out)
{
    const struct overlay *self = state;
    *out = (struct member_status){.role = self->joined ? "peer" : "joining", .orderer = self->node, .voter = true};
}

/* In one period each key may be copied and handed over, and each request repeated. */
uint32_t overlay_effects_max(const struct group_spec *spec)
{
    (void)spec;
    return 4 * OVERLAY_KEYS_MAX;
}

/* The rest is for lists of zones, of keys and of receivers. */
size_t overlay_scratch_max(const struct group_spec *spec)
{
    return (size_t)overlay_effects_max(spec) * EFFECT_SCRATCH_SIZE_MAX + (32 << 10);
}
