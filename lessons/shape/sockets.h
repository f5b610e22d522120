/* Sockets, and the three points at which a sender can be synchronised (Tanenbaum and van Steen, sections 4.1.2 and
 * 4.3.1).
 *
 * A member that listens accepts one connection from each member. Both ends choose a number for it, in SYN and ACCEPT,
 * and every later segment bears both. A connection is a stream of bytes, which leave in segments of `segment` bytes and
 * are repeated until they are acknowledged. The stream knows no messages, so the sender ends each with a zero, and the
 * receiving application reads until it has one. It then works on the message for `work` ms.
 *
 * SEND returns at *submission*, when the bytes are in the local buffer; at *delivery*, when the application has the
 * whole message; or after *processing*. Nothing is stored: a member that has restarted answers with RESET.
 *
 * Invariants.
 *   SK-1   the n-th message that is delivered on a connection is the n-th that was sent, however the bytes were cut.
 *   SK-2   a SEND succeeds only if its message has reached the point that it names. A closed connection says nothing.
 *
 * Deviations. Data flows one way. SOCKET and BIND are part of LISTEN and CONNECT, and the server's loop calls ACCEPT
 * and RECEIVE by itself. The window is fixed, and segments that come early are dropped. */
#ifndef LOCKSTEP_PROTOCOL_SHAPE_SOCKETS_H
#define LOCKSTEP_PROTOCOL_SHAPE_SOCKETS_H

#include "lessons/shape/shape.h"

extern const struct protocol sockets_protocol;

enum sockets_ablation { SOCKETS_READ_IS_MESSAGE, SOCKETS_ACK_IS_PROCESSING, SOCKETS_CLOSE_IS_SUCCESS };
enum sockets_point { SOCKETS_SUBMISSION, SOCKETS_DELIVERY, SOCKETS_PROCESSING, SOCKETS_POINTS };
enum { SOCKETS_BUFFER_SIZE = 128 };

/* `client` and `server` are the numbers that the ends chose. `offset` is of a segment's first byte, or of the next byte
 * that the receiver expects. `delivered` and `processed` count messages. */
#define SOCKETS_FIELDS(FIELD, S)                                                                                       \
    FIELD(S, U8, size)                                                                                                 \
    FIELD(S, U64, delivered)                                                                                           \
    FIELD(S, U64, processed) FIELD(S, U64, client) FIELD(S, U64, server) FIELD(S, U64, offset) FIELD(S, U64, text)
MESSAGE_STRUCT(sockets_message, SOCKETS_FIELDS)

struct sending_socket {
    uint64_t client, server; /* both are 0 without a socket, and the second until it is accepted */
    uint64_t place;          /* of the server */
    uint64_t acknowledged, sent, written;
    uint64_t reached[SOCKETS_POINTS];   /* how many messages are known to have reached each point */
    uint64_t digest;                    /* of the last message */
    uint8_t bytes[SOCKETS_BUFFER_SIZE]; /* from `acknowledged` to `written` */
};

struct receiving_socket {
    uint64_t client, server, closed;
    uint64_t received, unread;
    uint64_t delivered, processed;
    char message[CLERK_TEXT_SIZE]; /* that was delivered last */
    uint8_t bytes[SOCKETS_BUFFER_SIZE];
};

/* The point for which a SEND waits. Messages are counted from 1. */
struct sockets_release {
    uint64_t connection, message, point;
};

struct sockets {
    struct clerk clerk;
    struct {
        uint64_t listens;
        struct sending_socket out;
        struct receiving_socket in[CLERK_MEMBERS_MAX]; /* by client */
        char processed[CLERK_TEXT_SIZE];               /* the last message of any connection */
        struct sockets_release awaited, released;      /* of the last SEND, and of the last that has succeeded */
    } plain;
    int64_t segment, work_ms;
};

uint64_t sockets_digest(const char message[CLERK_TEXT_SIZE]);

#endif
