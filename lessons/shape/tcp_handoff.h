/* TCP handoff (Pai and others, "Locality-aware request distribution in cluster-based network servers", ASPLOS 1998;
 * Tanenbaum and van Steen, section 3.4.2).
 *
 * The second member is the *front end*, and all after it are *back ends*. The front end accepts a connection, reads its
 * first segment, and chooses a back end by the first byte. HANDOFF gives that the connection's numbers and the bytes
 * that were read. Until ADOPTED comes, the front end holds further segments back; from then on it forwards them. The
 * back end answers the client directly, and continues the front end's sequence numbers. With `replies=relayed` it
 * answers through the front end, as behind a proxy.
 *
 * The front end's table is soft state. For a segment of an unknown connection it asks all back ends WHOSE it is, and
 * resets the connection only if all deny. Only the client has a timer: whatever it repeats makes the others repeat.
 *
 * Invariants.
 *   HO-1   a connection has at most one owner.
 *   HO-2   both streams are continuous: a response has the next sequence number, and the digest of all that was sent.
 *   HO-3   no connection is reset while a back end has it. So a crash of the front end resets none that was handed off.
 *
 * Deviations. A client has one connection, and its next one replaces it in the tables, which therefore need no
 * timeouts. A back end stores the number of the newest connection that it has adopted or denied, and so never adopts
 * one late. TCP relies on the lifetime of segments for that. Responses are counted in place of their bytes, and they
 * name the back end, which a real client never learns. In a group of fewer than three, the front end is its own back
 * end. */
#ifndef LOCKSTEP_PROTOCOL_SHAPE_TCP_HANDOFF_H
#define LOCKSTEP_PROTOCOL_SHAPE_TCP_HANDOFF_H

#include "lessons/shape/shape.h"

extern const struct protocol tcp_handoff_protocol;

enum handoff_ablation { HANDOFF_CHOSEN_AGAIN, HANDOFF_BYTES_DROPPED, HANDOFF_TABLE_NOT_REBUILT };
enum { HANDOFF_SEGMENT_SIZE = 4, HANDOFF_SEGMENTS_MAX = 4 /* of a request, which a zero ends */ };

/* The client chooses `connection`, and the front end `first`, its initial sequence number. `offset` is of a segment,
 * or in a response of the next one. */
#define HANDOFF_FIELDS(FIELD, S)                                                                                       \
    FIELD(S, U8, client)                                                                                               \
    FIELD(S, U8, owner)                                                                                                \
    FIELD(S, U32, text)                                                                                                \
    FIELD(S, U64, connection) FIELD(S, U64, first) FIELD(S, U64, offset) FIELD(S, U64, sequence) FIELD(S, U64, digest)
MESSAGE_STRUCT(handoff_message, HANDOFF_FIELDS)

/* One end of a connection: the client's, or its owner's. */
struct handoff_end {
    uint64_t connection, first; /* 0: there is none, or it is not accepted yet */
    uint64_t offset, digest;    /* of the client's stream */
    uint64_t responses;
};

struct handoff_route {
    uint64_t connection, first;
    uint64_t phase, owner;
    uint64_t read;   /* the first segment */
    uint64_t denied; /* a set of back ends */
    uint64_t held_count;
    struct handoff_segment {
        uint64_t offset, text;
    } held[HANDOFF_SEGMENTS_MAX];
};

struct tcp_handoff {
    struct clerk clerk;
    struct {
        uint64_t newest[CLERK_MEMBERS_MAX]; /* by client: the connection that this back end adopted or denied last */
    } kept;
    struct {
        struct handoff_end own;
        uint64_t unanswered; /* a request of that connection */
        uint64_t reset;      /* `first` of this client's last connection that was reset */
        uint64_t broken;
        struct handoff_route routes[CLERK_MEMBERS_MAX]; /* by client */
        struct handoff_end adopted[CLERK_MEMBERS_MAX];  /* by client */
    } plain;
    int64_t relays;
};

#endif
