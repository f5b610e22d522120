/* A client's packets become steps of the broker (mqtt_front.h). */
#include "front/mqtt/mqtt_front.h"

bool mqtt_step_fits(struct mqtt_connection *connection, const struct broker_step *step)
{
    const struct broker_message *message = &step->message;
    size_t size = message->topic.size + message->payload.size + message->properties.size + step->filters.size +
                  step->connect.client.size + step->connect.owner.size;
    if (size <= broker_link_step_bytes_max(connection->front->link))
        return true;
    mqtt_fail(connection, MQTT_TOO_LARGE, "with its topics written out, the packet is over the Maximum Packet Size");
    return false;
}

/* ---- PUBLISH ---- */

bool mqtt_message_of(struct mqtt_front *front, const struct mqtt_packet *packet, struct broker_message *out)
{
    struct span properties = packet->type == MQTT_CONNECT ? packet->will_properties : packet->properties;
    *out = (struct broker_message){
        .topic = packet->topic, .payload = packet->payload, .retain = packet->retain, .qos = packet->qos};
    buffer_clear(&front->inbound);
    for (struct mqtt_property property; mqtt_property_next(&properties, &property);) {
        if (property.id == MQTT_MESSAGE_EXPIRY) {
            out->expires = true;
            out->expiry_s = property.number;
        } else if (property.id != MQTT_TOPIC_ALIAS && property.id != MQTT_WILL_DELAY &&
                   !buffer_append(&front->inbound, property.whole.data, property.whole.size)) {
            return false;
        }
    }
    out->properties = buffer_span(&front->inbound);
    return true;
}

/* False: the connection is ended. */
static bool resolve_alias(struct mqtt_connection *connection, struct mqtt_packet *packet)
{
    struct mqtt_aliases *aliases = &connection->its_aliases;
    uint32_t alias = mqtt_property_number(packet->properties, MQTT_TOPIC_ALIAS, 0);
    if (alias == 0)
        return true;
    if (alias > MQTT_ALIASES_MAX)
        mqtt_fail(connection, MQTT_BAD_ALIAS, "the topic alias is over the Topic Alias Maximum of 64");
    else if (packet->topic.size == 0 && (alias > aliases->count || aliases->topics[alias - 1].size == 0))
        mqtt_fail(connection, MQTT_PROTOCOL_ERROR, "the topic alias has not been given a topic on this connection");
    else if (packet->topic.size == 0)
        packet->topic = aliases->topics[alias - 1];
    else if (!mqtt_alias_set(connection->front, aliases, alias, packet->topic))
        mqtt_lacks_memory(connection);
    return connection->phase != MQTT_ENDING;
}

static void take_publish(struct mqtt_connection *connection, struct mqtt_packet *packet)
{
    if (packet->qos > 0 && connection->version == MQTT_5 && ++connection->unacknowledged > MQTT_RECEIVE_MAX) {
        mqtt_fail(connection, MQTT_OVER_RECEIVE_MAXIMUM,
                  "the client has more unacknowledged messages than the Receive Maximum of 1024");
        return;
    }
    connection->front->received_messages++;
    if (!resolve_alias(connection, packet))
        return;
    struct broker_step step = {.kind = BROKER_PUBLISH, .packet = packet->id};
    if (!mqtt_message_of(connection->front, packet, &step.message)) {
        mqtt_lacks_memory(connection);
        return;
    }
    if (!mqtt_judge(connection, OP_PUBLISH, packet->topic)) {
        /* In version 3.1.1 an acknowledgement can only mean success. But bridges publish under $SYS, and must stay. */
        if (packet->qos > 0 && connection->version != MQTT_5 && !mqtt_is_system_topic(packet->topic)) {
            mqtt_fail(connection, MQTT_NOT_AUTHORIZED, "the user may not publish to that topic");
            return;
        }
        connection->front->errors++;
        if (packet->qos == 0)
            return;
        step.reason = MQTT_NOT_AUTHORIZED;
        step.message = (struct broker_message){.qos = packet->qos};
    }
    if (mqtt_step_fits(connection, &step))
        mqtt_add_step(connection, &step);
}

/* ---- the others ---- */

static void take_filters(struct mqtt_connection *connection, const struct mqtt_packet *packet)
{
    struct buffer *filters = &connection->front->inbound;
    bool subscribes = packet->type == MQTT_SUBSCRIBE;
    struct span list = packet->list, group, inner;
    buffer_clear(filters);
    for (struct broker_filter filter = {0};
         mqtt_filter_next(&list, &filter.text, subscribes ? &filter.options : NULL);) {
        (void)mqtt_filter_is_shared(filter.text, &group, &inner);
        filter.refusal = subscribes && !mqtt_judge(connection, OP_SUBSCRIBE, inner) ? MQTT_NOT_AUTHORIZED : MQTT_OK;
        /* A bridge must not get its own messages back, and is to retain what was retained here. */
        if (subscribes && connection->is_bridge)
            filter.options |= MQTT_RETAIN_AS_PUBLISHED | (inner.size == filter.text.size ? MQTT_NO_LOCAL : 0);
        if (filter.refusal == MQTT_OK && mqtt_is_system_topic(filter.text))
            mqtt_system_note(connection, filter.text, subscribes ? packet->id : 0);
        if (connection->phase == MQTT_ENDING)
            return;
        connection->front->errors += filter.refusal != MQTT_OK;
        if (!broker_filter_append(filters, &filter)) {
            mqtt_lacks_memory(connection);
            return;
        }
    }
    struct broker_step step = {.kind = subscribes ? BROKER_SUBSCRIBE : BROKER_UNSUBSCRIBE,
                               .packet = packet->id,
                               .filters = buffer_span(filters),
                               .identifier = mqtt_property_number(packet->properties, MQTT_SUBSCRIPTION_ID, 0)};
    if (mqtt_step_fits(connection, &step))
        mqtt_add_step(connection, &step);
}

static void take_disconnect(struct mqtt_connection *connection, const struct mqtt_packet *packet)
{
    struct mqtt_property expiry;
    bool sets = mqtt_property_find(packet->properties, MQTT_SESSION_EXPIRY, &expiry);
    uint32_t most_s = connection->front->expiry_s_max, expiry_s = !sets                    ? 0
                                                                  : expiry.number < most_s ? expiry.number
                                                                                           : most_s;
    if (sets && expiry.number > 0 && !connection->session_lasts)
        mqtt_fail(connection, MQTT_PROTOCOL_ERROR, "a DISCONNECT cannot prolong a session whose expiry interval is 0");
    else
        mqtt_leave(connection, (struct broker_disconnect){
                                   .drops_will = packet->reason == MQTT_OK, .sets_expiry = sets, .expiry_s = expiry_s});
}

static void dispatch(struct mqtt_connection *connection, struct mqtt_packet *packet)
{
    static const uint8_t kinds[] = {[MQTT_PUBACK] = BROKER_PUBACK,
                                    [MQTT_PUBREC] = BROKER_PUBREC,
                                    [MQTT_PUBREL] = BROKER_PUBREL,
                                    [MQTT_PUBCOMP] = BROKER_PUBCOMP};
    switch (packet->type) {
    case MQTT_PUBLISH:
        take_publish(connection, packet);
        break;
    case MQTT_PUBACK:
    case MQTT_PUBREC:
    case MQTT_PUBREL:
    case MQTT_PUBCOMP:
        mqtt_add_step(connection, &(struct broker_step){
                                      .kind = kinds[packet->type], .packet = packet->id, .reason = packet->reason});
        break;
    case MQTT_SUBSCRIBE:
    case MQTT_UNSUBSCRIBE:
        take_filters(connection, packet);
        break;
    case MQTT_PINGREQ:
        mqtt_send(connection, &(struct mqtt_packet){.type = MQTT_PINGRESP});
        break;
    case MQTT_DISCONNECT:
        take_disconnect(connection, packet);
        break;
    default:
        mqtt_fail(connection, MQTT_PROTOCOL_ERROR, "a client that is connected must not send CONNECT or AUTH");
    }
}

/* Acknowledgements are free, since it is others who decide how many a subscriber has to send. */
static bool is_over_rate(const struct mqtt_connection *connection, const struct mqtt_packet *packet)
{
    struct known_user *user = connection->place.user;
    return user->limits[USER_RATE] != 0 &&
           (packet->type == MQTT_PUBLISH || packet->type == MQTT_SUBSCRIBE || packet->type == MQTT_UNSUBSCRIBE) &&
           users_charge(connection->front->access->users, user, 0, true) == USER_RATE;
}

static bool is_harmless_when_late(const struct mqtt_packet *packet)
{
    return packet->type == MQTT_DISCONNECT || (packet->type == MQTT_PUBLISH && packet->qos < 2);
}

bool mqtt_take(struct mqtt_connection *connection, struct span bytes)
{
    struct mqtt_packet packet;
    if (connection->phase == MQTT_JOINING)
        return false;
    bool greets = connection->phase == MQTT_GREETING;
    struct mqtt_verdict verdict = mqtt_read(bytes, greets ? MQTT_311 : connection->version, MQTT_CLIENT, &packet);
    if (greets)
        connection->version = (enum mqtt_version)packet.version;
    if (verdict.reason != MQTT_OK) {
        mqtt_fail(connection, verdict.reason, verdict.why);
        return true;
    }
    if (greets)
        return mqtt_take_connect(connection, &packet, bytes);
    if (!mqtt_has_user(connection) || (connection->is_over && !is_harmless_when_late(&packet)))
        return true;
    if (is_over_rate(connection, &packet))
        return false;
    dispatch(connection, &packet);
    return true;
}
