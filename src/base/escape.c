/* Bytes as harmless text (escape.h). */
#include "base/escape.h"

#include <stdbool.h>
#include <string.h>

#include "base/hex.h"

static bool is_harmless(const uint8_t *character, size_t size, const char *also)
{
    if (size == 1) {
        while (*also != '\0' && (uint8_t)*also != character[0])
            also++;
        return character[0] >= ' ' && character[0] != 0x7f && *also == '\0';
    }
    if (size == 2)
        return character[0] != 0xc2 || character[1] >= 0xa0;
    if (character[0] != 0xe2)
        return true;
    uint32_t code = 0x2000U | (character[1] & 0x3fU) << 6 | (character[2] & 0x3fU);
    return (code < 0x2028 || code > 0x202e) && (code < 0x2066 || code > 0x2069);
}

size_t escape_text(char *out, size_t size, struct span text, const char *also)
{
    size_t length = 0, taken = 0;
    while (taken < text.size) {
        const uint8_t *at = text.data + taken;
        size_t bytes = utf8_size(span_of(at, text.size - taken));
        bool harmless = bytes > 0 && is_harmless(at, bytes, also);
        size_t needed = harmless ? bytes : 4;
        if (length + needed >= size)
            break;
        /* The other bytes of an escaped character are not UTF-8 by themselves, so they are escaped next. */
        const char escaped[] = {'\\', 'x', hex_digit(*at >> 4), hex_digit(*at)};
        memcpy(out + length, harmless ? (const char *)at : escaped, needed);
        length += needed;
        taken += harmless ? bytes : 1;
    }
    out[length] = '\0';
    return taken;
}
