/* A blocking gRPC client on nghttp2 (grpc_client.h). */
#include "tools/moving/etcd/grpc_client.h"

#include <errno.h>
#include <nghttp2/nghttp2.h>
#include <poll.h>
#include <stdlib.h>
#include <unistd.h>

#include "admin/cluster.h"
#include "base/error.h"
#include "base/hex.h"
#include "base/number.h"
#include "host/real/socket.h"
#include "tools/common/moving.h"

enum { CONNECT_MS = 5000, WINDOW_BYTES = 16 << 20, READ_BYTES = 256 << 10 };

struct grpc_client {
    int fd;
    struct tls_stream *tls;
    nghttp2_session *session;
    char address[CLUSTER_ADDRESS_SIZE];
    bool greeted, broken; /* the first: the server has sent its settings */
    bool heard;
    const char *stranger; /* NULL, or what the server's first bytes show it to speak in place of HTTP/2 */
    struct span unsent;   /* in nghttp2's memory */

    int32_t stream;
    bool streams, ended;
    struct grpc_status status;
    struct buffer request, responses;
    size_t request_taken, responses_taken;
    uint8_t input[READ_BYTES];
};

static void say(struct grpc_status *status, enum grpc_code code, const char *text)
{
    status->code = code;
    snprintf(status->text, sizeof status->text, "%s", text);
}

/* ---- nghttp2's callbacks ---- */

static ssize_t give_request(nghttp2_session *session, int32_t stream, uint8_t *out, size_t room, uint32_t *flags,
                            nghttp2_data_source *source, void *context)
{
    (void)session, (void)stream, (void)source;
    struct grpc_client *client = context;
    size_t left = client->request.size - client->request_taken, size = left < room ? left : room;
    memcpy(out, client->request.data + client->request_taken, size);
    client->request_taken += size;
    if (size == left)
        *flags |= NGHTTP2_DATA_FLAG_EOF | (client->streams ? NGHTTP2_DATA_FLAG_NO_END_STREAM : 0);
    return (ssize_t)size;
}

static void decode_percents(struct span text, char out[GRPC_TEXT_SIZE])
{
    size_t size = 0;
    for (size_t at = 0; at < text.size && size + 1 < GRPC_TEXT_SIZE; at++) {
        const uint8_t *here = text.data + at;
        bool coded = *here == '%' && at + 2 < text.size && hex_byte(here + 1) >= 0;
        out[size++] = (char)(coded ? hex_byte(here + 1) : *here);
        at += coded ? 2 : 0;
    }
    out[size] = '\0';
}

static int take_header(nghttp2_session *session, const nghttp2_frame *frame, const uint8_t *name, size_t name_size,
                       const uint8_t *value, size_t value_size, uint8_t flags, void *context)
{
    (void)session, (void)flags;
    struct grpc_client *client = context;
    int64_t code;
    if (frame->hd.stream_id != client->stream)
        return 0;
    if (span_equal(span_of(name, name_size), span_string("grpc-message")))
        decode_percents(span_of(value, value_size), client->status.text);
    if (span_equal(span_of(name, name_size), span_string("grpc-status")) &&
        number_parse_i64(span_of(value, value_size), &code))
        client->status.code = code >= 0 && code <= GRPC_UNAUTHENTICATED ? (enum grpc_code)code : GRPC_UNKNOWN;
    return 0;
}

static int take_data(nghttp2_session *session, uint8_t flags, int32_t stream, const uint8_t *data, size_t size,
                     void *context)
{
    (void)session, (void)flags;
    struct grpc_client *client = context;
    if (stream == client->stream)
        moving_append(&client->responses, span_of(data, size));
    return 0;
}

static int take_frame(nghttp2_session *session, const nghttp2_frame *frame, void *context)
{
    (void)session;
    struct grpc_client *client = context;
    client->greeted |= frame->hd.type == NGHTTP2_SETTINGS;
    client->ended |= frame->hd.stream_id == client->stream && (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
    return 0;
}

static int take_end(nghttp2_session *session, int32_t stream, uint32_t error, void *context)
{
    (void)session, (void)error;
    struct grpc_client *client = context;
    client->ended |= stream == client->stream;
    return 0;
}

/* ---- the socket ---- */

static void lose(struct grpc_client *client, const char *why)
{
    if (!client->ended)
        say(&client->status, GRPC_UNAVAILABLE, why);
    client->broken = client->ended = true;
}

static bool must_wait(void)
{
    return errno == EAGAIN || errno == EINTR;
}

static void send_some(struct grpc_client *client)
{
    for (;;) {
        if (client->unsent.size == 0) {
            ssize_t size = nghttp2_session_mem_send(client->session, &client->unsent.data);
            moving_require_memory(size >= 0);
            if ((client->unsent.size = (size_t)size) == 0)
                return;
        }
        ssize_t sent = wire_send(client->fd, client->tls, client->unsent.data, client->unsent.size);
        if (sent < 0 && !must_wait())
            lose(client, wire_error(client->tls, errno));
        if (sent < 0)
            return;
        (void)span_take(&client->unsent, (size_t)sent);
    }
}

/* A server's first frame is short, so it begins with a zero. nghttp2 would take text for the size of a huge frame, and
 * wait for all of that. */
static const char *other_protocol(uint8_t first)
{
    return first == 0     ? NULL
           : first == '-' ? "it answers in Redis' protocol"
           : first == 'H' ? "it answers in HTTP/1"
                          : "it answers in another protocol";
}

/* False: nothing has happened for that long. */
static bool exchange(struct grpc_client *client, int silence_ms)
{
    send_some(client);
    if (client->broken)
        return true;
    struct pollfd socket = {.fd = client->fd, .events = client->unsent.size > 0 ? POLLIN | POLLOUT : POLLIN};
    if ((client->tls == NULL || !tls_stream_has_more(client->tls)) && poll(&socket, 1, silence_ms) == 0)
        return false;
    ssize_t size = wire_receive(client->fd, client->tls, client->input, sizeof client->input);
    if (size > 0 && !client->heard)
        client->stranger = other_protocol(client->input[0]);
    client->heard |= size > 0;
    if (client->stranger != NULL)
        lose(client, client->stranger);
    else if (size == 0 || (size < 0 && !must_wait()))
        lose(client, size == 0 ? "the server has closed the connection" : wire_error(client->tls, errno));
    else if (size > 0 && (nghttp2_session_mem_recv(client->session, client->input, (size_t)size) < 0 ||
                          !nghttp2_session_want_read(client->session)))
        lose(client, "the server has ended the connection");
    return true;
}

static bool dial(struct grpc_client *client, struct grpc_status *status)
{
    struct socket_address where;
    status->code = GRPC_UNAVAILABLE;
    if (socket_address_resolve(client->address, &where, status->text, sizeof status->text) != OK)
        return false;
    client->fd = socket_dial(&where);
    int error = client->fd < 0 ? errno : ETIMEDOUT;
    if (client->fd >= 0 && poll(&(struct pollfd){.fd = client->fd, .events = POLLOUT}, 1, CONNECT_MS) > 0)
        error = socket_error(client->fd);
    snprintf(status->text, sizeof status->text, "cannot connect: %s", strerror(error));
    return error == 0;
}

static bool secure(struct grpc_client *client, struct reach *reach, struct grpc_status *status)
{
    reach->http2 = true;
    int error = reach_secure(reach, client->fd, client->address, CONNECT_MS, &client->tls, status->text,
                             GRPC_TEXT_SIZE);
    status->code = error == ERROR_PERMISSION ? GRPC_FAILED_PRECONDITION : GRPC_UNAVAILABLE;
    return error == OK;
}

static bool greet(struct grpc_client *client, const struct reach *reach, struct grpc_status *status)
{
    nghttp2_session_callbacks *callbacks;
    moving_require_memory(nghttp2_session_callbacks_new(&callbacks) == 0);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, take_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, take_data);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, take_frame);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, take_end);
    nghttp2_settings_entry window = {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, WINDOW_BYTES};
    moving_require_memory(nghttp2_session_client_new(&client->session, callbacks, client) == 0 &&
                          nghttp2_submit_settings(client->session, 0, &window, 1) == 0 &&
                          nghttp2_session_set_local_window_size(client->session, 0, 0, WINDOW_BYTES) == 0);
    nghttp2_session_callbacks_del(callbacks);
    while (!client->greeted && !client->broken && exchange(client, CONNECT_MS))
        continue;
    /* Under TLS 1.3 a server refuses our certificate after the handshake. Sending may fail before its alert is read. */
    if (!client->greeted && client->tls != NULL)
        (void)tls_stream_receive(client->tls, client->input, sizeof client->input);
    const char *failure = client->stranger != NULL ? client->stranger : tls_stream_failure(client->tls);
    status->code = GRPC_UNAVAILABLE;
    if (failure != NULL && strstr(failure, GRPC_REFUSED) == failure)
        snprintf(status->text, sizeof status->text, "%s; check --%scert", failure, reach->prefix);
    else
        snprintf(status->text, sizeof status->text, "it does not answer in gRPC%s%s", failure != NULL ? ": " : "",
                 failure != NULL ? failure : "");
    return client->greeted;
}

struct grpc_client *grpc_connect(const char *address, struct reach *reach, struct grpc_status *status)
{
    struct grpc_client *client = moving_allocate(sizeof *client);
    client->fd = client->stream = -1;
    snprintf(client->address, sizeof client->address, "%s", address);
    buffer_init(&client->request, moving_heap());
    buffer_init(&client->responses, moving_heap());
    if (dial(client, status) && (!reach_has_tls(reach) || secure(client, reach, status)) &&
        greet(client, reach, status))
        return client;
    grpc_close(client);
    return NULL;
}

void grpc_close(struct grpc_client *client)
{
    if (client == NULL)
        return;
    nghttp2_session_del(client->session);
    tls_stream_close(client->tls);
    if (client->fd >= 0)
        close(client->fd);
    buffer_free(&client->request);
    buffer_free(&client->responses);
    heap_free(moving_heap(), client);
}

/* ---- calls ---- */

static nghttp2_nv header(const char *name, const char *value)
{
    return (nghttp2_nv){(uint8_t *)(uintptr_t)name, (uint8_t *)(uintptr_t)value, strlen(name), strlen(value), 0};
}

void grpc_begin(struct grpc_client *client, const char *path, const char *token, const ProtobufCMessage *request,
                bool streams)
{
    size_t size = protobuf_c_message_get_packed_size(request);
    buffer_clear(&client->request);
    buffer_clear(&client->responses);
    uint8_t *bytes = buffer_grow(&client->request, GRPC_PREFIX_SIZE + size);
    if (bytes == NULL)
        moving_fail("there is not enough memory");
    grpc_prefix_write(bytes, size);
    protobuf_c_message_pack(request, bytes + GRPC_PREFIX_SIZE);

    const nghttp2_nv headers[] = {header(":method", "POST"),
                                  header(":scheme", client->tls != NULL ? "https" : "http"),
                                  header(":path", path),
                                  header(":authority", client->address),
                                  header("content-type", "application/grpc"),
                                  header("te", "trailers"),
                                  header("token", token)};
    size_t count = sizeof headers / sizeof *headers - (token[0] == '\0');
    client->request_taken = client->responses_taken = 0;
    client->streams = streams;
    client->stream = nghttp2_submit_request(client->session, NULL, headers, count,
                                            &(nghttp2_data_provider){.read_callback = give_request}, NULL);
    client->ended = client->broken || client->stream < 0;
    say(&client->status, GRPC_UNAVAILABLE, "the call has ended without an answer");
}

static bool take_response(struct grpc_client *client, struct span *response)
{
    struct span rest = buffer_span(&client->responses);
    if (rest.size - client->responses_taken < GRPC_PREFIX_SIZE)
        return false;
    const uint8_t *prefix = rest.data + client->responses_taken;
    size_t size = grpc_prefix_size(prefix);
    if (rest.size - client->responses_taken - GRPC_PREFIX_SIZE < size)
        return false;
    *response = span_of(prefix + GRPC_PREFIX_SIZE, size);
    client->responses_taken += GRPC_PREFIX_SIZE + size;
    return true;
}

enum grpc_news grpc_next(struct grpc_client *client, int silence_ms, struct span *response, struct grpc_status *status)
{
    while (!take_response(client, response)) {
        if (client->ended) {
            *status = client->status;
            return GRPC_END;
        }
        if (client->responses_taken > 0)
            buffer_consume(&client->responses, client->responses_taken);
        client->responses_taken = 0;
        if (!exchange(client, silence_ms))
            return GRPC_SILENCE;
    }
    return GRPC_RESPONSE;
}
