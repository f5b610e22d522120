/* Hash slots (key_slot.h). */
#include "base/key_slot.h"

/* The remainder of word * x^16, divided by x^16 + x^12 + x^5 + 1. With g for the shifts by 4, 11 and 16, the quotient
 * is word / (1 + g). That is word * (1 + g)(1 + g^2)(1 + g^4)(1 + g^8), because g^16 shifts everything out. */
static inline uint64_t remainder_of(uint64_t word)
{
    word ^= word >> 4 ^ word >> 11 ^ word >> 16;
    word ^= word >> 8 ^ word >> 22 ^ word >> 32;
    word ^= word >> 16 ^ word >> 44;
    word ^= word >> 32;
    return (word << 12 ^ word << 5 ^ word) & 0xffff;
}

/* CRC-16 of XMODEM, eight bytes at a time. It begins with 0, so zeros before the first bytes make those a whole word.
 */
static uint32_t crc16(struct span bytes)
{
    uint64_t first = 0;
    size_t at = 0;
    for (; at < bytes.size % 8; at++)
        first = first << 8 | bytes.data[at];
    uint64_t crc = at > 0 ? remainder_of(first) : 0;
    for (; at < bytes.size; at += 8)
        crc = remainder_of(crc << 48 ^ __builtin_bswap64(load_u64(bytes.data + at)));
    return (uint32_t)crc;
}

/* If there is a tag between the first { and the next }, only the tag counts. */
uint32_t slot_of_key(struct span key)
{
    const uint8_t *open = key.size > 0 ? memchr(key.data, '{', key.size) : NULL;
    if (open != NULL) {
        const uint8_t *tag = open + 1;
        const uint8_t *close = memchr(tag, '}', key.size - (size_t)(tag - key.data));
        if (close != NULL && close > tag)
            key = span_of(tag, (size_t)(close - tag));
    }
    return crc16(key) % SLOT_COUNT;
}
