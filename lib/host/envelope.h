/* What stations put on the wire: a datagram, or a word of the host's own, in an envelope.
 *
 *   0 u32 size (of everything)   4 u8 version   5 u8 kind   6 u8 sealed   7 u8 zero
 *   8 u32 sender   12 u64 incarnation   20 u64 number   28 the body   then, if sealed, 16 bytes that prove it
 *
 * With a key the body is encrypted and everything is authenticated, by XChaCha20-Poly1305. Bytes 4 to 27 are the nonce:
 * numbers begin at random and rise. A sealed envelope of a sender's present life is opened once. */
#ifndef LOCKSTEP_HOST_REAL_GROUP_ENVELOPE_H
#define LOCKSTEP_HOST_REAL_GROUP_ENVELOPE_H

#include "base/bytes.h"
#include "lib/group/station.h"

enum {
    ENVELOPE_HEAD_SIZE = 28,
    ENVELOPE_OVERHEAD = ENVELOPE_HEAD_SIZE + 16,
    ENVELOPE_SIZE_MAX = STATION_DATAGRAM_BYTES_MAX + ENVELOPE_OVERHEAD,
    ENVELOPE_PARTS = 1 + STATION_DATAGRAM_PARTS,
    ENVELOPE_KEY_SIZE_MIN = 16,
    FRESHNESS_REACH = 1024,
};

enum envelope_kind {
    ENVELOPE_DATAGRAM = 1,
    ENVELOPE_GOODBYE = 2,  /* this life of the sender ends */
    ENVELOPE_OUTDATED = 3, /* u64 the receiver's incarnation, u64 a higher one that its id has had */
};

/* One life of a station. */
struct life {
    uint32_t node;
    uint64_t incarnation;
};

struct envelope {
    enum envelope_kind kind;
    struct life sender;
    uint64_t number;
    struct span body;
};

/* An envelope on its way out: the parts, one behind the other. */
struct parts {
    struct span list[ENVELOPE_PARTS];
    size_t size;
};

struct sealer {
    bool keyed;
    uint8_t key[32];
    uint64_t number;
    uint8_t out[ENVELOPE_SIZE_MAX];
};

/* The numbers that one life has used lately. All zeros: none. */
struct freshness {
    uint64_t highest;
    uint8_t seen[FRESHNESS_REACH / 8]; /* a bit for each number, in a ring */
};

/* `secret` is empty, or has at least ENVELOPE_KEY_SIZE_MIN bytes. False: there is no source of randomness. */
bool sealer_init(struct sealer *sealer, struct span secret);
void sealer_wipe(struct sealer *sealer);

/* The body has at most STATION_DATAGRAM_BYTES_MAX bytes. What is returned borrows it, and the sealer until the next
 * call. */
struct parts envelope_seal(struct sealer *sealer, enum envelope_kind kind, struct life sender,
                           const struct span body[STATION_DATAGRAM_PARTS]);

/* Whom a head names; nothing proves it yet. */
static inline struct life envelope_sender(const uint8_t head[ENVELOPE_HEAD_SIZE])
{
    return (struct life){load_u32(head + 8), load_u64(head + 12)};
}

/* Decrypts in place. NULL, or why it is refused: "it is not sealed with the key of this station". */
const char *envelope_open(const struct sealer *sealer, uint8_t *bytes, size_t size, struct envelope *out);

/* True the first time for a number, unless it is FRESHNESS_REACH or more below the highest. */
bool freshness_take(struct freshness *freshness, uint64_t number);

#endif
