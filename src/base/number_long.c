/* Long floats (number_long.h). Each operation finds its exact result to at least 65 bits, and whether anything follows
 * those. That is all that rounding needs. */
#include "base/number_long.h"

#include "base/big.h"
#include "base/hex.h"
#include "base/number.h"
#include "base/number_reader.h"
#include "base/panic.h"

enum {
    SCALE_MIN = -16445,    /* the power of two that the last bit of a subnormal number stands for */
    MAGNITUDE_MIN = -4951, /* a number below 10^this rounds to zero, */
    MAGNITUDE_MAX = 4933,  /* and one above 10^this is too large */
    WIDE_DIGITS = 38,      /* decimal digits that always fit 128 bits, */
    WORD_DIGITS = 19,      /* and 64 */
    DECIMALS = 17,
};

static const struct long_float INFINITE = {UINT64_C(1) << 63, LONG_FLOAT_INFINITE, false};

static int bit_count(wide value)
{
    return value >> 64 != 0 ? 128 - __builtin_clzll((uint64_t)(value >> 64))
           : value != 0     ? 64 - __builtin_clzll((uint64_t)value)
                            : 0;
}

/* The number is its mantissa times 2^this. */
static int scale_of(struct long_float value)
{
    return SCALE_MIN + (value.exponent > 0 ? value.exponent - 1 : 0);
}

/* value / 2^places to the nearest whole number, ties to even. `inexact`: the value is a little more, by less than 1. */
static wide shift_rounding(wide value, int64_t places, bool inexact)
{
    if (places > 128)
        return 0;
    wide half = (wide)1 << (places - 1), rest = value & (half | (half - 1)), kept = value >> (places - 1) >> 1;
    return kept + (rest > half || (rest == half && (inexact || (kept & 1) != 0)));
}

/* Rounds value * 2^scale. A value that is inexact has more than 64 bits. */
static struct long_float rounded(wide value, int64_t scale, bool inexact)
{
    if (value == 0)
        return (struct long_float){0};
    int64_t places = bit_count(value) - 64;
    if (scale + places < SCALE_MIN)
        places = SCALE_MIN - scale;
    value = places > 0 ? shift_rounding(value, places, inexact) : value << -places;
    if (value >> 64 != 0) {
        value >>= 1;
        places++;
    }
    int64_t exponent = scale + places - SCALE_MIN + (int64_t)(value >> 63);
    return exponent < LONG_FLOAT_INFINITE ? (struct long_float){(uint64_t)value, (uint16_t)exponent, false} : INFINITE;
}

static uint64_t steps_for(uint64_t digits)
{
    return digits * digits / 1024 + digits;
}

/* ---- reading ---- */

/* The digits as an integer, times 10^exponent, or for hexadecimal digits times 2^exponent. */
struct numeral {
    struct big digits;
    int64_t count; /* from the first that is not 0 */
    int64_t exponent;
};

/* Reads digits with an optional point and exponent, up to the end of the text. */
static bool read_numeral(struct reader *reader, bool hexadecimal, struct numeral *out)
{
    int base = hexadecimal ? 16 : 10;
    bool any_digit = false, after_point = false;
    uint32_t chunk = 0, factor = 1;
    big_set(&out->digits, 0);
    out->count = out->exponent = 0;
    for (;; reader->at++) {
        int digit = hex_value(peek(reader));
        if (peek(reader) == '.' && !after_point) {
            after_point = true;
            continue;
        }
        if (digit < 0 || digit >= base)
            break;
        any_digit = true;
        out->exponent -= !after_point ? 0 : hexadecimal ? 4 : 1;
        out->count += out->count > 0 || digit != 0;
        if (factor > UINT32_MAX / 16) {
            big_multiply_add(&out->digits, factor, chunk);
            chunk = 0;
            factor = 1;
        }
        chunk = chunk * (uint32_t)base + (uint32_t)digit;
        factor *= (uint32_t)base;
    }
    big_multiply_add(&out->digits, factor, chunk);
    int64_t written = 0;
    if (!any_digit || (accept(reader, hexadecimal ? 'p' : 'e') && !read_exponent(reader, &written)))
        return false;
    out->exponent += written;
    return reader->at == reader->text.size;
}

/* Rounds numerator / denominator * 2^scale, and destroys both. */
static struct long_float big_ratio(struct big *numerator, struct big *denominator, int64_t scale)
{
    int64_t exponent;
    wide bits = big_quotient(numerator, denominator, &exponent);
    int order = big_compare(numerator, denominator);
    return rounded(bits << 1 | (order >= 0), scale + exponent - 1, order != 0 && numerator->size != 0);
}

/* The same for the usual numbers, by the processor's division. */
static struct long_float small_ratio(const struct big *numerator, uint64_t denominator)
{
    wide value = 0;
    for (unsigned index = numerator->size; index-- > 0;)
        value = value << 32 | numerator->limbs[index];
    wide bits = value / denominator, rest = value % denominator;
    int64_t scale = 0;
    for (; bits >> 64 == 0; scale -= 64) {
        bits = bits << 64 | (rest << 64) / denominator;
        rest = (rest << 64) % denominator;
    }
    return rounded(bits, scale, rest != 0);
}

/* For one that is not zero. Destroys it. */
static struct long_float value_of(struct numeral *numeral, bool hexadecimal, uint64_t *steps)
{
    int64_t exponent = numeral->exponent;
    struct big denominator;
    big_set(&denominator, 1);
    if (hexadecimal)
        return big_ratio(&numeral->digits, &denominator, exponent);
    if (numeral->count <= WIDE_DIGITS && exponent <= 0 && exponent >= -WORD_DIGITS)
        return small_ratio(&numeral->digits, ten_to((unsigned)-exponent));
    if (exponent + numeral->count > MAGNITUDE_MAX)
        return INFINITE;
    if (exponent + numeral->count < MAGNITUDE_MIN)
        return (struct long_float){0};
    unsigned power = (unsigned)(exponent < 0 ? -exponent : exponent);
    *steps += steps_for(power);
    big_multiply_power_of_ten(exponent < 0 ? &denominator : &numeral->digits, power);
    return big_ratio(&numeral->digits, &denominator, 0);
}

bool long_float_parse(struct span text, struct long_float *out, uint64_t *steps)
{
    if (text.size >= LONG_FLOAT_SIZE_MAX)
        return false;
    struct reader reader = {.text = text};
    bool negative = accept(&reader, '-');
    if (!negative)
        (void)accept(&reader, '+');
    struct long_float value = INFINITE;
    if (!rest_is(&reader, "inf") && !rest_is(&reader, "infinity")) {
        struct reader after_prefix = reader;
        bool hexadecimal = accept(&after_prefix, '0') && accept(&after_prefix, 'x');
        struct numeral numeral;
        *steps += text.size > WIDE_DIGITS ? steps_for(text.size) : 0;
        if (!read_numeral(hexadecimal ? &after_prefix : &reader, hexadecimal, &numeral))
            return false;
        value = numeral.count > 0 ? value_of(&numeral, hexadecimal, steps) : (struct long_float){0};
        if (numeral.count > 0 && (value.mantissa == 0 || !long_float_is_finite(value)))
            return false;
    }
    value.negative = negative;
    *out = value;
    return true;
}

/* ---- arithmetic ---- */

static bool is_nearer_to_zero(struct long_float a, struct long_float b)
{
    return a.exponent != b.exponent ? a.exponent < b.exponent : a.mantissa < b.mantissa;
}

bool long_float_is_less(struct long_float a, struct long_float b)
{
    if (a.negative != b.negative)
        return a.negative && (a.mantissa != 0 || b.mantissa != 0);
    return a.negative ? is_nearer_to_zero(b, a) : is_nearer_to_zero(a, b);
}

/* Both mantissas get 63 bits more. The smaller number loses bits only if it lies wholly below the larger one's last,
 * and then even their difference has more than 64. */
struct long_float long_float_add(struct long_float a, struct long_float b)
{
    enum { GUARD_BITS = 63 };
    struct long_float large = is_nearer_to_zero(a, b) ? b : a, small = is_nearer_to_zero(a, b) ? a : b;
    if (!long_float_is_finite(large))
        return large;
    int distance = scale_of(large) - scale_of(small);
    distance = distance < 127 ? distance : 127;
    wide base = (wide)large.mantissa << GUARD_BITS, whole = (wide)small.mantissa << GUARD_BITS;
    wide part = whole >> distance;
    bool inexact = part << distance != whole;
    wide exact = a.negative == b.negative ? base + part : base - part - inexact;
    struct long_float sum = rounded(exact, scale_of(large) - GUARD_BITS, inexact);
    sum.negative = exact != 0 ? large.negative : a.negative && b.negative;
    return sum;
}

/* ---- printing ---- */

/* Writes mantissa * 2^scale. `out` has room for the largest number, and a chunk more. */
static size_t print_large(char *out, uint64_t mantissa, unsigned scale, uint64_t *steps)
{
    enum { CHUNK_DIGITS = 9, CHUNK = 1000000000, END = MAGNITUDE_MAX + CHUNK_DIGITS };
    struct big number;
    big_set(&number, mantissa);
    big_shift_left(&number, scale);
    size_t at = END;
    while (number.size > 0) {
        uint32_t chunk = big_divide(&number, CHUNK);
        for (unsigned i = 0; i < CHUNK_DIGITS; i++, chunk /= 10)
            out[--at] = (char)('0' + chunk % 10);
    }
    while (out[at] == '0')
        at++;
    memmove(out, out + at, END - at);
    *steps += 4 * steps_for(END - at);
    return END - at;
}

size_t long_float_print(char out[LONG_FLOAT_SIZE_MAX], struct long_float value, uint64_t *steps)
{
    invariant(long_float_is_finite(value), "only finite long floats are printed");
    int scale = scale_of(value);
    size_t at = 0;
    if (value.negative)
        out[at++] = '-';
    if (scale >= 0)
        return at + print_large(out + at, value.mantissa, (unsigned)scale, steps);
    uint64_t one = ten_to(DECIMALS);
    wide units = shift_rounding((wide)value.mantissa * one, -scale, false);
    if (units == 0)
        return number_print_u64(out, 0);
    size_t point = at + number_print_u64(out + at, (uint64_t)(units / one));
    /* The leading 1 keeps the zeros behind it, and gives way to the point. */
    size_t end = point + number_print_u64(out + point, one + (uint64_t)(units % one));
    out[point] = '.';
    while (out[end - 1] == '0')
        end--;
    return end - 1 == point ? point : end;
}
