/* The connections of the MQTT front (mqtt_front.h): their bytes, their deadlines and their ends.
 *
 * Deadlines have no queue. One sweep over all connections runs when the earliest may be due, and at most a few times a
 * second, so a packet costs no more than putting its connection on a list. */
#include <stdio.h>

#include "base/array.h"
#include "base/time.h"
#include "front/mqtt/mqtt_front.h"
#include "node/node_admission.h"

enum {
    PLACE_BITS = 20,
    MEMORY_BYTES_MAX = 512 << 20,
    STALLED_SWEEPS_MAX = 10,
};
_Static_assert(MQTT_CONNECTIONS_MAX <= 1 << PLACE_BITS, "a connection's number has room for its place");

static const int64_t GREETING_NS = 10 * NS_PER_S, PARTING_NS = 2 * NS_PER_S;
static const int64_t SWEEP_NS = 200 * NS_PER_MS, RETRY_NS = 10 * NS_PER_MS;
static const int64_t HELD_UP_NS = 500 * NS_PER_MS; /* by which a client with the shortest keep-alive may be late */

uint64_t mqtt_memory_share(const struct mqtt_front *front)
{
    uint64_t share = node_reserve_bytes(front->access->node) / 2;
    return share < MEMORY_BYTES_MAX ? share : MEMORY_BYTES_MAX;
}

bool mqtt_memory_is_short(const struct mqtt_front *front)
{
    return heap_used(front->access->heap) > mqtt_memory_share(front);
}

/* Well before it is short, since no more is queued from there on, and so its use would stay just below that mark. */
static bool memory_is_wanted(const struct mqtt_front *front)
{
    return heap_used(front->access->heap) > mqtt_memory_share(front) / 2;
}

bool mqtt_memory_is_plenty(const struct mqtt_front *front)
{
    return heap_used(front->access->heap) < mqtt_memory_share(front) / 4;
}

bool mqtt_memory_is_spent(const struct mqtt_front *front)
{
    return heap_used(front->access->heap) > mqtt_memory_share(front) / 2 * 3;
}

static void trim(struct buffer *buffer)
{
    if (buffer->size == 0 && buffer->capacity > MQTT_KEPT_BYTES)
        buffer_free(buffer);
}

/* ---- aliases ---- */

bool mqtt_alias_set(struct mqtt_front *front, struct mqtt_aliases *aliases, uint32_t alias, struct span topic)
{
    struct heap *heap = front->access->heap;
    if (mqtt_memory_is_short(front) && topic.size > MQTT_SMALL_BYTES / MQTT_ALIASES_MAX)
        return false;
    while (aliases->count < alias)
        if (!array_append(heap, &aliases->topics, &aliases->count, &aliases->capacity, (struct span){0}))
            return false;
    void *copy = heap_resize(heap, (void *)(uintptr_t)aliases->topics[alias - 1].data, topic.size);
    if (copy != NULL)
        aliases->topics[alias - 1] = span_of(memcpy(copy, topic.data, topic.size), topic.size);
    return copy != NULL;
}

static void free_aliases(struct heap *heap, struct mqtt_aliases *aliases)
{
    for (uint32_t i = 0; i < aliases->count; i++)
        heap_free(heap, (void *)(uintptr_t)aliases->topics[i].data);
    heap_free(heap, aliases->topics);
}

/* ---- beginning and ending ---- */

void mqtt_set_patience(struct mqtt_connection *connection, int64_t patience_ns)
{
    connection->patience_ns = patience_ns;
    connection->deadline_ns = INT64_MAX;
    if (patience_ns != 0 && connection->restarted.next == NULL)
        list_append(&connection->front->restarted, &connection->restarted);
}

static bool kill_client(struct outside_client *client)
{
    struct mqtt_connection *connection = LINK_OWNER(client, struct mqtt_connection, client);
    mqtt_fail(connection, MQTT_ADMINISTRATIVE, "an operator has closed this connection with CLIENT KILL");
    return true;
}

void *mqtt_accept(void *state, const char *peer, const char *local, void *host_data)
{
    struct mqtt_front *front = state;
    struct heap *heap = front->access->heap;
    if (front->connection_count == MQTT_CONNECTIONS_MAX)
        return NULL;
    if (front->free_place == 0) {
        if (!array_append(heap, &front->places, &front->place_count, &front->place_capacity, (struct mqtt_place){0}))
            return NULL;
        front->free_place = front->place_count;
    }
    struct mqtt_connection *connection = heap_alloc(heap, sizeof *connection);
    if (connection == NULL)
        return NULL;
    uint32_t place = front->free_place - 1;
    *connection = (struct mqtt_connection){.front = front,
                                           .host_data = host_data,
                                           .number = ++front->accepted << PLACE_BITS | place,
                                           .packet_bytes_max = UINT32_MAX,
                                           .input.heap = heap,
                                           .greeting.heap = heap,
                                           .output.heap = heap,
                                           .backlog.pieces.heap = heap,
                                           .deferred.pieces.heap = heap,
                                           .certified.heap = heap,
                                           .will.heap = heap,
                                           .name.heap = heap};
    outside_client_init(&connection->client, peer, local, access_clock_ns(front->access), kill_client);
    front->free_place = front->places[place].next_free;
    front->places[place].connection = connection;
    front->connection_count++;
    mqtt_set_patience(connection, GREETING_NS);
    return connection;
}

static uint32_t place_of(uint64_t number)
{
    return (uint32_t)(number & ((1U << PLACE_BITS) - 1));
}

struct mqtt_connection *mqtt_find(const struct mqtt_front *front, uint64_t number)
{
    uint32_t place = place_of(number);
    struct mqtt_connection *connection = place < front->place_count ? front->places[place].connection : NULL;
    return connection != NULL && connection->number == number ? connection : NULL;
}

void mqtt_add_step(struct mqtt_connection *connection, struct broker_step *step)
{
    step->connection = connection->number;
    broker_link_add(connection->front->link, step);
}

static void detach(struct mqtt_connection *connection, struct broker_disconnect how)
{
    how.drops_will |= !mqtt_may_leave_will(connection);
    if (mqtt_is_attached(connection))
        mqtt_add_step(connection, &(struct broker_step){.kind = BROKER_DISCONNECT, .disconnect = how});
}

/* Closing a socket that still gets bytes resets it, and then the client may never read why. So one that is told why has
 * a moment to close it itself. */
static void begin_ending(struct mqtt_connection *connection, bool told)
{
    connection->phase = MQTT_ENDING;
    connection->closing = !told || connection->is_over;
    users_leave_place(&connection->place);
    mqtt_backlog_clear(&connection->deferred);
    mqtt_set_patience(connection, PARTING_NS);
    mqtt_mark_ready(connection);
    if (connection->paused.next != NULL)
        list_append(&connection->front->resumed, &connection->paused);
}

void mqtt_leave(struct mqtt_connection *connection, struct broker_disconnect how)
{
    if (connection->phase == MQTT_ENDING)
        return;
    detach(connection, how);
    begin_ending(connection, false);
}

/* The return code of a CONNACK in version 3.1.1; 0: it has none for that. */
static uint8_t old_return_code(uint8_t reason)
{
    static const uint8_t reasons[] = {MQTT_BAD_VERSION, MQTT_BAD_CLIENT_ID, MQTT_UNAVAILABLE, MQTT_BAD_LOGIN,
                                      MQTT_NOT_AUTHORIZED};
    const uint8_t *at = memchr(
        reasons, reason == MQTT_OVER_QUOTA || reason == MQTT_SHUTTING_DOWN ? MQTT_UNAVAILABLE : reason, sizeof reasons);
    return at != NULL ? (uint8_t)(at - reasons + 1) : 0;
}

static bool tell_why(struct mqtt_connection *connection, uint8_t reason, const char *why)
{
    enum mqtt_type type = connection->phase == MQTT_SERVED ? MQTT_DISCONNECT : MQTT_CONNACK;
    struct mqtt_packet packet = {.type = (uint8_t)type, .reason = old_return_code(reason)};
    if (connection->websocket != NULL)
        mqtt_websocket_note_end(connection, reason, why);
    if (connection->version == 0 && reason != MQTT_BAD_VERSION)
        return false;
    if (connection->version != MQTT_5)
        return type == MQTT_CONNACK && packet.reason != 0 && mqtt_add_packet(connection, &packet, MQTT_311);
    packet.reason = mqtt_reason_fits(type, reason) ? reason : reason == MQTT_UNAVAILABLE ? MQTT_BUSY : MQTT_FAILED;
    struct buffer properties = {.heap = connection->output.heap};
    const struct mqtt_property text = {.id = MQTT_REASON_STRING, .bytes = span_string(why)};
    if (mqtt_is_string(text.bytes) && mqtt_property_append(&properties, &text))
        packet.properties = buffer_span(&properties);
    if (!mqtt_client_takes(connection, &packet))
        packet.properties.size = 0;
    bool told = mqtt_client_takes(connection, &packet) && mqtt_add_packet(connection, &packet, MQTT_5);
    buffer_free(&properties);
    return told;
}

void mqtt_dismiss_quietly(struct mqtt_connection *connection, uint8_t reason, const char *why)
{
    if (connection->phase == MQTT_ENDING)
        return;
    connection->front->errors++;
    begin_ending(connection, tell_why(connection, reason, why));
}

void mqtt_dismiss(struct mqtt_connection *connection, uint8_t reason, const char *why)
{
    if (connection->phase != MQTT_ENDING)
        mqtt_log_closed(connection, why);
    mqtt_dismiss_quietly(connection, reason, why);
}

/* A client without an identifier comes back as another, so its will does not wait. */
void mqtt_stop(void *state)
{
    enum { USUAL_KEEP_ALIVE_S = 60 };
    struct mqtt_front *front = state;
    front->life = MQTT_PARTS;
    for (uint32_t i = 0; i < front->place_count; i++) {
        struct mqtt_connection *connection = front->places[i].connection;
        if (connection == NULL || connection->will.size == 0 || connection->is_nameless)
            continue;
        uint32_t keep_alive_s = connection->keep_alive_s != 0 ? connection->keep_alive_s : USUAL_KEEP_ALIVE_S;
        detach(connection, (struct broker_disconnect){.grace_s = (3 * keep_alive_s + 1) / 2});
    }
}

static void finish_stop(struct mqtt_front *front)
{
    front->life = MQTT_STOPPED;
    for (uint32_t i = 0; i < front->place_count; i++) {
        struct mqtt_connection *connection = front->places[i].connection;
        if (connection != NULL && connection->phase != MQTT_ENDING)
            begin_ending(connection, tell_why(connection, MQTT_SHUTTING_DOWN, "this node is stopping; connect again"));
    }
}

void mqtt_fail(struct mqtt_connection *connection, uint8_t reason, const char *why)
{
    detach(connection, (struct broker_disconnect){0});
    mqtt_dismiss(connection, reason, why);
}

void mqtt_lacks_memory(struct mqtt_connection *connection)
{
    char why[160];
    snprintf(why, sizeof why,
             "this node has no memory left for its MQTT clients; try again later (they share %llu bytes)",
             (unsigned long long)mqtt_memory_share(connection->front));
    mqtt_fail(connection, MQTT_UNAVAILABLE, why);
}

void mqtt_input_over(void *state)
{
    struct mqtt_connection *connection = state;
    connection->is_over = true;
    if (connection->is_held && connection->phase != MQTT_ENDING)
        return;
    mqtt_leave(connection, (struct broker_disconnect){0});
    connection->closing = true;
    mqtt_mark_ready(connection);
}

static void take_waiting(struct mqtt_connection *connection);

void mqtt_disconnected(void *state)
{
    struct mqtt_connection *connection = state;
    struct mqtt_front *front = connection->front;
    struct heap *heap = front->access->heap;
    connection->is_over = true;
    if (connection->is_held && connection->phase == MQTT_SERVED)
        take_waiting(connection);
    detach(connection, (struct broker_disconnect){0});
    users_leave_place(&connection->place);
    link_remove(&connection->ready);
    link_remove(&connection->paused);
    link_remove(&connection->restarted);
    link_remove(&connection->watched);
    buffer_free(&connection->input);
    buffer_free(&connection->greeting);
    mqtt_drop_output(connection);
    mqtt_set_walking(connection, false);
    buffer_free(&connection->certified);
    buffer_free(&connection->will);
    buffer_free(&connection->name);
    mqtt_websocket_free(connection);
    mqtt_system_forget(connection);
    free_aliases(heap, &connection->its_aliases);
    free_aliases(heap, &connection->our_aliases);
    front->places[place_of(connection->number)] = (struct mqtt_place){.next_free = front->free_place};
    front->free_place = place_of(connection->number) + 1;
    front->connection_count--;
    front->claimed -= connection->claimed;
    heap_free(heap, connection);
}

/* ---- input ---- */

/* False: that packet cannot be taken, and the connection is ended. Its size is at least so much, or below 0. */
static bool admits(struct mqtt_connection *connection, uint8_t first, int64_t size)
{
    char why[128];
    size_t size_max = mqtt_input_bytes_max(connection);
    if (connection->phase == MQTT_GREETING && first != MQTT_CONNECT << 4) {
        mqtt_fail(connection, MQTT_PROTOCOL_ERROR, "the first packet must be a CONNECT");
    } else if (size < 0) {
        mqtt_fail(connection, MQTT_MALFORMED, "the packet's length is wrong");
    } else if ((uint64_t)size > size_max) {
        snprintf(why, sizeof why, "the packet is over the Maximum Packet Size of %zu bytes", size_max);
        mqtt_fail(connection, MQTT_TOO_LARGE, why);
    }
    return connection->phase != MQTT_ENDING;
}

static void hold(struct mqtt_connection *connection)
{
    struct mqtt_front *front = connection->front;
    if (list_is_empty(&front->held))
        front->retry_ns = front->access->now_ns + RETRY_NS;
    list_append(&front->held, &connection->paused);
    connection->is_held = true;
}

void mqtt_greet_again(struct mqtt_connection *connection)
{
    struct buffer *input = &connection->input;
    connection->phase = MQTT_GREETING;
    if (input->size > 0 && !buffer_append(&connection->greeting, input->data, input->size)) {
        mqtt_lacks_memory(connection);
        return;
    }
    buffer_free(input);
    *input = connection->greeting;
    connection->greeting = (struct buffer){.heap = input->heap};
    mqtt_set_patience(connection, GREETING_NS);
    hold(connection);
}

/* Pausing a connection after its read does not bound the link, since one read of each can complete a large packet. */
static bool lacks_room(const struct mqtt_connection *connection, size_t size)
{
    return size > ADMISSION_EXEMPT_BYTES && connection->phase == MQTT_SERVED && !connection->skips_queue &&
           !broker_link_has_room(connection->front->link);
}

/* Returns how many of the bytes are done with. */
static size_t take_packets(struct mqtt_connection *connection, struct span bytes)
{
    struct span rest = bytes;
    connection->is_held = false;
    while (rest.size > 0 && connection->phase != MQTT_ENDING) {
        int64_t size = mqtt_packet_size(rest);
        if (!admits(connection, rest.data[0], size) || size == 0 || (size_t)size > rest.size)
            break;
        if (lacks_room(connection, (size_t)size)) {
            list_append(&connection->front->large, &connection->paused);
            connection->is_held = true;
            break;
        }
        if (!mqtt_take(connection, span_of(rest.data, (size_t)size))) {
            hold(connection);
            break;
        }
        connection->front->requests++;
        (void)span_take(&rest, (size_t)size);
    }
    if (rest.size < bytes.size && connection->phase == MQTT_SERVED)
        mqtt_set_patience(connection, connection->patience_ns);
    return connection->phase == MQTT_ENDING ? bytes.size : bytes.size - rest.size;
}

static void take_buffered(struct mqtt_connection *connection)
{
    size_t taken = take_packets(connection, buffer_span(&connection->input));
    if (taken > 0)
        buffer_consume(&connection->input, taken);
    if (taken > 0 && connection->claimed > 0)
        mqtt_set_claim(connection, 0);
    trim(&connection->input);
    if (connection->is_over)
        mqtt_input_over(connection);
    mqtt_claim_or_wait(connection);
}

void mqtt_receive_packets(struct mqtt_connection *connection, struct span bytes)
{
    struct mqtt_front *front = connection->front;
    front->received_bytes += bytes.size;
    if (connection->phase == MQTT_ENDING)
        return;
    bool continues = connection->input.size > 0;
    if (!continues)
        (void)span_take(&bytes, take_packets(connection, bytes));
    mqtt_note_progress(connection, bytes.size);
    if ((connection->input.size > MQTT_SMALL_BYTES && mqtt_claim_needed(connection) == 0 &&
         mqtt_memory_is_short(front)) ||
        (bytes.size > 0 && !buffer_append(&connection->input, bytes.data, bytes.size)))
        mqtt_lacks_memory(connection);
    if (continues)
        take_buffered(connection);
    else
        mqtt_claim_or_wait(connection);
    if (connection->paused.next == NULL && mqtt_is_attached(connection) && !broker_link_has_room(front->link))
        list_append(&front->full, &connection->paused);
}

/* No packet of MQTT with which a client may begin has the first letter of GET. */
void mqtt_receive(void *state, struct span bytes)
{
    struct mqtt_connection *connection = state;
    if (!connection->has_spoken && bytes.size > 0 && bytes.data[0] == 'G' && !mqtt_websocket_open(connection))
        mqtt_lacks_memory(connection);
    connection->has_spoken |= bytes.size > 0;
    (connection->websocket != NULL ? mqtt_websocket_receive : mqtt_receive_packets)(connection, bytes);
}

/* ---- turns ---- */

static void resume(struct mqtt_connection *connection)
{
    link_remove(&connection->watched);
    connection->could_send = false;
    list_append(&connection->front->resumed, &connection->paused);
    if (connection->phase == MQTT_SERVED)
        mqtt_set_patience(connection, connection->patience_ns);
    take_buffered(connection);
}

static void take_waiting(struct mqtt_connection *connection)
{
    connection->skips_queue = true;
    resume(connection);
    connection->skips_queue = false;
}

void mqtt_take_waiting_of(struct mqtt_front *front, uint64_t client_hash)
{
    for (struct link *link = front->large.next, *next; link != &front->large; link = next) {
        struct mqtt_connection *connection = LINK_OWNER(link, struct mqtt_connection, paused);
        next = link->next;
        if (connection->client_hash == client_hash)
            take_waiting(connection);
    }
}

/* A client that is not being read may be unable to show that it is alive, and then its keep-alive waits. */
static void time_out(struct mqtt_connection *connection)
{
    connection->deadline_ns = INT64_MAX;
    if (connection->phase == MQTT_ENDING) {
        mqtt_drop_output(connection);
        if (connection->websocket != NULL)
            mqtt_websocket_give_up(connection);
        connection->closing = true;
        mqtt_mark_ready(connection);
    } else if (connection->phase == MQTT_GREETING) {
        mqtt_fail(connection, MQTT_UNAVAILABLE,
                  connection->first_unknown == 0
                      ? "the client has sent no CONNECT for 10 seconds"
                      : "this node cannot check the login, since it has no quorum; try another");
    } else if (connection->paused.next != NULL && !connection->could_send) {
        mqtt_set_patience(connection, connection->patience_ns);
    } else {
        mqtt_fail(connection, MQTT_KEEP_ALIVE_OVER,
                  connection->input.size == 0
                      ? "the client has sent nothing for 1.5 times its keep-alive"
                      : "the client has sent neither a whole packet nor 4 KiB in 1.5 times its keep-alive");
    }
}

/* Subscribers that do not read must not keep the memory that the others need. */
static void look_at(struct mqtt_connection *connection, bool wants_memory)
{
    bool users_changed = connection->front->revocations != connection->front->access->users->revocations;
    if (!mqtt_is_attached(connection) || !mqtt_has_user(connection))
        return;
    bool hoards = mqtt_review_output(connection, wants_memory);
    connection->stalled_sweeps = hoards ? (uint8_t)(connection->stalled_sweeps + 1) : 0;
    if (connection->stalled_sweeps > STALLED_SWEEPS_MAX)
        mqtt_fail(connection, MQTT_OVER_QUOTA, "the client has read nothing for 2 seconds while memory is short");
    else if (users_changed && !mqtt_may_leave_will(connection))
        mqtt_fail(connection, MQTT_NOT_AUTHORIZED, "the user may no longer publish to the topic of the will");
}

static void sweep(struct mqtt_front *front, int64_t now_ns)
{
    int64_t first_ns = INT64_MAX;
    bool wants_memory = memory_is_wanted(front);
    /* A process that was stopped may take a turn before it has read what its clients have sent meanwhile. */
    bool was_held_up = now_ns - front->access->now_ns > HELD_UP_NS;
    for (uint32_t i = 0; i < front->place_count; i++) {
        struct mqtt_connection *connection = front->places[i].connection;
        if (connection == NULL)
            continue;
        look_at(connection, wants_memory);
        mqtt_review_claim(connection, wants_memory);
        if (was_held_up && connection->deadline_ns < now_ns)
            connection->deadline_ns = now_ns + SWEEP_NS;
        if (connection->deadline_ns <= now_ns)
            time_out(connection);
        first_ns = connection->deadline_ns < first_ns ? connection->deadline_ns : first_ns;
    }
    front->sweep_ns = first_ns > now_ns + SWEEP_NS ? first_ns : now_ns + SWEEP_NS;
    front->revocations = front->access->users->revocations;
    mqtt_watch_unread(front);
}

void mqtt_connections_turn(struct mqtt_front *front, int64_t now_ns)
{
    struct link due, *link;
    if (front->life == MQTT_PARTS && broker_link_is_done(front->link))
        finish_stop(front);
    if (!list_is_empty(&front->held) && front->retry_ns <= now_ns) {
        for (list_move(&due, &front->held); (link = list_take(&due)) != NULL;)
            resume(LINK_OWNER(link, struct mqtt_connection, paused));
        front->retry_ns = now_ns + RETRY_NS;
    }
    while (broker_link_has_room(front->link) && (link = list_take(&front->full)) != NULL)
        resume(LINK_OWNER(link, struct mqtt_connection, paused));
    while (broker_link_has_room(front->link) && (link = list_take(&front->large)) != NULL)
        resume(LINK_OWNER(link, struct mqtt_connection, paused));
    if (front->sweep_ns <= now_ns || front->revocations != front->access->users->revocations)
        sweep(front, now_ns);
    for (struct mqtt_connection *next; (next = mqtt_next_to_claim(front)) != NULL;) {
        mqtt_set_claim(next, mqtt_claim_needed(next));
        resume(next);
    }
    if (front->sweep_ns > now_ns + SWEEP_NS && (memory_is_wanted(front) || !list_is_empty(&front->unread)))
        front->sweep_ns = now_ns + SWEEP_NS;
    while ((link = list_take(&front->restarted)) != NULL) {
        struct mqtt_connection *connection = LINK_OWNER(link, struct mqtt_connection, restarted);
        connection->accepted_ns = connection->accepted_ns != 0 ? connection->accepted_ns : now_ns;
        if (connection->arrived_ns == 0 && connection->first_unknown != 0)
            connection->arrived_ns = now_ns;
        connection->deadline_ns = connection->patience_ns != 0 ? now_ns + connection->patience_ns : INT64_MAX;
        front->sweep_ns = connection->deadline_ns < front->sweep_ns ? connection->deadline_ns : front->sweep_ns;
    }
}

int64_t mqtt_connections_next_ns(const struct mqtt_front *front)
{
    bool wants_room = !list_is_empty(&front->full) || !list_is_empty(&front->large);
    if (!list_is_empty(&front->restarted) || !list_is_empty(&front->backlogged) ||
        (wants_room && broker_link_has_room(front->link)) || mqtt_next_to_claim(front) != NULL ||
        (front->life == MQTT_PARTS && broker_link_is_done(front->link)))
        return front->access->now_ns;
    return !list_is_empty(&front->held) && front->retry_ns < front->sweep_ns ? front->retry_ns : front->sweep_ns;
}
