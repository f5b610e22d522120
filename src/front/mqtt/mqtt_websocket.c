/* MQTT inside a WebSocket (mqtt_front.h), on the same ports. Packets may begin and end anywhere in its frames. The
 * output is copied into a frame piece by piece, whenever the frame before has left.
 *
 * The socket is closed when both sides have sent a CLOSE, since one that came later would reset it. It does not wait
 * for a client that has broken the frames, or for longer than an ending connection may take. */
#include <strings.h>

#include "front/mqtt/mqtt_front.h"
#include "proto/http/websocket.h"

enum { PIECE_BYTES = 32 << 10 };

struct mqtt_websocket {
    struct websocket_handshake *handshake; /* NULL: it is over */
    struct websocket_reader reader;
    struct buffer output;
    size_t sent;
    size_t last_pong;             /* where that begins in the output */
    struct websocket_close close; /* that is to be sent; empty: no reason is known */
    bool is_open;                 /* the client has been accepted, and has not been sent the last frame */
    bool is_read;                 /* the client has been accepted, and its CLOSE is still to come */
};

bool mqtt_websocket_open(struct mqtt_connection *connection)
{
    static const char *const protocols[] = {"mqtt", "mqttv3.1", NULL};
    struct heap *heap = connection->front->access->heap;
    struct websocket_handshake *handshake = heap_alloc(heap, sizeof *handshake);
    connection->websocket = handshake != NULL ? heap_alloc(heap, sizeof *connection->websocket) : NULL;
    if (connection->websocket == NULL) {
        heap_free(heap, handshake);
        return false;
    }
    *connection->websocket = (struct mqtt_websocket){.handshake = handshake, .output.heap = heap};
    websocket_handshake_init(handshake, heap, protocols);
    return true;
}

static void end_handshake(struct mqtt_websocket *websocket)
{
    if (websocket->handshake != NULL)
        http_request_clear(&websocket->handshake->request);
    heap_free(websocket->output.heap, websocket->handshake);
    websocket->handshake = NULL;
}

void mqtt_websocket_give_up(struct mqtt_connection *connection)
{
    buffer_free(&connection->websocket->output);
    connection->websocket->sent = 0;
    connection->websocket->is_open = connection->websocket->is_read = false;
}

static void note_status(struct mqtt_websocket *websocket, uint16_t status, const char *why)
{
    if (websocket->close.size == 0)
        websocket->close = websocket_close_of(status, why);
}

void mqtt_websocket_note_end(struct mqtt_connection *connection, uint8_t reason, const char *why)
{
    note_status(connection->websocket,
                reason == MQTT_SHUTTING_DOWN                                ? WEBSOCKET_GOING_AWAY
                : reason == MQTT_MALFORMED || reason == MQTT_PROTOCOL_ERROR ? WEBSOCKET_PROTOCOL_ERROR
                : reason == MQTT_TOO_LARGE                                  ? WEBSOCKET_TOO_BIG
                : reason == MQTT_UNAVAILABLE || reason == MQTT_BUSY         ? WEBSOCKET_TRY_LATER
                                                                            : WEBSOCKET_POLICY,
                why);
}

void mqtt_websocket_free(struct mqtt_connection *connection)
{
    if (connection->websocket == NULL)
        return;
    end_handshake(connection->websocket);
    buffer_free(&connection->websocket->output);
    heap_free(connection->front->access->heap, connection->websocket);
}

/* ---- input ---- */

/* A page that this machine serves to itself is trusted too. */
static bool is_trusted(const char *origin, const char *listed)
{
    static const char *const local[] = {"localhost", "127.0.0.1", "[::1]"};
    const char *host = strstr(origin, "://");
    for (size_t i = 0; host != NULL && i < sizeof local / sizeof local[0]; i++)
        if (strncmp(host + 3, local[i], strlen(local[i])) == 0 && strchr(":", host[3 + strlen(local[i])]) != NULL)
            return true;
    for (size_t size; listed != NULL && *listed != '\0'; listed += size + (listed[size] != '\0')) {
        size = strcspn(listed, ", ");
        if ((size == 1 && *listed == '*') ||
            (size > 0 && size == strlen(origin) && strncasecmp(listed, origin, size) == 0))
            return true;
    }
    return false;
}

static void shake_hands(struct mqtt_connection *connection, struct span *bytes)
{
    struct mqtt_websocket *websocket = connection->websocket;
    struct websocket_handshake *handshake = websocket->handshake;
    (void)span_take(bytes, http_request_read(&handshake->request, *bytes));
    if (!handshake->request.whole && handshake->request.failure == 0)
        return;
    const char *refusal = websocket_refusal(handshake);
    connection->is_from_stranger = handshake->request.from_web_page &&
                                   !is_trusted(handshake->origin, connection->front->origins);
    if (!websocket_respond(handshake, &websocket->output))
        mqtt_lacks_memory(connection);
    else if (refusal != NULL)
        mqtt_fail(connection, MQTT_PROTOCOL_ERROR, refusal);
    else
        websocket->is_open = websocket->is_read = true;
    end_handshake(websocket);
    mqtt_mark_ready(connection);
}

/* A client that does not read gets an answer to its last ping, but not to each. */
static void answer_ping(struct mqtt_connection *connection, struct span payload)
{
    struct mqtt_websocket *websocket = connection->websocket;
    if (websocket->output.size >= 2 * PIECE_BYTES && websocket->last_pong >= 2 * PIECE_BYTES &&
        websocket->last_pong >= websocket->sent)
        websocket->output.size = websocket->last_pong;
    websocket->last_pong = websocket->output.size;
    if (websocket_write(&websocket->output, WEBSOCKET_PONG, payload))
        mqtt_mark_ready(connection);
}

void mqtt_websocket_receive(struct mqtt_connection *connection, struct span bytes)
{
    struct mqtt_websocket *websocket = connection->websocket;
    uint8_t room[MQTT_SMALL_BYTES];
    if (websocket->handshake != NULL && connection->phase != MQTT_ENDING)
        shake_hands(connection, &bytes);
    while (bytes.size > 0 && websocket->is_read) {
        struct websocket_news news = websocket_read(&websocket->reader, &bytes, room, sizeof room);
        if (news.status != 0) {
            note_status(websocket, news.status, news.fault != NULL ? news.fault : "");
            websocket->is_read = false;
            mqtt_mark_ready(connection);
        }
        if (news.fault != NULL)
            mqtt_fail(connection, MQTT_PROTOCOL_ERROR, news.fault);
        else if (news.kind == WEBSOCKET_BINARY)
            mqtt_receive_packets(connection, news.bytes);
        else if (news.kind == WEBSOCKET_CLOSE)
            mqtt_input_over(connection);
        else if (news.kind == WEBSOCKET_PING && websocket->is_open)
            answer_ping(connection, news.bytes);
    }
}

/* ---- output ---- */

static void fill_frame(struct mqtt_connection *connection)
{
    struct mqtt_websocket *websocket = connection->websocket;
    struct span piece = mqtt_output(connection);
    size_t most = mqtt_memory_is_plenty(connection->front) ? PIECE_BYTES : MQTT_KEPT_BYTES / 2;
    piece.size = piece.size < most ? piece.size : most;
    if (piece.size > 0 && websocket_write(&websocket->output, WEBSOCKET_BINARY, piece)) {
        mqtt_output_sent(connection, piece.size);
    } else if (piece.size > 0 || connection->phase == MQTT_ENDING) {
        mqtt_lacks_memory(connection);
        note_status(websocket, WEBSOCKET_NORMAL, "");
        (void)websocket_write(&websocket->output, WEBSOCKET_CLOSE,
                              span_of(websocket->close.bytes, websocket->close.size));
        websocket->is_open = false;
    }
}

struct span mqtt_websocket_output(struct mqtt_connection *connection)
{
    struct mqtt_websocket *websocket = connection->websocket;
    if (websocket->output.size == 0 && websocket->is_open)
        fill_frame(connection);
    return span_from(buffer_span(&websocket->output), websocket->sent);
}

void mqtt_websocket_output_sent(struct mqtt_connection *connection, size_t size)
{
    struct mqtt_websocket *websocket = connection->websocket;
    websocket->sent += size;
    if (size == 0 || websocket->sent < websocket->output.size)
        return;
    websocket->sent = websocket->last_pong = websocket->output.size = 0;
    if (websocket->is_open && (mqtt_unsent(connection) > 0 || connection->phase == MQTT_ENDING))
        mqtt_mark_ready(connection);
    else if (websocket->output.capacity > MQTT_KEPT_BYTES)
        buffer_free(&websocket->output);
}

bool mqtt_websocket_closing(const struct mqtt_connection *connection)
{
    const struct mqtt_websocket *websocket = connection->websocket;
    return connection->closing && !websocket->is_open && (!websocket->is_read || connection->is_over);
}
