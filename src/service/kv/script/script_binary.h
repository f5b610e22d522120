/* Numbers as bytes, for cmsgpack and struct. */
#ifndef LOCKSTEP_SERVICE_KV_SCRIPT_BINARY_H
#define LOCKSTEP_SERVICE_KV_SCRIPT_BINARY_H

#include "service/kv/script/script.h"

/* To the scratch buffer; bytes beyond the eighth are zero. */
static inline void binary_put(uint64_t bits, size_t size, bool big_endian)
{
    uint8_t *to = script_grow(size);
    for (size_t i = 0; i < size; i++, bits >>= 8)
        to[big_endian ? size - 1 - i : i] = (uint8_t)bits;
}

static inline uint64_t binary_get(struct span bytes, bool big_endian)
{
    uint64_t bits = 0;
    for (size_t i = 0; i < bytes.size; i++)
        bits = bits << 8 | bytes.data[big_endian ? i : bytes.size - 1 - i];
    return bits;
}

static inline double binary_signed(uint64_t bits, size_t size)
{
    uint64_t sign = size == 0 || size >= 8 ? 0 : UINT64_C(1) << (8 * size - 1);
    return (double)(int64_t)((bits ^ sign) - sign);
}

union binary_real {
    float narrow;
    uint32_t narrow_bits;
    double wide;
    uint64_t wide_bits;
};

/* IEEE 754, in 4 or 8 bytes. */
static inline uint64_t binary_of_real(double number, size_t size)
{
    return size == 4 ? (union binary_real){.narrow = (float)number}.narrow_bits
                     : (union binary_real){.wide = number}.wide_bits;
}

static inline double binary_real(uint64_t bits, size_t size)
{
    return size == 4 ? (union binary_real){.narrow_bits = (uint32_t)bits}.narrow
                     : (union binary_real){.wide_bits = bits}.wide;
}

#endif
