/* Hamming's code with one more parity bit, which corrects single errors and detects double ones (RED-1): Hamming,
 * "Error detecting and error correcting codes" (Bell System Technical Journal 1950), sections 3 and 4.
 *
 * The bits of a word are numbered from 0. Those at the powers of two are check bits, bit 0 is the parity of all others,
 * and the rest is data. In a sound word the numbers of all set bits xor to zero. So after one flip that xor, the
 * syndrome, is the number of the flipped bit. After two it is not zero, and the parity is even. Three flips look like
 * one, and the decoder flips a fourth. */
#ifndef LOCKSTEP_LAB_REDUNDANCY_SECDED_H
#define LOCKSTEP_LAB_REDUNDANCY_SECDED_H

#include <stdint.h>

struct secded_word {
    uint64_t bits[2];
};

enum secded_verdict { SECDED_CLEAN, SECDED_CORRECTED, SECDED_REPORTED };

/* The length of a word for 1 to 64 bits of data: 8 for 4, 39 for 32, and 72 for 64. */
uint32_t secded_length(uint32_t data_bits);
struct secded_word secded_encode(uint32_t length, uint64_t data);
void secded_flip(struct secded_word *word, uint32_t bit);
uint32_t secded_syndrome(const struct secded_word *word);
/* Corrects the word in place. One that it reports stays as it is. */
enum secded_verdict secded_correct(uint32_t length, struct secded_word *word);
uint64_t secded_data(uint32_t length, const struct secded_word *word);

#endif
