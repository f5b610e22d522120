/* Guards of a reply, and forgers (forgery.h). */
#include "lab/redundancy/forgery.h"

#include <string.h>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/hash.h"

static const char TRUE_DIGITS[] = "0100", FORGED_DIGITS[] = "9900";

/* ---- linear algebra over GF(2) ---- */

static uint32_t syndrome_of(const uint8_t change[REPLY_SIZE])
{
    static const uint8_t zeros[REPLY_SIZE];
    return crc32c(0, change, REPLY_SIZE) ^ crc32c(0, zeros, REPLY_SIZE);
}

uint32_t reply_syndrome(uint32_t bit)
{
    uint8_t change[REPLY_SIZE] = {0};
    if (bit >= 8 * REPLY_SIZE)
        return 1u << (bit - 8 * REPLY_SIZE);
    change[bit / 8] = (uint8_t)(1u << bit % 8);
    return syndrome_of(change);
}

/* A syndrome, and the bits whose flips give it. */
struct combination {
    uint32_t syndrome;
    uint64_t bits;
};

/* Row i is zero, or has i as the highest bit of its syndrome. */
struct basis {
    struct combination rows[32];
    uint32_t rank;
};

static struct combination reduce(const struct basis *basis, struct combination rest)
{
    for (uint32_t i = 32; i-- > 0;)
        if ((rest.syndrome >> i & 1) != 0)
            rest = (struct combination){rest.syndrome ^ basis->rows[i].syndrome, rest.bits ^ basis->rows[i].bits};
    return rest;
}

static struct basis basis_of(uint32_t first, uint32_t count)
{
    struct basis basis = {0};
    for (uint32_t i = 0; i < count; i++) {
        struct combination rest = reduce(&basis, (struct combination){reply_syndrome(first + i), UINT64_C(1) << i});
        if (rest.syndrome != 0) {
            basis.rows[31 - __builtin_clz(rest.syndrome)] = rest;
            basis.rank++;
        }
    }
    return basis;
}

uint32_t reply_rank(uint32_t first, uint32_t count)
{
    return basis_of(first, count).rank;
}

/* ---- server and client ---- */

static uint64_t check_of(enum reply_guard guard, const uint64_t key[2], const uint8_t bytes[REPLY_SIZE])
{
    if (guard == GUARD_MAC)
        return hash_keyed(key, bytes, REPLY_SIZE);
    return crc32c(guard == GUARD_CRC_OF_SECRET ? crc32c(0, key, 2 * sizeof *key) : 0, bytes, REPLY_SIZE);
}

/* Encrypts, and decrypts. */
static void xor_stream(enum reply_guard guard, const uint64_t key[2], struct guarded_reply *reply)
{
    for (uint8_t at = 0; guard == GUARD_CRC_ENCRYPTED && at <= (uint8_t)REPLY_SIZE; at++) {
        if (at < REPLY_SIZE)
            reply->bytes[at] ^= (uint8_t)hash_keyed(key, &at, 1);
        else
            reply->check ^= (uint32_t)hash_keyed(key, &at, 1);
    }
}

static struct guarded_reply send_reply(enum reply_guard guard, const uint64_t key[2], uint64_t id)
{
    struct guarded_reply reply = {.bytes = "balance .... id "};
    memcpy(reply.bytes + REPLY_DIGITS_AT, TRUE_DIGITS, 4);
    store_u64(reply.bytes + REPLY_SPARE_AT, id);
    reply.check = check_of(guard, key, reply.bytes);
    xor_stream(guard, key, &reply);
    return reply;
}

static bool accepts(enum reply_guard guard, const uint64_t key[2], struct guarded_reply reply, const char *digits)
{
    xor_stream(guard, key, &reply);
    return reply.check == check_of(guard, key, reply.bytes) && memcmp(reply.bytes + REPLY_DIGITS_AT, digits, 4) == 0;
}

bool honest_reply_arrives(enum reply_guard guard, const uint64_t key[2], uint64_t id)
{
    return accepts(guard, key, send_reply(guard, key, id), TRUE_DIGITS);
}

/* ---- the forger, who has no key ---- */

static struct guarded_reply forge(enum reply_forger forger, struct guarded_reply reply)
{
    uint8_t change[REPLY_SIZE] = {0};
    for (size_t i = 0; i < 4; i++)
        change[REPLY_DIGITS_AT + i] = (uint8_t)(TRUE_DIGITS[i] ^ FORGED_DIGITS[i]);
    if (forger == FORGER_BALANCES) {
        const struct basis spare = basis_of(8 * REPLY_SPARE_AT, 32);
        store_u32(change + REPLY_SPARE_AT, (uint32_t)reduce(&spare, (struct combination){syndrome_of(change), 0}).bits);
    }
    for (size_t i = 0; i < REPLY_SIZE; i++)
        reply.bytes[i] ^= change[i];
    if (forger == FORGER_RECOMPUTES)
        reply.check = crc32c(0, reply.bytes, REPLY_SIZE);
    if (forger == FORGER_PATCHES)
        reply.check ^= syndrome_of(change);
    return reply;
}

bool forgery_succeeds(enum reply_guard guard, enum reply_forger forger, const uint64_t key[2], uint64_t id)
{
    const struct guarded_reply sent = send_reply(guard, key, id);
    struct guarded_reply forged = forge(forger, sent);
    if (guard == GUARD_CRC_KEPT_APART)
        forged.check = sent.check;
    return accepts(guard, key, forged, FORGED_DIGITS);
}
