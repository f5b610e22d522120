/* WebSocket (websocket.h). */
#include "proto/http/websocket.h"

#include <stdio.h>
#include <strings.h>

#include "base/sha1.h"
#include "proto/http/base64.h"

enum { REQUEST_BYTES_MAX = 16 << 10 };
enum { FINAL = 0x80, RESERVED = 0x70, OPCODE = 0x0f, MASKED = 0x80, SIZE = 0x7f, SIZE_OF_2 = 126, SIZE_OF_8 = 127 };

/* ---- the handshake ---- */

static bool is(struct span text, const char *word)
{
    return text.size == strlen(word) && strncasecmp((const char *)text.data, word, text.size) == 0;
}

static bool list_has(struct span list, const char *word)
{
    for (size_t at = 0, end = 0; at < list.size; at = ++end) {
        while (end < list.size && memchr(", \t", list.data[end], 3) == NULL)
            end++;
        if (is(span_of(list.data + at, end - at), word))
            return true;
    }
    return false;
}

static void hear_header(struct http_request *request, struct span name, struct span value)
{
    struct websocket_handshake *handshake = (struct websocket_handshake *)request;
    if (is(name, "upgrade"))
        handshake->upgrades |= list_has(value, "websocket");
    else if (is(name, "sec-websocket-version"))
        handshake->has_version = list_has(value, "13");
    else if (is(name, "sec-websocket-key") && value.size == sizeof handshake->key - 1)
        memcpy(handshake->key, value.data, value.size);
    else if (is(name, "origin") && value.size > 0)
        snprintf(handshake->origin, sizeof handshake->origin, "%.*s", (int)value.size, (const char *)value.data);
    for (const char *const *at = handshake->protocols; *at != NULL && is(name, "sec-websocket-protocol"); at++)
        if (handshake->chosen == NULL && list_has(value, *at))
            handshake->chosen = *at;
}

void websocket_handshake_init(struct websocket_handshake *handshake, struct heap *heap, const char *const *protocols)
{
    *handshake = (struct websocket_handshake){.protocols = protocols};
    http_request_init(&handshake->request, heap, REQUEST_BYTES_MAX);
    handshake->request.body_size_max = 0;
    handshake->request.hears_header = hear_header;
}

const char *websocket_refusal(const struct websocket_handshake *handshake)
{
    if (handshake->request.failure != 0)
        return "this is no valid request of HTTP/1.1 within 16 KiB";
    if (handshake->request.parser.method != HTTP_GET || !handshake->upgrades || handshake->key[0] == '\0')
        return "this port takes HTTP only as the handshake of a WebSocket";
    if (!handshake->has_version)
        return "the version of WebSocket must be 13";
    return handshake->chosen != NULL ? NULL : "the client offers no subprotocol of this port in Sec-WebSocket-Protocol";
}

bool websocket_respond(const struct websocket_handshake *handshake, struct buffer *out)
{
    const char *refusal = websocket_refusal(handshake);
    char text[512], accept[BASE64_SIZE(SHA1_SIZE) + 1];
    uint8_t digest[SHA1_SIZE];
    snprintf(text, sizeof text, "%s258EAFA5-E914-47DA-95CA-C5AB0DC85B11", handshake->key);
    sha1(span_string(text), digest);
    base64_encode(span_of(digest, sizeof digest), accept);
    if (refusal != NULL)
        snprintf(text, sizeof text,
                 "HTTP/1.1 400 Bad Request\r\nConnection: close\r\nSec-WebSocket-Version: 13\r\n"
                 "Sec-WebSocket-Protocol: %s\r\nContent-Type: text/plain\r\nContent-Length: %zu\r\n\r\n%s\n",
                 handshake->protocols[0], strlen(refusal) + 1, refusal);
    else
        snprintf(text, sizeof text,
                 "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
                 "Sec-WebSocket-Accept: %s\r\nSec-WebSocket-Protocol: %s\r\n\r\n",
                 accept, handshake->chosen);
    return buffer_append(out, text, strlen(text));
}

/* ---- frames ---- */

/* With the mask, which comes last. */
static size_t whole_head_size(const uint8_t *head)
{
    return (head[1] & SIZE) == SIZE_OF_8 ? 14 : (head[1] & SIZE) == SIZE_OF_2 ? 8 : 6;
}

/* For its first two bytes. */
static const char *fault_of(const struct websocket_reader *reader)
{
    unsigned opcode = reader->head[0] & OPCODE;
    if ((reader->head[0] & RESERVED) != 0 || (reader->head[1] & MASKED) == 0)
        return "a frame of the WebSocket has a reserved bit, or has no mask";
    if (opcode >= WEBSOCKET_CLOSE && opcode <= WEBSOCKET_PONG)
        return (reader->head[0] & FINAL) != 0 && (reader->head[1] & SIZE) <= WEBSOCKET_CONTROL_SIZE_MAX
                   ? NULL
                   : "a control frame of the WebSocket is divided, or is over 125 bytes";
    return opcode == (reader->in_message ? WEBSOCKET_CONTINUATION : WEBSOCKET_BINARY)
               ? NULL
               : "the messages of the WebSocket must be binary, and must not overlap";
}

static const char *read_head(struct websocket_reader *reader, struct span *bytes)
{
    while (bytes->size > 0 && !reader->in_payload) {
        reader->head[reader->head_size++] = *span_take(bytes, 1);
        if (reader->head_size == 2 && fault_of(reader) != NULL)
            return fault_of(reader);
        reader->in_payload = reader->head_size > 2 && reader->head_size == whole_head_size(reader->head);
    }
    reader->left = reader->head_size > 6 ? 0 : reader->head[1] & SIZE;
    for (size_t i = 2; i + 4 < reader->head_size; i++)
        reader->left = reader->left << 8 | reader->head[i];
    reader->taken = 0;
    return NULL;
}

struct websocket_news websocket_read(struct websocket_reader *reader, struct span *bytes, uint8_t *room,
                                     size_t room_size)
{
    struct websocket_news news = {.fault = reader->in_payload ? NULL : read_head(reader, bytes)};
    if (!reader->in_payload)
        return news;
    enum websocket_opcode opcode = reader->head[0] & OPCODE;
    bool is_control = opcode >= WEBSOCKET_CLOSE;
    size_t size = bytes->size < reader->left ? bytes->size : (size_t)reader->left;
    size = is_control || size < room_size ? size : room_size;
    uint8_t *to = is_control ? reader->control + reader->taken : room;
    const uint8_t *from = span_take(bytes, size), *mask = reader->head + reader->head_size - 4;
    for (size_t i = 0; i < size; i++)
        to[i] = from[i] ^ mask[(reader->taken + i) % 4];
    reader->taken += size;
    reader->left -= size;
    if (!is_control && size > 0)
        news = (struct websocket_news){.kind = WEBSOCKET_BINARY, .bytes = span_of(room, size)};
    if (reader->left > 0)
        return news;
    reader->in_message = is_control ? reader->in_message : (reader->head[0] & FINAL) == 0;
    reader->in_payload = false;
    reader->head_size = 0;
    if (is_control && opcode != WEBSOCKET_PONG)
        news = (struct websocket_news){.kind = opcode, .bytes = span_of(reader->control, (size_t)reader->taken)};
    return news;
}

bool websocket_write(struct buffer *out, enum websocket_opcode opcode, struct span payload)
{
    bool is_short = payload.size < SIZE_OF_2;
    const uint8_t head[] = {(uint8_t)(FINAL | opcode), (uint8_t)(is_short ? payload.size : SIZE_OF_2),
                            (uint8_t)(payload.size >> 8), (uint8_t)payload.size};
    size_t head_size = is_short ? 2 : 4;
    uint8_t *to = buffer_grow(out, head_size + payload.size);
    if (to != NULL)
        memcpy(to, head, head_size);
    if (to != NULL && payload.size > 0)
        memcpy(to + head_size, payload.data, payload.size);
    return to != NULL;
}
