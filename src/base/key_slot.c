/* Hash slots (key_slot.h). */
#include "base/key_slot.h"

/* CRC-16 of XMODEM: polynomial 0x1021, from 0. */
static uint32_t crc16(struct span bytes)
{
    uint32_t crc = 0;
    for (size_t i = 0; i < bytes.size; i++) {
        crc ^= (uint32_t)bytes.data[i] << 8;
        for (int bit = 0; bit < 8; bit++)
            crc = (crc << 1 ^ ((crc & 0x8000) != 0 ? 0x1021U : 0)) & 0xffff;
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
