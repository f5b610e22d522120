/* The clients of the broker. Each is an MQTT client with a lasting session and a will, which publishes numbered
 * messages and subscribes to those of all (mqtt_judge.h). Clients with even numbers speak version 5, and the
 * others 3.1.1.
 *
 * A client answers the server's packets by itself. Its requests, behind the word mqtt/tcp, are:
 *
 *     CONNECT n    on a new connection, with a Receive Maximum of n
 *     PUBLISH s    the next message of that stream: 0, 1 or 2
 *     ECHO         subscribes to a topic of its own, and then publishes to it with QoS 0
 *     PING
 *     DISCONNECT */
#include <stdio.h>

#include "base/number.h"
#include "base/panic.h"
#include "base/time.h"
#include "lab/world/workload/mqtt_judge.h"
#include "lab/world/workload/workload.h"
#include "proto/mqtt/mqtt_packet.h"
#include "service/broker/broker.h"

enum {
    FLIGHTS_MAX = 6,
    PACKETS = 8,  /* identifiers that a publisher uses: so few that each is soon used again */
    LAG_MAX = 40, /* nobody publishes while a subscriber is further behind, so that all can catch up in the end */
    CHECK_EVERY = 8,
    IMPATIENT_ONE_IN = 4, /* of its moments without a CONNACK, a client gives its connection up */
    SUBSCRIBE_PACKET = PACKETS + 1,
    ECHO_PACKET,
    IDLE_MS = 2500, /* in which a node asks the broker twice whether its link still holds */
};

/* A message that its publisher still answers for. */
struct flight {
    uint16_t packet;
    enum mqtt_stream stream;
    uint32_t number;
    bool released;
};

struct talker {
    bool accepted; /* its present connection has been */
    bool had_session, subscribed, has_echo;
    int64_t heard_ns;
    int64_t busy_ns;                    /* when it last asked for an echo, or heard something other than a PINGRESP */
    uint32_t will;                      /* of the present connection */
    uint32_t broken_will;               /* of the last one that was accepted, unless that has said DISCONNECT */
    struct flight flights[FLIGHTS_MAX]; /* the oldest first */
    uint32_t flight_count;
    uint16_t last_packet;
    uint8_t received[65536 / 8]; /* a bit for each identifier with QoS 2 that awaits its PUBREL */
};

struct conversations {
    struct mqtt_judge *judge;
    bool winds_down;
    bool idles; /* one client does, and the wills of the others would disturb it */
    uint64_t received;
    struct talker talkers[];
};

/* Topics are the letter of the stream, a slash, and the number of the publisher. */
static const char stream_letters[STREAM_COUNT] = {'a', 'b', 's', 'w'};

static struct talker *talker_of(const struct world *world, const struct client *client)
{
    return &world->conversations->talkers[client->number];
}

static enum mqtt_version version_of(const struct client *client)
{
    return client->number % 2 == 0 ? MQTT_5 : MQTT_311;
}

static void need_room(bool done)
{
    invariant(done, "the world's region has room for its MQTT clients");
}

static void begin(struct world *world)
{
    size_t size = sizeof *world->conversations + world->options.client_count * sizeof(struct talker);
    world->conversations = heap_alloc_zero(world->heap, size);
    need_room(world->conversations != NULL);
    world->conversations->judge = mqtt_judge_create(world);
}

/* ---- sending ---- */

static void trace_packet(struct world *world, const struct client *client, const char *does,
                         const struct mqtt_packet *packet)
{
    char text[80];
    if (world->options.tracer.mark == NULL)
        return;
    int length = snprintf(text, sizeof text, "%s %u", mqtt_type_name(packet->type), packet->id);
    if (packet->topic.size > 0)
        snprintf(text + length, sizeof text - (size_t)length, " %.*s %.*s%s", (int)packet->topic.size,
                 packet->topic.data, (int)packet->payload.size, packet->payload.data, packet->dup ? " again" : "");
    trace_client(world, client, does, span_string(text));
}

static void put(struct world *world, struct client *client, const struct mqtt_packet *packet)
{
    trace_packet(world, client, "says", packet);
    need_room(mqtt_write(&client->out, packet, version_of(client)));
}

/* For a PUBLISH, or for the will of a CONNECT. */
static void put_message(struct world *world, struct client *client, struct mqtt_packet packet, enum mqtt_stream stream,
                        uint32_t number)
{
    char topic[16], payload[16];
    snprintf(topic, sizeof topic, "%c/%u", stream_letters[stream], client->number);
    snprintf(payload, sizeof payload, "%u", number);
    packet.topic = span_string(topic);
    packet.payload = span_string(payload);
    packet.qos = stream == STREAM_QOS_1 ? 1 : 2;
    put(world, client, &packet);
}

static void put_flight(struct world *world, struct client *client, const struct flight *flight, bool again)
{
    if (flight->released)
        put(world, client, &(struct mqtt_packet){.type = MQTT_PUBREL, .id = flight->packet});
    else
        put_message(world, client, (struct mqtt_packet){.type = MQTT_PUBLISH, .id = flight->packet, .dup = again},
                    flight->stream, flight->number);
}

static void put_connect(struct world *world, struct client *client, uint16_t receive_max)
{
    struct talker *talker = talker_of(world, client);
    struct buffer properties = {.heap = world->heap};
    char name[16];
    snprintf(name, sizeof name, "client%u", client->number);
    need_room(
        mqtt_property_append(&properties, &(struct mqtt_property){.id = MQTT_SESSION_EXPIRY, .number = UINT32_MAX}) &&
        mqtt_property_append(&properties, &(struct mqtt_property){.id = MQTT_RECEIVE_MAXIMUM, .number = receive_max}));
    talker->accepted = false;
    talker->heard_ns = world->now_ns;
    talker->will = mqtt_judge_published(world->conversations->judge, client->number, STREAM_WILL);
    put_message(world, client,
                (struct mqtt_packet){.type = MQTT_CONNECT,
                                     .version = (uint8_t)version_of(client),
                                     .client = span_string(name),
                                     .properties = buffer_span(&properties),
                                     .has_will = true},
                STREAM_WILL, talker->will);
    buffer_free(&properties);
}

static void put_subscribe(struct world *world, struct client *client)
{
    static const char *const filters[] = {"a/#", "b/+", "$share/all/s/+", "w/+"};
    struct buffer list = {.heap = world->heap};
    for (size_t i = 0; i < sizeof filters / sizeof *filters; i++)
        need_room(mqtt_filter_append(&list, span_string(filters[i]), &(uint8_t){2}));
    put(world, client,
        &(struct mqtt_packet){.type = MQTT_SUBSCRIBE, .id = SUBSCRIBE_PACKET, .list = buffer_span(&list)});
    buffer_free(&list);
}

/* `type` is MQTT_SUBSCRIBE or MQTT_PUBLISH. */
static void put_echo(struct world *world, struct client *client, uint8_t type)
{
    struct buffer list = {.heap = world->heap};
    char topic[16];
    snprintf(topic, sizeof topic, "e/%u", client->number);
    if (type == MQTT_PUBLISH) {
        put(world, client,
            &(struct mqtt_packet){.type = type, .topic = span_string(topic), .payload = span_string("echo")});
        return;
    }
    need_room(mqtt_filter_append(&list, span_string(topic), &(uint8_t){0}));
    put(world, client, &(struct mqtt_packet){.type = type, .id = ECHO_PACKET, .list = buffer_span(&list)});
    buffer_free(&list);
}

static struct flight *flight_with(struct talker *talker, uint16_t packet)
{
    for (uint32_t i = 0; i < talker->flight_count; i++)
        if (talker->flights[i].packet == packet)
            return &talker->flights[i];
    return NULL;
}

static void publish(struct world *world, struct client *client, enum mqtt_stream stream)
{
    struct talker *talker = talker_of(world, client);
    do
        talker->last_packet = (uint16_t)(talker->last_packet % PACKETS + 1);
    while (flight_with(talker, talker->last_packet) != NULL);
    struct flight *flight = &talker->flights[talker->flight_count++];
    *flight = (struct flight){.packet = talker->last_packet, .stream = stream};
    flight->number = mqtt_judge_published(world->conversations->judge, client->number, stream);
    put_flight(world, client, flight, false);
}

static bool say(struct world *world, struct client *client, const struct words *words)
{
    struct talker *talker = talker_of(world, client);
    int64_t number = -1;
    if (words->count == 2 && !number_parse_i64(words->list[1], &number))
        return false;
    if (word_is(words->list[0], "CONNECT") && number > 0 && number <= UINT16_MAX) {
        put_connect(world, client, (uint16_t)number);
    } else if (!talker->accepted) {
        return false;
    } else if (word_is(words->list[0], "PUBLISH") && number >= 0 && number < STREAM_WILL &&
               talker->flight_count < FLIGHTS_MAX) {
        publish(world, client, (enum mqtt_stream)number);
    } else if (word_is(words->list[0], "ECHO")) {
        talker->busy_ns = world->now_ns;
        put_echo(world, client, MQTT_SUBSCRIBE);
    } else if (word_is(words->list[0], "PING")) {
        put(world, client, &(struct mqtt_packet){.type = MQTT_PINGREQ});
    } else if (word_is(words->list[0], "DISCONNECT")) {
        put(world, client, &(struct mqtt_packet){.type = MQTT_DISCONNECT});
        talker->accepted = false;
        talker->broken_will = 0;
    }
    return client->out.size > 0;
}

/* ---- hearing ---- */

static void on_connack(struct world *world, struct client *client, const struct mqtt_packet *packet)
{
    struct talker *talker = talker_of(world, client);
    if (packet->reason != MQTT_OK)
        return;
    if (talker->had_session && !packet->session_present)
        world_fail(world, "SESSION", "client %u does not find its session at node %u", client->number,
                   client->wire->place + 1);
    if (talker->broken_will != 0)
        mqtt_judge_promised(world->conversations->judge, client->number, STREAM_WILL, talker->broken_will);
    talker->broken_will = talker->will;
    talker->accepted = talker->had_session = true;
    client->failures = 0;
    for (uint32_t i = 0; i < talker->flight_count; i++)
        put_flight(world, client, &talker->flights[i], true);
    if (!talker->subscribed)
        put_subscribe(world, client);
}

static void deliver(struct world *world, const struct client *client, const struct mqtt_packet *packet)
{
    const char *letter = packet->topic.size > 2 ? memchr(stream_letters, packet->topic.data[0], STREAM_COUNT) : NULL;
    int64_t publisher, number;
    world->conversations->received++;
    if (letter == NULL || !number_parse_i64(span_of(packet->topic.data + 2, packet->topic.size - 2), &publisher) ||
        !number_parse_i64(packet->payload, &number) || packet->qos != (letter == stream_letters ? 1 : 2))
        world_fail(world, "INVENTED", "client %u gets a message that is none of the streams'", client->number);
    else
        mqtt_judge_received(world->conversations->judge, client->number, (uint32_t)publisher,
                            (enum mqtt_stream)(letter - stream_letters), (uint32_t)number);
}

/* As MQTT 5, section 4.3, asks of a receiver: it knows a repetition only by its packet identifier. */
static void on_publish(struct world *world, struct client *client, const struct mqtt_packet *packet)
{
    uint8_t *bits = &talker_of(world, client)->received[packet->id / 8], bit = (uint8_t)(1 << packet->id % 8);
    if (packet->type == MQTT_PUBREL) {
        *bits &= (uint8_t)~bit;
        put(world, client, &(struct mqtt_packet){.type = MQTT_PUBCOMP, .id = packet->id});
        return;
    }
    if (packet->qos < 2 || (*bits & bit) == 0)
        deliver(world, client, packet);
    if (packet->qos == 2)
        *bits |= bit;
    put(world, client, &(struct mqtt_packet){.type = packet->qos == 2 ? MQTT_PUBREC : MQTT_PUBACK, .id = packet->id});
}

static void on_acknowledgement(struct world *world, struct client *client, const struct mqtt_packet *packet)
{
    struct talker *talker = talker_of(world, client);
    struct flight *flight = flight_with(talker, packet->id);
    if (flight == NULL || (packet->reason >= MQTT_FAILED && packet->type != MQTT_PUBCOMP) ||
        packet->type != (flight->released                 ? MQTT_PUBCOMP
                         : flight->stream == STREAM_QOS_1 ? MQTT_PUBACK
                                                          : MQTT_PUBREC)) {
        world_fail(world, "ANSWER", "client %u does not expect %s %u with reason %u", client->number,
                   mqtt_type_name(packet->type), packet->id, packet->reason);
        return;
    }
    mqtt_judge_promised(world->conversations->judge, client->number, flight->stream, flight->number);
    client->wrote_after_heal |= world->healed;
    if (packet->type == MQTT_PUBREC) {
        flight->released = true;
        put_flight(world, client, flight, false);
    } else {
        memmove(flight, flight + 1, (size_t)(talker->flights + --talker->flight_count - flight) * sizeof *flight);
    }
}

static bool is_echo(const struct client *client, const struct mqtt_packet *packet)
{
    char topic[16];
    snprintf(topic, sizeof topic, "e/%u", client->number);
    return packet->qos == 0 && span_equal(packet->topic, span_string(topic));
}

static void on_packet(struct world *world, struct client *client, const struct mqtt_packet *packet)
{
    struct talker *talker = talker_of(world, client);
    trace_packet(world, client, "hears", packet);
    talker->heard_ns = world->now_ns;
    if (packet->type != MQTT_PINGRESP)
        talker->busy_ns = world->now_ns;
    if (packet->type == MQTT_CONNACK) {
        on_connack(world, client, packet);
    } else if (!talker->accepted) {
        return; /* it has said DISCONNECT */
    } else if (packet->type == MQTT_DISCONNECT && packet->reason == BROKER_TAKEN_OVER) {
        world_fail(world, "TAKEOVER", "client %u loses its session to a connection that it has given up",
                   client->number);
    } else if (packet->type == MQTT_SUBACK && packet->id == ECHO_PACKET) {
        put_echo(world, client, MQTT_PUBLISH);
    } else if (packet->type == MQTT_PUBLISH && is_echo(client, packet)) {
        talker->has_echo = true;
    } else if (packet->type == MQTT_SUBACK) {
        talker->subscribed = true;
        mqtt_judge_subscribed(world->conversations->judge, client->number);
    } else if (packet->type == MQTT_PUBLISH || packet->type == MQTT_PUBREL) {
        on_publish(world, client, packet);
    } else if (packet->type == MQTT_PUBACK || packet->type == MQTT_PUBREC || packet->type == MQTT_PUBCOMP) {
        on_acknowledgement(world, client, packet);
    }
}

static void hear(struct world *world, struct client *client)
{
    struct span rest = buffer_span(&client->in);
    for (int64_t size; (size = mqtt_packet_size(rest)) != 0 && size <= (int64_t)rest.size;) {
        struct mqtt_packet packet;
        struct span bytes = size < 0 ? rest : span_of(span_take(&rest, (size_t)size), (size_t)size);
        struct mqtt_verdict verdict = mqtt_read(bytes, version_of(client), MQTT_SERVER, &packet);
        if (verdict.reason != MQTT_OK) {
            world_fail(world, "ANSWER", "client %u cannot read a packet: %s", client->number, verdict.why);
            return;
        }
        on_packet(world, client, &packet);
    }
    buffer_consume(&client->in, client->in.size - rest.size);
}

/* ---- by itself ---- */

/* Clients publish in the first third of the time from the healing to the quiet. What is promised until the end of the
 * second must arrive. */
static int64_t thirds_end_ns(const struct world *world, int thirds)
{
    return world->heal_at_ns + (world->quiet_at_ns - world->heal_at_ns) / 3 * thirds;
}

static bool may_publish(const struct world *world, const struct client *client)
{
    const struct talker *talker = talker_of(world, client);
    if (world->healed && !client->wrote_after_heal && talker->flight_count == 0)
        return true;
    if (world->conversations->winds_down)
        return false;
    return talker->flight_count < FLIGHTS_MAX && mqtt_judge_lag(world->conversations->judge) < LAG_MAX &&
           (!world->healed || world->now_ns < thirds_end_ns(world, 1));
}

static void request(struct world *world, struct client *client, uint32_t node, const char *verb, uint64_t number)
{
    char text[WORKLOAD_TEXT_SIZE];
    snprintf(text, sizeof text, "mqtt/tcp %s %u", verb, (unsigned)number);
    workload_say(world, client, node, text);
}

/* It never waits for an answer, so it returns false. */
static bool ask(struct world *world, struct client *client, uint32_t node)
{
    const struct talker *talker = talker_of(world, client);
    struct random *random = &client->random;
    if (client->wire == NULL) {
        request(world, client, node, "CONNECT", (world->network.distance_ns > 0 ? 10 : 1) + random_below(random, 8));
    } else if (world->now_ns - talker->heard_ns > world->client_timeout_ns ||
               (!talker->accepted && !world->healed && random_chance(random, 1, IMPATIENT_ONE_IN))) {
        world_do(world, &(struct plan_item){.kind = PLAN_LEAVE, .at_ns = world->now_ns, .client = client->number});
    } else if (talker->accepted && !world->healed && random_chance(random, 1, 40)) {
        workload_say(world, client, node, "mqtt/tcp DISCONNECT");
    } else if (talker->accepted && may_publish(world, client)) {
        for (uint64_t count = 1 + random_below(random, 2); count > 0 && may_publish(world, client); count--)
            request(world, client, node, "PUBLISH", random_below(random, STREAM_WILL));
    } else if (talker->accepted) {
        workload_say(world, client, node, "mqtt/tcp PING");
    }
    return false;
}

static bool idle_at(struct world *world, struct client *client, uint32_t node)
{
    const struct talker *talker = talker_of(world, client);
    world->conversations->idles = !talker->has_echo;
    if (talker->has_echo)
        return true;
    if (client->wire != NULL && client->wire->place + 1 != node)
        world_do(world, &(struct plan_item){.kind = PLAN_LEAVE, .at_ns = world->now_ns, .client = client->number});
    else if (client->wire != NULL && talker->accepted && world->now_ns - talker->busy_ns > IDLE_MS * NS_PER_MS)
        workload_say(world, client, node, "mqtt/tcp ECHO");
    else
        (void)ask(world, client, node);
    return false;
}

static bool stays(const struct world *world)
{
    return world->conversations->idles;
}

/* ---- judging ---- */

static void applied(struct process *process, uint32_t group, const struct delivery *delivery)
{
    bool is_due = delivery->index % CHECK_EVERY == 0 && node_spec(process->node, group)->service == &broker_service;
    const char *broken = is_due ? broker_check(node_service(process->node, group)) : NULL;
    if (broken != NULL)
        world_fail_tagged(process->world, process, broken);
}

static void judge(struct world *world)
{
    for (struct client *client = world->clients; client < world->clients + world->client_count; client++) {
        const struct talker *talker = talker_of(world, client);
        if (client->wire != NULL && talker->accepted && talker->heard_ns > thirds_end_ns(world, 2))
            mqtt_judge_survived(world->conversations->judge, client->number, talker->will);
    }
    const char *owed = mqtt_judge_owed(world->conversations->judge, thirds_end_ns(world, 2));
    if (owed != NULL)
        world_violate_tagged(world, owed);
}

static void wind_down(struct world *world)
{
    world->conversations->winds_down = true;
}

static const char *owed(const struct world *world)
{
    return mqtt_judge_owed(world->conversations->judge, INT64_MAX);
}

static uint64_t received(const struct world *world)
{
    return world->conversations->received;
}

static const struct conversation conversation = {.front = "mqtt",
                                                 .opening = "CONNECT",
                                                 .begin = begin,
                                                 .say = say,
                                                 .hear = hear,
                                                 .applied = applied,
                                                 .judge = judge,
                                                 .wind_down = wind_down,
                                                 .owed = owed,
                                                 .received = received,
                                                 .idle_at = idle_at,
                                                 .stays = stays};

const struct workload broker_workload = {
    .service = BROKER_SERVICE, .model = MODEL_MESSAGES, .speaks_resp = true, .ask = ask, .conversation = &conversation};
