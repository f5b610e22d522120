/* The long double of x86-64, computed with integers, so that it gives the same digits on every processor.
 *
 * A long float has 64 significant bits and reaches 1.19e4932. Reading, adding and printing round once, to the nearest
 * and ties to even, as strtold, the x87 unit and printf do. */
#ifndef BASE_NUMBER_LONG_H
#define BASE_NUMBER_LONG_H

#include "base/bytes.h"

/* No text that is read or printed has so many bytes, as in Redis. */
#define LONG_FLOAT_SIZE_MAX 5120

/* The fields of the x87 format. All zeros is 0. */
struct long_float {
    uint64_t mantissa; /* its top bit is set unless `exponent` is 0 */
    uint16_t exponent; /* biased; 0: subnormal */
    bool negative;
};

enum { LONG_FLOAT_INFINITE = 0x7fff }; /* as an exponent */
#define LONG_FLOAT_MAX ((struct long_float){UINT64_MAX, LONG_FLOAT_INFINITE - 1, false})

static inline bool long_float_is_finite(struct long_float value)
{
    return value.exponent != LONG_FLOAT_INFINITE;
}

/* Takes the forms that number_parse_double does. False, and `out` untouched, for anything else, for a number that is
 * too large, and for one that is not zero but rounds to zero.
 *
 * The time grows with the square of the digits that the number has without an exponent, up to a millisecond. So this
 * and long_float_print add to `steps` about one for every ten nanoseconds beyond the usual. */
bool long_float_parse(struct span text, struct long_float *out, uint64_t *steps);

/* The sum is infinite if it is too large, or if one of the two is. */
struct long_float long_float_add(struct long_float a, struct long_float b);

/* The two zeros are equal. */
bool long_float_is_less(struct long_float a, struct long_float b);

/* Writes a finite number as Redis' INCRBYFLOAT does: rounded to 17 decimals, without an exponent, trailing zeros or a
 * bare point, and never as "-0". Returns how many bytes were written. */
size_t long_float_print(char out[LONG_FLOAT_SIZE_MAX], struct long_float value, uint64_t *steps);

#endif
