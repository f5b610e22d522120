/* The MQTT front as its host sees it (mqtt_front.h). */
#include "front/mqtt/mqtt_front.h"

#include "access/figure_writer.h"
#include "access/service_group.h"
#include "access/option_number.h"
#include "base/compare.h"

enum { OPTION_PROTOCOL, OPTION_QUEUE, OPTION_KEEP_ALIVE, OPTION_EXPIRY, OPTION_ORIGINS };
enum { KEPT_BYTES = 1 << 16, QUEUE_MAX_MAX = 1000000000 };

/* ---- connections ---- */

/* Without memory for the name, the client counts as one without a certificate. */
static void secured(void *connection, struct span name)
{
    if (name.size > 0)
        (void)buffer_append(&((struct mqtt_connection *)connection)->certified, name.data, name.size);
}

static void *host_data(const void *connection)
{
    return ((const struct mqtt_connection *)connection)->host_data;
}

static bool wants_read(const void *state)
{
    const struct mqtt_connection *connection = state;
    return connection->paused.next == NULL ||
           (connection->phase < MQTT_SERVED && connection->input.size < MQTT_SMALL_BYTES);
}

static void *next_resumed(void *front)
{
    struct link *link = list_take(&((struct mqtt_front *)front)->resumed);
    return link != NULL ? LINK_OWNER(link, struct mqtt_connection, paused) : NULL;
}

static struct span output(void *state)
{
    struct mqtt_connection *connection = state;
    return (connection->websocket != NULL ? mqtt_websocket_output : mqtt_output)(connection);
}

static void output_sent(void *state, size_t size)
{
    struct mqtt_connection *connection = state;
    (connection->websocket != NULL ? mqtt_websocket_output_sent : mqtt_output_sent)(connection, size);
}

static bool closing(const void *state)
{
    const struct mqtt_connection *connection = state;
    return connection->websocket != NULL ? mqtt_websocket_closing(connection)
                                         : connection->closing && connection->backlog.bytes == 0;
}

/* ---- turns ---- */

static bool turn(void *state, int64_t now_ns, int64_t wall_ns)
{
    struct mqtt_front *front = state;
    front->wall_ahead_ns = wall_ns - now_ns;
    front->access->handed_in = false;
    front->turn_bytes = 0;
    mqtt_connections_turn(front, now_ns);
    mqtt_system_turn(front, now_ns);
    mqtt_log_turn(front, now_ns);
    bool handed_in = front->access->handed_in; /* a login has asked for the users */
    handed_in |= broker_link_turn(front->link, now_ns);
    if (front->inbound.capacity + front->outbound.capacity > KEPT_BYTES) {
        buffer_free(&front->inbound);
        buffer_free(&front->outbound);
    }
    return handed_in;
}

static int64_t next_ns(const void *state)
{
    const struct mqtt_front *front = state;
    return earlier(earlier(mqtt_connections_next_ns(front), broker_link_next_ns(front->link)),
                   earlier(mqtt_system_next_ns(front), mqtt_log_next_ns(front)));
}

static bool is_stopping(const void *front)
{
    return ((const struct mqtt_front *)front)->life == MQTT_PARTS;
}

/* ---- the front ---- */

static const char *check(const char *const *values)
{
    if (values[OPTION_PROTOCOL] != NULL && !service_group_takes_protocol(values[OPTION_PROTOCOL]))
        return "--mqtt-protocol takes raft, paxos or pbft; leave it out for the protocol of the cluster";
    if (option_number(values[OPTION_QUEUE], QUEUE_MAX_MAX) < 0)
        return "--mqtt-queue-max takes a number of messages up to 1000000000, or 0 to drop no message";
    if (option_number(values[OPTION_KEEP_ALIVE], UINT16_MAX) < 0)
        return "--mqtt-keep-alive-max takes a number of seconds up to 65535, or 0 to let clients choose";
    if (option_number(values[OPTION_EXPIRY], BROKER_NEVER - 1) < 0)
        return "--mqtt-session-expiry-max takes a number of seconds, or 0 to let clients choose";
    return NULL;
}

static void *create(const struct front_setup *setup)
{
    struct heap *heap = setup->access.heap;
    struct mqtt_front *front = heap_alloc(heap, sizeof *front);
    if (front == NULL)
        return NULL;
    int64_t expiry_s = option_number(setup->values[OPTION_EXPIRY], BROKER_NEVER - 1);
    int64_t queue_max = option_number(setup->values[OPTION_QUEUE], QUEUE_MAX_MAX);
    *front =
        (struct mqtt_front){.secret = {setup->secret[0], setup->secret[1]},
                            .queue_max = queue_max > 0 ? (uint32_t)queue_max : BROKER_WHOLE_QUEUE,
                            .keep_alive_s_max = (uint16_t)option_number(setup->values[OPTION_KEEP_ALIVE], UINT16_MAX),
                            .expiry_s_max = expiry_s > 0 ? (uint32_t)expiry_s : BROKER_NEVER,
                            .origins = setup->values[OPTION_ORIGINS],
                            .surroundings = setup->surroundings,
                            .started_ns = setup->access.now_ns,
                            .sweep_ns = INT64_MAX,
                            .inbound.heap = heap,
                            .outbound.heap = heap,
                            .parcels.heap = heap};
    struct link *lists[] = {&front->ready, &front->backlogged, &front->full,    &front->held,
                            &front->large, &front->unread, &front->watched, &front->resumed, &front->restarted, &front->system_listeners};
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++)
        list_init(lists[i]);
    const struct broker_listener listener = {.context = front, .event = mqtt_on_event, .lost = mqtt_on_lost};
    front->link = broker_link_create(&setup->access, setup->values[OPTION_PROTOCOL], &listener);
    if (front->link == NULL)
        return NULL;
    front->access = broker_link_access(front->link);
    return front;
}

static void destroy(void *front)
{
    broker_link_destroy(((struct mqtt_front *)front)->link);
}

static void figures(const void *state, struct buffer *out)
{
    static const struct figure drops[BROKER_DROP_COUNT] = {
        [BROKER_DROP_QUEUE_FULL] = FIGURE_ENTRY(.dropped_queue_full),
        [BROKER_DROP_EXPIRED] = FIGURE_ENTRY(.dropped_expired),
        [BROKER_DROP_SESSION_ENDED] = FIGURE_ENTRY(.dropped_session_ended),
        [BROKER_DROP_REFUSED] = FIGURE_ENTRY(.dropped_refused),
        [BROKER_DROP_NO_MEMORY] = FIGURE_ENTRY(.dropped_no_memory)};
    const struct mqtt_front *front = state;
    struct broker_status status;
    figure_put(out, .connections, front->connection_count);
    figure_put(out, .requests, front->requests);
    figure_put(out, .errors, front->errors);
    figure_put(out, .skipped, front->skipped);
    if (!broker_link_status(front->link, &status))
        return;
    figure_put(out, .sessions, status.sessions);
    figure_put(out, .subscriptions, status.subscriptions);
    figure_put(out, .retained, status.retained);
    figure_put(out, .queued, status.queued);
    uint64_t dropped = 0;
    for (size_t i = 0; i < BROKER_DROP_COUNT; i++) {
        figure_write_unsigned(out, drops[i], status.dropped[i]);
        dropped += status.dropped[i];
    }
    figure_put(out, .dropped, dropped);
}

const struct front_kind mqtt_front_kind = {
    .name = "mqtt",
    .group = BROKER_GROUP,
    .service = BROKER_SERVICE,
    .port = {"mqtt-port", "PORT", NULL, "the port for MQTT, also over WebSocket"},
    .host = {"mqtt-host", "HOST", NULL,
             "the address on which the ports for MQTT listen (default: the host of --listen)"},
    .tls = {.port = {"mqtt-tls-port", "PORT", NULL,
                     "the port for MQTT with TLS; a client's certificate names its user"},
            .protocols = "\004mqtt\010http/1.1",
            .secured = secured},
    .options =
        {[OPTION_PROTOCOL] = {"mqtt-protocol", "NAME", NULL,
                              "the protocol of the group `mqtt`, if this node creates it: raft, paxos or pbft "
                              "(default: that of the cluster)"},
         [OPTION_QUEUE] = {"mqtt-queue-max", "N", "0",
                           "drop the messages for a session that has this many waiting; with 0, none is dropped, "
                           "and publishers are refused when the memory is full"},
         [OPTION_KEEP_ALIVE] = {"mqtt-keep-alive-max", "SECONDS", "0",
                                "the keep-alive that MQTT 5 clients get if they ask for a longer one, or for "
                                "none; with 0, they choose"},
         [OPTION_EXPIRY] = {"mqtt-session-expiry-max", "SECONDS", "0",
                            "how long a session outlasts its connection at most; with 0, clients choose"},
         [OPTION_ORIGINS] =
             {"mqtt-origins", "ORIGIN,...", NULL,
              "the web sites whose pages may connect without a password, such as https://example.org, or * for all"}},
    .proxies = {"mqtt-proxies", "ADDRESS[/BITS],...", NULL,
                "the load balancers that begin their connections with a header of the PROXY protocol"},
    .connections_max = MQTT_CONNECTIONS_MAX,
    .check = check,
    .create = create,
    .destroy = destroy,
    .stop = mqtt_stop,
    .is_stopping = is_stopping,
    .turn = turn,
    .next_ns = next_ns,
    .figures = figures,
    .accept = mqtt_accept,
    .host_data = host_data,
    .receive = mqtt_receive,
    .input_over = mqtt_input_over,
    .wants_read = wants_read,
    .next_resumed = next_resumed,
    .next_ready = mqtt_next_ready,
    .output = output,
    .output_sent = output_sent,
    .closing = closing,
    .disconnected = mqtt_disconnected,
    .next_watched = mqtt_next_watched,
    .watched = mqtt_watched,
};
