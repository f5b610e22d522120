/* CONNECT and CONNACK (MQTT 5, sections 3.1 and 3.2), and what a connection's user may do (mqtt_front.h).
 *
 * A topic counts as a channel of the ACL, and so does the text of a filter. A filter with wildcards may match topics
 * that the user's patterns do not, and a session may outlast its rights, so each message is judged again when it is
 * sent. */
#include <inttypes.h>
#include <stdio.h>

#include "base/hash.h"
#include "base/time.h"
#include "front/mqtt/mqtt_front.h"
#include "node/node_clocks.h"

enum { OLD_RECEIVE_MAX = 4096 /* for a client that names none */, MADE_UP_SIZE = 48 };
/* Clients wait longer than this for a CONNACK. One that does not closes its socket. */
static const int64_t YOUNG_NS = 2 * NS_PER_S;

/* ---- rights ---- */

static void record(const struct mqtt_connection *connection, enum denial_kind kind, struct span user,
                   struct span object)
{
    users_record_denial(
        connection->front->access->users,
        &(struct outside_denial){
            .kind = kind, .user = user, .object = object, .front = "mqtt", .address = connection->client.address});
}

static struct span only_argument(const void *context, uint32_t place)
{
    (void)place;
    return *(const struct span *)context;
}

bool mqtt_is_system_topic(struct span topic)
{
    size_t size = strlen("$SYS");
    return topic.size >= size && memcmp(topic.data, "$SYS", size) == 0 &&
           (topic.size == size || topic.data[size] == '/');
}

struct span mqtt_bridge_of(struct span topic)
{
    size_t before = strlen(MQTT_BRIDGES_TOPIC "/"), behind = strlen("/state");
    return mqtt_filter_matches(span_string(MQTT_BRIDGES_TOPIC "/+/state"), topic)
               ? span_of(topic.data + before, topic.size - before - behind)
               : span_string("");
}

/* A bridge of MQTT 5 does not say that it is one, so any client may. */
static bool is_own_state(const struct mqtt_connection *connection, struct span topic)
{
    return connection->name.size > 0 && span_equal(mqtt_bridge_of(topic), buffer_span(&connection->name));
}

static struct denial denial_of(const struct mqtt_connection *connection, uint16_t op, const struct span *name)
{
    const struct known_user *user = connection->place.user;
    if (op == OP_PUBLISH && mqtt_is_system_topic(*name) && !is_own_state(connection, *name))
        return (struct denial){.kind = DENIED_CHANNEL, .object = *name};
    if (!user->restricted)
        return (struct denial){.kind = DENIED_NOTHING};
    const struct user_names names = {user->name, buffer_span(&connection->name)};
    return user_judge(
        user->selectors,
        &(struct user_request){
            .spec = command_by_op(op), .argc = 1, .argument = only_argument, .context = name, .names = &names});
}

bool mqtt_may(const struct mqtt_connection *connection, uint16_t op, struct span name)
{
    return denial_of(connection, op, &name).kind == DENIED_NOTHING;
}

bool mqtt_judge(struct mqtt_connection *connection, uint16_t op, struct span name)
{
    struct denial denial = denial_of(connection, op, &name);
    if (denial.kind != DENIED_NOTHING)
        record(connection, denial.kind, connection->place.user->name, denial.object);
    return denial.kind == DENIED_NOTHING;
}

/* The proof is looked at only until the sweep has seen the change of the users. */
static bool user_is_on(const struct mqtt_connection *connection)
{
    const struct mqtt_front *front = connection->front;
    const struct known_user *user = connection->place.user;
    return user != NULL &&
           (front->revocations == front->access->users->revocations || proof_holds(user, connection->proof));
}

bool mqtt_may_leave_will(const struct mqtt_connection *connection)
{
    return connection->will.size == 0 ||
           (user_is_on(connection) && mqtt_may(connection, OP_PUBLISH, buffer_span(&connection->will)));
}

bool mqtt_has_user(struct mqtt_connection *connection)
{
    if (user_is_on(connection))
        return true;
    mqtt_fail(connection, MQTT_NOT_AUTHORIZED,
              "the user of this connection has been deleted or switched off, or its password has changed");
    return false;
}

size_t mqtt_input_bytes_max(const struct mqtt_connection *connection)
{
    const struct known_user *user = connection->place.user;
    size_t most = broker_link_step_bytes_max(connection->front->link);
    uint64_t own = user != NULL ? user->limits[USER_REQUEST] : MQTT_CONNECT_BYTES_MAX;
    return own != 0 && own < most ? (size_t)own : most;
}

/* ---- who ---- */

static void users_read(const struct ask *ask, const struct answer *answer)
{
    struct mqtt_connection *connection = mqtt_find(ask->context, ask->note);
    if (connection == NULL)
        return;
    connection->knows_users = answer->kind == ANSWER_VALUE;
    connection->front->retry_ns = connection->front->access->now_ns;
    if (!connection->knows_users)
        mqtt_fail(connection, MQTT_UNAVAILABLE, "this node cannot reach a majority of its cluster; connect to another");
}

/* After a linearizable read of `default`, this node's copy has every user that was set before the login. What the node
 * has found on its disk may be from before there was a password, so nobody is judged by that. */
static bool knows_users(struct mqtt_connection *connection)
{
    struct access *access = connection->front->access;
    if (!connection->asks_for_users) {
        struct buffer command = {.heap = access->heap};
        connection->asks_for_users = users_question(access->users, &command) &&
                                     ask_begin(access, &(struct ask){.read = true,
                                                                     .command = buffer_span(&command),
                                                                     .done = users_read,
                                                                     .context = connection->front,
                                                                     .note = connection->number});
        buffer_free(&command);
    }
    return connection->knows_users && access->users->confirmed;
}

/* Any page that somebody opens can connect to the nodes that the browser reaches, and with the browser's certificate.
 * So it is not enough if it needs no password, whatever it sends. */
static bool knows_password(const struct users *users, const struct mqtt_packet *packet)
{
    static const uint8_t no_hash[USER_HASH_SIZE];
    const struct known_user *user = users_find(users, packet->user.size > 0 ? packet->user : span_string(USER_DEFAULT));
    return user != NULL && packet->password.size > 0 && !users_admit(users, user, no_hash);
}

/* By name and password, else by its certificate, else as "default". NULL: there is none, and the connection is ended.
 */
static struct known_user *user_of(struct mqtt_connection *connection, const struct mqtt_packet *packet)
{
    const struct users *users = connection->front->access->users;
    struct known_user *anybody = users_demand_login(users) ? NULL : users_find(users, span_string(USER_DEFAULT));
    if (connection->is_from_stranger && !knows_password(users, packet)) {
        mqtt_fail(connection, MQTT_NOT_AUTHORIZED,
                  "a web page needs a password, unless --mqtt-origins lists its origin");
        return NULL;
    }
    if (packet->user.size > 0 || packet->password.size > 0) {
        struct span name = packet->user.size > 0 ? packet->user : span_string(USER_DEFAULT);
        struct known_user *user = users_find(users, name);
        uint8_t hash[USER_HASH_SIZE];
        user_hash(packet->password, hash);
        connection->proof = proof_by_password(users, hash);
        if (users_admit(users, user, hash))
            return user;
        /* Many devices always send some name. */
        if (user != NULL || users_find_trace(users, name) != NULL || anybody == NULL || anybody->restricted) {
            record(connection, DENIED_LOGIN,
                   span_of(name.data, name.size < USER_NAME_SIZE_MAX ? name.size : USER_NAME_SIZE_MAX),
                   span_string("CONNECT"));
            mqtt_fail(connection, MQTT_BAD_LOGIN,
                      "the user name or the password is wrong, or the user is switched off");
            return NULL;
        }
    }
    struct known_user *user = certified_user(users, buffer_span(&connection->certified), anybody);
    connection->proof = (struct proof){users->version, user == anybody ? PROOF_NOTHING : PROOF_CERTIFICATE};
    if (user == NULL)
        mqtt_fail(connection, MQTT_NOT_AUTHORIZED, "this cluster needs a user name and a password");
    return user;
}

/* ---- CONNECT ---- */

/* No client can guess it, and so end that session. */
static struct span make_up_identifier(const struct mqtt_connection *connection, char out[MADE_UP_SIZE])
{
    const struct mqtt_front *front = connection->front;
    uint64_t halves[2];
    for (uint64_t i = 0; i < 2; i++) {
        const uint64_t source[] = {node_id(front->access->node), node_incarnation(front->access->node),
                                   connection->number, i};
        halves[i] = hash_keyed(front->secret, source, sizeof source);
    }
    snprintf(out, MADE_UP_SIZE, "auto-%016" PRIx64 "%016" PRIx64, halves[0], halves[1]);
    return span_string(out);
}

static void take_settings(struct mqtt_connection *connection, const struct mqtt_packet *packet)
{
    uint16_t most_s = connection->front->keep_alive_s_max;
    uint32_t aliases = mqtt_property_number(packet->properties, MQTT_TOPIC_ALIAS_MAXIMUM, 0);
    connection->aliases_max = (uint16_t)(aliases < MQTT_ALIASES_MAX ? aliases : MQTT_ALIASES_MAX);
    connection->is_nameless = packet->client.size == 0;
    connection->is_bridge = packet->is_bridge;
    connection->keep_alive_set = connection->version == MQTT_5 && most_s != 0 &&
                                 (packet->keep_alive_s == 0 || packet->keep_alive_s > most_s);
    /* It begins to run with the CONNACK. */
    mqtt_set_patience(connection, 0);
    connection->keep_alive_s = connection->keep_alive_set ? most_s : packet->keep_alive_s;
}

struct arrival {
    int64_t earliest_us, latest_us;
};

/* When its CONNECT came, by the median of the nodes' clocks, or by this node's clock if they have none. It is asked
 * after a round trip, since a node that was cut off may have had no other clock to compare with. */
static struct arrival arrival_of(const struct mqtt_connection *connection)
{
    const struct mqtt_front *front = connection->front;
    struct clock_figure offset_ns = node_clock_report(front->access->node).offset_ns;
    int64_t arrived_ns = connection->arrived_ns != 0 ? connection->arrived_ns : front->access->now_ns;
    int64_t wall_ns = arrived_ns + front->wall_ahead_ns;
    if (!offset_ns.known)
        offset_ns = (struct clock_figure){0};
    return (struct arrival){(wall_ns - offset_ns.value - offset_ns.error) / NS_PER_US,
                            (wall_ns - offset_ns.value + offset_ns.error) / NS_PER_US};
}

static void join(struct mqtt_connection *connection, const struct mqtt_packet *packet)
{
    struct mqtt_front *front = connection->front;
    char made_up[MADE_UP_SIZE];
    bool old = connection->version != MQTT_5;
    uint32_t receive_max = mqtt_property_number(packet->properties, MQTT_RECEIVE_MAXIMUM, OLD_RECEIVE_MAX);
    struct broker_step step = {
        .kind = BROKER_CONNECT,
        .connect = {.client = packet->client.size > 0 ? packet->client : make_up_identifier(connection, made_up),
                    .owner = connection->place.user->name,
                    .replaces_owner = connection->replaces_owner,
                    .clean_start = packet->clean,
                    .has_will = packet->has_will,
                    .closes_on_failure = old,
                    .receive_max = (uint16_t)receive_max,
                    .expiry_s = mqtt_property_number(packet->properties, MQTT_SESSION_EXPIRY,
                                                     old && !packet->clean ? BROKER_NEVER : 0),
                    .will_delay_s = mqtt_property_number(packet->will_properties, MQTT_WILL_DELAY, 0),
                    .queue_max = front->queue_max,
                    .first_unknown = connection->first_unknown,
                    .arrived_us = arrival_of(connection).earliest_us}};
    if (broker_link_level(front->link) >= LEVEL_REVOCATION) {
        step.connect.version = connection->proof.version;
        step.connect.means = connection->proof.means;
        step.connect.birth = users_birth(connection->place.user->text);
    }
    connection->expiry_set = step.connect.expiry_s > front->expiry_s_max;
    if (connection->expiry_set)
        step.connect.expiry_s = front->expiry_s_max;
    if (packet->client.size > 0) {
        connection->client_hash = hash_keyed(front->secret, packet->client.data, packet->client.size);
        mqtt_take_waiting_of(front, connection->client_hash);
    }
    if (packet->has_will && (!mqtt_message_of(front, packet, &step.message) ||
                             !buffer_append(&connection->will, packet->topic.data, packet->topic.size))) {
        mqtt_lacks_memory(connection);
        return;
    }
    if (!mqtt_step_fits(connection, &step))
        return;
    take_settings(connection, packet);
    connection->session_lasts = step.connect.expiry_s > 0;
    connection->phase = MQTT_JOINING;
    mqtt_add_step(connection, &step);
}

/* Without a copy of the broker, even a CONNECT that nothing holds up waits for two reads of the users and an update. */
static int64_t young_ns(const struct mqtt_connection *connection)
{
    return YOUNG_NS + (connection->is_forwarded ? 3 * node_travel_ns(connection->front->access->node) : 0);
}

static void log_in_again(struct mqtt_connection *connection)
{
    connection->will.size = 0;
    users_leave_place(&connection->place);
    mqtt_greet_again(connection);
}

/* If the other CONNECT seems to be much later, either this one is no longer young, or a clock was wrong. */
void mqtt_overtaken(struct mqtt_connection *connection, const struct broker_event *event)
{
    int64_t latest_us = arrival_of(connection).latest_us;
    int64_t other_us = event->last_arrived_us;
    connection->is_outdated = other_us > latest_us && other_us <= latest_us + young_ns(connection) / NS_PER_US;
    connection->first_unknown = event->last_connect + 1;
    connection->was_overtaken = true;
    connection->knows_users = connection->asks_for_users = connection->replaces_owner = false;
    log_in_again(connection);
}

/* A session is not kept for a user that has been deleted. Nor is it kept for "default" while anybody can be that user,
 * or nobody. So a device that used to connect without a login can be given a user of its own. */
static bool protects_sessions(const struct users *users, struct span name)
{
    const struct known_user *owner = users_find(users, name);
    if (owner != NULL && span_equal(name, span_string(USER_DEFAULT)))
        return users_demand_login(users) && user_has_flag(owner->text, "on");
    return owner != NULL;
}

/* The second CONNECT knows of no more CONNECTs than the first, so it is overtaken if the owner changes in between. */
void mqtt_owned_by_another(struct mqtt_connection *connection, const struct broker_event *event)
{
    connection->replaces_owner = !protects_sessions(connection->front->access->users, event->owner);
    if (connection->replaces_owner)
        log_in_again(connection);
    else
        mqtt_dismiss(
            connection, MQTT_BAD_CLIENT_ID,
            "another user has a session with this client identifier; choose another, or have that user end it");
}

/* Its client has probably gone on at another node, although its close has not arrived here. If not, it connects again.
 * Some clients would not do so after a CONNACK with a failure. */
static bool is_given_up(struct mqtt_connection *connection)
{
    bool is_young = connection->front->access->now_ns - connection->accepted_ns <= young_ns(connection);
    if (!connection->was_overtaken || connection->is_over || (is_young && !connection->is_outdated))
        return false;
    connection->front->errors++;
    mqtt_leave(connection, (struct broker_disconnect){0});
    return true;
}

/* At a node without a copy of the broker, every CONNECT for an existing session is overtaken once. So the age counts
 * from the CONNECT there, or a client with a slow handshake would be given up at every attempt. */
static void note_known_connects(struct mqtt_connection *connection)
{
    struct broker_status known;
    bool has_copy = broker_link_status(connection->front->link, &known);
    connection->first_unknown = has_copy ? known.last_connect + 1 : 1;
    connection->is_forwarded = !has_copy;
    if (!has_copy)
        connection->accepted_ns = 0;
    mqtt_set_patience(connection, connection->patience_ns); /* so the next turn notes the time */
}

bool mqtt_take_connect(struct mqtt_connection *connection, const struct mqtt_packet *packet, struct span bytes)
{
    struct mqtt_property method;
    if (connection->first_unknown == 0)
        note_known_connects(connection);
    connection->packet_bytes_max = mqtt_property_number(packet->properties, MQTT_MAXIMUM_PACKET_SIZE, UINT32_MAX);
    if (connection->front->life != MQTT_RUNS) {
        mqtt_fail(connection, MQTT_UNAVAILABLE, "this node is stopping; connect again");
        return true;
    }
    if (mqtt_property_find(packet->properties, MQTT_AUTH_METHOD, &method)) {
        mqtt_fail(connection, MQTT_BAD_AUTH_METHOD, "log in with a user name and a password, or with a certificate");
        return true;
    }
    buffer_clear(&connection->name);
    if (packet->client.size > 0 && !buffer_append(&connection->name, packet->client.data, packet->client.size)) {
        mqtt_lacks_memory(connection);
        return true;
    }
    if (packet->client.size == 0 &&
        (connection->version == MQTT_31 || (!packet->clean && connection->version != MQTT_5))) {
        mqtt_fail(connection, MQTT_BAD_CLIENT_ID, "a lasting session, or one of MQTT 3.1, needs a client identifier");
        return true;
    }
    if (!knows_users(connection))
        return false;
    struct known_user *user = is_given_up(connection) ? NULL : user_of(connection, packet);
    if (user == NULL)
        return true;
    if (!users_take_place(connection->front->access->users, &connection->place, user, &connection->client)) {
        mqtt_fail(connection, MQTT_OVER_QUOTA, "the user has as many connections as its maxconnections allows");
        return true;
    }
    /* Bridges leave a will under $SYS unless they are told not to, so one that is forbidden is only dropped. */
    struct mqtt_packet admitted = *packet;
    admitted.has_will = packet->has_will && mqtt_judge(connection, OP_PUBLISH, packet->topic);
    if (packet->has_will && !admitted.has_will && !mqtt_is_system_topic(packet->topic))
        mqtt_fail(connection, MQTT_NOT_AUTHORIZED, "the user may not publish to the topic of the will");
    else if (!buffer_append(&connection->greeting, bytes.data, bytes.size))
        mqtt_lacks_memory(connection);
    else /* one that has gone gets a session of its own, which ends with its last message */
        join(connection, connection->is_over ? &(struct mqtt_packet){.clean = true} : &admitted);
    return true;
}

/* ---- CONNACK ---- */

static bool describe(const struct mqtt_connection *connection, struct buffer *out)
{
    char made_up[MADE_UP_SIZE];
    const struct mqtt_property always[] = {
        {.id = MQTT_RECEIVE_MAXIMUM, .number = MQTT_RECEIVE_MAX},
        {.id = MQTT_TOPIC_ALIAS_MAXIMUM, .number = MQTT_ALIASES_MAX},
        {.id = MQTT_MAXIMUM_PACKET_SIZE, .number = (uint32_t)mqtt_input_bytes_max(connection)}};
    for (size_t i = 0; i < sizeof always / sizeof always[0]; i++)
        if (!mqtt_property_append(out, &always[i]))
            return false;
    if (connection->keep_alive_set &&
        !mqtt_property_append(
            out, &(struct mqtt_property){.id = MQTT_SERVER_KEEP_ALIVE, .number = connection->keep_alive_s}))
        return false;
    if (connection->expiry_set &&
        !mqtt_property_append(
            out, &(struct mqtt_property){.id = MQTT_SESSION_EXPIRY, .number = connection->front->expiry_s_max}))
        return false;
    return !connection->is_nameless ||
           mqtt_property_append(out, &(struct mqtt_property){.id = MQTT_ASSIGNED_CLIENT_ID,
                                                             .bytes = make_up_identifier(connection, made_up)});
}

void mqtt_welcome(struct mqtt_connection *connection, const struct broker_event *event)
{
    struct buffer *properties = &connection->front->outbound;
    char count[24];
    buffer_free(&connection->greeting);
    buffer_clear(properties);
    if (connection->version == MQTT_5 && !describe(connection, properties)) {
        mqtt_lacks_memory(connection);
        return;
    }
    size_t needed = properties->size;
    snprintf(count, sizeof count, "%" PRIu64, event->dropped);
    if (event->dropped > 0)
        (void)mqtt_property_append(properties, &(struct mqtt_property){.id = MQTT_USER_PROPERTY,
                                                                       .bytes = span_string("dropped"),
                                                                       .value = span_string(count)});
    struct mqtt_packet packet = {.type = MQTT_CONNACK,
                                 .session_present = event->session_present && connection->version != MQTT_31,
                                 .properties = buffer_span(properties)};
    if (!mqtt_client_takes(connection, &packet))
        packet.properties.size = needed;
    mqtt_send(connection, &packet);
    if (connection->phase == MQTT_ENDING)
        return;
    connection->phase = MQTT_SERVED;
    mqtt_set_patience(connection, connection->keep_alive_s * NS_PER_S * 3 / 2);
    connection->front->retry_ns = connection->front->access->now_ns; /* for the packets behind the CONNECT */
}
