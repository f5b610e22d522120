/* Writing and reading steps, events and answers (broker_wire.h). A step and an event begin alike: u8 kind, u8 reason,
 * u16 packet identifier, u64 connection. */
#include "service/broker/broker_wire.h"

#include "contract/reply_read.h"

enum { HEAD_SIZE = 12, MESSAGE_HEAD_SIZE = 17, CONNECT_HEAD_SIZE = 33, CONNECTED_SIZE = 33 };
/* Of a message. A SEND_PUBLISH has them in the place of its reason. */
enum { FLAG_QOS = 3, FLAG_RETAIN = 4, FLAG_EXPIRES = 8, FLAG_DUPLICATE = 16, FLAG_REPEATS = 32, FLAG_ASKED = 64 };
enum { CONNECT_REPLACES_OWNER = 8 };

static uint8_t flags_of(bool first, bool second, bool third)
{
    return (uint8_t)((first ? 1 : 0) | (second ? 2 : 0) | (third ? 4 : 0));
}

static uint8_t *head_put(uint8_t *to, uint8_t kind, uint8_t reason, uint16_t packet, uint64_t connection)
{
    to[0] = kind;
    to[1] = reason;
    store_u16(to + 2, packet);
    return wire_put_i64(to + 4, (int64_t)connection);
}

/* ---- messages and filters ---- */

static uint8_t message_flags(const struct broker_message *message)
{
    return (uint8_t)((message->qos & FLAG_QOS) | (message->retain ? FLAG_RETAIN : 0) |
                     (message->expires ? FLAG_EXPIRES : 0));
}

size_t broker_message_size(const struct broker_message *message)
{
    return MESSAGE_HEAD_SIZE + message->topic.size + message->properties.size + message->payload.size;
}

uint8_t *broker_message_put(uint8_t *to, const struct broker_message *message)
{
    *to = message_flags(message);
    to = wire_put_bytes(wire_put_u32(to + 1, message->expires ? message->expiry_s : 0), message->topic);
    return wire_put_bytes(wire_put_bytes(to, message->properties), message->payload);
}

void broker_message_read(struct wire *wire, struct broker_message *out)
{
    uint8_t flags = wire_u8(wire);
    out->qos = flags & FLAG_QOS;
    out->retain = (flags & FLAG_RETAIN) != 0;
    out->expires = (flags & FLAG_EXPIRES) != 0;
    out->expiry_s = wire_u32(wire);
    out->topic = wire_bytes(wire);
    out->properties = wire_bytes(wire);
    out->payload = wire_bytes(wire);
}

bool broker_filter_append(struct buffer *list, const struct broker_filter *filter)
{
    uint8_t *to = buffer_grow(list, 6 + filter->text.size);
    if (to == NULL)
        return false;
    to[0] = filter->options;
    to[1] = filter->refusal;
    wire_put_bytes(to + 2, filter->text);
    return true;
}

bool broker_filter_next(struct wire *list, struct broker_filter *out)
{
    if (list->rest.size == 0)
        return false;
    out->options = wire_u8(list);
    out->refusal = wire_u8(list);
    out->text = wire_bytes(list);
    return !list->bad;
}

/* ---- steps ---- */

static size_t step_body_size(const struct broker_step *step)
{
    const struct broker_connect *connect = &step->connect;
    switch (step->kind) {
    case BROKER_CONNECT:
        return CONNECT_HEAD_SIZE + connect->client.size + connect->owner.size +
               (connect->means != 0        ? 32
                : connect->arrived_us != 0 ? 8
                                           : 0) +
               (connect->has_will ? broker_message_size(&step->message) : 0);
    case BROKER_DISCONNECT:
        return step->disconnect.grace_s != 0 ? 9 : 5;
    case BROKER_SUBSCRIBE:
    case BROKER_UNSUBSCRIBE:
        return 8 + step->filters.size;
    case BROKER_PUBLISH:
        return broker_message_size(&step->message) + (step->bookmark != 0 ? 8 : 0);
    default:
        return 0;
    }
}

static void connect_put(uint8_t *to, const struct broker_step *step)
{
    const struct broker_connect *connect = &step->connect;
    *to = flags_of(connect->clean_start, connect->has_will, connect->closes_on_failure);
    *to |= connect->replaces_owner ? CONNECT_REPLACES_OWNER : 0;
    to = wire_put_u32(wire_put_u32(to + 1, connect->receive_max), connect->expiry_s);
    to = wire_put_u32(wire_put_u32(to, connect->will_delay_s), connect->queue_max);
    to = wire_put_i64(to, (int64_t)connect->first_unknown);
    to = wire_put_bytes(wire_put_bytes(to, connect->client), connect->owner);
    if (connect->has_will)
        to = broker_message_put(to, &step->message);
    if (connect->arrived_us != 0 || connect->means != 0)
        to = wire_put_i64(to, connect->arrived_us);
    if (connect->means != 0)
        wire_put_i64(wire_put_i64(wire_put_i64(to, (int64_t)connect->version), (int64_t)connect->means),
                     (int64_t)connect->birth);
}

bool broker_step_append(struct buffer *steps, const struct broker_step *step)
{
    size_t size = HEAD_SIZE + step_body_size(step);
    uint8_t *to = buffer_grow(steps, 4 + size);
    if (to == NULL)
        return false;
    to = head_put(wire_put_u32(to, (uint32_t)size), step->kind, step->reason, step->packet, step->connection);
    if (step->kind == BROKER_PUBLISH) {
        to = broker_message_put(to, &step->message);
        if (step->bookmark != 0)
            wire_put_i64(to, (int64_t)step->bookmark);
    } else if (step->kind == BROKER_CONNECT) {
        connect_put(to, step);
    } else if (step->kind == BROKER_DISCONNECT) {
        *to = flags_of(step->disconnect.drops_will, step->disconnect.sets_expiry, false);
        to = wire_put_u32(to + 1, step->disconnect.expiry_s);
        if (step->disconnect.grace_s != 0)
            wire_put_u32(to, step->disconnect.grace_s);
    } else if (step->kind == BROKER_SUBSCRIBE || step->kind == BROKER_UNSUBSCRIBE) {
        wire_put_bytes(wire_put_u32(to, step->identifier), step->filters);
    }
    return true;
}

static bool connect_read(struct wire *wire, struct broker_step *step)
{
    struct broker_connect *connect = &step->connect;
    uint8_t flags = wire_u8(wire);
    connect->clean_start = (flags & 1) != 0;
    connect->has_will = (flags & 2) != 0;
    connect->closes_on_failure = (flags & 4) != 0;
    connect->replaces_owner = (flags & CONNECT_REPLACES_OWNER) != 0;
    connect->receive_max = (uint16_t)wire_u32(wire);
    connect->expiry_s = wire_u32(wire);
    connect->will_delay_s = wire_u32(wire);
    connect->queue_max = wire_u32(wire);
    connect->first_unknown = (uint64_t)wire_i64(wire);
    connect->client = wire_bytes(wire);
    connect->owner = wire_bytes(wire);
    step->message = (struct broker_message){.qos = 0};
    if (connect->has_will)
        broker_message_read(wire, &step->message);
    connect->arrived_us = wire->rest.size > 0 ? wire_i64(wire) : 0;
    bool has_proof = wire->rest.size == 24 && load_u64(wire->rest.data + 8) != 0;
    connect->version = has_proof ? (uint64_t)wire_i64(wire) : 0;
    connect->means = has_proof ? (uint64_t)wire_i64(wire) : 0;
    connect->birth = has_proof ? (uint64_t)wire_i64(wire) : 0;
    return connect->receive_max > 0 && connect->queue_max > 0 && connect->client.size > 0 && step->message.qos <= 2 &&
           connect->client.size <= BROKER_TEXT_BYTES_MAX && connect->owner.size <= BROKER_TEXT_BYTES_MAX;
}

static bool filters_read(struct wire *wire, struct broker_step *step)
{
    struct broker_filter filter;
    step->identifier = wire_u32(wire);
    step->filters = wire_bytes(wire);
    struct wire list = {.rest = step->filters};
    while (broker_filter_next(&list, &filter))
        if ((filter.options & BROKER_OPTION_QOS) > 2)
            return false;
    return !list.bad;
}

/* Only the fields of the step's kind are set. */
bool broker_step_read(struct span bytes, struct broker_step *out)
{
    struct wire wire = {.rest = bytes};
    out->kind = wire_u8(&wire);
    out->reason = wire_u8(&wire);
    out->packet = wire_u16(&wire);
    out->connection = (uint64_t)wire_i64(&wire);
    bool good = out->kind >= BROKER_CONNECT && out->kind <= BROKER_GO_ON;
    if (out->kind == BROKER_PUBLISH) {
        broker_message_read(&wire, &out->message);
        out->bookmark = wire.rest.size > 0 ? (uint64_t)wire_i64(&wire) : 0;
        good = out->message.qos <= 2;
    } else if (out->kind == BROKER_CONNECT) {
        good = connect_read(&wire, out);
    } else if (out->kind == BROKER_DISCONNECT) {
        uint8_t flags = wire_u8(&wire);
        out->disconnect.drops_will = (flags & 1) != 0;
        out->disconnect.sets_expiry = (flags & 2) != 0;
        out->disconnect.expiry_s = wire_u32(&wire);
        out->disconnect.grace_s = wire.rest.size == 4 && load_u32(wire.rest.data) != 0 ? wire_u32(&wire) : 0;
    } else if (out->kind == BROKER_SUBSCRIBE || out->kind == BROKER_UNSUBSCRIBE) {
        good = filters_read(&wire, out);
    }
    return good && wire_is_used_up(&wire) && bytes.size <= BROKER_STEP_BYTES_MAX + BROKER_STEP_EXTRA_SIZE;
}

bool broker_batch_append(struct buffer *out, enum broker_op op, uint64_t tie, uint64_t position, struct span steps)
{
    size_t size = BROKER_BATCH_HEAD_SIZE + steps.size, at = command_begin(out, (uint16_t)op, 0, 1);
    uint8_t *to = at != SIZE_MAX ? buffer_grow(out, ARGUMENT_HEADER_SIZE + size) : NULL;
    if (to == NULL)
        return false;
    to = wire_put_i64(wire_put_i64(wire_put_u32(to, (uint32_t)size), (int64_t)tie), (int64_t)position);
    if (steps.size > 0)
        memcpy(to, steps.data, steps.size);
    command_end(out, at);
    return true;
}

/* ---- events ---- */

static bool publish_append(struct buffer *events, const struct broker_event *event, bool repeats)
{
    size_t size = HEAD_SIZE + 4 + event->identifiers.size + (repeats ? 0 : 8 + broker_message_size(&event->message));
    uint8_t *to = buffer_grow(events, size);
    if (to == NULL)
        return false;
    int flags = message_flags(&event->message) | (event->duplicate ? FLAG_DUPLICATE : 0) | (repeats ? FLAG_REPEATS : 0);
    flags |= event->is_asked_for ? FLAG_ASKED : 0;
    to = head_put(to, event->kind, (uint8_t)flags, event->packet, event->connection);
    to = wire_put_bytes(to, event->identifiers);
    if (!repeats)
        broker_message_put(wire_put_i64(to, (int64_t)event->number), &event->message);
    return true;
}

static bool has_reasons(const struct broker_event *event)
{
    return event->kind == BROKER_SUBSCRIBED || event->kind == BROKER_UNSUBSCRIBED;
}

static bool has_owner(const struct broker_event *event)
{
    return event->kind == BROKER_CONNECTED && event->reason == BROKER_OWNED;
}

bool broker_event_append(struct buffer *events, const struct broker_event *event, bool repeats)
{
    if (event->kind == BROKER_SEND_PUBLISH)
        return publish_append(events, event, repeats);
    bool has_bytes = has_reasons(event) || has_owner(event);
    struct span bytes = has_owner(event) ? event->owner : event->reasons;
    size_t size = has_bytes ? 4 + bytes.size : event->kind == BROKER_CONNECTED ? CONNECTED_SIZE : 0;
    uint8_t *to = buffer_grow(events, HEAD_SIZE + size);
    if (to == NULL)
        return false;
    to = head_put(to, event->kind, event->reason, event->packet, event->connection);
    if (has_bytes) {
        wire_put_bytes(to, bytes);
    } else if (event->kind == BROKER_CONNECTED) {
        to = wire_put_i64(wire_put_i64(to, (int64_t)event->last_connect), event->last_arrived_us);
        to = wire_put_i64(to, (int64_t)event->bookmark);
        *wire_put_i64(to, (int64_t)event->dropped) = event->session_present;
    }
    return true;
}

bool broker_event_next(struct wire *events, struct broker_event *event)
{
    if (events->rest.size == 0)
        return false;
    event->kind = wire_u8(events);
    event->reason = wire_u8(events);
    event->packet = wire_u16(events);
    event->connection = (uint64_t)wire_i64(events);
    if (event->kind == BROKER_SEND_PUBLISH) {
        uint8_t flags = event->reason;
        event->identifiers = wire_bytes(events);
        event->repeats = (flags & FLAG_REPEATS) != 0;
        event->is_asked_for = (flags & FLAG_ASKED) != 0;
        if (!event->repeats) {
            event->number = (uint64_t)wire_i64(events);
            broker_message_read(events, &event->message);
        }
        event->reason = BROKER_SUCCESS;
        event->message.qos = flags & FLAG_QOS;
        event->message.retain = (flags & FLAG_RETAIN) != 0;
        event->duplicate = (flags & FLAG_DUPLICATE) != 0;
    } else if (has_reasons(event)) {
        event->reasons = wire_bytes(events);
    } else if (has_owner(event)) {
        event->owner = wire_bytes(events);
    } else if (event->kind == BROKER_CONNECTED) {
        event->last_connect = (uint64_t)wire_i64(events);
        event->last_arrived_us = wire_i64(events);
        event->bookmark = (uint64_t)wire_i64(events);
        event->dropped = (uint64_t)wire_i64(events);
        event->session_present = wire_u8(events) != 0;
    }
    events->bad |= event->kind < BROKER_CONNECTED || event->kind > BROKER_WALKING;
    return !events->bad;
}

/* ---- answers ---- */

bool broker_answer_read(struct span value, struct broker_answer *out)
{
    struct resp_token token;
    if (resp_token_read(value, &token) <= 0 || token.type != '$')
        return false;
    struct wire wire = {.rest = token.text};
    uint8_t outcome = wire_u8(&wire);
    out->outcome = outcome <= BROKER_MALFORMED ? (enum broker_outcome)outcome : BROKER_MALFORMED;
    out->done = wire_u32(&wire);
    out->added = wire.rest;
    return !wire.bad;
}

bool broker_status_read(struct span added, struct broker_status *out)
{
    uint64_t words[sizeof *out / 8];
    if (added.size != sizeof words)
        return false;
    for (size_t i = 0; i < sizeof words / 8; i++)
        words[i] = load_u64(added.data + 8 * i);
    memcpy(out, words, sizeof words);
    return true;
}
