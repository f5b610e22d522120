/* A CRC against accidents, and against somebody who means it (RED-2).
 *
 * A CRC is linear: whatever a frame holds, flipping one of its bits flips a fixed set of the bits of "computed CRC xor
 * stored CRC". That set is the bit's syndrome, and an error goes unnoticed if the syndromes of its bits xor to zero.
 * This proves what a CRC detects. It also lets a forger compute the errors that it does not detect, even without seeing
 * the frame: Borisov, Goldberg and Wagner, "Intercepting mobile communications" (MobiCom 2001), section 4.1. */
#ifndef LOCKSTEP_LAB_REDUNDANCY_FORGERY_H
#define LOCKSTEP_LAB_REDUNDANCY_FORGERY_H

#include <stdbool.h>
#include <stdint.h>

/* A reply: "balance ", four digits, " id ", and eight bytes that the client does not look at. */
enum { REPLY_SIZE = 24, REPLY_DIGITS_AT = 8, REPLY_SPARE_AT = 16, REPLY_BITS = 8 * (REPLY_SIZE + 4) };

struct guarded_reply {
    uint8_t bytes[REPLY_SIZE];
    uint64_t check;
};

enum reply_guard {
    GUARD_CRC,
    GUARD_CRC_KEPT_APART, /* where the forger cannot change it */
    GUARD_CRC_OF_SECRET,  /* of a secret key, followed by the reply */
    GUARD_CRC_ENCRYPTED,  /* reply and CRC are xored with a secret stream */
    GUARD_MAC,            /* SipHash under a secret key */
    GUARD_COUNT
};

enum reply_forger {
    FORGER_CARELESS,   /* changes the digits and nothing else, as an accident would */
    FORGER_RECOMPUTES, /* and puts the CRC of what it sees behind them */
    FORGER_PATCHES,    /* and flips the bits of the check that its change would flip in a CRC */
    FORGER_BALANCES,   /* and changes four spare bytes, so that a CRC stays the same */
    FORGER_COUNT
};

/* Of a bit of a reply with its CRC behind it, counted from the lowest bit of the first byte. */
uint32_t reply_syndrome(uint32_t bit);
/* How many of the syndromes of `count` bits, at most 64, from `first` on are linearly independent. If all are, every
 * error within those bits is detected. */
uint32_t reply_rank(uint32_t first, uint32_t count);

/* One reply with a balance of 0100 goes from a server to a client, which share the key. The forger knows the digits but
 * not the key, and makes them 9900. True: the client accepts that balance. */
bool forgery_succeeds(enum reply_guard guard, enum reply_forger forger, const uint64_t key[2], uint64_t id);
/* The same without a forger. True: the client accepts the true balance. */
bool honest_reply_arrives(enum reply_guard guard, const uint64_t key[2], uint64_t id);

#endif
