/* A stream of HTTP/2 that carries one call (grpc.h). */
#include <stdio.h>

#include "base/number.h"
#include "base/time.h"
#include "front/etcd/etcd_memory.h"
#include "front/etcd/grpc.h"

enum {
    SESSION_INPUT_BYTES_MAX = 64 << 20,   /* of requests that are not whole yet, or that wait */
    SESSION_OUTPUT_BYTES_MAX = 256 << 20, /* over it, large responses are refused */
    SESSION_MODEST_BYTES = 4 << 20,       /* a connection that holds no more is never held back */
    HEAP_TIGHT_BYTES = 512 << 20,         /* from then on that is the limit of all */
    HEADER_OVERHEAD_BYTES = 32,           /* as HTTP/2 counts */
    STREAM_BYTES = 1 << 10,               /* about what a stream takes, with its call and nghttp2's part */
    PATH_QUOTED_MAX = 200,
};

static struct heap *heap_of(const struct grpc_session *session)
{
    return session->connection->front->access.heap;
}

static size_t unsent(const struct grpc_stream *stream)
{
    return stream->output.size - stream->output_taken + stream->long_output.size;
}

/* A few connections that hoard must not leave the others without memory. */
static bool holds_too_much(const struct grpc_session *session, size_t bytes, size_t bytes_max)
{
    return bytes > SESSION_MODEST_BYTES && (bytes > bytes_max || heap_used(heap_of(session)) > HEAP_TIGHT_BYTES);
}

/* One that has sent everything always has room, so a stream that its client does not read holds up no other. */
static bool stream_has_room(const struct grpc_stream *stream)
{
    return unsent(stream) < (stream->session->connection->unframed < SESSION_MODEST_BYTES ? ETCD_ROOM_BYTES : 1);
}

/* Drops the first `*taken` bytes, if that is cheap beside what it frees. The limits count only the rest, so that moves
 * to a block of its own size. Shrinking in place would leave holes that are just too small for the next such buffer. */
static void shorten(struct buffer *buffer, size_t *taken)
{
    struct buffer rest = {.heap = buffer->heap};
    size_t size = buffer->size - *taken;
    if (*taken < size || (size > 0 && !buffer_append(&rest, buffer->data + *taken, size)))
        return;
    buffer_free(buffer);
    *buffer = rest;
    *taken = 0;
}

/* nghttp2 fails only for want of memory, and then the connection cannot go on. */
static void submitted(struct grpc_stream *stream, int status)
{
    stream->session->connection->closing |= nghttp2_is_fatal(status);
    etcd_connection_ready(stream->session->connection);
}

/* ---- responses ---- */

/* Returns how many headers it has written: one or two. */
static size_t status_headers(const struct grpc_stream *stream, char digits[NUMBER_INTEGER_SIZE_MAX], nghttp2_nv *out)
{
    out[0] = stream->code == GRPC_OK
                 ? grpc_fixed_header("grpc-status", "0")
                 : grpc_header("grpc-status", span_of(digits, number_print_u64(digits, stream->code)), 0);
    out[1] = grpc_header("grpc-message", buffer_span(&stream->message), 0);
    return stream->message.size > 0 ? 2 : 1;
}

static size_t take_output(struct grpc_stream *stream, uint8_t *out, size_t room)
{
    bool is_long = stream->output_taken == stream->output.size;
    struct span next = is_long ? chain_first(&stream->long_output)
                               : span_from(buffer_span(&stream->output), stream->output_taken);
    size_t size = next.size < room ? next.size : room;
    if (size > 0)
        memcpy(out, next.data, size);
    if (is_long)
        chain_drop(&stream->long_output, size);
    else
        stream->output_taken += size;
    return size;
}

static ssize_t read_output(nghttp2_session *http2, int32_t id, uint8_t *out, size_t room, uint32_t *flags,
                           nghttp2_data_source *source, void *session)
{
    (void)session;
    struct grpc_stream *stream = source->ptr;
    size_t size = take_output(stream, out, room);
    stream->session->connection->unframed -= size;
    shorten(&stream->output, &stream->output_taken);
    if (stream->awaits_room && stream_has_room(stream)) {
        stream->awaits_room = false;
        etcd_call_wake(stream->call);
    }
    if (stream->finished && unsent(stream) == 0) {
        char digits[NUMBER_INTEGER_SIZE_MAX];
        nghttp2_nv trailers[2];
        *flags |= NGHTTP2_DATA_FLAG_EOF | NGHTTP2_DATA_FLAG_NO_END_STREAM;
        if (nghttp2_submit_trailer(http2, id, trailers, status_headers(stream, digits, trailers)) != 0)
            return NGHTTP2_ERR_CALLBACK_FAILURE;
    } else if (size == 0) {
        stream->deferred = true;
        return NGHTTP2_ERR_DEFERRED;
    }
    return (ssize_t)size;
}

/* A call that is finished without a response has its status among the headers. */
static void go_on_responding(struct grpc_stream *stream)
{
    nghttp2_session *http2 = stream->session->http2;
    if (!stream->responding) {
        const char *status = !stream->is_post ? "405" : !stream->is_grpc ? "415" : "200";
        char digits[NUMBER_INTEGER_SIZE_MAX];
        nghttp2_nv headers[4] = {grpc_fixed_header(":status", status),
                                 grpc_fixed_header("content-type", "application/grpc")};
        const nghttp2_data_provider body = {.source.ptr = stream, .read_callback = read_output};
        size_t count = 2 + (stream->finished ? status_headers(stream, digits, headers + 2) : 0);
        submitted(stream, nghttp2_submit_response(http2, stream->id, headers, count, stream->finished ? NULL : &body));
    } else if (stream->deferred) {
        submitted(stream, nghttp2_session_resume_data(http2, stream->id));
    }
    stream->responding = true;
    stream->deferred = false;
}

static void finish_stream(struct grpc_stream *stream, enum grpc_code code, const char *text)
{
    stream->finished = true;
    stream->code = code;
    for (const uint8_t *at = (const uint8_t *)text; *at != '\0'; at++) {
        char escaped[4];
        bool plain = *at > ' ' ? *at <= '~' && *at != '%' : *at == ' ' && at[1] != '\0';
        int size = snprintf(escaped, sizeof escaped, plain ? "%c" : "%%%02X", *at);
        if (!buffer_append(&stream->message, escaped, (size_t)size))
            break;
    }
    go_on_responding(stream);
}

static void finish(struct etcd_call *call, enum grpc_code code, const char *text)
{
    finish_stream(call->owner, code, text);
}

static bool is_crowded(const struct etcd_call *call)
{
    const struct grpc_session *session = ((const struct grpc_stream *)call->owner)->session;
    return holds_too_much(session, session->connection->unframed, SESSION_OUTPUT_BYTES_MAX);
}

/* A call that streams waits for room. Nothing holds the others back, so the small responses of thousands of them add
 * up, and must leave the last quarter of the heap to the connections that read. */
static bool must_drop(const struct etcd_call *call, size_t size)
{
    if (size > ETCD_ROOM_BYTES && is_crowded(call))
        return true;
    return size > ETCD_TINY_RESPONSE_BYTES && !call->method->streams_out &&
           call->connection->unframed > SESSION_MODEST_BYTES &&
           heap_used(call->front->access.heap) > etcd_memory_short_bytes(call->front);
}

static bool was_dropped(struct etcd_call *call, size_t size)
{
    if (!must_drop(call, size))
        return false;
    etcd_call_drop(call, "lockstep: this connection is over its limit of unread responses (256 MiB, or 4 MiB while "
                         "memory is short), so this one was dropped; ask for less at once");
    return true;
}

static void note_sent(struct grpc_stream *stream, size_t size)
{
    stream->session->connection->unframed += GRPC_PREFIX_SIZE + size;
    etcd_memory_note(stream->session->connection, 0);
    go_on_responding(stream);
}

static bool send_long(struct etcd_call *call, struct chain *response)
{
    struct grpc_stream *stream = call->owner;
    size_t size = response->size;
    uint8_t prefix[GRPC_PREFIX_SIZE];
    if (was_dropped(call, size))
        return true;
    grpc_prefix_write(prefix, size);
    if (!chain_append(&stream->long_output, span_of(prefix, sizeof prefix)))
        return false;
    chain_join(&stream->long_output, response);
    note_sent(stream, size);
    return true;
}

static bool send_response(struct etcd_call *call, struct span response)
{
    struct grpc_stream *stream = call->owner;
    if (stream->long_output.size > 0)
        return etcd_send_as_long(call, response);
    if (was_dropped(call, response.size))
        return true;
    uint8_t *at = buffer_grow(&stream->output, GRPC_PREFIX_SIZE + response.size);
    if (at == NULL)
        return false;
    grpc_prefix_write(at, response.size);
    if (response.size > 0)
        memcpy(at + GRPC_PREFIX_SIZE, response.data, response.size);
    note_sent(stream, response.size);
    return true;
}

static bool has_room(const struct etcd_call *call)
{
    struct grpc_stream *stream = call->owner;
    bool has = stream_has_room(stream);
    stream->awaits_room |= !has;
    return has;
}

/* ---- requests ---- */

/* Gives the call the whole messages at the front, for as long as it wants them. */
static void take_messages(struct grpc_stream *stream, struct span *rest)
{
    struct etcd_call *call = stream->call;
    while (rest->size >= GRPC_PREFIX_SIZE && etcd_call_wants_request(call)) {
        size_t size = grpc_prefix_size(rest->data);
        if (rest->data[0] != 0) {
            etcd_call_finish(call, GRPC_UNIMPLEMENTED, "grpc: compressed messages are not taken; turn compression off");
        } else if (size > call->front->request_bytes_max + ETCD_SLACK_BYTES) {
            char text[96];
            snprintf(text, sizeof text, "grpc: received message larger than max (%zu vs. %zu)", size,
                     call->front->request_bytes_max + ETCD_SLACK_BYTES);
            etcd_call_finish(call, GRPC_RESOURCE_EXHAUSTED, text);
        } else if (size > ETCD_STRANGER_BYTES_MAX && !etcd_may_send_much(call)) {
            return;
        } else if (rest->size - GRPC_PREFIX_SIZE < size) {
            return;
        } else {
            etcd_call_receive(call, span_of(span_take(rest, GRPC_PREFIX_SIZE + size) + GRPC_PREFIX_SIZE, size));
        }
    }
}

/* Until its first request has come, the stream itself is memory that waits for the client. */
static size_t opening_bytes(const struct grpc_stream *stream)
{
    return stream->call != NULL && stream->call->taken ? 0 : STREAM_BYTES + stream->token.capacity;
}

static void set_unfinished(struct grpc_stream *stream, size_t bytes)
{
    struct etcd_connection *connection = stream->session->connection;
    connection->unfinished = connection->unfinished - stream->unfinished + bytes;
    stream->unfinished = bytes;
    etcd_memory_note_requests(connection, 0);
}

static void take_input(struct grpc_stream *stream)
{
    struct etcd_call *call = stream->call;
    struct span rest = {0};
    if (stream->input.size > 0) {
        rest = span_of(stream->input.data + stream->input_taken, stream->input.size - stream->input_taken);
        size_t before = rest.size;
        take_messages(stream, &rest);
        rest.size = stream->finished ? 0 : rest.size;
        stream->input_taken += before - rest.size;
        stream->session->input_bytes -= before - rest.size;
        shorten(&stream->input, &stream->input_taken);
    }
    bool wants = etcd_call_wants_request(call);
    set_unfinished(stream, wants ? opening_bytes(stream) + stream->input.capacity : 0); /* else the client waits */
    if (stream->input_over && rest.size == 0 && !call->input_over) {
        etcd_call_input_over(call);
    } else if (stream->input_over && rest.size > 0 && wants) {
        etcd_call_finish(call, GRPC_INTERNAL, "grpc: the stream has ended inside a message");
    } else if (wants && stream->unacknowledged > 0) {
        submitted(stream, nghttp2_session_consume_stream(stream->session->http2, stream->id, stream->unacknowledged));
        stream->unacknowledged = 0;
    }
}

static bool keep_input(struct grpc_stream *stream, struct span bytes)
{
    bool fits = bytes.size <= stream->input.capacity - stream->input.size;
    return (fits || etcd_memory_admits_more(stream->session->connection)) &&
           buffer_append(&stream->input, bytes.data, bytes.size);
}

void grpc_stream_data(struct grpc_stream *stream, struct span bytes)
{
    if (stream->finished)
        return;
    stream->unacknowledged += bytes.size;
    etcd_memory_note_requests(stream->session->connection, bytes.size);
    if (stream->input.size == 0)
        take_messages(stream, &bytes);
    if (bytes.size > 0 && holds_too_much(stream->session, stream->session->input_bytes, SESSION_INPUT_BYTES_MAX))
        etcd_call_finish(stream->call, GRPC_RESOURCE_EXHAUSTED,
                         "lockstep: this connection is over its limit of unread requests (64 MiB, or 4 MiB while "
                         "memory is short); send less at once");
    else if (bytes.size == 0 || keep_input(stream, bytes))
        stream->session->input_bytes += bytes.size;
    else
        etcd_call_lacks_memory(stream->call);
    take_input(stream);
}

void grpc_stream_input_over(struct grpc_stream *stream)
{
    stream->input_over = true;
    if (!stream->finished)
        take_input(stream);
}

static void resume(struct etcd_call *call)
{
    take_input(call->owner);
}

static const struct etcd_transport transport = {.send = send_response,
                                                .send_long = send_long,
                                                .finish = finish,
                                                .has_room = has_room,
                                                .is_crowded = is_crowded,
                                                .resume = resume};

/* ---- beginning and end ---- */

struct grpc_stream *grpc_stream_open(struct grpc_session *session, int32_t id)
{
    struct heap *heap = heap_of(session);
    struct grpc_stream *stream = heap_alloc(heap, sizeof *stream);
    if (stream == NULL)
        return NULL;
    *stream = (struct grpc_stream){.session = session, .id = id, .timeout_ns = -1};
    stream->token.heap = stream->unknown_path.heap = stream->message.heap = heap;
    stream->input.heap = stream->output.heap = stream->long_output.heap = heap;
    list_append(&session->streams, &stream->link);
    return stream;
}

static bool is(struct span text, const char *word)
{
    return span_equal(text, span_string(word));
}

/* Up to eight digits and a unit. Negative: it is malformed, or too long to matter, and is ignored. */
static int64_t timeout_of(struct span value)
{
    static const char units[] = "HMSmun";
    static const int64_t unit_ns[] = {3600 * NS_PER_S, 60 * NS_PER_S, NS_PER_S, NS_PER_MS, NS_PER_US, 1};
    const char *unit = value.size >= 2 && value.size <= 9 ? memchr(units, value.data[value.size - 1], 6) : NULL;
    int64_t count = 0;
    for (size_t i = 0; unit != NULL && i < value.size - 1; i++) {
        unit = value.data[i] >= '0' && value.data[i] <= '9' ? unit : NULL;
        count = 10 * count + (value.data[i] - '0');
    }
    return unit != NULL && count < INT64_MAX / 2 / unit_ns[unit - units] ? count * unit_ns[unit - units] : -1;
}

bool grpc_stream_header(struct grpc_stream *stream, struct span name, struct span value)
{
    static const char grpc[] = "application/grpc";
    stream->header_bytes += name.size + value.size + HEADER_OVERHEAD_BYTES;
    if (stream->header_bytes > GRPC_HEADER_BYTES_MAX)
        return true;
    if (is(name, ":method")) {
        stream->is_post = is(value, "POST");
    } else if (is(name, "content-type")) {
        stream->is_grpc = value.size >= strlen(grpc) && memcmp(value.data, grpc, strlen(grpc)) == 0;
    } else if (is(name, "grpc-timeout")) {
        stream->timeout_ns = timeout_of(value);
    } else if (is(name, "hasleader")) {
        stream->needs_leader = is(value, "true");
    } else if (is(name, ":path") && (stream->method = etcd_method_find(value)) == NULL) {
        return buffer_append(&stream->unknown_path, value.data,
                             value.size < PATH_QUOTED_MAX ? value.size : PATH_QUOTED_MAX);
    } else if (is(name, "token") || (is(name, "authorization") && stream->token.size == 0)) {
        buffer_clear(&stream->token);
        return buffer_append(&stream->token, value.data, value.size);
    }
    return true;
}

/* False: the node has too many such streams. */
static bool count_if_lasting(struct grpc_stream *stream)
{
    size_t size = STREAM_BYTES + stream->token.capacity;
    if (!etcd_method_lasts(stream->method))
        return true;
    stream->lasting = etcd_memory_take_lasting(stream->session->connection, size) ? size : 0;
    return stream->lasting > 0;
}

void grpc_stream_begin(struct grpc_stream *stream)
{
    struct etcd_connection *connection = stream->session->connection;
    set_unfinished(stream, opening_bytes(stream));
    if (stream->header_bytes > GRPC_HEADER_BYTES_MAX) {
        stream->is_post = stream->is_grpc = true; /* those headers may have been passed over */
        finish_stream(stream, GRPC_RESOURCE_EXHAUSTED, "lockstep: the call's headers are over the limit of 16 KiB");
    } else if (!stream->is_post || !stream->is_grpc) {
        finish_stream(stream, GRPC_INTERNAL,
                      "lockstep: over HTTP/2 this port takes only gRPC; send JSON over HTTP/1.1");
    } else if (stream->method == NULL) {
        char text[PATH_QUOTED_MAX + 32];
        snprintf(text, sizeof text, "unknown method %.*s", (int)stream->unknown_path.size,
                 stream->unknown_path.size > 0 ? (const char *)stream->unknown_path.data : "");
        finish_stream(stream, GRPC_UNIMPLEMENTED, text);
    } else if (!count_if_lasting(stream)) {
        finish_stream(
            stream, GRPC_RESOURCE_EXHAUSTED,
            "lockstep: this node is at its limit of 256 MiB for open streams; close some, or ask another node");
    } else if (!etcd_memory_admits_more(connection) ||
               (stream->call = etcd_call_open(connection->front, stream->method, &transport, stream)) == NULL) {
        finish_stream(stream, GRPC_RESOURCE_EXHAUSTED, "lockstep: this node has no memory left for another call");
    } else {
        stream->call->token = buffer_span(&stream->token);
        stream->call->connection = connection;
        stream->call->needs_leader = stream->needs_leader;
        etcd_call_begin(stream->call, stream->timeout_ns);
    }
}

void grpc_stream_free(struct grpc_stream *stream)
{
    struct grpc_session *session = stream->session;
    if (stream->call != NULL)
        etcd_call_close(stream->call);
    session->input_bytes -= stream->input.size - stream->input_taken;
    session->connection->unframed -= unsent(stream);
    etcd_memory_note(session->connection, 0);
    set_unfinished(stream, 0);
    etcd_memory_give_lasting(session->connection, stream->lasting);
    buffer_free(&stream->token);
    buffer_free(&stream->unknown_path);
    buffer_free(&stream->message);
    buffer_free(&stream->input);
    buffer_free(&stream->output);
    chain_free(&stream->long_output);
    link_remove(&stream->link);
    heap_free(heap_of(session), stream);
}
