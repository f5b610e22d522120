/* Hash slots (key_slot.h). */
#include "base/key_slot.h"

/* CRC-16 of XMODEM: polynomial 0x1021, from 0. It has only the terms 12, 5 and 0, so a byte takes a few shifts. */
static uint32_t crc16(struct span bytes)
{
    uint32_t crc = 0;
    for (size_t i = 0; i < bytes.size; i++) {
        uint32_t quotient = crc >> 8 ^ bytes.data[i];
        quotient ^= quotient >> 4;
        crc = (crc << 8 ^ quotient << 12 ^ quotient << 5 ^ quotient) & 0xffff;
    }
    return crc;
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
