/* Hexadecimal digits. They are written in lower case, and read in either case. */
#ifndef LOCKSTEP_BASE_HEX_H
#define LOCKSTEP_BASE_HEX_H

#include "base/bytes.h"

/* The digit for the lowest four bits. */
static inline char hex_digit(uint64_t bits)
{
    return "0123456789abcdef"[bits & 15];
}

/* Writes two digits for each byte, and no zero behind them. */
static inline void hex_write(void *out, struct span bytes)
{
    char *at = out;
    for (size_t i = 0; i < bytes.size; i++) {
        *at++ = hex_digit(bytes.data[i] >> 4);
        *at++ = hex_digit(bytes.data[i]);
    }
}

/* The value of a digit, or -1 if the character is none. */
static inline int hex_value(uint8_t character)
{
    int lower = character | 0x20;
    return character >= '0' && character <= '9' ? character - '0'
           : lower >= 'a' && lower <= 'f'       ? lower - 'a' + 10
                                                : -1;
}

/* The byte that two digits stand for, or -1. The second character is read only if the first is a digit, so `text` may
 * point to the zero that ends a string. */
static inline int hex_byte(const void *text)
{
    const uint8_t *digits = text;
    return hex_value(digits[0]) < 0 || hex_value(digits[1]) < 0 ? -1 : hex_value(digits[0]) * 16 + hex_value(digits[1]);
}

#endif
