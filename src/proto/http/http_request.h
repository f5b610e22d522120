/* Reads requests of HTTP/1.1, one at a time and whole, by llhttp. It serves etcd's JSON, the pages of --http-port,
 * and the handshake of WebSocket. */
#ifndef LOCKSTEP_PROTO_HTTP_HTTP_REQUEST_H
#define LOCKSTEP_PROTO_HTTP_HTTP_REQUEST_H

#include <llhttp.h>

#include "base/buffer.h"

enum { HTTP_BODY_BYTES_MAX = 3 << 20 };

struct http_request {
    llhttp_t parser;
    struct buffer target, authorization, host, body; /* a whole URL is divided between `target` and `host` */
    struct buffer name, value;                       /* of the header that is being read */
    size_t head_size, head_size_max;
    size_t body_size, body_size_max; /* the second begins as HTTP_BODY_BYTES_MAX, and the owner may change it */
    bool after_return;               /* the last byte of the head was a carriage return */
    bool begun, has_head, whole;
    bool drops_body;      /* the owner sets this: the rest of the body is read, but not kept */
    bool awaits_continue; /* the client has sent Expect: 100-continue. The owner answers it, and resets this */
    bool keeps_alive;
    bool from_web_page; /* it has the header Origin */
    /* The owner may set this for the headers that it wants. Both are borrowed. */
    void (*hears_header)(struct http_request *request, struct span name, struct span value);
    enum llhttp_status failure; /* 0: none. Nothing more can be read from this connection */
};

/* It must stay in place. The limit is for all bytes before the body, and for the headers behind one in chunks. */
void http_request_init(struct http_request *request, struct heap *heap, size_t head_size_max);
/* Returns how many bytes it has taken: all, unless the request is whole or has failed. */
size_t http_request_read(struct http_request *request, struct span bytes);
/* The target without its query. */
struct span http_request_path(const struct http_request *request);
/* Does its query have exactly that NAME=VALUE? */
bool http_request_has_parameter(const struct http_request *request, const char *pair);
/* Frees what it holds, and is ready for the connection's next request. */
void http_request_clear(struct http_request *request);

/* The words that follow the number in a status line, such as "Not Found". */
const char *http_status_text(enum llhttp_status status);

#endif
