/* Chord (Stoica, Morris, Karger, Kaashoek and Balakrishnan, SIGCOMM 2001), with the ring maintenance of Zave,
 * "Reasoning about identifier spaces: how to make Chord correct", IEEE TSE 2017.
 *
 * Members and keys have identifiers on a circle of m bits, and a key belongs to its successor: the first member at or
 * after it. Finger i of member p is the successor of p + 2^(i-1). An errand goes to the furthest finger that does not
 * pass its key, which halves the distance, or to the successor if the key lies in (p, successor].
 *
 * Maintenance. The first r + 1 members found the ring, each with a list of r successors. A newcomer looks for the
 * member that will precede it, and copies that member's list. In each period a member asks its successor for its list
 * and its predecessor. If that predecessor is closer, the member asks it too, and adopts it only together with its
 * list. It then notifies its successor, which takes it as predecessor if it is closer or the old one is dead.
 *
 * As published, a ring begins with one member (the ablation `ring-of-one`), and joining and stabilizing set only the
 * first successor, while the list follows later (`lists-late`). Either way, one failure can break the ring for good.
 *
 * Proximity routing. With `candidates` above 1, a member keeps that many members of each interval
 * [p + 2^(i-1), p + 2^i), measures its round trip to them, and forwards to the nearest that does not pass the key.
 *
 * Invariants.
 *   CH-1   in an ideal ring, a lookup from any member ends at the key's one owner.
 *   CH-2   when joins and failures stop, lists, predecessors and fingers become ideal.
 *   CH-3   each key then is at its owner and the next r - 1 members, and nowhere else. Only failures lose keys.
 *   CH-4   while fewer than r members have failed, and no live one was taken for dead, the first live successors form
 *          one ordered ring, which every member reaches.
 *   CH-5   a list of successors is in the order of the ring, and has no member twice.
 *
 * Deviations. Zave's steps are atomic and her failure detector is perfect; here they are messages and timeouts. A list
 * ends where it comes round to its own member, and is not padded when a dead successor is dropped. */
#ifndef LOCKSTEP_PROTOCOL_OVERLAY_CHORD_H
#define LOCKSTEP_PROTOCOL_OVERLAY_CHORD_H

#include "lessons/overlay/overlay.h"

extern const struct protocol chord_protocol;

enum { CHORD_BITS_MAX = 32, CHORD_SUCCESSORS_MAX = 8, CHORD_CANDIDATES_MAX = 4 };

enum chord_ablation { CHORD_LISTS_LATE = OVERLAY_KEYS_STAY + 1, CHORD_RING_OF_ONE, CHORD_NO_NOTIFY, CHORD_NO_COPIES };

enum chord_message {
    CHORD_STABILIZE = OVERLAY_MESSAGES,
    CHORD_STATE,
    CHORD_NOTIFY,
    CHORD_WELCOME,
    CHORD_FIX, /* an errand that looks for a finger */
    CHORD_FINGER,
    CHORD_PING,
    CHORD_PONG,
    CHORD_COPY,
    CHORD_MESSAGES
};

/* The note with which a member gives up its successor. Its value is that node. */
#define CHORD_DROPS "takes @ for dead"

struct chord_settings {
    int64_t bits, successors, candidates;
    int id_count; /* 0: identifiers are hashes of the nodes' numbers */
    uint32_t ids[OVERLAY_NUMBERS_MAX];
};

struct chord_finger {
    uint32_t node;    /* 0: none */
    uint32_t awaited; /* 0, or 1 + the periods that began since an errand went there and was not acknowledged */
    uint64_t distance;
    int64_t round_trip_ns; /* INT64_MAX: unknown */
};

struct chord {
    struct overlay overlay;
    struct chord_settings settings;
    uint32_t id;
    uint32_t predecessor, predecessor_silence;
    uint32_t successors[CHORD_SUCCESSORS_MAX], successor_count, successor_silence;
    uint32_t next_finger;
    struct chord_finger fingers[CHORD_CANDIDATES_MAX][CHORD_BITS_MAX]; /* the first row is the finger table */
};

uint32_t chord_id(const struct chord *self, uint32_t node);
/* Clockwise, from 1 to 2^m: from an identifier to itself it is once round the ring. */
static inline uint64_t chord_distance(const struct chord *self, uint32_t from, uint32_t to)
{
    return ((to - from - 1) & ((UINT64_C(1) << self->settings.bits) - 1)) + 1;
}
/* Where the interval of a finger begins. Fingers count from 0 here. */
static inline uint32_t chord_start(const struct chord *self, uint32_t finger)
{
    return (uint32_t)((self->id + (UINT64_C(1) << finger)) & ((UINT64_C(1) << self->settings.bits) - 1));
}
/* The node to which an errand for a key goes that this member does not own. */
uint32_t chord_next_hop(const struct chord *self, uint32_t key);

overlay_survey chord_survey;       /* CH-1 to CH-3 */
overlay_survey chord_survey_whole; /* CH-4, in quadratic time */

#endif
