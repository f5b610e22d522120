/* The link to the MQTT broker, which all routes of a node share, and MQTT as a source (route_runner.h).
 *
 * A source is a lasting session. A message is acknowledged there once it is in the inbox, so the broker sends it again
 * after any failure. The broker's numbers rise, and the inbox takes each as a SERIAL, so it arrives there only once.
 * That needs the puts to leave no gap: they go as one transaction at a time, and none follows one that has failed.
 *
 * A recovery raises the broker's numbers above the serials of all inboxes (node/backup/former.c), and they also rise if
 * the broker's group is dropped and created again. But an inbox may have its serial from elsewhere, such as a client.
 * It then turns away a message that was sent for the first time. That also happens if another node has taken the
 * session over and was quicker. So the route subscribes again: if the broker still answers, no other route has had the
 * message from it, and the serials begin anew with it. */
#include "front/routes/route_broker.h"
#include "front/routes/route_runner.h"

enum {
    WINDOW = 256,
    SESSION_EXPIRY_S = 24 * 60 * 60,
    SESSION_MESSAGES_MAX = 1000000,
    FEED_BYTES = 256 << 10,
    ARRIVED_BYTES_MAX = 8 << 20, /* beyond this, messages with QoS 0 are dropped */
};

/* In `arrived`, each message is an argument: u64 serial, u16 packet (0 for QoS 0), u8 1 if it is certainly not in the
 * inbox, and its body there. */
enum { ARRIVAL_NEW_AT = 10, ARRIVAL_HEAD_SIZE };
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
    at[ARRIVAL_NEW_AT] = !event->duplicate;
    at += ARRIVAL_HEAD_SIZE;
    memcpy(at, message->topic.data, message->topic.size);
    at[message->topic.size] = '\0';
    if (message->payload.size > 0)
        memcpy(at + message->topic.size + 1, message->payload.data, message->payload.size);
}

static void on_event(void *context, const struct broker_event *event)
{
    struct front *front = context;
    struct route_runner *runner = front->routes.runners;
    while (runner != NULL && runner->subscriber.connection != event->connection &&
           runner->publisher.connection != event->connection)
        runner = runner->next;
    if (runner == NULL)
        return;
    bool publishes = runner->publisher.connection == event->connection;
    front->routes.link_has_news = true;
    if (event->kind == BROKER_CLOSED || (event->kind == BROKER_CONNECTED && event->reason >= BROKER_FAILURE))
        *(publishes ? &runner->publisher.connection : &runner->subscriber.connection) = 0;
    else if (publishes)
        route_outbox_hear(&runner->publisher, event);
    else if (event->kind == BROKER_SUBSCRIBED && event->packet == PACKET_ASK)
        runner->subscriber.serials = SERIALS_WRONG;
    else if (event->kind == BROKER_SUBSCRIBED)
        runner->subscriber.has_failed |= event->reasons.size == 0 || event->reasons.data[0] >= BROKER_FAILURE;
    else if (event->kind == BROKER_SEND_PUBLISH)
        note_arrival(runner, event);
}

static void on_loss(void *context, const char *why)
{
    struct front *front = context;
    (void)why;
    front->routes.link_has_news = true;
    for (struct route_runner *runner = front->routes.runners; runner != NULL; runner = runner->next)
        runner->subscriber.connection = runner->publisher.connection = 0;
}

void route_mqtt_add(const struct front *front, const struct broker_step *step)
{
    front->options.broker->add(front->routes.link, step);
}

/* The client's identifier is no UTF-8, so no real client can take its session. */
uint64_t route_mqtt_connect(struct route_runner *runner, struct span filter)
{
    struct front *front = runner->front;
    const struct route_broker *broker = front->options.broker;
    if (broker == NULL)
        return 0;
    if (front->routes.link == NULL)
        front->routes.link = broker->create(
            &(struct access_setup){
                .heap = front->heap, .node = front->node, .door = broker->door, .now_ns = front->now_ns},
            NULL, &(struct broker_listener){.context = front, .event = on_event, .lost = on_loss});
    struct buffer client = {.heap = front->heap};
    bool connects = front->routes.link != NULL && buffer_append(&client, "route ", strlen("route ")) &&
                    buffer_append(&client, runner->route.name.data, runner->route.name.size) &&
                    buffer_append(&client, "\xff", 1) && buffer_append(&client, filter.data, filter.size);
    if (connects)
        route_mqtt_add(front, &(struct broker_step){.kind = BROKER_CONNECT,
                                                    .connection = ++front->routes.link_connections,
                                                    .connect = {.client = buffer_span(&client),
                                                                .owner = span_string(USER_DEFAULT),
                                                                .closes_on_failure = true,
                                                                .receive_max = WINDOW,
                                                                .expiry_s = SESSION_EXPIRY_S,
                                                                .queue_max = SESSION_MESSAGES_MAX}});
    buffer_free(&client);
    return connects ? front->routes.link_connections : 0;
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
    front->routes.link_has_news = false;
    front->access.handed_in |= front->options.broker->turn(front->routes.link, front->now_ns);
}

int64_t route_mqtt_next_ns(const struct front *front)
{
    return front->routes.link_has_news ? front->now_ns : front->options.broker->next_ns(front->routes.link);
}

void route_mqtt_free(struct front *front)
{
    front->options.broker->destroy(front->routes.link);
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

static void put_arrival(struct route_runner *runner, struct span arrival, uint64_t serial, bool anew)
{
    route_line_command(&runner->feeder, "QUEUE.PUT", 4 + anew);
    route_line_word(&runner->feeder, runner->queue);
    route_line_word(&runner->feeder, span_from(arrival, ARRIVAL_HEAD_SIZE));
    route_line_number(&runner->feeder, "SERIAL", serial);
    if (anew)
        route_line_word(&runner->feeder, span_string("ANEW"));
}

static void put_arrivals(struct route_runner *runner)
{
    struct route_subscriber *subscriber = &runner->subscriber;
    struct span rest = buffer_span(&subscriber->arrived), arrival;
    route_line_command(&runner->feeder, "MULTI", 0);
    while (argument_next(&rest, &arrival) && (subscriber->fed == 0 || subscriber->fed + arrival.size <= FEED_BYTES)) {
        put_arrival(runner, arrival, load_u64(arrival.data), false);
        subscriber->fed += ARGUMENT_HEADER_SIZE + arrival.size;
    }
    route_line_command(&runner->feeder, "EXEC", 0);
    route_line_send(&runner->feeder);
}

/* `ids` are the replies to the puts of what is being fed. What stays marked as new was turned away. */
static void note_ids(struct route_subscriber *subscriber, struct span ids)
{
    for (size_t at = 0; ids.size > 0; at += ARGUMENT_HEADER_SIZE + (size_t)load_u32(subscriber->arrived.data + at)) {
        uint8_t *is_new = subscriber->arrived.data + at + ARGUMENT_HEADER_SIZE + ARRIVAL_NEW_AT;
        if (!span_equal(resp_content(resp_next(&ids)), span_string("0")))
            *is_new = false;
        if (*is_new)
            subscriber->serials = SERIALS_DOUBTED;
    }
}

/* The inbox may have taken later messages of the same transaction, so its serial must not fall below theirs. */
static void put_turned_away(struct route_runner *runner)
{
    struct route_subscriber *subscriber = &runner->subscriber;
    struct span rest = span_of(subscriber->arrived.data, subscriber->fed), arrival;
    uint64_t highest = 0;
    for (struct span all = rest; argument_next(&all, &arrival);)
        highest = load_u64(arrival.data) > highest ? load_u64(arrival.data) : highest;
    route_line_command(&runner->feeder, "MULTI", 0);
    while (argument_next(&rest, &arrival))
        if (arrival.data[ARRIVAL_NEW_AT])
            put_arrival(runner, arrival, highest, true);
    route_line_command(&runner->feeder, "EXEC", 0);
    subscriber->serials = SERIALS_TRUSTED;
    route_line_send(&runner->feeder);
}

static void acknowledge_fed(struct route_runner *runner, uint8_t reason)
{
    struct route_subscriber *subscriber = &runner->subscriber;
    for (struct span rest = span_of(subscriber->arrived.data, subscriber->fed), arrival;
         argument_next(&rest, &arrival);)
        if (load_u16(arrival.data + 8) != 0)
            route_mqtt_add(runner->front, &(struct broker_step){.kind = BROKER_PUBACK,
                                                                .reason = reason,
                                                                .packet = load_u16(arrival.data + 8),
                                                                .connection = subscriber->connection});
    buffer_consume(&subscriber->arrived, subscriber->fed);
    subscriber->fed = 0;
}

/* A message that no command could carry would stop all behind it, so it is refused, and the broker counts that. */
static bool first_is_too_large(const struct route_runner *runner)
{
    enum { COMMAND_EXTRA_BYTES = 1024 };
    const struct front *front = runner->front;
    uint64_t size = (uint64_t)load_u32(runner->subscriber.arrived.data) + COMMAND_EXTRA_BYTES;
    return size > front->access.command_bytes_max || size > front->limits.value_bytes_max;
}

bool route_mqtt_feed(struct route_runner *runner)
{
    struct route_subscriber *subscriber = &runner->subscriber;
    struct buffer reply = {.heap = runner->front->heap};
    for (; route_line_hear(&runner->feeder, &reply); buffer_clear(&reply)) {
        subscriber->has_failed |= reply.data[0] == '-';
        note_ids(subscriber, resp_elements(buffer_span(&reply)));
    }
    buffer_free(&reply);
    if (subscriber->has_failed || subscriber->connection == 0)
        return false;
    if (subscriber->serials == SERIALS_DOUBTED) {
        subscriber->serials = SERIALS_ASKED;
        return subscribe(runner, PACKET_ASK);
    }
    if (subscriber->serials == SERIALS_WRONG)
        put_turned_away(runner);
    if (runner->feeder.awaited > 0 || subscriber->serials == SERIALS_ASKED)
        return true;
    if (subscriber->fed > 0)
        acknowledge_fed(runner, BROKER_SUCCESS);
    while (subscriber->arrived.size > 0 && first_is_too_large(runner)) {
        subscriber->fed = ARGUMENT_HEADER_SIZE + (size_t)load_u32(subscriber->arrived.data);
        acknowledge_fed(runner, BROKER_FAILURE);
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
