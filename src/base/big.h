/* Exact natural numbers of up to 33,792 bits, private to number_double.c and number_long.c.
 *
 * That is enough for every step between a float and its decimal text: the largest number there is 10^10071, the power
 * of ten below a text of 5,119 digits at the lower end of the long floats' range, shifted up by some bits. Plain
 * schoolbook methods, whose cost depends on the limbs in use. */
#ifndef BASE_BIG_H
#define BASE_BIG_H

#include <stdbool.h>
#include <stdint.h>

#define BIG_LIMB_COUNT 1056

struct big {
    uint32_t limbs[BIG_LIMB_COUNT]; /* the least significant first */
    unsigned size;                  /* limbs in use; the last one is not 0, and zero has none */
};

/* Sets the number to `value`. */
void big_set(struct big *big, uint64_t value);

/* big = other, without touching the limbs that are not in use. */
void big_copy(struct big *big, const struct big *other);

/* big = big * factor + addend. */
void big_multiply_add(struct big *big, uint32_t factor, uint32_t addend);

/* big = big * 10^exponent. */
void big_multiply_power_of_ten(struct big *big, unsigned exponent);

/* big = big * 2^count. */
void big_shift_left(struct big *big, unsigned count);

/* big = big + other. */
void big_add(struct big *big, const struct big *other);

/* big = big - other, which is at most big (an invariant). */
void big_subtract(struct big *big, const struct big *other);

/* Negative, zero or positive as a <, =, > b. */
int big_compare(const struct big *a, const struct big *b);

/* Position of the highest bit that is set, plus 1; 0 for zero. */
unsigned big_bit_count(const struct big *big);

/* big = big / divisor, which is not 0. Returns the remainder. */
uint32_t big_divide(struct big *big, uint32_t divisor);

/* The first 64 significant bits of numerator / denominator, neither of which is 0: the quotient is at least the result
 * times 2^exponent. Both are changed, so that their quotient is the rest, in halves of the result's last bit. */
uint64_t big_quotient(struct big *numerator, struct big *denominator, int64_t *exponent);

#endif
