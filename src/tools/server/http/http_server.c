/* The server of HTTP (http_server.h). Only the accepting thread uses the table of connections while it runs. */
#include "tools/server/http/http_server.h"

#include <errno.h>
#include <poll.h>
#include <sodium.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <sys/eventfd.h>
#include <time.h>
#include <unistd.h>

#include "base/hex.h"
#include "host/real/acceptor.h"
#include "host/real/clock.h"
#include "host/real/thread.h"

enum { CONNECTIONS_OF_ONE_MAX = 32, IDLE_MS = 10000, LINGER_MS = 1000 };
enum { HEAD_BYTES_MAX = 32 << 10, HEAP_BYTES = 384 << 10, STACK_BYTES = 1 << 20 };

struct http_connection {
    struct http_server *server; /* NULL: the place is free */
    pthread_t thread;
    int fd;
    struct socket_address from; /* without its port */
    atomic_bool over;
};

struct http_server {
    http_handler *handle;
    void *context;
    int listener;  /* -1: none, and no accepting thread either */
    int stop, end; /* eventfds that end the accepting thread, and the connections */
    pthread_t acceptor;
    struct http_connection connections[HTTP_CONNECTIONS_MAX];
};

/* ---- a connection ---- */

/* After a call on the socket has failed: waits until it can be repeated. False: the connection is to end. */
static bool may_repeat(const struct http_call *call, short events, int timeout_ms)
{
    struct pollfd waited[] = {{.fd = call->server->end, .events = POLLIN}, {.fd = call->fd, .events = events}};
    return errno == EAGAIN && poll(waited, 2, timeout_ms) > 0 && waited[0].revents == 0;
}

static bool send_all(const struct http_call *call, struct span bytes)
{
    while (bytes.size > 0) {
        ssize_t sent = send(call->fd, bytes.data, bytes.size, MSG_NOSIGNAL);
        if (sent >= 0)
            (void)span_take(&bytes, (size_t)sent);
        else if (!may_repeat(call, POLLOUT, IDLE_MS))
            return false;
    }
    return true;
}

/* Returns 0 if the client has closed the connection, or stays silent. */
static size_t receive(const struct http_call *call, void *bytes, size_t size, int timeout_ms)
{
    ssize_t count;
    while ((count = recv(call->fd, bytes, size, 0)) < 0)
        if (!may_repeat(call, POLLIN, timeout_ms))
            return 0;
    return (size_t)count;
}

void http_respond(const struct http_call *call, enum llhttp_status status, const char *type, struct span body)
{
    char date[40], head[512];
    bool tells_methods = status == HTTP_STATUS_METHOD_NOT_ALLOWED || call->method == HTTP_OPTIONS;
    (void)strftime(date, sizeof date, "%a, %d %b %Y %T GMT", gmtime_r(&(time_t){time(NULL)}, &(struct tm){0}));
    snprintf(head, sizeof head,
             "HTTP/1.1 %d %s\r\nDate: %s\r\nConnection: close\r\nContent-Type: %s\r\nCache-Control: no-store\r\n"
             "X-Content-Type-Options: nosniff\r\nX-Frame-Options: DENY\r\n%s%sContent-Length: %zu\r\n\r\n",
             (int)status, http_status_text(status), date, type,
             status == HTTP_STATUS_UNAUTHORIZED ? "WWW-Authenticate: Basic realm=\"lockstep\", charset=\"UTF-8\"\r\n"
                                                : "",
             tells_methods ? "Allow: GET, HEAD, OPTIONS\r\n" : "", body.size);
    if (send_all(call, span_string(head)) && call->method != HTTP_HEAD)
        (void)send_all(call, body);
}

/* Writes the text without its escapes, and a zero. Returns the place behind them. An escaped zero stays as it is. */
static char *unescape(char *out, const char *text)
{
    for (; *text != '\0'; out++) {
        int byte = text[0] == '%' ? hex_byte(text + 1) : -1;
        *out = (char)(byte > 0 ? byte : *text == '+' ? ' ' : *text);
        text += byte > 0 ? 3 : 1;
    }
    *out = '\0';
    return out + 1;
}

/* Takes the target apart. `out` has twice its room, since a name without a value gets an empty one. */
static void read_target(struct http_call *call, char *target, char *out)
{
    call->path = out;
    const char *query = out = unescape(out, strsep(&target, "?"));
    for (char *pair; (pair = strsep(&target, "&")) != NULL;) {
        out = unescape(out, strsep(&pair, "="));
        out = unescape(out, pair != NULL ? pair : "");
    }
    call->query = span_of(query, (size_t)(out - query));
}

const char *http_parameter(const struct http_call *call, const char *name)
{
    for (const char *at = (const char *)call->query.data, *end = at + call->query.size; at < end;) {
        const char *value = at + strlen(at) + 1;
        if (strcasecmp(at, name) == 0)
            return value;
        at = value + strlen(value) + 1;
    }
    return NULL;
}

/* `out` is all zeros, and longer than the header. */
static void read_login(struct http_call *call, struct span header, char *out)
{
    static const char scheme[] = "Basic ";
    const char *text = (const char *)header.data;
    size_t skipped = sizeof scheme - 1;
    if (header.size <= skipped || strncasecmp(text, scheme, skipped) != 0 ||
        sodium_base642bin((uint8_t *)out, header.size, text + skipped, header.size - skipped, " ", NULL, NULL,
                          sodium_base64_VARIANT_ORIGINAL) != 0 ||
        strchr(out, ':') == NULL)
        return;
    call->user = strsep(&out, ":");
    call->password = out;
}

/* Returns the status of a failure, or 0 if the handler has had the request. */
static enum llhttp_status hand_over(struct http_call *call, struct http_request *request, struct heap *heap)
{
    char *target = heap_alloc(heap, 2 * (request->target.size + 1));
    char *login = heap_alloc_zero(heap, request->authorization.size + 1);
    if (target == NULL || login == NULL || !buffer_append(&request->target, "", 1) ||
        !buffer_append(&request->host, "", 1))
        return HTTP_STATUS_SERVICE_UNAVAILABLE;
    call->method = (enum llhttp_method)request->parser.method;
    call->host = request->host.size > 1 ? (const char *)request->host.data : NULL;
    read_target(call, (char *)request->target.data, target);
    read_login(call, buffer_span(&request->authorization), login);
    call->server->handle(call->server->context, call);
    explicit_bzero(login, request->authorization.size);
    return 0;
}

static void serve(struct http_call *call, struct heap *heap)
{
    char bytes[4096];
    struct http_request request;
    http_request_init(&request, heap, HEAD_BYTES_MAX);
    request.drops_body = true;
    while (!request.has_head && request.failure == 0) {
        size_t size = receive(call, bytes, sizeof bytes, IDLE_MS);
        if (size == 0)
            return;
        (void)http_request_read(&request, span_of(bytes, size));
    }
    enum llhttp_status failure = request.failure != 0 ? request.failure : hand_over(call, &request, heap);
    if (failure != 0)
        http_respond(call, failure, "text/plain; charset=utf-8",
                     span_string("this port takes HTTP/1.1 without TLS, with at most 32 KiB of headers\n"));
    /* To close a socket with unread bytes resets the connection, and the client might lose the response. */
    (void)shutdown(call->fd, SHUT_WR);
    int64_t until_ns = clock_monotone_ns() + LINGER_MS * NS_PER_MS;
    while (receive(call, bytes, sizeof bytes, LINGER_MS) > 0 && clock_monotone_ns() < until_ns)
        ;
}

static void *run_connection(void *context)
{
    struct http_connection *connection = context;
    struct http_call call = {connection->server, connection->fd, .method = HTTP_GET};
    void *region = aligned_alloc(HEAP_ALIGNMENT, HEAP_BYTES);
    if (region != NULL)
        serve(&call, heap_init(region, HEAP_BYTES));
    free(region);
    connection->over = true;
    close(call.fd);
    return NULL;
}

/* ---- accepting ---- */

/* False: there are too many connections, or the system has no more threads. */
static bool admit(struct http_server *server, int fd, struct socket_address from)
{
    struct http_connection *place = NULL;
    uint32_t of_same_address = 0;
    socket_address_set_port(&from, 0);
    for (struct http_connection *each = server->connections; each < server->connections + HTTP_CONNECTIONS_MAX;
         each++) {
        if (each->server != NULL && each->over) {
            pthread_join(each->thread, NULL);
            each->server = NULL;
        }
        if (each->server == NULL)
            place = each;
        else
            of_same_address += memcmp(&each->from.storage, &from.storage, from.size) == 0;
    }
    pthread_attr_t attributes;
    if (place == NULL || of_same_address >= CONNECTIONS_OF_ONE_MAX || pthread_attr_init(&attributes) != 0)
        return false;
    *place = (struct http_connection){server, .fd = fd, .from = from};
    (void)pthread_attr_setstacksize(&attributes, STACK_BYTES);
    if (pthread_create(&place->thread, &attributes, run_connection, place) != 0) /* it takes no signals either */
        place->server = NULL;
    pthread_attr_destroy(&attributes);
    return place->server != NULL;
}

static void *accept_connections(void *context)
{
    struct http_server *server = context;
    for (;;) {
        struct pollfd waited[] = {{.fd = server->stop, .events = POLLIN}, {.fd = server->listener, .events = POLLIN}};
        if (poll(waited, 2, -1) > 0 && waited[0].revents != 0)
            return NULL;
        struct socket_address from;
        int fd = socket_accept(server->listener, &from);
        if (fd < 0 && errno != EAGAIN) /* it would spin while the process has no descriptor left */
            (void)poll(NULL, 0, ACCEPTOR_PAUSE_MS);
        else if (fd >= 0 && !admit(server, fd, from))
            close(fd);
    }
}

int http_server_start(struct http_server **out, const struct socket_address *address, http_handler *handle,
                      void *context)
{
    int listener = socket_listen(address);
    if (listener < 0)
        return errno;
    struct http_server *server = malloc(sizeof *server);
    if (server != NULL) {
        *server = (struct http_server){handle, context, listener, eventfd(0, EFD_CLOEXEC),
                                       .end = eventfd(0, EFD_CLOEXEC)};
        if (server->stop >= 0 && server->end >= 0 && thread_start_deaf(&server->acceptor, accept_connections, server)) {
            *out = server;
            return 0;
        }
        server->listener = -1;
    }
    close(listener);
    http_server_free(server);
    return ENOMEM;
}

void http_server_stop_accepting(struct http_server *server)
{
    if (server == NULL || server->listener < 0)
        return;
    (void)eventfd_write(server->stop, 1); /* not shutdown(), since a superserver may hold the listener too */
    pthread_join(server->acceptor, NULL);
    close(server->listener);
    server->listener = -1;
}

void http_server_free(struct http_server *server)
{
    if (server == NULL)
        return;
    http_server_stop_accepting(server);
    (void)eventfd_write(server->end, 1);
    for (size_t i = 0; i < HTTP_CONNECTIONS_MAX; i++)
        if (server->connections[i].server != NULL)
            pthread_join(server->connections[i].thread, NULL);
    if (server->stop >= 0)
        close(server->stop);
    if (server->end >= 0)
        close(server->end);
    free(server);
}
