/* The JSON gateway: the transport for HTTP/1.1 (etcd_call.h), with the paths and forms of etcd's own.
 *
 * A connection has one call at a time, which begins when its HTTP request is whole. The body holds one JSON object, or
 * several for a method that takes a stream. A stream of responses is sent in chunks, with one line for each. A long
 * response is sent in chunks too, and is turned into JSON block by block, as the client reads it. */
#include <stdio.h>

#include "front/etcd/auth/login.h"
#include "front/etcd/auth/sender.h"
#include "front/etcd/etcd_front.h"
#include "front/etcd/etcd_memory.h"
#include "front/etcd/json/http_routes.h"
#include "front/etcd/json/json.h"
#include "front/etcd/operating/pages.h"

enum { HEAD_BYTES_MAX = 16 << 10 };
enum { BACKLOG_BYTES_MAX = 64 << 10, CONVERTED_BYTES = 256 << 10 /* no more is converted while so much is unsent */ };

struct gateway {
    struct etcd_connection *connection;
    struct http_request request;
    struct buffer backlog; /* what the client has sent behind that request */
    struct page page;      /* that the request asks for, if any */
    struct etcd_call *call;
    struct span unread; /* of the request's body */
    bool given;         /* the call has all its requests */
    bool has_head;      /* the response has begun */
    bool answered;      /* and has ended */
    bool lacked_room;
    bool has_credit;      /* for a large body (login_gives_credit) */
    struct sender sender; /* of a large body; all zeros until that has been asked */

    struct chain waiting;            /* long responses, and those behind them; each follows a block with its u32 size */
    struct json_message *converting; /* the first of them; NULL while none waits */
    bool ends;                       /* behind them, with this status */
    enum grpc_code code;
    struct buffer text; /* which ends with a zero */
};

/* ---- responses ---- */

static enum llhttp_status status_of(enum grpc_code code)
{
    static const enum llhttp_status statuses[] = {[GRPC_OK] = HTTP_STATUS_OK,
                                                [GRPC_CANCELLED] = HTTP_STATUS_REQUEST_TIMEOUT,
                                                [GRPC_UNKNOWN] = HTTP_STATUS_INTERNAL_SERVER_ERROR,
                                                [GRPC_INVALID_ARGUMENT] = HTTP_STATUS_BAD_REQUEST,
                                                [GRPC_DEADLINE_EXCEEDED] = HTTP_STATUS_GATEWAY_TIMEOUT,
                                                [GRPC_NOT_FOUND] = HTTP_STATUS_NOT_FOUND,
                                                [GRPC_ALREADY_EXISTS] = HTTP_STATUS_CONFLICT,
                                                [GRPC_PERMISSION_DENIED] = HTTP_STATUS_FORBIDDEN,
                                                [GRPC_RESOURCE_EXHAUSTED] = HTTP_STATUS_TOO_MANY_REQUESTS,
                                                [GRPC_FAILED_PRECONDITION] = HTTP_STATUS_PRECONDITION_FAILED,
                                                [GRPC_ABORTED] = HTTP_STATUS_CONFLICT,
                                                [GRPC_OUT_OF_RANGE] = HTTP_STATUS_BAD_REQUEST,
                                                [GRPC_UNIMPLEMENTED] = HTTP_STATUS_NOT_IMPLEMENTED,
                                                [GRPC_INTERNAL] = HTTP_STATUS_INTERNAL_SERVER_ERROR,
                                                [GRPC_UNAVAILABLE] = HTTP_STATUS_SERVICE_UNAVAILABLE,
                                                [GRPC_DATA_LOSS] = HTTP_STATUS_INTERNAL_SERVER_ERROR,
                                                [GRPC_UNAUTHENTICATED] = HTTP_STATUS_UNAUTHORIZED};
    return statuses[code];
}

/* Without memory for its output a connection is closed, which the client notices by the response's framing. */
static void put(struct gateway *gateway, struct span bytes)
{
    struct etcd_connection *connection = gateway->connection;
    connection->closing = connection->closing || !buffer_append(&connection->output, bytes.data, bytes.size);
    etcd_connection_ready(connection);
}

/* `framing` is a header with the end of its line, or empty. */
static void put_head(struct gateway *gateway, enum llhttp_status status, const char *framing)
{
    char head[256];
    snprintf(head, sizeof head, "HTTP/1.1 %d %s\r\nContent-Type: %s\r\n%s%s%s\r\n", (int)status,
             http_status_text(status), page_content_type(&gateway->page), framing,
             gateway->request.keeps_alive ? "" : "Connection: close\r\n",
             status == HTTP_STATUS_METHOD_NOT_ALLOWED ? "Allow: POST\r\n" : "");
    put(gateway, span_string(head));
    gateway->has_head = true;
}

static void respond(struct gateway *gateway, enum llhttp_status status, struct span body)
{
    char framing[48];
    snprintf(framing, sizeof framing, "Content-Length: %zu\r\n", body.size);
    put_head(gateway, status, framing);
    if (gateway->request.parser.method != HTTP_HEAD)
        put(gateway, body);
    gateway->answered = true;
}

/* An empty piece ends the stream. HTTP/1.0 has no chunks, so there the end of the connection does. */
static void respond_in_pieces(struct gateway *gateway, enum llhttp_status status, struct span piece)
{
    bool chunked = gateway->request.parser.http_minor > 0;
    char size[24];
    if (!gateway->has_head)
        put_head(gateway, status, chunked ? "Transfer-Encoding: chunked\r\n" : "");
    snprintf(size, sizeof size, "%zx\r\n", piece.size);
    put(gateway, span_string(chunked ? size : ""));
    put(gateway, piece);
    put(gateway, span_string(chunked ? "\r\n" : ""));
    gateway->answered = piece.size == 0;
}

static void respond_with_page(struct gateway *gateway, const char *failure)
{
    struct buffer body = {.heap = gateway->backlog.heap};
    enum llhttp_status status = page_print(gateway->connection->front, &gateway->page, failure, &body);
    gateway->connection->closing |= status == 0;
    respond(gateway, status != 0 ? status : HTTP_STATUS_SERVICE_UNAVAILABLE, buffer_span(&body));
    buffer_free(&body);
}

static void respond_with_error(struct gateway *gateway, enum llhttp_status status, enum grpc_code code,
                               const char *text)
{
    const struct etcd_method *method = gateway->call != NULL ? gateway->call->method : NULL;
    bool streams = method != NULL && method->streams_out;
    struct buffer body = {.heap = gateway->backlog.heap};
    struct json_writer writer = {.out = &body};
    char piece[160];
    if (gateway->page.kind != PAGE_NONE) {
        respond_with_page(gateway, text);
        return;
    }
    if (streams) {
        snprintf(piece, sizeof piece,
                 "{\"error\":{\"grpc_code\":%d,\"http_code\":%d,\"http_status\":\"%s\",\"message\":", (int)code,
                 (int)status, http_status_text(status));
        json_write_plain(&writer, piece);
    } else {
        json_write_plain(&writer, "{\"error\":");
        json_write_string(&writer, span_string(text));
        snprintf(piece, sizeof piece, ",\"code\":%d,\"message\":", (int)code);
        json_write_plain(&writer, piece);
    }
    json_write_string(&writer, span_string(text));
    json_write_plain(&writer, streams ? "}}\n" : "}");
    gateway->connection->closing |= writer.failed;
    if (streams) {
        respond_in_pieces(gateway, status, buffer_span(&body));
        respond_in_pieces(gateway, status, span_string(""));
    } else {
        respond(gateway, status, buffer_span(&body));
    }
    buffer_free(&body);
}

/* ---- the transport ---- */

static bool send_long(struct etcd_call *call, struct chain *encoded)
{
    struct gateway *gateway = call->owner;
    uint8_t size[4];
    store_u32(size, (uint32_t)encoded->size);
    if (gateway->converting == NULL)
        gateway->converting = heap_alloc_zero(gateway->waiting.heap, sizeof *gateway->converting);
    if (gateway->converting == NULL || !chain_append(&gateway->waiting, span_of(size, sizeof size)))
        return false;
    chain_join(&gateway->waiting, encoded);
    gateway->connection->unframed = gateway->waiting.size;
    gateway->lacked_room = true;
    etcd_connection_ready(gateway->connection);
    return true;
}

static bool send_response(struct etcd_call *call, struct span encoded)
{
    struct gateway *gateway = call->owner;
    if (gateway->page.kind != PAGE_NONE) {
        respond_with_page(gateway, NULL);
        return true;
    }
    if (gateway->waiting.size > 0)
        return etcd_send_as_long(call, encoded);
    bool streams = call->method->streams_out;
    struct buffer body = {.heap = gateway->backlog.heap};
    struct json_writer writer = {.out = &body};
    json_write_plain(&writer, streams ? "{\"result\":" : "");
    json_write_message(&writer, call->method->response, encoded);
    json_write_plain(&writer, streams ? "}\n" : "");
    if (!writer.failed)
        (streams ? respond_in_pieces : respond)(gateway, HTTP_STATUS_OK, buffer_span(&body));
    buffer_free(&body);
    gateway->lacked_room |= etcd_connection_unsent(gateway->connection) >= ETCD_ROOM_BYTES;
    return !writer.failed && (streams || !gateway->connection->closing); /* else `put` has left it out */
}

static void finish(struct etcd_call *call, enum grpc_code code, const char *text)
{
    struct gateway *gateway = call->owner;
    if (gateway->answered)
        return;
    if (gateway->waiting.size > 0) {
        gateway->ends = true;
        gateway->code = code;
        gateway->connection->closing |= !buffer_append(&gateway->text, text, strlen(text) + 1);
    } else if (call->dropped) { /* 429 would say that nothing was executed, and HTTP clients would repeat the request */
        respond_with_error(gateway, HTTP_STATUS_INTERNAL_SERVER_ERROR, code, text);
    } else if (code != GRPC_OK) {
        respond_with_error(gateway, status_of(code), code, text);
    } else {
        respond_in_pieces(gateway, HTTP_STATUS_OK, span_string(""));
    }
}

static void convert_block(struct gateway *gateway)
{
    const struct etcd_method *method = gateway->call->method;
    struct span block = chain_first(&gateway->waiting);
    struct buffer piece = {.heap = gateway->backlog.heap};
    struct json_writer writer = {.out = &piece};
    if (gateway->converting->depth > 0) {
        json_message_write(&writer, gateway->converting, block);
    } else {
        json_write_plain(&writer, method->streams_out ? "{\"result\":" : "");
        json_message_begin(&writer, gateway->converting, method->response, load_u32(block.data));
    }
    json_write_plain(&writer, gateway->converting->depth == 0 && method->streams_out ? "}\n" : "");
    chain_drop(&gateway->waiting, block.size);
    gateway->connection->unframed = gateway->waiting.size;
    gateway->connection->closing |= writer.failed;
    if (!writer.failed)
        respond_in_pieces(gateway, HTTP_STATUS_OK, buffer_span(&piece));
    buffer_free(&piece);
}

static void forget_waiting(struct gateway *gateway)
{
    chain_free(&gateway->waiting);
    heap_free(gateway->waiting.heap, gateway->converting);
    buffer_free(&gateway->text);
    gateway->converting = NULL;
    gateway->ends = false;
    gateway->connection->unframed = 0;
}

static void convert_waiting(struct gateway *gateway)
{
    struct etcd_connection *connection = gateway->connection;
    while (gateway->waiting.size > 0 && !connection->closing && etcd_connection_unsent(connection) < CONVERTED_BYTES)
        convert_block(gateway);
    if (gateway->waiting.size > 0 || gateway->converting == NULL || connection->closing)
        return;
    if (gateway->ends)
        finish(gateway->call, gateway->code, (const char *)gateway->text.data);
    forget_waiting(gateway);
}

static bool has_room(const struct etcd_call *call)
{
    return !((const struct gateway *)call->owner)->lacked_room;
}

/* An empty body is an empty request. */
static void give_request(struct gateway *gateway)
{
    struct etcd_call *call = gateway->call;
    struct buffer encoded = {.heap = gateway->backlog.heap};
    char why[JSON_WHY_SIZE];
    enum json_outcome outcome = JSON_TAKEN;
    if (json_has_more(&gateway->unread))
        outcome = json_take_message(&gateway->unread, call->method->request, &encoded, why);
    if (outcome != JSON_TAKEN)
        etcd_call_finish(call, outcome == JSON_NO_MEMORY ? GRPC_UNAVAILABLE : GRPC_INVALID_ARGUMENT, why);
    else if (json_has_more(&gateway->unread) && !call->method->streams_in)
        etcd_call_finish(call, GRPC_INVALID_ARGUMENT, "this method takes one JSON object, and the request has more");
    else
        etcd_call_receive(call, buffer_span(&encoded));
    buffer_free(&encoded);
}

static void give_requests(struct etcd_call *call)
{
    struct gateway *gateway = call->owner;
    while (!gateway->given && !etcd_call_is_over(call) && etcd_call_wants_request(call)) {
        give_request(gateway);
        gateway->given = gateway->unread.size == 0;
        if (gateway->given) {
            buffer_free(&gateway->request.body); /* a watch may go on for days */
            etcd_call_input_over(call);
        }
    }
}

static const struct etcd_transport transport = {
    .send = send_response, .send_long = send_long, .finish = finish, .has_room = has_room, .resume = give_requests};

/* ---- requests ---- */

static void begin_call(struct gateway *gateway, const struct etcd_method *method)
{
    struct etcd_connection *connection = gateway->connection;
    struct etcd_call *call = gateway->call = etcd_call_open(connection->front, method, &transport, gateway);
    if (call == NULL) {
        respond_with_error(gateway, HTTP_STATUS_SERVICE_UNAVAILABLE, GRPC_UNAVAILABLE,
                           "the node has no memory for this request now");
        return;
    }
    call->token = buffer_span(&gateway->request.authorization);
    call->connection = connection;
    call->inner = gateway->page.kind != PAGE_NONE;
    call->needs_leader = call->inner && !method->groupless;
    if (!call->inner)
        etcd_call_begin(call, -1);
    gateway->unread = buffer_span(&gateway->request.body);
}

static void serve(struct gateway *gateway)
{
    const struct http_request *request = &gateway->request;
    const struct etcd_method *method = http_route(http_request_path(request));
    if (method == NULL && !request->drops_body)
        gateway->page = page_of(gateway->connection->front, request);
    if (request->drops_body)
        respond_with_error(gateway, status_of(gateway->sender.code), gateway->sender.code, gateway->sender.error);
    else if (gateway->page.read != NULL)
        begin_call(gateway, gateway->page.read);
    else if (gateway->page.kind != PAGE_NONE)
        respond_with_page(gateway, NULL);
    else if (method == NULL)
        respond_with_error(
            gateway, HTTP_STATUS_NOT_FOUND, GRPC_NOT_FOUND,
            "there is no such path; this port has /version, /health, /livez, /readyz, /metrics and etcd's API under /v3/");
    else if (request->parser.method != HTTP_POST)
        respond_with_error(gateway, HTTP_STATUS_METHOD_NOT_ALLOWED, GRPC_UNIMPLEMENTED, "this path takes only POST");
    else if (request->from_web_page) /* else any page that an operator opens could write to a node on that machine */
        respond_with_error(gateway, HTTP_STATUS_FORBIDDEN, GRPC_PERMISSION_DENIED,
                           "requests from web pages, which have the header Origin, are refused");
    else
        begin_call(gateway, method);
}

static void end_exchange(struct gateway *gateway)
{
    if (gateway->call != NULL)
        etcd_call_close(gateway->call);
    gateway->call = NULL;
    forget_waiting(gateway);
    gateway->connection->closing |= !gateway->request.keeps_alive;
    gateway->given = gateway->has_head = gateway->answered = gateway->has_credit = false;
    gateway->sender = (struct sender){0};
    gateway->page = (struct page){.kind = PAGE_NONE};
    http_request_clear(&gateway->request);
}

/* A stranger's large body is dropped. It is still read, since a client that is cut off may not see its error. */
static void judge_sender(struct gateway *gateway)
{
    struct etcd_connection *connection = gateway->connection;
    const struct users *users = connection->front->access.users;
    struct http_request *request = &gateway->request;
    if (request->body.size <= ETCD_STRANGER_BYTES_MAX || gateway->sender.user != NULL || !users->confirmed)
        return;
    gateway->has_credit = gateway->has_credit ||
                          login_gives_credit(connection->front, buffer_span(&request->authorization));
    if (gateway->has_credit)
        return;
    gateway->sender = sender_of(connection, buffer_span(&request->authorization), etcd_wall_ns(connection->front));
    request->drops_body = gateway->sender.user == NULL;
    if (request->drops_body)
        buffer_free(&request->body);
}

static void note_memory(struct gateway *gateway, size_t received)
{
    struct etcd_connection *connection = gateway->connection;
    struct http_request *request = &gateway->request;
    size_t before = connection->unfinished;
    connection->unfinished = request->whole || request->failure != 0 ? 0 : request->body.capacity;
    if (connection->unfinished > before && !etcd_memory_admits_more(connection)) {
        request->failure = HTTP_STATUS_SERVICE_UNAVAILABLE;
        connection->unfinished = 0;
    }
    etcd_memory_note_requests(connection, received);
}

static const char *reason_of(enum llhttp_status failure)
{
    switch (failure) {
    case HTTP_STATUS_SERVICE_UNAVAILABLE:
        return "the node has no memory for this request now";
    case HTTP_STATUS_REQUEST_HEADER_FIELDS_TOO_LARGE:
        return "the headers may have at most 16 KiB";
    case HTTP_STATUS_PAYLOAD_TOO_LARGE:
        return "the body of a request may have at most 3 MiB, or twice --etcd-max-request-bytes if that is more";
    case HTTP_STATUS_HTTP_VERSION_NOT_SUPPORTED:
        return "this port takes HTTP/1.1 and gRPC";
    default:
        return "this is not valid HTTP/1.1; the port takes etcd's gRPC and JSON, without TLS unless it is "
               "--etcd-tls-port";
    }
}

/* Reads from the front of the bytes, and begins to serve the request if that makes it whole. */
static void read_request(struct gateway *gateway, struct span *bytes)
{
    struct http_request *request = &gateway->request;
    size_t taken = http_request_read(request, *bytes);
    (void)span_take(bytes, taken);
    judge_sender(gateway);
    note_memory(gateway, taken);
    etcd_connection_owes(gateway->connection, request->begun && !request->whole && request->failure == 0);
    if (request->failure != 0) {
        respond_with_error(gateway, request->failure,
                           request->failure == HTTP_STATUS_SERVICE_UNAVAILABLE ? GRPC_UNAVAILABLE
                                                                               : GRPC_INVALID_ARGUMENT,
                           reason_of(request->failure));
    } else if (request->whole) {
        serve(gateway);
    } else if (request->awaits_continue) {
        put(gateway, span_string("HTTP/1.1 100 Continue\r\n\r\n"));
        request->awaits_continue = false;
    }
}

/* Goes through the backlog until a call has to wait, or the client has to read. */
static void advance(struct gateway *gateway, bool may_hand_in)
{
    struct etcd_connection *connection = gateway->connection;
    struct span rest = buffer_span(&gateway->backlog);
    for (;;) {
        if (gateway->answered)
            end_exchange(gateway);
        if (gateway->call != NULL || rest.size == 0 || connection->closing ||
            etcd_connection_unsent(connection) >= ETCD_ROOM_BYTES)
            break;
        read_request(gateway, &rest);
        if (gateway->call != NULL)
            (may_hand_in ? give_requests : etcd_call_wake)(gateway->call);
    }
    if (rest.size == 0 || connection->closing)
        buffer_free(&gateway->backlog);
    else
        buffer_consume(&gateway->backlog, gateway->backlog.size - rest.size);
    etcd_connection_pause(connection, gateway->backlog.size >= BACKLOG_BYTES_MAX);
}

/* ---- the wire ---- */

static bool open_gateway(struct etcd_connection *connection)
{
    struct heap *heap = connection->front->access.heap;
    struct gateway *gateway = connection->state = heap_alloc(heap, sizeof *gateway);
    if (gateway == NULL)
        return false;
    *gateway =
        (struct gateway){.connection = connection, .backlog.heap = heap, .waiting.heap = heap, .text.heap = heap};
    http_request_init(&gateway->request, heap, HEAD_BYTES_MAX);
    if (2 * connection->front->request_bytes_max > HTTP_BODY_BYTES_MAX)
        gateway->request.body_size_max = 2 * connection->front->request_bytes_max;
    return true;
}

static void receive(struct etcd_connection *connection, struct span bytes)
{
    struct gateway *gateway = connection->state;
    if (!buffer_append(&gateway->backlog, bytes.data, bytes.size)) {
        connection->closing = true;
        etcd_connection_ready(connection);
    }
    advance(gateway, true);
}

static void fill(struct etcd_connection *connection)
{
    struct gateway *gateway = connection->state;
    convert_waiting(gateway);
    if (gateway->lacked_room && gateway->waiting.size == 0 && etcd_connection_unsent(connection) < ETCD_ROOM_BYTES) {
        gateway->lacked_room = false;
        if (gateway->call != NULL)
            etcd_call_wake(gateway->call);
    }
    advance(gateway, false);
}

static void close_gateway(struct etcd_connection *connection)
{
    struct gateway *gateway = connection->state;
    end_exchange(gateway);
    buffer_free(&gateway->backlog);
    heap_free(connection->front->access.heap, gateway);
}

const struct etcd_wire etcd_http1_wire = {
    .open = open_gateway, .receive = receive, .fill = fill, .close = close_gateway};
