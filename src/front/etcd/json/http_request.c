/* Reading requests of HTTP/1.1 (http_request.h). */
#include "front/etcd/json/http_request.h"

#include <strings.h>

/* The callbacks return this, which stops the parser. */
static int fail(struct http_request *request, enum http_status status, const char *why)
{
    request->failure = status;
    request->why = why;
    return -1;
}

void http_request_lacks_memory(struct http_request *request)
{
    (void)fail(request, HTTP_STATUS_SERVICE_UNAVAILABLE, "the node has no memory for this request now");
}

static int keep(struct http_request *request, struct buffer *buffer, const char *data, size_t size)
{
    if (buffer_append(buffer, data, size))
        return 0;
    http_request_lacks_memory(request);
    return -1;
}

static int keep_of_head(struct http_request *request, struct buffer *buffer, const char *data, size_t size)
{
    request->head_size += size;
    if (request->head_size > HTTP_HEAD_BYTES_MAX)
        return fail(request, HTTP_STATUS_REQUEST_HEADER_FIELDS_TOO_LARGE, "the headers may have at most 16 KiB");
    return keep(request, buffer, data, size);
}

static int body_too_large(struct http_request *request)
{
    return fail(request, HTTP_STATUS_PAYLOAD_TOO_LARGE, "the body of a request may have at most 3 MiB");
}

static bool is(const struct buffer *buffer, const char *word)
{
    return buffer->size == strlen(word) && strncasecmp((const char *)buffer->data, word, buffer->size) == 0;
}

static void end_header(struct http_request *request)
{
    if (is(&request->name, "authorization")) {
        struct buffer earlier = request->authorization;
        request->authorization = request->value;
        request->value = earlier;
    } else if (is(&request->name, "origin")) {
        request->from_web_page = true;
    } else if (is(&request->name, "expect")) {
        request->awaits_continue = is(&request->value, "100-continue");
    }
    buffer_clear(&request->name);
    buffer_clear(&request->value);
    request->has_value = false;
}

static int on_begin(http_parser *parser)
{
    ((struct http_request *)parser->data)->begun = true;
    return 0;
}

static int on_target(http_parser *parser, const char *data, size_t size)
{
    struct http_request *request = parser->data;
    return keep_of_head(request, &request->target, data, size);
}

static int on_name(http_parser *parser, const char *data, size_t size)
{
    struct http_request *request = parser->data;
    if (request->has_value)
        end_header(request);
    return keep_of_head(request, &request->name, data, size);
}

static int on_value(http_parser *parser, const char *data, size_t size)
{
    struct http_request *request = parser->data;
    request->has_value = true;
    return keep_of_head(request, &request->value, data, size);
}

static int on_head(http_parser *parser)
{
    struct http_request *request = parser->data;
    end_header(request);
    if (parser->http_major != 1)
        return fail(request, HTTP_STATUS_HTTP_VERSION_NOT_SUPPORTED, "this port takes HTTP/1.1 and gRPC");
    if ((parser->flags & F_CONTENTLENGTH) != 0 && parser->content_length > HTTP_BODY_BYTES_MAX)
        return body_too_large(request);
    return 0;
}

static int on_body(http_parser *parser, const char *data, size_t size)
{
    struct http_request *request = parser->data;
    request->body_size += size;
    if (request->body_size > HTTP_BODY_BYTES_MAX)
        return body_too_large(request);
    return request->drops_body ? 0 : keep(request, &request->body, data, size);
}

static int on_end(http_parser *parser)
{
    struct http_request *request = parser->data;
    request->whole = true;
    request->awaits_continue = false;
    request->keeps_alive = http_should_keep_alive(parser) && parser->http_minor > 0;
    http_parser_pause(parser, 1);
    return 0;
}

void http_request_init(struct http_request *request, struct heap *heap)
{
    *request = (struct http_request){
        .target.heap = heap, .authorization.heap = heap, .body.heap = heap, .name.heap = heap, .value.heap = heap};
    http_parser_init(&request->parser, HTTP_REQUEST);
    request->parser.data = request;
}

size_t http_request_read(struct http_request *request, struct span bytes)
{
    static const http_parser_settings settings = {.on_message_begin = on_begin,
                                                  .on_url = on_target,
                                                  .on_header_field = on_name,
                                                  .on_header_value = on_value,
                                                  .on_headers_complete = on_head,
                                                  .on_body = on_body,
                                                  .on_message_complete = on_end};
    if (bytes.size == 0 || request->whole || request->failure != 0)
        return 0;
    size_t taken = http_parser_execute(&request->parser, &settings, (const char *)bytes.data, bytes.size);
    if (!request->whole && request->failure == 0 && (taken < bytes.size || request->parser.http_errno != HPE_OK))
        (void)fail(request, HTTP_STATUS_BAD_REQUEST,
                   "this is not valid HTTP/1.1; the port takes etcd's gRPC and JSON, without TLS unless it is "
                   "--etcd-tls-port");
    return taken;
}

struct span http_request_path(const struct http_request *request)
{
    struct span path = buffer_span(&request->target);
    const uint8_t *query = path.size > 0 ? memchr(path.data, '?', path.size) : NULL;
    return query != NULL ? span_of(path.data, (size_t)(query - path.data)) : path;
}

bool http_request_has_parameter(const struct http_request *request, const char *pair)
{
    struct span target = buffer_span(&request->target);
    for (size_t start = http_request_path(request).size + 1, end = start; start < target.size; start = ++end) {
        while (end < target.size && target.data[end] != '&')
            end++;
        if (span_equal(span_of(target.data + start, end - start), span_string(pair)))
            return true;
    }
    return false;
}

void http_request_clear(struct http_request *request)
{
    buffer_free(&request->target);
    buffer_free(&request->authorization);
    buffer_free(&request->body);
    buffer_free(&request->name);
    buffer_free(&request->value);
    http_request_init(request, request->body.heap);
}
