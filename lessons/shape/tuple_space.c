/* The tuple space and its clients (tuple_space.h). */
#include "lessons/shape/tuple_space.h"

#include "contract/settings_values.h"

enum { ANY = '?', IDLE_TICKS_MAX = 3, PATIENCE_MAX = 36000 };

static bool matches(const struct tuple *template, const struct tuple *tuple)
{
    return (template->name == ANY || template->name == tuple->name) &&
           (template->value == ANY || template->value == tuple->value);
}

static void send_call(struct tuple_space *self, uint64_t to, const struct tuple_call *call, bool last)
{
    clerk_send(&self->clerk, 1u << to, (uint16_t)call->type,
               &(struct tuple_message){last, call->ticket, call->tuple.id, call->tuple.name, call->tuple.value});
}

/* ---- the space ---- */

static const struct tuple *find(const struct tuple_space *self, const struct tuple *template)
{
    for (uint64_t i = 0; i < self->kept.count; i++)
        if (matches(template, &self->kept.tuples[i]))
            return &self->kept.tuples[i];
    return NULL;
}

static void remove_tuple(struct tuple_space *self, uint64_t id)
{
    struct tuple *tuples = self->kept.tuples;
    for (uint64_t i = 0; i < self->kept.count; i++) {
        if (tuples[i].id != id)
            continue;
        memmove(&tuples[i], &tuples[i + 1], (--self->kept.count - i) * sizeof *tuples);
        tuples[self->kept.count] = (struct tuple){0};
        return;
    }
}

static void remove_waiter(struct tuple_space *self, uint64_t index)
{
    struct tuple_waiter *waiters = self->plain.waiters;
    memmove(&waiters[index], &waiters[index + 1], (--self->plain.waiter_count - index) * sizeof *waiters);
    waiters[self->plain.waiter_count] = (struct tuple_waiter){0};
}

static void answer(struct tuple_space *self, uint64_t client, struct tuple_call call)
{
    struct tuple_call *last = &self->kept.answers[client];
    bool late = clerk_lack(&self->clerk, TUPLE_REMOVES_LATE);
    const struct tuple_call *removes = late ? last : &call;
    if (removes->type == TUPLE_TAKEN)
        remove_tuple(self, removes->tuple.id);
    *last = call;
    send_call(self, client, last, false);
}

/* Answers an RD or IN if a tuple matches. */
static bool satisfy(struct tuple_space *self, uint64_t client, const struct tuple_call *call)
{
    const struct tuple *found = find(self, &call->tuple);
    if (found != NULL)
        answer(self, client,
               (struct tuple_call){call->ticket, call->type == TUPLE_IN ? TUPLE_TAKEN : TUPLE_COPY, *found});
    return found != NULL;
}

static void on_out(struct tuple_space *self, uint32_t client, struct tuple_call call)
{
    call.type = self->kept.count < TUPLES_MAX ? TUPLE_ADDED : TUPLE_FULL;
    call.tuple.id = shape_name(call.ticket, client);
    if (call.type == TUPLE_ADDED)
        self->kept.tuples[self->kept.count++] = call.tuple;
    answer(self, client, call);
    for (uint64_t i = 0; i < self->plain.waiter_count && !clerk_lack(&self->clerk, TUPLE_WAITERS_NOT_WOKEN);) {
        if (satisfy(self, self->plain.waiters[i].client, &self->plain.waiters[i].call))
            remove_waiter(self, i);
        else
            i++;
    }
}

static void on_request(struct tuple_space *self, uint32_t client, struct tuple_call call, bool last)
{
    const struct tuple_call *answered = &self->kept.answers[client];
    struct tuple_waiter *waiters = self->plain.waiters;
    uint64_t at = 0;
    while (at < self->plain.waiter_count && waiters[at].client != client)
        at++;
    bool waits = at < self->plain.waiter_count;
    if (call.ticket < answered->ticket || (waits && call.ticket < waiters[at].call.ticket))
        return;
    if (call.ticket == answered->ticket && !clerk_lack(&self->clerk, TUPLE_REPEATS_EXECUTED)) {
        send_call(self, client, answered, false);
        return;
    }
    bool keeps_place = waits && call.ticket == waiters[at].call.ticket && !last;
    if (waits && !keeps_place)
        remove_waiter(self, at);
    if (!keeps_place && call.type == TUPLE_OUT) {
        on_out(self, client, call);
    } else if (!keeps_place && satisfy(self, client, &call)) {
        return;
    } else if (last) {
        answer(self, client, (struct tuple_call){.ticket = call.ticket, .type = TUPLE_NONE});
    } else {
        waiters[keeps_place ? at : self->plain.waiter_count++] = (struct tuple_waiter){call, client, 0};
        send_call(self, client, &(struct tuple_call){.ticket = call.ticket, .type = TUPLE_WAITING}, false);
    }
}

static bool advance(struct clerk *clerk, bool tick)
{
    struct tuple_space *self = (struct tuple_space *)clerk;
    for (uint64_t i = self->plain.waiter_count; tick && i > 0; i--)
        if (++self->plain.waiters[i - 1].idle_ticks == IDLE_TICKS_MAX)
            remove_waiter(self, i - 1);
    return self->plain.waiter_count > 0;
}

/* ---- the client ---- */

static void serve(struct clerk *clerk, bool due)
{
    struct tuple_space *self = (struct tuple_space *)clerk;
    struct tuple_call call = {.ticket = clerk->ticket, .type = clerk->command.op - SHAPE_OP_OUT};
    if (!due)
        return;
    if (!shape_pack(clerk->command.words[0], &call.tuple.name) ||
        !shape_pack(clerk->command.words[1], &call.tuple.value)) {
        clerk_refuse(clerk, "ERR a field of a tuple has at most 8 bytes");
    } else if (call.type == TUPLE_OUT && (call.tuple.name == ANY || call.tuple.value == ANY)) {
        clerk_refuse(clerk, "ERR only a template may have ? for a field; OUT needs two values");
    } else {
        self->plain.repetitions = shape_begins(clerk, due) ? 0 : self->plain.repetitions + 1;
        self->plain.asked = call;
        clerk->exposed = call.type != TUPLE_RD;
        send_call(self, shape_server(clerk), &call, self->plain.repetitions >= (uint64_t)self->patience);
    }
}

static void add_field(uint64_t field, struct text *out)
{
    uint8_t bytes[SHAPE_WORD_SIZE + 1] = {0};
    store_u64(bytes, field);
    text_add(out, (const char *)bytes);
}

static void on_answer(struct tuple_space *self, const struct tuple_call *call)
{
    struct clerk *clerk = &self->clerk;
    char fields[2 * (SHAPE_WORD_SIZE + 1)];
    struct text text = text_begin(fields, sizeof fields);
    add_field(call->tuple.name, &text);
    text_add(&text, " ");
    add_field(call->tuple.value, &text);
    self->plain.answered = *call;
    clerk->exposed = false;
    if (call->type == TUPLE_ADDED)
        clerk_answer_ok(clerk);
    else if (call->type == TUPLE_FULL)
        clerk_refuse(clerk, "OOM the space holds 32 tuples; take one with IN first");
    else
        clerk_answer_text(clerk, call->type == TUPLE_NONE ? NULL : fields);
}

static void hear(struct clerk *clerk, uint32_t from, uint16_t type, const void *body)
{
    struct tuple_space *self = (struct tuple_space *)clerk;
    const struct tuple_message *message = body;
    const struct tuple_call call = {message->ticket, type, {message->id, message->name, message->value}};
    if (type <= TUPLE_IN)
        on_request(self, from, call, message->last != 0);
    else if (shape_awaits(clerk, call.ticket) && type == TUPLE_WAITING)
        clerk->attempt = 0; /* the space is there, so waiting uses up no attempts */
    else if (shape_awaits(clerk, call.ticket))
        on_answer(self, &call);
}

/* ---- the table ---- */

static const char *check(void *state)
{
    const struct tuple_space *self = state;
    const struct tuple_call *asked = &self->plain.asked, *answered = &self->plain.answered;
    if (answered->ticket == asked->ticket && (answered->type == TUPLE_COPY || answered->type == TUPLE_TAKEN) &&
        !matches(&asked->tuple, &answered->tuple))
        return "TS-2 a tuple was returned that does not match the template";
    for (uint64_t i = 0; i < self->plain.waiter_count; i++)
        if (find(self, &self->plain.waiters[i].call.tuple) != NULL)
            return "TS-4 a member waits although a tuple matches";
    return NULL;
}

static void print(const void *state, struct text *out)
{
    const struct tuple_space *self = state;
    shape_print_number("tuples=", self->kept.count, out);
    shape_print_number(" waiters=", self->plain.waiter_count, out);
}

static bool read_settings(const struct group_spec *spec, int64_t *patience, struct text *why)
{
    *patience = 5;
    return setting_within(spec->settings, "patience", 0, PATIENCE_MAX, patience, why);
}

static bool check_settings(const struct group_spec *spec, struct text *why)
{
    return read_settings(spec, &(int64_t){0}, why);
}

static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    static const struct clerk_lesson lesson = {
        .size = sizeof(struct tuple_space),
        .kept_at = offsetof(struct tuple_space, kept),
        .kept_size = sizeof((struct tuple_space *)NULL)->kept,
        .plain_at = offsetof(struct tuple_space, plain),
        .plain_size = sizeof((struct tuple_space *)NULL)->plain,
        .op_first = SHAPE_OP_LISTEN,
        .ops = SHAPE_OP(OUT) | SHAPE_OP(RD) | SHAPE_OP(IN),
        .usage = "ERR this lesson takes only OUT name value, RD name value, IN name value",
        .serve = serve,
        .hear = hear,
        .advance = advance};
    struct tuple_space *self = (struct tuple_space *)clerk_create(heap, spec, &lesson);
    (void)seed; /* nothing is drawn */
    return self != NULL && read_settings(spec, &self->patience, &(struct text){0}) ? self : NULL;
}

static const struct field fields[] = {MESSAGE_FIELDS(tuple_message, TUPLE_FIELDS)};
#define TYPE(name) [TUPLE_##name] = MESSAGE_TYPE(#name, tuple_message, fields)
static const struct message_type message_types[] = {TYPE(OUT),   TYPE(RD),   TYPE(IN),   TYPE(ADDED),  TYPE(COPY),
                                                    TYPE(TAKEN), TYPE(NONE), TYPE(FULL), TYPE(WAITING)};

const struct protocol tuple_space_protocol = {
    SHAPE_PROTOCOL(message_types),
    .name = "tuple-space",
    .summary = "Members write tuples to a shared space, and read or take those that match a template.",
    .durable = true,
    .timers = clerk_timers,
    .ablations = (const char *const[]){"removes-late", "repeats-executed", "waiters-not-woken", NULL},
    .settings = (const char *const[]){"patience", NULL},
    .check_settings = check_settings,
    .create = create,
    .check = check,
    .print = print,
};
