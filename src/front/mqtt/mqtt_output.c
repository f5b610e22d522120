/* The broker's events become packets (mqtt_front.h).
 *
 * The broker bounds the messages with QoS 1 and 2 that a client has not acknowledged. Those with QoS 0 have no such
 * window, so they are skipped for a client that has left much unread. The retained messages of a
 * subscription are not, since they come only as the client reads. A slow subscriber never holds up a publisher. */
#include "front/mqtt/mqtt_front.h"
#include "proto/mqtt/mqtt_wire.h"

enum {
    BACKLOG_BYTES_MAX = 8 << 20,
    COPIED_BYTES_MAX = 16 << 10, /* of a message that each receiver gets a copy of, while memory is plenty */
    ALIAS_SIZE = 4,              /* that an alias can add to a packet */
    ALIASED_TOPIC_SIZE_MAX = 256,
};

/* ---- PUBLISH ---- */

/* Those that follow the message's own. */
static bool compose_properties(struct buffer *out, const struct broker_event *event)
{
    const struct broker_message *message = &event->message;
    bool done = true;
    if (done && message->expires)
        done = mqtt_property_append(out,
                                    &(struct mqtt_property){.id = MQTT_MESSAGE_EXPIRY, .number = message->expiry_s});
    for (size_t at = 0; done && at < event->identifiers.size; at += sizeof(uint32_t))
        done = mqtt_property_append(
            out, &(struct mqtt_property){.id = MQTT_SUBSCRIPTION_ID, .number = load_u32(event->identifiers.data + at)});
    return done;
}

/* The first topics of a connection get the aliases, and keep them. */
static void use_alias(struct mqtt_connection *connection, struct span *topic)
{
    struct mqtt_aliases *aliases = &connection->our_aliases;
    struct buffer *properties = &connection->front->outbound;
    uint32_t place = 0;
    while (place < aliases->count && !span_equal(aliases->topics[place], *topic))
        place++;
    bool known = place < aliases->count;
    if (place == connection->aliases_max || topic->size > ALIASED_TOPIC_SIZE_MAX ||
        !buffer_reserve(properties, ALIAS_SIZE))
        return;
    if (known || mqtt_alias_set(connection->front, aliases, place + 1, *topic))
        (void)mqtt_property_append(properties, &(struct mqtt_property){.id = MQTT_TOPIC_ALIAS, .number = place + 1});
    if (known)
        topic->size = 0;
}

/* The front acknowledges it in the client's place, with a failure, so that the broker hands it on or drops it. */
static void skip(struct mqtt_connection *connection, const struct broker_event *event)
{
    /* With QoS 2 the client may have it already, and then no other member of a share must get it. */
    uint8_t reason = event->duplicate && event->message.qos == 2 ? BROKER_FAILURE : BROKER_NOT_PASSED;
    if (event->message.qos == 0)
        connection->front->skipped++;
    else
        mqtt_add_step(connection, &(struct broker_step){.kind = event->message.qos == 1 ? BROKER_PUBACK : BROKER_PUBREC,
                                                        .packet = event->packet,
                                                        .reason = reason});
}

/* A message that is in a parcel already takes no more memory. */
static bool is_behind(const struct mqtt_connection *connection, const struct broker_message *message, bool is_packed)
{
    size_t unsent = mqtt_unsent(connection), size = message->payload.size;
    size_t own = is_packed ? unsent - connection->backlog.shared : unsent + size;
    return unsent + size > BACKLOG_BYTES_MAX || (own > MQTT_SMALL_BYTES && mqtt_memory_is_short(connection->front));
}

/* The packet of MQTT 5, section 3.3, as the parts of the message and the few bytes between them. */
struct publication {
    struct span parts[6];
    uint8_t head[MQTT_HEADER_SIZE_MAX + 2], middle[2 + 4];
    size_t size;
};

static void lay_out(struct publication *out, const struct mqtt_connection *connection, const struct broker_event *event,
                    const struct broker_message *message)
{
    struct wire_pen head = {.at = out->head}, middle = {.at = out->middle};
    struct span added = buffer_span(&connection->front->outbound);
    struct span properties = connection->version == MQTT_5 ? message->properties : (struct span){0};
    if (message->qos > 0)
        wire_put_fixed(&middle, 2, event->packet);
    if (connection->version == MQTT_5)
        wire_put_variable(&middle, properties.size + added.size);
    size_t rest = message->topic.size + middle.size + properties.size + added.size + message->payload.size;
    wire_put_fixed(&head, 1,
                   (uint32_t)(MQTT_PUBLISH << 4 | event->duplicate << 3 | message->qos << 1 | message->retain));
    wire_put_variable(&head, 2 + rest);
    wire_put_fixed(&head, 2, (uint32_t)message->topic.size);
    const struct span parts[] = {
        span_of(out->head, head.size), message->topic, span_of(out->middle, middle.size), properties, added,
        message->payload};
    memcpy(out->parts, parts, sizeof parts);
    out->size = head.size + rest;
}

/* An alias must reach the client before its first use, so a message that is deferred gets none. */
static void publish(struct mqtt_connection *connection, const struct broker_event *event, struct mqtt_parcel *parcel)
{
    struct broker_message message = event->message;
    struct publication packet;
    bool defers = connection->walks && message.qos == 0 && !event->is_asked_for;
    if (parcel != NULL) {
        message.topic = parcel->topic;
        message.properties = parcel->properties;
        message.payload = parcel->payload;
    }
    lay_out(&packet, connection, event, &message);
    if (packet.size > connection->packet_bytes_max) {
        skip(connection, event);
        return;
    }
    if (connection->aliases_max > 0 && !defers && packet.size + ALIAS_SIZE < connection->packet_bytes_max) {
        use_alias(connection, &message.topic);
        lay_out(&packet, connection, event, &message);
    }
    if (mqtt_may_send(connection, message.payload.size))
        mqtt_send_parts(connection, packet.parts, sizeof packet.parts / sizeof *packet.parts, parcel, defers);
    connection->front->sent_messages++;
}

void mqtt_send_own(struct mqtt_connection *connection, const struct broker_message *message)
{
    buffer_clear(&connection->front->outbound);
    if (connection->phase == MQTT_SERVED && mqtt_may(connection, OP_SUBSCRIBE, message->topic) &&
        !is_behind(connection, message, false))
        publish(connection, &(struct broker_event){.message = *message, .is_asked_for = true}, NULL);
}

/* `found` is the parcel that has the message, if there is one. */
static void send_message(struct mqtt_connection *connection, const struct broker_event *event,
                         struct mqtt_parcel *found)
{
    struct mqtt_front *front = connection->front;
    const struct broker_message *message = &event->message;
    /* The broker's stored data may hold a client's message under $SYS. */
    if (!mqtt_may(connection, OP_SUBSCRIBE, message->topic) ||
        (mqtt_is_system_topic(message->topic) && mqtt_bridge_of(message->topic).size == 0) ||
        (message->qos == 0 && !event->is_asked_for && is_behind(connection, message, found != NULL))) {
        skip(connection, event);
        return;
    }
    size_t size = message->topic.size + message->properties.size + message->payload.size;
    bool packs = found == NULL &&
                 (size > COPIED_BYTES_MAX || (size >= MQTT_SHARED_BYTES_MIN && !mqtt_memory_is_plenty(front)));
    bool fits = !packs || size <= MQTT_SMALL_BYTES || !mqtt_memory_is_spent(front);
    struct mqtt_parcel *made = packs && fits ? mqtt_parcel_make(&front->parcels, event) : NULL;
    buffer_clear(&front->outbound);
    if ((packs && made == NULL) || (connection->version == MQTT_5 && !compose_properties(&front->outbound, event)))
        mqtt_lacks_memory(connection);
    else
        publish(connection, event, packs ? made : found);
    mqtt_parcel_release(made);
}

/* ---- acknowledgements ---- */

static void send_acknowledgement(struct mqtt_connection *connection, enum mqtt_type type,
                                 const struct broker_event *event)
{
    bool ends = type == MQTT_PUBACK || type == MQTT_PUBCOMP || (type == MQTT_PUBREC && event->reason >= MQTT_FAILED);
    if (ends && connection->unacknowledged > 0) /* a PUBCOMP may belong to a message of an earlier connection */
        connection->unacknowledged--;
    mqtt_send(connection, &(struct mqtt_packet){.type = (uint8_t)type, .id = event->packet, .reason = event->reason});
}

static void send_codes(struct mqtt_connection *connection, enum mqtt_type type, const struct broker_event *event)
{
    struct buffer *codes = &connection->front->outbound;
    buffer_clear(codes);
    if (!buffer_append(codes, event->reasons.data, event->reasons.size)) {
        mqtt_lacks_memory(connection);
        return;
    }
    for (uint8_t *code = codes->data; code < codes->data + codes->size; code++)
        if (*code > MQTT_FAILED && (connection->version != MQTT_5 || !mqtt_reason_fits(type, *code)))
            *code = MQTT_FAILED;
    mqtt_send(connection,
              &(struct mqtt_packet){.type = (uint8_t)type, .id = event->packet, .list = buffer_span(codes)});
}

/* ---- events ---- */

static const char *why_closed(uint8_t reason)
{
    return reason == BROKER_TAKEN_OVER       ? "another connection has taken over the session of this client identifier"
           : reason == BROKER_QUOTA_EXCEEDED ? "the memory of the group mqtt is full; try again later"
           : reason == BROKER_PROTOCOL_ERROR ? "the client has acknowledged a message by the wrong type of packet"
           : reason == BROKER_BY_OPERATOR    ? "an operator has closed this connection"
                                             : "the broker has ended this connection";
}

void mqtt_on_event(void *state, const struct broker_event *event)
{
    struct mqtt_front *front = state;
    struct mqtt_parcel *parcel = event->kind == BROKER_SEND_PUBLISH ? mqtt_parcel_find(&front->parcels, event) : NULL;
    struct mqtt_connection *connection = mqtt_find(front, event->connection);
    if (connection == NULL || !mqtt_is_attached(connection) || !mqtt_has_user(connection))
        return;
    switch (event->kind) {
    case BROKER_CONNECTED:
    case BROKER_CLOSED:
        if (event->kind == BROKER_CONNECTED && event->reason < BROKER_FAILURE)
            mqtt_welcome(connection, event);
        else if (event->reason == BROKER_OVERTAKEN)
            mqtt_overtaken(connection, event);
        else if (event->reason == BROKER_OWNED)
            mqtt_owned_by_another(connection, event);
        else
            mqtt_dismiss(connection, event->reason, why_closed(event->reason));
        break;
    case BROKER_SUBSCRIBED:
    case BROKER_UNSUBSCRIBED:
        send_codes(connection, event->kind == BROKER_SUBSCRIBED ? MQTT_SUBACK : MQTT_UNSUBACK, event);
        if (event->kind == BROKER_SUBSCRIBED)
            mqtt_system_subscribed(connection, event->packet);
        break;
    case BROKER_SEND_PUBLISH:
        send_message(connection, event, parcel);
        break;
    case BROKER_WALKING:
        mqtt_hear_of_walk(connection, (enum broker_walking)event->reason);
        break;
    case BROKER_SEND_PUBACK:
        send_acknowledgement(connection, MQTT_PUBACK, event);
        break;
    case BROKER_SEND_PUBREC:
        send_acknowledgement(connection, MQTT_PUBREC, event);
        break;
    case BROKER_SEND_PUBREL:
        send_acknowledgement(connection, MQTT_PUBREL, event);
        break;
    case BROKER_SEND_PUBCOMP:
        send_acknowledgement(connection, MQTT_PUBCOMP, event);
        break;
    default:
        break;
    }
}

void mqtt_on_lost(void *state, const char *why)
{
    struct mqtt_front *front = state;
    mqtt_parcels_forget(&front->parcels);
    uint32_t count = 0;
    for (uint32_t i = 0; i < front->place_count; i++) {
        if (front->places[i].connection != NULL && mqtt_is_attached(front->places[i].connection)) {
            mqtt_dismiss_quietly(front->places[i].connection, MQTT_UNAVAILABLE, why);
            count++;
        }
    }
    mqtt_log_lost(front, count, why);
}
