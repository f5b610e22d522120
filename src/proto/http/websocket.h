/* The server's side of WebSocket (RFC 6455), for a protocol that is a stream of bytes. It has no extensions.
 *
 * Frames are read here, and not by wslay, whose reader takes a buffer of 4 KiB for each connection from malloc. A node
 * has up to 100,000 connections, and must count their memory. */
#ifndef LOCKSTEP_PROTO_HTTP_WEBSOCKET_H
#define LOCKSTEP_PROTO_HTTP_WEBSOCKET_H

#include "proto/http/http_request.h"

enum { WEBSOCKET_HEAD_SIZE_MAX = 14, WEBSOCKET_CONTROL_SIZE_MAX = 125, WEBSOCKET_ORIGIN_SIZE_MAX = 300 };
enum websocket_opcode {
    WEBSOCKET_CONTINUATION,
    WEBSOCKET_TEXT,
    WEBSOCKET_BINARY,
    WEBSOCKET_CLOSE = 8,
    WEBSOCKET_PING,
    WEBSOCKET_PONG,
};

/* Why a connection is closed (7.4.1, and IANA's registry). */
enum websocket_status {
    WEBSOCKET_NORMAL = 1000,
    WEBSOCKET_GOING_AWAY,
    WEBSOCKET_PROTOCOL_ERROR,
    WEBSOCKET_WRONG_TYPE,
    WEBSOCKET_NO_UTF8 = 1007,
    WEBSOCKET_POLICY,
    WEBSOCKET_TOO_BIG,
    WEBSOCKET_TRY_LATER = 1013,
};

/* ---- the handshake ---- */

struct websocket_handshake {
    struct http_request request; /* first */
    const char *const *protocols;
    char chosen[16]; /* among those, as the client has spelt it; empty: it has offered none of them */
    bool upgrades, connection_upgrades, has_version;
    char key[25];
    char origin[WEBSOCKET_ORIGIN_SIZE_MAX]; /* of a web page, perhaps cut */
};

/* It must stay in place, and is read by http_request_read and freed by http_request_clear. `protocols` ends with NULL.
 */
void websocket_handshake_init(struct websocket_handshake *handshake, struct heap *heap, const char *const *protocols);
/* For a request that is whole or has failed. NULL, or a sentence that says why it is refused. */
const char *websocket_refusal(const struct websocket_handshake *handshake);
/* Appends the response to such a request. False: the heap is full. */
bool websocket_respond(const struct websocket_handshake *handshake, struct buffer *out);

/* ---- frames ---- */

/* It begins as zeros. A message may have any size, since nothing of it is kept. */
struct websocket_reader {
    uint8_t head[WEBSOCKET_HEAD_SIZE_MAX], head_size;
    bool in_payload, in_message;
    uint64_t left, taken; /* of the payload */
    uint8_t control[WEBSOCKET_CONTROL_SIZE_MAX];
};

struct websocket_news {
    enum websocket_opcode kind; /* BINARY, CLOSE or PING; CONTINUATION: there is none yet */
    struct span bytes;          /* some of a message, or all of a control frame */
    const char *fault;          /* not NULL: the client has broken the protocol, and nothing more can be read */
    uint16_t status;            /* with a fault or a CLOSE: that of the CLOSE that answers it */
};

/* Takes some of the bytes, which are not empty. Those of a message are unmasked into `room`. */
struct websocket_news websocket_read(struct websocket_reader *reader, struct span *bytes, uint8_t *room,
                                     size_t room_size);
/* Appends one frame of less than 64 KiB. False: the heap is full. */
bool websocket_write(struct buffer *out, enum websocket_opcode opcode, struct span payload);

/* The payload of a CLOSE. */
struct websocket_close {
    uint8_t size, bytes[WEBSOCKET_CONTROL_SIZE_MAX];
};
/* It takes as much of the reason as is UTF-8 and fits. */
struct websocket_close websocket_close_of(uint16_t status, const char *reason);

#endif
