/* WebSocket (websocket.h). */
#include "proto/http/websocket.h"

#include <stdio.h>
#include <strings.h>

#include "base/sha1.h"
#include "base/utf8.h"
#include "proto/http/base64.h"

enum { REQUEST_BYTES_MAX = 16 << 10 };
enum { FINAL = 0x80, RESERVED = 0x70, OPCODE = 0x0f, MASKED = 0x80, SIZE = 0x7f, SIZE_OF_2 = 126, SIZE_OF_8 = 127 };

/* ---- the handshake ---- */

static bool is(struct span text, const char *word)
{
    return text.size == strlen(word) && strncasecmp((const char *)text.data, word, text.size) == 0;
}

/* Empty: the list lacks that word. */
static struct span find_in(struct span list, const char *word)
{
    for (size_t at = 0, end = 0; at < list.size; at = ++end) {
        while (end < list.size && memchr(", \t", list.data[end], 3) == NULL)
            end++;
        if (is(span_of(list.data + at, end - at), word))
            return span_of(list.data + at, end - at);
    }
    return span_string("");
}

/* Is it the base64 of 16 bytes? */
static bool is_key(struct span text)
{
    uint8_t bytes[BASE64_SIZE(16)];
    size_t size;
    return text.size == sizeof bytes && base64_decode(text, bytes, &size) && size == 16;
}

static void hear_header(struct http_request *request, struct span name, struct span value)
{
    struct websocket_handshake *handshake = (struct websocket_handshake *)request;
    while (value.size > 0 && (value.data[value.size - 1] == ' ' || value.data[value.size - 1] == '\t'))
        value.size--;
    if (is(name, "upgrade"))
        handshake->upgrades |= find_in(value, "websocket").size > 0;
    else if (is(name, "connection"))
        handshake->connection_upgrades |= find_in(value, "upgrade").size > 0;
    else if (is(name, "sec-websocket-version"))
        handshake->has_version = is(value, "13");
    else if (is(name, "sec-websocket-key") && is_key(value))
        memcpy(handshake->key, value.data, value.size);
    else if (is(name, "origin") && value.size > 0)
        snprintf(handshake->origin, sizeof handshake->origin, "%.*s", (int)value.size, (const char *)value.data);
    for (const char *const *at = handshake->protocols; *at != NULL && is(name, "sec-websocket-protocol"); at++) {
        struct span offered = find_in(value, *at);
        if (handshake->chosen[0] == '\0')
            snprintf(handshake->chosen, sizeof handshake->chosen, "%.*s", (int)offered.size,
                     (const char *)offered.data);
    }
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
    if (handshake->request.parser.method != HTTP_GET || !handshake->upgrades)
        return "this port takes HTTP only as the handshake of a WebSocket";
    if (handshake->request.parser.http_minor == 0 || handshake->request.host.size == 0 ||
        !handshake->connection_upgrades)
        return "the handshake of a WebSocket needs HTTP/1.1, a Host and Connection: Upgrade, also behind a proxy";
    if (handshake->key[0] == '\0')
        return "Sec-WebSocket-Key must be 16 bytes in base64";
    if (!handshake->has_version)
        return "the version of WebSocket must be 13";
    return handshake->chosen[0] != '\0' ? NULL
                                        : "the client offers no subprotocol of this port in Sec-WebSocket-Protocol";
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
        if (reader->head_size == 3 && (reader->head[1] & SIZE) == SIZE_OF_8 && reader->head[2] >= 0x80)
            return "the length of a frame of the WebSocket has its highest bit set";
        reader->in_payload = reader->head_size > 2 && reader->head_size == whole_head_size(reader->head);
    }
    reader->left = reader->head_size > 6 ? 0 : reader->head[1] & SIZE;
    for (size_t i = 2; i + 4 < reader->head_size; i++)
        reader->left = reader->left << 8 | reader->head[i];
    reader->taken = 0;
    return NULL;
}

/* How much of the text, and at most so much, consists of whole characters. */
static size_t size_in_utf8(struct span text, size_t most)
{
    size_t size = 0;
    for (size_t next; size < text.size && (next = utf8_size(span_of(text.data + size, text.size - size))) > 0 &&
                      size + next <= most;)
        size += next;
    return size;
}

/* Its status is echoed. Some must never be sent, and those below 3000 that are not registered are reserved. */
static struct websocket_news news_of_close(struct span payload)
{
    int status = payload.size == 0 ? WEBSOCKET_NORMAL : payload.size == 1 ? 0 : payload.data[0] << 8 | payload.data[1];
    if (!((status >= 1000 && status <= 1003) || (status >= 1007 && status <= 1014) ||
          (status >= 3000 && status < 5000)))
        return (struct websocket_news){.fault = "the WebSocket is closed with a status that must not be sent",
                                       .status = WEBSOCKET_PROTOCOL_ERROR};
    if (payload.size > 2 && size_in_utf8(span_of(payload.data + 2, payload.size - 2), SIZE_MAX) < payload.size - 2)
        return (struct websocket_news){.fault = "the reason for closing the WebSocket is not UTF-8",
                                       .status = WEBSOCKET_NO_UTF8};
    return (struct websocket_news){.kind = WEBSOCKET_CLOSE, .bytes = payload, .status = (uint16_t)status};
}

struct websocket_news websocket_read(struct websocket_reader *reader, struct span *bytes, uint8_t *room,
                                     size_t room_size)
{
    struct websocket_news news = {.fault = reader->in_payload ? NULL : read_head(reader, bytes)};
    if (news.fault != NULL) {
        bool is_text = (reader->head[0] & ~FINAL) == WEBSOCKET_TEXT && (reader->head[1] & MASKED) != 0;
        news.status = is_text && !reader->in_message ? WEBSOCKET_WRONG_TYPE : WEBSOCKET_PROTOCOL_ERROR;
    }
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
    return opcode == WEBSOCKET_CLOSE ? news_of_close(news.bytes) : news;
}

struct websocket_close websocket_close_of(uint16_t status, const char *reason)
{
    struct websocket_close close = {.bytes = {(uint8_t)(status >> 8), (uint8_t)status}};
    size_t size = size_in_utf8(span_string(reason), sizeof close.bytes - 2);
    memcpy(close.bytes + 2, reason, size);
    close.size = (uint8_t)(2 + size);
    return close;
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
