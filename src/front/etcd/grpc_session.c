/* A connection that speaks HTTP/2 (grpc.h). */
#include "base/time.h"
#include "front/etcd/grpc.h"

enum {
    STREAMS_MAX = 4096,
    STREAM_WINDOW_BYTES = 256 << 10,
    CONNECTION_WINDOW_BYTES = 16 << 20,
    FRAMED_BYTES = 256 << 10, /* nothing more is framed while so much waits for the socket */
    QUEUED_FRAMES_MAX = 4 * STREAMS_MAX,
    UNSENT_ACKS_MAX = 1000,
    RESETS_A_SECOND = 1000,
    RESETS_AT_ONCE = 2 * STREAMS_MAX,
};
static const int64_t RESET_NS = NS_PER_S / RESETS_A_SECOND;

/* ---- memory ---- */

static void *allocate(size_t size, void *heap)
{
    return heap_alloc(heap, size);
}

static void release(void *block, void *heap)
{
    heap_free(heap, block);
}

static void *allocate_zero(size_t count, size_t size, void *heap)
{
    return size != 0 && count > SIZE_MAX / size ? NULL : heap_alloc_zero(heap, count * size);
}

static void *resize(void *block, size_t size, void *heap)
{
    return heap_resize(heap, block, size);
}

nghttp2_mem grpc_memory(struct heap *heap)
{
    return (nghttp2_mem){heap, allocate, release, allocate_zero, resize};
}

/* ---- what nghttp2 tells ---- */

static bool is_request(const nghttp2_frame *frame)
{
    return frame->hd.type == NGHTTP2_HEADERS && frame->headers.cat == NGHTTP2_HCAT_REQUEST;
}

static bool ends_stream(const nghttp2_frame *frame)
{
    return (frame->hd.type == NGHTTP2_HEADERS || frame->hd.type == NGHTTP2_DATA) &&
           (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
}

static int64_t now_ns(const struct grpc_session *session)
{
    return session->connection->front->access.now_ns;
}

/* A stream that is reset no longer counts against STREAMS_MAX, though its request may still be at work. */
static bool resets_too_fast(const struct grpc_session *session)
{
    return session->resets_paid_ns - now_ns(session) > RESETS_AT_ONCE * RESET_NS;
}

static int on_begin_headers(nghttp2_session *http2, const nghttp2_frame *frame, void *session)
{
    if (!is_request(frame))
        return 0;
    if (resets_too_fast(session))
        return NGHTTP2_ERR_CALLBACK_FAILURE;
    struct grpc_stream *stream = grpc_stream_open(session, frame->hd.stream_id);
    return stream != NULL ? nghttp2_session_set_stream_user_data(http2, stream->id, stream)
                          : NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
}

static int on_header(nghttp2_session *http2, const nghttp2_frame *frame, const uint8_t *name, size_t name_size,
                     const uint8_t *value, size_t value_size, uint8_t flags, void *session)
{
    (void)flags;
    (void)session;
    struct grpc_stream *stream = nghttp2_session_get_stream_user_data(http2, frame->hd.stream_id);
    if (stream == NULL || !is_request(frame))
        return 0;
    return grpc_stream_header(stream, span_of(name, name_size), span_of(value, value_size))
               ? 0
               : NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
}

static int on_frame(nghttp2_session *http2, const nghttp2_frame *frame, void *session)
{
    (void)session;
    struct grpc_stream *stream = nghttp2_session_get_stream_user_data(http2, frame->hd.stream_id);
    if (stream != NULL && is_request(frame))
        grpc_stream_begin(stream);
    if (stream != NULL && ends_stream(frame))
        grpc_stream_input_over(stream);
    return 0;
}

static int on_data(nghttp2_session *http2, uint8_t flags, int32_t id, const uint8_t *data, size_t size, void *session)
{
    (void)flags;
    (void)session;
    struct grpc_stream *stream = nghttp2_session_get_stream_user_data(http2, id);
    if (stream != NULL)
        grpc_stream_data(stream, span_of(data, size));
    return nghttp2_session_consume_connection(http2, size) == 0 ? 0 : NGHTTP2_ERR_CALLBACK_FAILURE;
}

/* Once the status has left, a client that is still sending is told to stop. */
static int on_sent(nghttp2_session *http2, const nghttp2_frame *frame, void *session)
{
    (void)session;
    struct grpc_stream *stream = ends_stream(frame) ? nghttp2_session_get_stream_user_data(http2, frame->hd.stream_id)
                                                    : NULL;
    if (stream == NULL)
        return 0;
    stream->status_sent = true;
    return stream->input_over ? 0 : nghttp2_submit_rst_stream(http2, 0, stream->id, NGHTTP2_NO_ERROR);
}

static int on_closed(nghttp2_session *http2, int32_t id, uint32_t error, void *state)
{
    (void)error;
    struct grpc_session *session = state;
    struct grpc_stream *stream = nghttp2_session_get_stream_user_data(http2, id);
    if (stream == NULL || !stream->status_sent) {
        int64_t from_ns = session->resets_paid_ns > now_ns(session) ? session->resets_paid_ns : now_ns(session);
        session->resets_paid_ns = from_ns + RESET_NS;
    }
    if (stream != NULL)
        grpc_stream_free(stream);
    return 0;
}

/* ---- the wire ---- */

static bool make_http2(struct grpc_session *session)
{
    nghttp2_session_callbacks *callbacks = NULL;
    nghttp2_option *option = NULL;
    nghttp2_mem memory = grpc_memory(session->connection->front->access.heap);
    bool made = nghttp2_session_callbacks_new(&callbacks) == 0 && nghttp2_option_new(&option) == 0;
    if (made) {
        nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, on_begin_headers);
        nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
        nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame);
        nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
        nghttp2_session_callbacks_set_on_frame_send_callback(callbacks, on_sent);
        nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_closed);
        nghttp2_option_set_no_auto_window_update(option, 1);
        nghttp2_option_set_no_closed_streams(option, 1);
        nghttp2_option_set_no_http_messaging(option, 1); /* some calls of etcdctl have a whole URL as :authority */
        nghttp2_option_set_max_outbound_ack(option, UNSENT_ACKS_MAX);
        /* Its own limit on resets reads the clock, and is too low for a client that cancels all its watches. */
        nghttp2_option_set_stream_reset_rate_limit(option, UINT32_MAX, UINT32_MAX);
        made = nghttp2_session_server_new3(&session->http2, callbacks, session, option, &memory) == 0;
    }
    nghttp2_option_del(option);
    nghttp2_session_callbacks_del(callbacks);
    return made;
}

static void fill(struct etcd_connection *connection);

static bool open_session(struct etcd_connection *connection)
{
    static const nghttp2_settings_entry settings[] = {{NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, STREAMS_MAX},
                                                      {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, STREAM_WINDOW_BYTES}};
    struct heap *heap = connection->front->access.heap;
    struct grpc_session *session = heap_alloc(heap, sizeof *session);
    if (session == NULL)
        return false;
    *session = (struct grpc_session){.connection = connection};
    list_init(&session->streams);
    bool made = make_http2(session);
    if (made && nghttp2_submit_settings(session->http2, 0, settings, sizeof settings / sizeof settings[0]) == 0 &&
        nghttp2_session_set_local_window_size(session->http2, 0, 0, CONNECTION_WINDOW_BYTES) == 0) {
        connection->state = session;
        fill(connection); /* the settings must come before any GOAWAY */
        etcd_connection_ready(connection);
        return true;
    }
    if (made)
        nghttp2_session_del(session->http2);
    heap_free(heap, session);
    return false;
}

static void go_away(struct grpc_session *session, nghttp2_error_code code, const char *why)
{
    enum { FRAME_HEAD_SIZE = 9, FIELDS_SIZE = 8 };
    struct etcd_connection *connection = session->connection;
    size_t size = strlen(why);
    uint8_t *frame = buffer_grow(&connection->output, FRAME_HEAD_SIZE + FIELDS_SIZE + size);
    connection->closing = true;
    if (frame == NULL)
        return;
    memset(frame, 0, FRAME_HEAD_SIZE);
    store_u32(frame, __builtin_bswap32((uint32_t)(FIELDS_SIZE + size) << 8 | NGHTTP2_GOAWAY));
    uint8_t *fields = frame + FRAME_HEAD_SIZE;
    store_u32(fields, __builtin_bswap32((uint32_t)nghttp2_session_get_last_proc_stream_id(session->http2)));
    store_u32(fields + 4, __builtin_bswap32(code));
    memcpy(fields + FIELDS_SIZE, why, size);
}

/* Most errors make nghttp2 send GOAWAY by itself. After these it must not be asked to send anything. */
static void end_after(struct grpc_session *session, ssize_t error)
{
    if (resets_too_fast(session))
        go_away(session, NGHTTP2_ENHANCE_YOUR_CALM, "over the limit of 8192 stream resets at once, then 1000 a second");
    else if (error == NGHTTP2_ERR_FLOODED)
        go_away(session, NGHTTP2_ENHANCE_YOUR_CALM, "over the limit of 1000 unacknowledged PING and SETTINGS frames");
    else if (error == NGHTTP2_ERR_TOO_MANY_CONTINUATIONS)
        go_away(session, NGHTTP2_ENHANCE_YOUR_CALM, "over the limit of 8 CONTINUATION frames in a row");
    else if (error == NGHTTP2_ERR_BAD_CLIENT_MAGIC)
        go_away(session, NGHTTP2_PROTOCOL_ERROR, "the connection does not begin with the preface of HTTP/2");
    else
        go_away(session, NGHTTP2_INTERNAL_ERROR, "this node has no memory left for the connection");
}

static void receive(struct etcd_connection *connection, struct span bytes)
{
    struct grpc_session *session = connection->state;
    ssize_t taken = nghttp2_session_mem_recv(session->http2, bytes.data, bytes.size);
    if (taken < 0)
        end_after(session, taken);
    else if (nghttp2_session_get_outbound_queue_size(session->http2) > QUEUED_FRAMES_MAX)
        etcd_connection_pause(connection, true);
    if (connection->closing || nghttp2_session_want_write(session->http2) || !nghttp2_session_want_read(session->http2))
        etcd_connection_ready(connection);
}

static void fill(struct etcd_connection *connection)
{
    struct grpc_session *session = connection->state;
    while (!connection->closing && etcd_connection_unsent(connection) < FRAMED_BYTES) {
        const uint8_t *bytes;
        ssize_t size = nghttp2_session_mem_send(session->http2, &bytes);
        if (size == 0) {
            connection->closing = !nghttp2_session_want_read(session->http2);
            etcd_connection_pause(connection, false);
            return;
        }
        connection->closing = size < 0 || !buffer_append(&connection->output, bytes, (size_t)size);
    }
}

/* The calls that have begun are still answered. The client makes its others at another node. */
static void stop(struct etcd_connection *connection)
{
    struct grpc_session *session = connection->state;
    int32_t last = nghttp2_session_get_last_proc_stream_id(session->http2);
    connection->closing |= nghttp2_submit_goaway(session->http2, 0, last, NGHTTP2_NO_ERROR, NULL, 0) != 0;
    etcd_connection_ready(connection);
}

static void close_session(struct etcd_connection *connection)
{
    struct grpc_session *session = connection->state;
    nghttp2_session_del(session->http2);
    while (!list_is_empty(&session->streams))
        grpc_stream_free(LINK_OWNER(session->streams.next, struct grpc_stream, link));
    heap_free(connection->front->access.heap, session);
}

const struct etcd_wire etcd_grpc_wire = {
    .open = open_session, .receive = receive, .fill = fill, .stop = stop, .close = close_session};
