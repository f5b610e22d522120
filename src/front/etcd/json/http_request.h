/* Reads requests of HTTP/1.1, one at a time and whole, by http-parser. */
#ifndef LOCKSTEP_ETCD_JSON_HTTP_REQUEST_H
#define LOCKSTEP_ETCD_JSON_HTTP_REQUEST_H

#include <http_parser.h>

#include "base/buffer.h"

enum { HTTP_HEAD_BYTES_MAX = 16 << 10, HTTP_BODY_BYTES_MAX = 3 << 20 };

struct http_request {
    http_parser parser;
    struct buffer target, authorization, body;
    struct buffer name, value; /* of the header that is being read */
    bool has_value;
    size_t head_size;
    size_t body_size;
    bool begun, whole;
    bool drops_body;      /* the owner sets this: the rest of the body is read, but not kept */
    bool awaits_continue; /* the client has sent Expect: 100-continue. The owner answers it, and resets this */
    bool keeps_alive;
    bool from_web_page;       /* it has the header Origin */
    enum http_status failure; /* 0: none. Nothing more can be read from this connection */
    const char *why;
};

/* It must stay in place. */
void http_request_init(struct http_request *request, struct heap *heap);
/* Returns how many bytes it has taken: all, unless the request is whole or has failed. */
size_t http_request_read(struct http_request *request, struct span bytes);
/* The target without its query. */
struct span http_request_path(const struct http_request *request);
/* Does its query have exactly that NAME=VALUE? */
bool http_request_has_parameter(const struct http_request *request, const char *pair);
/* Frees what it holds, and is ready for the connection's next request. */
void http_request_clear(struct http_request *request);
/* Sets its `failure`. */
void http_request_lacks_memory(struct http_request *request);

#endif
