/* A small server of HTTP for pages that are only read. Each connection has a thread, so a page may wait for other
 * nodes, and probes are answered while the node's loop is busy. A connection serves one request, whose body is ignored.
 */
#ifndef LOCKSTEP_TOOLS_WATCH_HTTP_SERVER_H
#define LOCKSTEP_TOOLS_WATCH_HTTP_SERVER_H

#include "host/real/socket.h"
#include "proto/http/http_request.h"

enum { HTTP_CONNECTIONS_MAX = 64 };

struct http_server;

/* A request. It and its texts last until the handler returns. */
struct http_call {
    const struct http_server *server;
    int fd;
    enum llhttp_method method;
    const char *path;
    const char *host;            /* of the header Host; NULL: none */
    const char *user, *password; /* of Basic authentication; NULL: none */
    struct span query;           /* decoded names and values in turn, each of which ends with a zero */
};

/* Runs on the connection's thread. If it does not respond, the connection is just closed. */
typedef void http_handler(void *context, const struct http_call *call);

/* Returns 0, or an errno. */
int http_server_start(struct http_server **out, const struct socket_address *address, http_handler *handle,
                      void *context);
/* Gives up the port, and waits for no connection. NULL is ignored, here and below. */
void http_server_stop_accepting(struct http_server *server);
/* Also ends the connections, and waits for the handlers that run. */
void http_server_free(struct http_server *server);

/* The value of that parameter of the query, which is "" if it has only a name; NULL: there is none. */
const char *http_parameter(const struct http_call *call, const char *name);
/* Returns when the response is sent, or the client is gone. */
void http_respond(const struct http_call *call, enum llhttp_status status, const char *type, struct span body);

#endif
