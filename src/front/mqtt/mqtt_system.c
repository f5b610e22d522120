/* The topics under $SYS/broker/, with Mosquitto's names (mqtt_front.h). They tell of this node, so the front makes them
 * itself: for each new subscription as if they were retained, and then now and then while the connection lasts. */
#include <inttypes.h>
#include <stdio.h>

#include "base/hash.h"
#include "base/time.h"
#include "base/version.h"
#include "front/mqtt/mqtt_front.h"

enum {
    TOPIC_UPTIME,
    TOPIC_VERSION,
    TOPIC_RECEIVED_BYTES,
    TOPIC_SENT_BYTES,
    TOPIC_PACKETS,
    TOPIC_RECEIVED,
    TOPIC_SENT,
    /* These are of the whole cluster, and are left out at a node without a copy. */
    TOPIC_CONNECTED,
    TOPIC_DISCONNECTED,
    TOPIC_SESSIONS,
    TOPIC_SUBSCRIPTIONS,
    TOPIC_RETAINED,
    TOPIC_STORED,
    TOPIC_DROPPED,
    TOPIC_COUNT
};
static const char *const topics[TOPIC_COUNT] = {
    "uptime", "version", "bytes/received", "bytes/sent", "messages/received", "publish/messages/received",
    "publish/messages/sent", "clients/connected", "clients/disconnected", "clients/total", "subscriptions/count",
    "retained messages/count", "store/messages/count", "publish/messages/dropped"};

enum { FILTERS_MAX = 32, TOPIC_SIZE = 64 };
static const int64_t INTERVAL_NS = 10 * NS_PER_S;

struct mqtt_system {
    struct mqtt_connection *connection;
    struct link link;
    int64_t due_ns;
    uint32_t count;
    struct system_filter {
        uint64_t hash;   /* of its text */
        uint16_t topics; /* a bit for each that it matches */
        uint16_t packet; /* of the SUBSCRIBE that has not been answered yet, or 0 */
    } filters[FILTERS_MAX];
};

static struct span topic_at(unsigned place, char out[TOPIC_SIZE])
{
    snprintf(out, TOPIC_SIZE, "$SYS/broker/%s", topics[place]);
    return span_string(out);
}

static void send_topics(struct mqtt_connection *connection, unsigned wanted, bool retain)
{
    struct mqtt_front *front = connection->front;
    struct broker_status all = {0};
    unsigned end = broker_link_status(front->link, &all) ? TOPIC_COUNT : TOPIC_CONNECTED;
    uint64_t values[TOPIC_COUNT] = {(uint64_t)((front->access->now_ns - front->started_ns) / NS_PER_S), 0,
        front->received_bytes, front->sent_bytes, front->requests, front->received_messages, front->sent_messages,
        all.connections, all.sessions - all.connections, all.sessions, all.subscriptions, all.retained, all.messages};
    for (size_t cause = 0; cause < BROKER_DROP_COUNT; cause++)
        values[TOPIC_DROPPED] += all.dropped[cause];
    for (unsigned place = 0; place < end; place++) {
        char topic[TOPIC_SIZE], number[32];
        snprintf(number, sizeof number, "%" PRIu64 "%s", values[place], place == TOPIC_UPTIME ? " seconds" : "");
        const char *payload = place == TOPIC_VERSION ? "lockstep version " LOCKSTEP_VERSION : number;
        if ((wanted >> place & 1) != 0)
            mqtt_send_own(connection, &(struct broker_message){.topic = topic_at(place, topic),
                                                               .payload = span_string(payload),
                                                               .retain = retain});
    }
}

static void schedule(struct mqtt_system *system)
{
    struct mqtt_front *front = system->connection->front;
    system->due_ns = access_clock_ns(front->access) + INTERVAL_NS;
    list_append(&front->system_listeners, &system->link);
}

/* False: the connection is ended. */
static bool make_room(struct mqtt_connection *connection)
{
    if (connection->system == NULL &&
        (connection->system = heap_alloc_zero(connection->front->access->heap, sizeof *connection->system)) != NULL) {
        connection->system->connection = connection;
        schedule(connection->system);
    }
    if (connection->system == NULL)
        mqtt_lacks_memory(connection);
    else if (connection->system->count == FILTERS_MAX)
        mqtt_fail(connection, MQTT_OVER_QUOTA, "the client has more than 32 filters that match topics under $SYS");
    return connection->phase != MQTT_ENDING;
}

void mqtt_system_note(struct mqtt_connection *connection, struct span filter, uint16_t packet)
{
    struct system_filter noted = {.hash = hash_keyed(connection->front->secret, filter.data, filter.size),
                                  .packet = packet};
    struct mqtt_system *system = connection->system;
    char topic[TOPIC_SIZE];
    for (uint32_t i = 0; system != NULL && i < system->count; i++)
        if (system->filters[i].hash == noted.hash)
            system->filters[i] = system->filters[--system->count];
    for (unsigned place = 0; packet != 0 && place < TOPIC_COUNT; place++)
        noted.topics |= (uint16_t)(mqtt_filter_matches(filter, topic_at(place, topic)) << place);
    if (noted.topics != 0 && make_room(connection))
        connection->system->filters[connection->system->count++] = noted;
}

/* The topics of the filters with that `packet`, which count as answered from now on. */
static unsigned take_topics(struct mqtt_system *system, uint16_t packet)
{
    unsigned wanted = 0;
    for (struct system_filter *at = system->filters; at < system->filters + system->count; at++) {
        wanted |= at->packet == packet ? at->topics : 0u;
        at->packet = at->packet == packet ? 0 : at->packet;
    }
    return wanted;
}

void mqtt_system_subscribed(struct mqtt_connection *connection, uint16_t packet)
{
    if (connection->system != NULL)
        send_topics(connection, take_topics(connection->system, packet), true);
}

void mqtt_system_forget(struct mqtt_connection *connection)
{
    if (connection->system != NULL)
        link_remove(&connection->system->link);
    heap_free(connection->front->access->heap, connection->system);
}

int64_t mqtt_system_next_ns(const struct mqtt_front *front)
{
    const struct link *listeners = &front->system_listeners;
    return list_is_empty(listeners) ? INT64_MAX : LINK_OWNER(listeners->next, struct mqtt_system, link)->due_ns;
}

void mqtt_system_turn(struct mqtt_front *front, int64_t now_ns)
{
    while (mqtt_system_next_ns(front) <= now_ns) {
        struct mqtt_system *system = LINK_OWNER(list_take(&front->system_listeners), struct mqtt_system, link);
        schedule(system);
        system->due_ns = system->due_ns > now_ns ? system->due_ns : now_ns + INTERVAL_NS;
        if (system->connection->phase == MQTT_SERVED && mqtt_has_user(system->connection))
            send_topics(system->connection, take_topics(system, 0) & ~(1u << TOPIC_VERSION), false);
    }
}
