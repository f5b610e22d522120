/* The claims of the MQTT front (mqtt_front.h): the rest of a large packet stays in its socket until memory is set aside
 * for all of it. Meanwhile the host tells what it sees of that socket, so that the will of a client that dies is not
 * late. */
#include "base/time.h"
#include "front/mqtt/mqtt_front.h"

enum {
    TURN_SWEEPS_MAX = 50,
    SILENT_SWEEPS_MAX = 15,
    PROGRESS_BYTES = 4096, /* of a large packet, within so many sweeps, and within its keep-alive */
};

size_t mqtt_claim_needed(const struct mqtt_connection *connection)
{
    if (connection->phase != MQTT_SERVED || connection->is_held || connection->input.size == 0)
        return 0;
    int64_t size = mqtt_packet_size(buffer_span(&connection->input));
    return size > MQTT_SMALL_BYTES ? (size_t)size + MQTT_SMALL_BYTES : 0;
}

/* The input of those who wait does not count here, or they could all wait for each other. */
static bool may_claim(const struct mqtt_connection *connection)
{
    const struct mqtt_front *front = connection->front;
    return front->claimed == 0 || front->claimed + mqtt_claim_needed(connection) <= mqtt_memory_share(front) / 4;
}

void mqtt_set_claim(struct mqtt_connection *connection, size_t bytes)
{
    struct buffer *input = &connection->input;
    connection->front->claimed += (uint64_t)bytes - connection->claimed;
    connection->claimed = (uint32_t)bytes;
    connection->turn_sweeps = 0;
    uint8_t *data = heap_resize(input->heap, input->data, bytes > input->size ? bytes : input->size);
    if (data == NULL)
        return;
    input->data = data;
    input->capacity = heap_size_of(data);
}

void mqtt_claim_or_wait(struct mqtt_connection *connection)
{
    struct mqtt_front *front = connection->front;
    if (connection->claimed > 0 || mqtt_claim_needed(connection) == 0)
        return;
    bool goes_on = list_is_empty(&front->unread) && may_claim(connection);
    mqtt_set_claim(connection, goes_on ? mqtt_claim_needed(connection) : 0);
    if (heap_used(front->access->heap) > mqtt_memory_share(front) + front->claimed) {
        mqtt_lacks_memory(connection);
        buffer_clear(&connection->input);
        mqtt_set_claim(connection, 0);
    } else if (!goes_on) {
        list_append(&front->unread, &connection->paused);
    }
}

struct mqtt_connection *mqtt_next_to_claim(const struct mqtt_front *front)
{
    if (list_is_empty(&front->unread))
        return NULL;
    struct mqtt_connection *first = LINK_OWNER(front->unread.next, struct mqtt_connection, paused);
    return may_claim(first) ? first : NULL;
}

void mqtt_note_progress(struct mqtt_connection *connection, size_t size)
{
    if (connection->input.size % PROGRESS_BYTES + size < PROGRESS_BYTES)
        return;
    connection->silent_sweeps = 0;
    if (connection->phase == MQTT_SERVED) /* a client on a slow link cannot ping in the middle of a packet */
        mqtt_set_patience(connection, connection->patience_ns);
}

void mqtt_review_claim(struct mqtt_connection *connection, bool wants_memory)
{
    bool hinders = !list_is_empty(&connection->front->unread) && connection->paused.next == NULL &&
                   mqtt_claim_needed(connection) > 0 &&
                   (connection->claimed > 0 || connection->input.size > MQTT_SMALL_BYTES);
    connection->silent_sweeps = hinders && wants_memory ? (uint8_t)(connection->silent_sweeps + 1) : 0;
    if (connection->silent_sweeps > SILENT_SWEEPS_MAX) {
        mqtt_fail(connection, MQTT_OVER_QUOTA,
                  "the client has sent less than 4 KiB of a large packet in 3 seconds while memory is short");
        buffer_clear(&connection->input);
        mqtt_set_claim(connection, 0);
    } else if (hinders && (!wants_memory || ++connection->turn_sweeps > TURN_SWEEPS_MAX)) {
        mqtt_set_claim(connection, 0);
    }
}

/* ---- those that wait ---- */

void mqtt_watch_unread(struct mqtt_front *front)
{
    for (struct link *link = front->unread.next; link != &front->unread; link = link->next)
        list_append(&front->watched, &LINK_OWNER(link, struct mqtt_connection, paused)->watched);
}

void *mqtt_next_watched(void *state, uint32_t *patience_s)
{
    struct link *link = list_take(&((struct mqtt_front *)state)->watched);
    if (link == NULL)
        return NULL;
    struct mqtt_connection *connection = LINK_OWNER(link, struct mqtt_connection, watched);
    *patience_s = (uint32_t)((connection->patience_ns + NS_PER_S - 1) / NS_PER_S);
    return connection;
}

/* A packet that has come whole must be read, since a DISCONNECT behind it would withdraw the will. But it goes first,
 * and its turn is short. */
void mqtt_watched(void *state, const struct stream_state *stream)
{
    struct mqtt_connection *connection = state;
    if (connection->phase != MQTT_SERVED)
        return;
    size_t missing = (size_t)mqtt_packet_size(buffer_span(&connection->input)) - connection->input.size;
    size_t grain = stream->bytes_max < missing ? PROGRESS_BYTES : 1;
    if (stream->bytes_max / grain != connection->in_socket / grain)
        mqtt_set_patience(connection, connection->patience_ns);
    connection->in_socket = stream->bytes_max;
    connection->could_send = stream->has_room;
    if (stream->is_over && stream->bytes_max < missing) {
        mqtt_input_over(connection);
    } else if (stream->is_over) {
        link_remove(&connection->paused);
        list_append(connection->front->unread.next, &connection->paused);
    }
}
