/* What number_double.c and number_long.c share in reading a number's text. */
#ifndef BASE_NUMBER_READER_H
#define BASE_NUMBER_READER_H

#include "base/bytes.h"

/* An exponent so large that what is added to it by digits changes nothing. */
#define EXPONENT_LIMIT (INT64_C(1) << 58)

__extension__ typedef unsigned __int128 wide;

static inline uint64_t ten_to(unsigned power)
{
    uint64_t value = 1;
    while (power-- > 0)
        value *= 10;
    return value;
}

/* What is being read. */
struct reader {
    struct span text;
    size_t at;
};

/* The next byte in lower case, 0 at the end: no byte that matters here is 0. */
static inline uint8_t peek(const struct reader *reader)
{
    if (reader->at == reader->text.size)
        return 0;
    uint8_t byte = reader->text.data[reader->at];
    return byte >= 'A' && byte <= 'Z' ? (uint8_t)(byte + 32) : byte;
}

static inline bool accept(struct reader *reader, uint8_t wanted)
{
    if (peek(reader) != wanted)
        return false;
    reader->at++;
    return true;
}

/* True when exactly `word` is left, in any case. */
static inline bool rest_is(const struct reader *reader, const char *word)
{
    struct reader ahead = *reader;
    for (; *word != '\0'; word++) {
        if (!accept(&ahead, (uint8_t)*word))
            return false;
    }
    return ahead.at == ahead.text.size;
}

/* Reads what follows an 'e' or 'p'; saturates. False when there is no digit. */
static inline bool read_exponent(struct reader *reader, int64_t *exponent)
{
    bool negative = accept(reader, '-');
    if (!negative)
        (void)accept(reader, '+');
    if (peek(reader) < '0' || peek(reader) > '9')
        return false;
    int64_t value = 0;
    for (uint8_t byte = peek(reader); byte >= '0' && byte <= '9'; byte = peek(reader)) {
        if (value < EXPONENT_LIMIT / 10)
            value = value * 10 + (byte - '0');
        reader->at++;
    }
    *exponent = negative ? -value : value;
    return true;
}

#endif
