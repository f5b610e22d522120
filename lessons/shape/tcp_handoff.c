/* A client, the front end and a back end (tcp_handoff.h). */
#include "lessons/shape/tcp_handoff.h"

#include "base/hash.h"
#include "contract/settings_values.h"

/* To the front end, to a back end, and to the client. */
enum { SYN, DATA, FIN, ADOPTED, DENIED, RELAY, HANDOFF, FORWARD, WHOSE, CLOSE, ACCEPT, RESPONSE, RESET };
enum phase { CLOSED, ACCEPTED, HANDING, ASKING, HANDED };

static void tell(struct tcp_handoff *self, uint64_t to, uint16_t type, struct handoff_message message)
{
    clerk_send(&self->clerk, 1u << to, type, &message);
}

static bool is_about(const struct handoff_message *message, uint64_t connection, uint64_t first)
{
    return message->connection == connection && message->first == first;
}

static bool ends_request(uint64_t text)
{
    return shape_byte(text, HANDOFF_SEGMENT_SIZE - 1) == 0;
}

static void add_segment(struct handoff_end *end, uint32_t text)
{
    end->offset += HANDOFF_SEGMENT_SIZE;
    end->digest = hash_mix(end->digest, text);
}

/* ---- the client ---- */

static struct handoff_message own_message(const struct tcp_handoff *self)
{
    const struct handoff_end *own = &self->plain.own;
    return (struct handoff_message){
        .client = (uint8_t)self->clerk.place, .connection = own->connection, .first = own->first};
}

/* Returns what the connection is like after the request. */
static struct handoff_end walk_request(struct tcp_handoff *self, bool sends)
{
    struct handoff_end end = self->plain.own;
    struct handoff_message message = own_message(self);
    const char *at = self->clerk.command.words[0];
    do {
        message.text = load_u32((const uint8_t *)at);
        message.offset = end.offset;
        if (sends)
            tell(self, shape_server(&self->clerk), DATA, message);
        add_segment(&end, message.text);
        at += HANDOFF_SEGMENT_SIZE;
    } while (!ends_request(message.text));
    return end;
}

/* After a request without an answer, nobody knows where the stream stands, so the next one connects again. */
static void serve(struct clerk *clerk, bool due)
{
    struct tcp_handoff *self = (struct tcp_handoff *)clerk;
    struct handoff_end *own = &self->plain.own;
    if (clerk->command.op == SHAPE_OP_CLOSE) {
        if (own->first != 0)
            tell(self, shape_server(clerk), FIN, own_message(self));
        *own = (struct handoff_end){0};
        clerk_answer_ok(clerk);
    } else if (strlen(clerk->command.words[0]) >= (size_t)HANDOFF_SEGMENTS_MAX * HANDOFF_SEGMENT_SIZE) {
        clerk_refuse(clerk, "ERR a name has at most 15 bytes");
    } else if (due) {
        if (shape_begins(clerk, due) && (own->first == 0 || self->plain.unanswered))
            *own = (struct handoff_end){.connection = clerk->ticket};
        self->plain.unanswered = true;
        if (own->first == 0)
            tell(self, shape_server(clerk), SYN, own_message(self));
        else
            (void)walk_request(self, true);
    }
}

static void on_response(struct tcp_handoff *self, const struct handoff_message *message)
{
    struct handoff_end after = walk_request(self, false);
    if (message->offset != after.offset)
        return;
    after.responses++;
    self->plain.broken |= message->sequence != after.first + after.responses || message->digest != after.digest;
    self->plain.own = after;
    self->plain.unanswered = false;
    clerk_answer_member(&self->clerk, message->owner);
}

static void at_client(struct tcp_handoff *self, uint16_t type, const struct handoff_message *message)
{
    struct handoff_end *own = &self->plain.own;
    if (!self->clerk.serving || message->connection != own->connection)
        return;
    if (type == ACCEPT && own->first == 0) {
        own->first = message->first;
        (void)walk_request(self, true);
    } else if (type == RESPONSE && message->first == own->first) {
        on_response(self, message);
    } else if (type == RESET && message->first == own->first) {
        self->plain.reset = own->first;
        *own = (struct handoff_end){0};
        clerk_refuse(&self->clerk, "RESET the connection was lost with a restart; the next GET opens another");
    }
}

/* ---- the front end ---- */

static uint32_t first_back_end(const struct clerk *clerk)
{
    return clerk->count > 2 ? 2 : shape_server(clerk);
}

static uint32_t back_ends(const struct clerk *clerk)
{
    return (1u << clerk->count) - (1u << first_back_end(clerk));
}

/* Counts round the back ends. */
static uint32_t back_end(const struct clerk *clerk, uint64_t number)
{
    return first_back_end(clerk) + (uint32_t)(number % (clerk->count - first_back_end(clerk)));
}

/* Sends, or repeats, what the route waits for an answer to. */
static void seek_owner(struct tcp_handoff *self, const struct handoff_route *route, struct handoff_message message)
{
    message.offset = 0;
    message.text = clerk_lack(&self->clerk, HANDOFF_BYTES_DROPPED) ? 0 : (uint32_t)route->read;
    if (route->phase == HANDING)
        tell(self, route->owner, HANDOFF, message);
    else
        clerk_send(&self->clerk, back_ends(&self->clerk) & ~(uint32_t)route->denied, WHOSE, &message);
}

/* False: the segment has come before, or there is no room, so the client is repeating itself. */
static bool hold(struct handoff_route *route, const struct handoff_message *message)
{
    bool is_new = route->held_count < HANDOFF_SEGMENTS_MAX && (route->phase != HANDING || message->offset != 0);
    for (uint64_t i = 0; i < route->held_count; i++)
        is_new &= route->held[i].offset != message->offset;
    if (is_new)
        route->held[route->held_count++] = (struct handoff_segment){message->offset, message->text};
    return is_new;
}

static void on_data(struct tcp_handoff *self, struct handoff_route *route, struct handoff_message message)
{
    bool known = is_about(&message, route->connection, route->first);
    if (!known && clerk_lack(&self->clerk, HANDOFF_TABLE_NOT_REBUILT)) {
        tell(self, message.client, RESET, message);
    } else if (!known) {
        *route = (struct handoff_route){.connection = message.connection, .first = message.first, .phase = ASKING};
        (void)hold(route, &message);
        seek_owner(self, route, message);
    } else if (route->phase == HANDED) {
        tell(self, route->owner, FORWARD, message);
    } else if (route->phase == CLOSED) {
        tell(self, message.client, RESET, message);
    } else if (route->phase == ACCEPTED) {
        if (message.offset != 0)
            return;
        route->phase = HANDING;
        route->read = message.text;
        route->owner = back_end(&self->clerk, (uint8_t)(message.text - 'a'));
        seek_owner(self, route, message);
    } else if (hold(route, &message)) {
        effect_note(self->clerk.out, "holds back a segment", 0);
    } else if (ends_request(message.text)) {
        if (clerk_lack(&self->clerk, HANDOFF_CHOSEN_AGAIN))
            route->owner = back_end(&self->clerk, route->owner + 1 - first_back_end(&self->clerk));
        seek_owner(self, route, message);
    }
}

static void on_adopted(struct tcp_handoff *self, struct handoff_route *route, uint32_t from,
                       struct handoff_message message)
{
    for (uint64_t i = 0; i < route->held_count; i++) {
        message.offset = route->held[i].offset;
        message.text = (uint32_t)route->held[i].text;
        tell(self, from, FORWARD, message);
    }
    *route =
        (struct handoff_route){.connection = route->connection, .first = route->first, .phase = HANDED, .owner = from};
}

static void close_route(struct handoff_route *route)
{
    *route = (struct handoff_route){.connection = route->connection, .first = route->first};
}

static void at_front_end(struct tcp_handoff *self, uint32_t from, uint16_t type, struct handoff_message message)
{
    struct handoff_route *route = &self->plain.routes[message.client];
    bool known = is_about(&message, route->connection, route->first);
    if (type == RELAY) {
        tell(self, message.client, RESPONSE, message);
    } else if (message.connection < route->connection) {
        return;
    } else if (type == SYN) {
        if (message.connection > route->connection)
            *route = (struct handoff_route){
                .connection = message.connection, .first = clerk_ticket(&self->clerk), .phase = ACCEPTED};
        message.first = route->first;
        tell(self, message.client, ACCEPT, message);
    } else if (type == DATA) {
        on_data(self, route, message);
    } else if (type == FIN && known && route->phase == HANDED) {
        tell(self, route->owner, CLOSE, message);
        close_route(route);
    } else if (type == ADOPTED && known && (route->phase == HANDING || route->phase == ASKING)) {
        on_adopted(self, route, from, message);
    } else if (type == DENIED && known && route->phase == ASKING) {
        route->denied |= 1u << from;
        if (route->denied != back_ends(&self->clerk))
            return;
        tell(self, message.client, RESET, message);
        close_route(route);
    }
}

/* ---- a back end ---- */

/* The last segment of the last request is answered again. */
static void take_segment(struct tcp_handoff *self, struct handoff_end *end, struct handoff_message message)
{
    if (message.offset == end->offset) {
        add_segment(end, message.text);
        end->responses += ends_request(message.text);
    }
    if (message.offset + HANDOFF_SEGMENT_SIZE != end->offset || !ends_request(message.text))
        return;
    message.owner = (uint8_t)self->clerk.place;
    message.offset = end->offset;
    message.sequence = end->first + end->responses;
    message.digest = end->digest;
    tell(self, self->relays ? shape_server(&self->clerk) : message.client, self->relays ? RELAY : RESPONSE, message);
}

static void at_back_end(struct tcp_handoff *self, uint32_t from, uint16_t type, struct handoff_message message)
{
    struct handoff_end *end = &self->plain.adopted[message.client];
    uint64_t *newest = &self->kept.newest[message.client];
    if (message.connection > *newest) {
        *newest = message.connection;
        *end = (struct handoff_end){0};
        if (type == HANDOFF)
            *end = (struct handoff_end){.connection = message.connection, .first = message.first};
    }
    bool owns = is_about(&message, end->connection, end->first);
    if (type == CLOSE) {
        if (owns)
            *end = (struct handoff_end){0};
    } else if (type == WHOSE) {
        tell(self, from, owns ? ADOPTED : DENIED, message);
    } else if (!owns) {
        tell(self, message.client, RESET, message);
    } else {
        if (type == HANDOFF)
            tell(self, from, ADOPTED, message);
        take_segment(self, end, message);
    }
}

/* ---- the table ---- */

static void hear(struct clerk *clerk, uint32_t from, uint16_t type, const void *body)
{
    struct tcp_handoff *self = (struct tcp_handoff *)clerk;
    const struct handoff_message *message = body;
    if (message->client >= clerk->count)
        return;
    if (type < HANDOFF)
        at_front_end(self, from, type, *message);
    else if (type < ACCEPT)
        at_back_end(self, from, type, *message);
    else
        at_client(self, type, message);
}

static const char *check(void *state)
{
    const struct tcp_handoff *self = state;
    return self->plain.broken ? "HO-2 a response does not continue the streams of its connection" : NULL;
}

static void print(const void *state, struct text *out)
{
    const struct tcp_handoff *self = state;
    uint64_t routes = 0, adopted = 0;
    for (uint32_t client = 0; client < self->clerk.count; client++) {
        routes += self->plain.routes[client].phase == HANDED;
        adopted += self->plain.adopted[client].connection != 0;
    }
    text_add(out, self->plain.own.first != 0 ? "connected=yes" : "connected=no");
    shape_print_number(" routes=", routes, out);
    shape_print_number(" adopted=", adopted, out);
}

static bool read_settings(const struct group_spec *spec, int64_t *relays, struct text *why)
{
    return setting_among(spec->settings, "replies", (const char *const[]){"direct", "relayed", NULL}, relays, why);
}

static bool check_settings(const struct group_spec *spec, struct text *why)
{
    return read_settings(spec, &(int64_t){0}, why);
}

static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    static const struct clerk_lesson lesson = {.size = sizeof(struct tcp_handoff),
                                               .kept_at = offsetof(struct tcp_handoff, kept),
                                               .kept_size = sizeof((struct tcp_handoff *)NULL)->kept,
                                               .plain_at = offsetof(struct tcp_handoff, plain),
                                               .plain_size = sizeof((struct tcp_handoff *)NULL)->plain,
                                               .op_first = SHAPE_OP_LISTEN,
                                               .ops = SHAPE_OP(GET) | SHAPE_OP(CLOSE),
                                               .usage = "ERR this lesson takes only GET name, CLOSE",
                                               .serve = serve,
                                               .hear = hear};
    struct tcp_handoff *self = (struct tcp_handoff *)clerk_create(heap, spec, &lesson);
    (void)seed; /* nothing is drawn */
    return self != NULL && read_settings(spec, &self->relays, &(struct text){0}) ? self : NULL;
}

static const struct field fields[] = {MESSAGE_FIELDS(handoff_message, HANDOFF_FIELDS)};
#define TYPE(name) [name] = MESSAGE_TYPE(#name, handoff_message, fields)
static const struct message_type message_types[] = {
    TYPE(SYN),     TYPE(DATA),  TYPE(FIN),   TYPE(ADOPTED), TYPE(DENIED),   TYPE(RELAY), TYPE(HANDOFF),
    TYPE(FORWARD), TYPE(WHOSE), TYPE(CLOSE), TYPE(ACCEPT),  TYPE(RESPONSE), TYPE(RESET)};

const struct protocol tcp_handoff_protocol = {
    SHAPE_PROTOCOL(message_types),
    .name = "tcp-handoff",
    .summary = "A front end accepts a connection and hands it to a back end, which answers the client directly.",
    .timers = clerk_timers,
    .ablations = (const char *const[]){"chosen-again", "bytes-dropped", "table-not-rebuilt", NULL},
    .settings = (const char *const[]){"replies", NULL},
    .check_settings = check_settings,
    .create = create,
    .check = check,
    .print = print,
};
