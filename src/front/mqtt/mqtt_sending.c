/* What a connection sends, and how fast (mqtt_front.h).
 *
 * Packets are written straight into its output, until one comes that names a parcel. That and all behind it form its
 * backlog, which the host gets piece by piece as the socket has room. Small pieces are gathered in the output first, so
 * that they need no system call each. The backlogs of all connections take turns, and only so much of them leaves in
 * one turn of the node. */
#include "front/mqtt/mqtt_front.h"

enum {
    UNSENT_BYTES_MAX = 256 << 20,
    UNSENT_BYTES_SHORT = 16 << 20, /* the same while memory is short */
    DEFERRED_BYTES_MAX = 4 << 20,
    TURN_BYTES = 16 << 20,   /* of all backlogs */
    PIECE_BYTES = 256 << 10, /* of one at a time */
    WALK_KIB_MIN = 16,
    WALK_KIB_MAX = 1024,
};

void mqtt_mark_ready(struct mqtt_connection *connection)
{
    struct mqtt_front *front = connection->front;
    if (connection->ready.next == NULL)
        list_append(connection->backlog.bytes > 0 ? &front->backlogged : &front->ready, &connection->ready);
}

/* ---- adding ---- */

static bool add(struct mqtt_connection *connection, const struct span *parts, size_t count, struct mqtt_parcel *parcel)
{
    size_t size = 0;
    if (parcel != NULL || connection->backlog.bytes > 0)
        return mqtt_backlog_add(&connection->backlog, parts, count, parcel);
    for (size_t i = 0; i < count; i++)
        size += parts[i].size;
    uint8_t *to = buffer_grow(&connection->output, size);
    for (size_t i = 0; to != NULL && i < count; to += parts[i++].size)
        if (parts[i].size > 0)
            memcpy(to, parts[i].data, parts[i].size);
    return to != NULL;
}

bool mqtt_add_packet(struct mqtt_connection *connection, const struct mqtt_packet *packet, enum mqtt_version version)
{
    if (connection->backlog.bytes == 0)
        return mqtt_write(&connection->output, packet, version);
    struct buffer bytes = {.heap = connection->output.heap};
    bool added = mqtt_write(&bytes, packet, version) &&
                 add(connection, &(struct span){bytes.data, bytes.size}, 1, NULL);
    buffer_free(&bytes);
    return added;
}

bool mqtt_may_send(struct mqtt_connection *connection, size_t payload_size)
{
    size_t unsent = mqtt_unsent(connection);
    if (!users_allow_output(connection->front->access->users, &connection->place, unsent + payload_size))
        mqtt_fail(connection, MQTT_OVER_QUOTA, "the client has left more unread than its user's maxoutput allows");
    else if (unsent > UNSENT_BYTES_SHORT && (unsent > UNSENT_BYTES_MAX || mqtt_memory_is_short(connection->front)))
        mqtt_fail(connection, MQTT_OVER_QUOTA, "the client has left 256 MiB unread, or 16 MiB while memory is short");
    return connection->phase != MQTT_ENDING;
}

void mqtt_send(struct mqtt_connection *connection, const struct mqtt_packet *packet)
{
    if (connection->phase == MQTT_ENDING || !mqtt_may_send(connection, 0))
        return;
    if (!mqtt_client_takes(connection, packet))
        mqtt_fail(connection, MQTT_TOO_LARGE, "an answer is over the client's Maximum Packet Size");
    else if (!mqtt_add_packet(connection, packet, connection->version))
        mqtt_lacks_memory(connection);
    mqtt_mark_ready(connection);
}

static void release_deferred(struct mqtt_connection *connection)
{
    if (!mqtt_backlog_move(&connection->backlog, &connection->deferred))
        mqtt_lacks_memory(connection);
    mqtt_mark_ready(connection);
}

void mqtt_send_parts(struct mqtt_connection *connection, const struct span *parts, size_t count,
                     struct mqtt_parcel *parcel, bool defers)
{
    if (!(defers ? mqtt_backlog_add(&connection->deferred, parts, count, parcel)
                 : add(connection, parts, count, parcel)))
        mqtt_lacks_memory(connection);
    else if (!defers)
        mqtt_mark_ready(connection);
    else if (connection->deferred.bytes > DEFERRED_BYTES_MAX) /* it is better early than lost */
        release_deferred(connection);
}

void mqtt_drop_output(struct mqtt_connection *connection)
{
    buffer_free(&connection->output);
    mqtt_backlog_clear(&connection->backlog);
    mqtt_backlog_clear(&connection->deferred);
    connection->output_sent = connection->offered = 0;
}

/* ---- walks ---- */

static bool parcels_crowd(const struct mqtt_front *front)
{
    return front->parcels.bytes > mqtt_memory_share(front) / 2;
}

/* The connections that have walks divide a quarter of the memory among them. */
static void answer_invitation(struct mqtt_connection *connection)
{
    const struct mqtt_front *front = connection->front;
    if (!connection->is_invited || connection->phase != MQTT_SERVED || connection->place.user == NULL ||
        mqtt_unsent(connection) > 0 || parcels_crowd(front))
        return;
    uint64_t kib = mqtt_memory_share(front) / 4 / (front->walkers + 1) >> 10;
    uint64_t allowed_kib = connection->place.user->limits[USER_OUTPUT] / 2 >> 10;
    kib = kib < WALK_KIB_MIN ? WALK_KIB_MIN : kib < WALK_KIB_MAX ? kib : WALK_KIB_MAX;
    if (connection->place.user->limits[USER_OUTPUT] != 0 && allowed_kib < kib)
        kib = allowed_kib > 0 ? allowed_kib : 1;
    connection->is_invited = false;
    mqtt_add_step(connection, &(struct broker_step){.kind = BROKER_GO_ON, .packet = (uint16_t)kib});
}

void mqtt_set_walking(struct mqtt_connection *connection, bool walks)
{
    connection->front->walkers += (uint32_t)walks - connection->walks;
    connection->walks = walks;
}

void mqtt_hear_of_walk(struct mqtt_connection *connection, enum broker_walking news)
{
    mqtt_set_walking(connection, news != BROKER_WALK_OVER);
    if (news == BROKER_WALK_OVER)
        release_deferred(connection);
    connection->is_invited |= news == BROKER_WALK_INVITES;
    answer_invitation(connection);
}

/* A client that shares a few messages with others is not the reason why memory is wanted. */
bool mqtt_review_output(struct mqtt_connection *connection, bool wants_memory)
{
    if (wants_memory && connection->deferred.bytes > MQTT_SMALL_BYTES)
        release_deferred(connection);
    answer_invitation(connection);
    size_t kept = mqtt_unsent(connection) - (parcels_crowd(connection->front) ? 0 : connection->backlog.shared);
    return wants_memory && (connection->offered > 0 || connection->websocket != NULL) && kept > MQTT_SMALL_BYTES;
}

/* ---- for the host ---- */

void *mqtt_next_ready(void *state)
{
    struct mqtt_front *front = state;
    struct link *link = list_take(&front->ready);
    if (link == NULL && front->turn_bytes < TURN_BYTES)
        link = list_take(&front->backlogged);
    return link != NULL ? LINK_OWNER(link, struct mqtt_connection, ready) : NULL;
}

static size_t gathered(const struct mqtt_connection *connection)
{
    return connection->output.size - connection->output_sent;
}

static void gather(struct mqtt_connection *connection)
{
    size_t most = mqtt_memory_is_plenty(connection->front) ? MQTT_SMALL_BYTES : MQTT_KEPT_BYTES;
    for (struct span piece; (piece = mqtt_backlog_first(&connection->backlog)).size > 0;) {
        if (gathered(connection) + piece.size > most || !buffer_append(&connection->output, piece.data, piece.size))
            return;
        mqtt_backlog_take(&connection->backlog, piece.size);
        connection->front->turn_bytes += piece.size;
    }
}

struct span mqtt_output(struct mqtt_connection *connection)
{
    if (connection->backlog.bytes > 0)
        gather(connection);
    struct span bytes = mqtt_backlog_first(&connection->backlog);
    if (gathered(connection) > 0)
        bytes = span_of(connection->output.data + connection->output_sent, gathered(connection));
    else if (bytes.size > PIECE_BYTES)
        bytes.size = PIECE_BYTES;
    connection->offered = bytes.size;
    return bytes;
}

static void output_has_left(struct mqtt_connection *connection, size_t size)
{
    struct buffer *output = &connection->output;
    connection->output_sent += size;
    if (connection->output_sent >= output->size / 2) {
        buffer_consume(output, connection->output_sent);
        connection->output_sent = 0;
    }
    if (output->size == 0 && (output->capacity > MQTT_KEPT_BYTES || !mqtt_memory_is_plenty(connection->front)))
        buffer_free(output);
}

void mqtt_output_sent(struct mqtt_connection *connection, size_t size)
{
    if (size == 0)
        return;
    connection->stalled_sweeps = 0;
    connection->front->sent_bytes += size;
    connection->offered -= size;
    if (gathered(connection) > 0) {
        output_has_left(connection, size);
    } else {
        mqtt_backlog_take(&connection->backlog, size);
        connection->front->turn_bytes += size;
    }
    if (connection->offered == 0 && connection->backlog.bytes > 0)
        mqtt_mark_ready(connection);
    answer_invitation(connection);
}
