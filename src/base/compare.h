/* Comparisons of amounts, of times and of text. */
#ifndef LOCKSTEP_BASE_COMPARE_H
#define LOCKSTEP_BASE_COMPARE_H

#include "base/bytes.h"

static inline uint64_t smaller(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static inline uint64_t larger(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/* By how much the amount exceeds the limit; 0 if it does not. */
static inline uint64_t beyond(uint64_t amount, uint64_t limit)
{
    return amount > limit ? amount - limit : 0;
}

static inline int64_t earlier(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

static inline int64_t later(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

static inline bool span_begins_with(struct span bytes, const char *text)
{
    return bytes.size >= strlen(text) && memcmp(bytes.data, text, strlen(text)) == 0;
}

#endif
