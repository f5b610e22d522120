/* The link to the MQTT broker, which all routes of a node share, and MQTT as a source (route_runner.h).
 *
 * A source is a lasting session. A message is acknowledged there once it is in the inbox, so the broker sends it again
 * after any failure. Each is put with a SERIAL of its own, and only AFTER that of the one before it. So the puts leave
 * no gap, and the inbox never turns a message away in silence: it refuses the whole transaction, and tells its serial.
 *
 * The route then subscribes again. If the broker still answers, no other node has taken the session over, and all that
 * was ever sent and is not acknowledged has arrived here. If the serial is that of one of these messages, the inbox has
 * those up to it. Any other serial is that of an acknowledged message or comes from elsewhere, and the inbox is given
 * them all. A connection begins with the belief that the inbox has no serial, and learns the true one in this way.
 *
 * So serials are never compared by size, but no two messages may have the same. A serial is the broker's number plus
 * an offset for the session, since other sessions get the same numbers. A recovery raises the numbers above the serials
 * of all inboxes (node/backup/former.c), and they also rise if the broker's group is dropped and created again. */
#include "base/hash.h"
#include "front/resp/routes/route_broker.h"
#include "front/resp/routes/route_runner.h"
#include "front/resp/routes/routes_state.h"

enum {
    WINDOW = 256,
    SESSION_EXPIRY_S = 24 * 60 * 60,
    FEED_BYTES = 256 << 10,
    ARRIVED_BYTES_MAX = 8 << 20, /* beyond this, messages with QoS 0 are dropped */
};

/* In `arrived`, each message is an argument: u64 the broker's number and u16 packet, both 0 for QoS 0, and its body in
 * the inbox. */
enum { ARRIVAL_HEAD_SIZE = 10 };
enum { PACKET_SUBSCRIBE = 1, PACKET_ASK };

/* ---- the link ---- */

static void note_arrival(struct route_runner *runner, const struct broker_event *event)
{
    struct route_subscriber *subscriber = &runner->subscriber;
    const struct broker_message *message = &event->message;
    size_t size = ARRIVAL_HEAD_SIZE + message->topic.size + 1 + message->payload.size;
    if (subscriber->has_failed || (message->qos == 0 && subscriber->arrived.size > ARRIVED_BYTES_MAX))
        return;
    uint8_t *at = buffer_grow(&subscriber->arrived, ARGUMENT_HEADER_SIZE + size);
    if (at == NULL) {
        subscriber->has_failed = true;
        return;
    }
    store_u32(at, (uint32_t)size);
    at += ARGUMENT_HEADER_SIZE;
    store_u64(at, message->qos > 0 ? event->number : 0);
    store_u16(at + 8, message->qos > 0 ? event->packet : 0);
    at += ARRIVAL_HEAD_SIZE;
    memcpy(at, message->topic.data, message->topic.size);
    at[message->topic.size] = '\0';
    if (message->payload.size > 0)
        memcpy(at + message->topic.size + 1, message->payload.data, message->payload.size);
}

static void on_event(void *context, const struct broker_event *event)
{
    struct front *front = context;
    struct route_runner *runner = routes_of(front)->runners;
    while (runner != NULL && runner->subscriber.connection != event->connection &&
           runner->publisher.connection != event->connection)
        runner = runner->next;
    if (runner == NULL)
        return;
    bool publishes = runner->publisher.connection == event->connection;
    routes_of(front)->link_has_news = true;
    if (event->kind == BROKER_CLOSED || (event->kind == BROKER_CONNECTED && event->reason >= BROKER_FAILURE))
        *(publishes ? &runner->publisher.connection : &runner->subscriber.connection) = 0;
    else if (publishes)
        route_outbox_hear(&runner->publisher, event);
    else if (event->kind == BROKER_SUBSCRIBED && event->packet == PACKET_ASK)
        runner->subscriber.serial = SERIAL_CONFIRMED;
    else if (event->kind == BROKER_SUBSCRIBED)
        runner->subscriber.has_failed |= event->reasons.size == 0 || event->reasons.data[0] >= BROKER_FAILURE;
    else if (event->kind == BROKER_SEND_PUBLISH)
        note_arrival(runner, event);
}

static void on_loss(void *context, const char *why)
{
    struct front *front = context;
    (void)why;
    routes_of(front)->link_has_news = true;
    for (struct route_runner *runner = routes_of(front)->runners; runner != NULL; runner = runner->next)
        runner->subscriber.connection = runner->publisher.connection = 0;
}

void route_mqtt_add(const struct front *front, const struct broker_step *step)
{
    front->options.broker->add(routes_of(front)->link, step);
}

/* The client's identifier is no UTF-8, so no real client can take its session. */
bool route_mqtt_client(struct buffer *out, struct span route, struct span filter)
{
    return buffer_append(out, "route ", strlen("route ")) && buffer_append(out, route.data, route.size) &&
           buffer_append(out, "\xff", 1) && buffer_append(out, filter.data, filter.size);
}

uint64_t route_mqtt_connect(struct route_runner *runner, struct span filter)
{
    struct front *front = runner->front;
    const struct route_broker *broker = front->options.broker;
    if (broker == NULL)
        return 0;
    if (routes_of(front)->link == NULL)
        routes_of(front)->link = broker->create(
            &(struct access_setup){
                .heap = front->heap, .node = front->node, .door = broker->door, .now_ns = front->now_ns},
            broker->protocol, &(struct broker_listener){.context = front, .event = on_event, .lost = on_loss});
    struct buffer client = {.heap = front->heap};
    bool connects = routes_of(front)->link != NULL && route_mqtt_client(&client, runner->route.name, filter);
    if (connects)
        route_mqtt_add(front, &(struct broker_step){.kind = BROKER_CONNECT,
                                                    .connection = ++routes_of(front)->link_connections,
                                                    .connect = {.client = buffer_span(&client),
                                                                .owner = span_string(USER_DEFAULT),
                                                                .closes_on_failure = true,
                                                                .receive_max = WINDOW,
                                                                .expiry_s = SESSION_EXPIRY_S,
                                                                .queue_max = BROKER_WHOLE_QUEUE}});
    buffer_free(&client);
    return connects ? routes_of(front)->link_connections : 0;
}

void route_mqtt_disconnect(const struct front *front, uint64_t *connection, bool ends_session)
{
    if (*connection != 0)
        route_mqtt_add(front, &(struct broker_step){.kind = BROKER_DISCONNECT,
                                                    .connection = *connection,
                                                    .disconnect.sets_expiry = ends_session});
    *connection = 0;
}

void route_mqtt_turn(struct front *front)
{
    routes_of(front)->link_has_news = false;
    front->access.handed_in |= front->options.broker->turn(routes_of(front)->link, front->now_ns);
}

int64_t route_mqtt_next_ns(const struct front *front)
{
    return routes_of(front)->link_has_news ? front->now_ns : front->options.broker->next_ns(routes_of(front)->link);
}

void route_mqtt_free(struct front *front)
{
    front->options.broker->destroy(routes_of(front)->link);
}

/* ---- as a source ---- */

static bool subscribe(struct route_runner *runner, uint16_t packet)
{
    const struct broker_filter filter = {.text = runner->route.source.name,
                                         .options = 1 | BROKER_OPTION_RETAINED_NEVER};
    struct buffer list = {.heap = runner->front->heap};
    bool listed = runner->front->options.broker->filter_append(&list, &filter);
    if (listed)
        route_mqtt_add(runner->front, &(struct broker_step){.kind = BROKER_SUBSCRIBE,
                                                            .packet = packet,
                                                            .connection = runner->subscriber.connection,
                                                            .filters = buffer_span(&list)});
    buffer_free(&list);
    return listed;
}

bool route_mqtt_listen(struct route_runner *runner)
{
    route_mqtt_disconnect(runner->front, &runner->subscriber.connection, false);
    runner->subscriber = (struct route_subscriber){.arrived.heap = runner->front->heap};
    runner->subscriber.connection = route_mqtt_connect(runner, runner->route.source.name);
    return runner->subscriber.connection != 0 && subscribe(runner, PACKET_SUBSCRIBE);
}

/* It is 0 for QoS 0. Serials are stored, so this must never change. */
static uint64_t serial_of(const struct route *route, struct span arrival)
{
    uint64_t key[2] = {0, 0}, number = load_u64(arrival.data);
    key[0] = hash_keyed(key, route->name.data, route->name.size);
    return number != 0 ? number + (uint32_t)hash_keyed(key, route->source.name.data, route->source.name.size) : 0;
}

/* A message that no command could carry would stop all behind it, so it is refused, and the broker counts that. */
static bool is_too_large(const struct front *front, uint64_t arrival_size)
{
    enum { COMMAND_EXTRA_BYTES = 1024 };
    return arrival_size + COMMAND_EXTRA_BYTES > front->access.command_bytes_max;
}

static void put_arrivals(struct route_runner *runner)
{
    struct route_subscriber *subscriber = &runner->subscriber;
    struct span rest = buffer_span(&subscriber->arrived), arrival;
    route_line_command(&runner->feeder, "MULTI", 0);
    while (argument_next(&rest, &arrival) && !is_too_large(runner->front, arrival.size) &&
           (subscriber->fed == 0 || subscriber->fed + arrival.size <= FEED_BYTES)) {
        uint64_t serial = serial_of(&runner->route, arrival);
        route_line_command(&runner->feeder, "QUEUE.PUT", serial != 0 ? 6 : 2);
        route_line_word(&runner->feeder, runner->queue);
        route_line_word(&runner->feeder, span_from(arrival, ARRIVAL_HEAD_SIZE));
        if (serial != 0) {
            route_line_number(&runner->feeder, "SERIAL", serial);
            route_line_number(&runner->feeder, "AFTER", subscriber->last_serial);
            subscriber->last_serial = serial;
        }
        subscriber->fed += ARGUMENT_HEADER_SIZE + arrival.size;
    }
    route_line_command(&runner->feeder, "EXEC", 0);
    route_line_send(&runner->feeder);
}

/* False: that is another error than the one with which the inbox tells its serial. */
static bool hear_serial(struct route_subscriber *subscriber, struct span error)
{
    if (!route_error_serial(error, &subscriber->last_serial))
        return false;
    subscriber->serial = SERIAL_TOLD;
    subscriber->fed = 0;
    return true;
}

/* How much of what has arrived is in the inbox already, by the serial that it has told. */
static size_t bytes_in_inbox(const struct route_runner *runner)
{
    const struct route_subscriber *subscriber = &runner->subscriber;
    struct span rest = buffer_span(&subscriber->arrived), arrival;
    while (subscriber->last_serial != 0 && argument_next(&rest, &arrival))
        if (serial_of(&runner->route, arrival) == subscriber->last_serial)
            return subscriber->arrived.size - rest.size;
    return 0;
}

static void acknowledge_fed(struct route_runner *runner)
{
    struct route_subscriber *subscriber = &runner->subscriber;
    for (struct span rest = span_of(subscriber->arrived.data, subscriber->fed), arrival;
         argument_next(&rest, &arrival);) {
        uint8_t reason = is_too_large(runner->front, arrival.size) ? BROKER_FAILURE : BROKER_SUCCESS;
        if (load_u16(arrival.data + 8) != 0)
            route_mqtt_add(runner->front, &(struct broker_step){.kind = BROKER_PUBACK,
                                                                .reason = reason,
                                                                .packet = load_u16(arrival.data + 8),
                                                                .connection = subscriber->connection});
    }
    buffer_consume(&subscriber->arrived, subscriber->fed);
    subscriber->fed = 0;
}

bool route_mqtt_feed(struct route_runner *runner)
{
    struct route_subscriber *subscriber = &runner->subscriber;
    struct buffer reply = {.heap = runner->front->heap};
    for (; route_line_hear(&runner->feeder, &reply); buffer_clear(&reply)) {
        struct span error = buffer_span(&reply);
        if (!route_is_error(error) || hear_serial(subscriber, error))
            continue;
        if (!subscriber->has_failed)
            route_note_trouble(runner, "put into the queue", runner->queue, route_error_text(error));
        subscriber->has_failed = true;
    }
    buffer_free(&reply);
    if (subscriber->has_failed || subscriber->connection == 0)
        return false;
    if (subscriber->serial == SERIAL_TOLD) {
        subscriber->serial = SERIAL_ASKED;
        return subscribe(runner, PACKET_ASK);
    }
    if (runner->feeder.awaited > 0 || subscriber->serial == SERIAL_ASKED)
        return true;
    if (subscriber->serial == SERIAL_CONFIRMED)
        subscriber->fed = bytes_in_inbox(runner);
    subscriber->serial = SERIAL_EXPECTED;
    if (subscriber->fed > 0)
        acknowledge_fed(runner);
    while (subscriber->arrived.size > 0 && is_too_large(runner->front, load_u32(subscriber->arrived.data))) {
        subscriber->fed = ARGUMENT_HEADER_SIZE + (size_t)load_u32(subscriber->arrived.data);
        acknowledge_fed(runner);
    }
    if (subscriber->arrived.size > 0)
        put_arrivals(runner);
    return true;
}

void route_mqtt_stop_listening(struct route_runner *runner)
{
    buffer_free(&runner->subscriber.arrived);
    runner->subscriber.has_failed = true;
}
