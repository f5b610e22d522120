/* Reading requests of HTTP/1.1 (http_request.h). */
#include "proto/http/http_request.h"

#include <strings.h>

/* The callbacks return this, which stops the parser. */
static int fail(struct http_request *request, enum llhttp_status status)
{
    request->failure = status;
    return -1;
}

static int keep(struct http_request *request, struct buffer *buffer, const char *data, size_t size)
{
    return buffer_append(buffer, data, size) ? 0 : fail(request, HTTP_STATUS_SERVICE_UNAVAILABLE);
}

static int count_of_head(struct http_request *request, size_t size)
{
    request->head_size += size;
    return request->head_size > request->head_size_max ? fail(request, HTTP_STATUS_REQUEST_HEADER_FIELDS_TOO_LARGE) : 0;
}

/* parse_head has counted all but the headers behind a body in chunks. */
static int keep_of_head(struct http_request *request, struct buffer *buffer, const char *data, size_t size)
{
    return request->has_head && count_of_head(request, size) != 0 ? -1 : keep(request, buffer, data, size);
}

static bool is(const struct buffer *buffer, const char *word)
{
    return buffer->size == strlen(word) && strncasecmp((const char *)buffer->data, word, buffer->size) == 0;
}

static void take_value(struct http_request *request, struct buffer *into)
{
    struct buffer earlier = *into;
    *into = request->value;
    request->value = earlier;
}

static void note_header(struct http_request *request)
{
    if (request->hears_header != NULL)
        request->hears_header(request, buffer_span(&request->name), buffer_span(&request->value));
    if (is(&request->name, "authorization"))
        take_value(request, &request->authorization);
    else if (is(&request->name, "host"))
        take_value(request, &request->host);
    else if (is(&request->name, "origin"))
        request->from_web_page = true;
    else if (is(&request->name, "expect"))
        request->awaits_continue = is(&request->value, "100-continue");
}

static int on_header(llhttp_t *parser)
{
    struct http_request *request = parser->data;
    if (!request->has_head) /* those behind a body in chunks count for nothing */
        note_header(request);
    buffer_clear(&request->name);
    buffer_clear(&request->value);
    return 0;
}

static int on_begin(llhttp_t *parser)
{
    ((struct http_request *)parser->data)->begun = true;
    return 0;
}

static int on_target(llhttp_t *parser, const char *data, size_t size)
{
    struct http_request *request = parser->data;
    return keep_of_head(request, &request->target, data, size);
}

static int on_name(llhttp_t *parser, const char *data, size_t size)
{
    struct http_request *request = parser->data;
    return keep_of_head(request, &request->name, data, size);
}

static int on_value(llhttp_t *parser, const char *data, size_t size)
{
    struct http_request *request = parser->data;
    return keep_of_head(request, &request->value, data, size);
}

/* A whole URL as the target becomes a path, and its host takes the place of the header (RFC 9112, 3.2.2). */
static int shorten_url(struct http_request *request)
{
    struct buffer *target = &request->target;
    const char *text = (const char *)target->data;
    size_t host = target->size > 7 && strncasecmp(text, "http://", 7) == 0    ? 7
                  : target->size > 8 && strncasecmp(text, "https://", 8) == 0 ? 8
                                                                              : 0;
    size_t path = host;
    if (host == 0)
        return 0;
    while (path < target->size && text[path] != '/' && text[path] != '?')
        path++;
    if (path == host || memchr(text + host, '@', path - host) != NULL)
        return fail(request, HTTP_STATUS_BAD_REQUEST);
    buffer_clear(&request->host);
    if (keep(request, &request->host, text + host, path - host) != 0)
        return -1;
    if (path == target->size || text[path] == '?')
        target->data[--path] = '/';
    buffer_consume(target, path);
    return 0;
}

static int on_head(llhttp_t *parser)
{
    struct http_request *request = parser->data;
    request->has_head = true;
    if (parser->http_major != 1)
        return fail(request, HTTP_STATUS_HTTP_VERSION_NOT_SUPPORTED);
    if ((parser->flags & F_CONTENT_LENGTH) != 0 && parser->content_length > request->body_size_max)
        return fail(request, HTTP_STATUS_PAYLOAD_TOO_LARGE);
    return shorten_url(request);
}

static int on_body(llhttp_t *parser, const char *data, size_t size)
{
    struct http_request *request = parser->data;
    request->body_size += size;
    if (request->body_size > request->body_size_max)
        return fail(request, HTTP_STATUS_PAYLOAD_TOO_LARGE);
    return request->drops_body ? 0 : keep(request, &request->body, data, size);
}

static int on_end(llhttp_t *parser)
{
    struct http_request *request = parser->data;
    request->whole = true;
    request->awaits_continue = false;
    request->keeps_alive = llhttp_should_keep_alive(parser) && parser->http_minor > 0;
    return HPE_PAUSED;
}

void http_request_init(struct http_request *request, struct heap *heap, size_t head_size_max)
{
    static const llhttp_settings_t settings = {.on_message_begin = on_begin,
                                               .on_url = on_target,
                                               .on_header_field = on_name,
                                               .on_header_value = on_value,
                                               .on_header_value_complete = on_header,
                                               .on_headers_complete = on_head,
                                               .on_body = on_body,
                                               .on_message_complete = on_end};
    *request = (struct http_request){.head_size_max = head_size_max, .body_size_max = HTTP_BODY_BYTES_MAX};
    request->target.heap = request->authorization.heap = request->host.heap = heap;
    request->body.heap = request->name.heap = request->value.heap = heap;
    llhttp_init(&request->parser, HTTP_REQUEST, &settings);
    request->parser.lenient_flags = LENIENT_VERSION; /* on_head has the better status for it */
    request->parser.data = request;
}

static size_t parse(struct http_request *request, struct span bytes)
{
    const char *data = (const char *)bytes.data;
    enum llhttp_errno error = llhttp_execute(&request->parser, data, bytes.size);
    if (error == HPE_PAUSED)
        return (size_t)(llhttp_get_error_pos(&request->parser) - data);
    if (error != HPE_OK && request->failure == 0)
        request->failure = HTTP_STATUS_BAD_REQUEST;
    return bytes.size;
}

/* Takes one byte of a line's end, or all bytes up to one. A line may end with a line feed alone, which llhttp refuses,
 * and never with a carriage return alone, which llhttp 8.1.0 may let pass (CVE-2023-30589). */
static size_t parse_head(struct http_request *request, struct span bytes)
{
    size_t size = 0;
    while (size < bytes.size && bytes.data[size] != '\r' && bytes.data[size] != '\n')
        size++;
    size_t taken = size > 0 ? size : 1;
    if (count_of_head(request, taken) != 0) /* also the blank lines and spaces that llhttp skips */
        return taken;
    if (request->after_return && bytes.data[0] != '\n')
        request->failure = HTTP_STATUS_BAD_REQUEST;
    else if (size > 0)
        (void)parse(request, span_of(bytes.data, size));
    else if (bytes.data[0] == '\n')
        (void)parse(request, span_string("\r\n"));
    request->after_return = bytes.data[0] == '\r';
    return taken;
}

size_t http_request_read(struct http_request *request, struct span bytes)
{
    size_t taken = 0;
    while (taken < bytes.size && !request->whole && request->failure == 0)
        taken += (request->has_head ? parse : parse_head)(request, span_of(bytes.data + taken, bytes.size - taken));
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
    buffer_free(&request->host);
    buffer_free(&request->body);
    buffer_free(&request->name);
    buffer_free(&request->value);
    size_t body_size_max = request->body_size_max;
    http_request_init(request, request->body.heap, request->head_size_max);
    request->body_size_max = body_size_max;
}

const char *http_status_text(enum llhttp_status status)
{
    static const struct {
        enum llhttp_status status;
        const char *text;
    } texts[] = {
        {HTTP_STATUS_OK, "OK"},
        {HTTP_STATUS_BAD_REQUEST, "Bad Request"},
        {HTTP_STATUS_UNAUTHORIZED, "Unauthorized"},
        {HTTP_STATUS_FORBIDDEN, "Forbidden"},
        {HTTP_STATUS_NOT_FOUND, "Not Found"},
        {HTTP_STATUS_METHOD_NOT_ALLOWED, "Method Not Allowed"},
        {HTTP_STATUS_REQUEST_TIMEOUT, "Request Timeout"},
        {HTTP_STATUS_CONFLICT, "Conflict"},
        {HTTP_STATUS_PRECONDITION_FAILED, "Precondition Failed"},
        {HTTP_STATUS_PAYLOAD_TOO_LARGE, "Payload Too Large"},
        {HTTP_STATUS_TOO_MANY_REQUESTS, "Too Many Requests"},
        {HTTP_STATUS_REQUEST_HEADER_FIELDS_TOO_LARGE, "Request Header Fields Too Large"},
        {HTTP_STATUS_INTERNAL_SERVER_ERROR, "Internal Server Error"},
        {HTTP_STATUS_NOT_IMPLEMENTED, "Not Implemented"},
        {HTTP_STATUS_SERVICE_UNAVAILABLE, "Service Unavailable"},
        {HTTP_STATUS_GATEWAY_TIMEOUT, "Gateway Timeout"},
        {HTTP_STATUS_HTTP_VERSION_NOT_SUPPORTED, "HTTP Version Not Supported"},
    };
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
        if (texts[i].status == status)
            return texts[i].text;
    return "";
}
