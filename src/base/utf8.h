/* UTF-8 (RFC 3629): which bytes form a character, and the byte order mark with which some editors begin a file. */
#ifndef LOCKSTEP_BASE_UTF8_H
#define LOCKSTEP_BASE_UTF8_H

#include "base/bytes.h"

/* The size of the UTF-8 sequence at the start of a text that is not empty, or 0 if it starts with none. Overlong forms
 * and surrogates are not UTF-8. */
static inline size_t utf8_size(struct span text)
{
    uint8_t c = text.data[0];
    size_t size = c < 0x80 ? 1 : c >= 0xc2 && c < 0xe0 ? 2 : c >= 0xe0 && c < 0xf0 ? 3 : c >= 0xf0 && c < 0xf5 ? 4 : 0;
    if (size == 0 || size > text.size)
        return 0;
    for (size_t i = 1; i < size; i++)
        if ((text.data[i] & 0xc0) != 0x80)
            return 0;
    if ((c == 0xe0 && text.data[1] < 0xa0) || (c == 0xed && text.data[1] > 0x9f) ||
        (c == 0xf0 && text.data[1] < 0x90) || (c == 0xf4 && text.data[1] > 0x8f))
        return 0;
    return size;
}

/* The same, but also 0 for an ASCII control character, U+FFFE and U+FFFF, which a picture in XML must not hold. */
static inline size_t utf8_printable_size(struct span text)
{
    size_t size = utf8_size(text);
    const uint8_t *at = text.data;
    return at[0] < ' ' || at[0] == 0x7f || (size == 3 && at[0] == 0xef && at[1] == 0xbf && at[2] > 0xbd) ? 0 : size;
}

/* The size of the byte order mark with which the text begins, or 0. */
static inline size_t utf8_mark_size(struct span text)
{
    return text.size >= 3 && memcmp(text.data, "\xef\xbb\xbf", 3) == 0 ? 3 : 0;
}

#endif
