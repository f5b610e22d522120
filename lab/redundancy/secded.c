/* Single error correction and double error detection (secded.h). */
#include "lab/redundancy/secded.h"

#include <stdbool.h>

static bool holds_data(uint32_t bit)
{
    return (bit & (bit - 1)) != 0;
}

static bool has_odd_parity(const struct secded_word *word)
{
    return __builtin_parityll(word->bits[0] ^ word->bits[1]) != 0;
}

uint32_t secded_length(uint32_t data_bits)
{
    uint32_t checks = 1;
    while (1u << checks < data_bits + checks + 1)
        checks++;
    return data_bits + checks + 1;
}

void secded_flip(struct secded_word *word, uint32_t bit)
{
    word->bits[bit / 64] ^= UINT64_C(1) << bit % 64;
}

/* Bit i of the syndrome is the parity of the bits whose number has bit i. */
uint32_t secded_syndrome(const struct secded_word *word)
{
    static const uint64_t masks[] = {0xaaaaaaaaaaaaaaaa, 0xcccccccccccccccc, 0xf0f0f0f0f0f0f0f0,
                                     0xff00ff00ff00ff00, 0xffff0000ffff0000, 0xffffffff00000000};
    uint32_t syndrome = (uint32_t)__builtin_parityll(word->bits[1]) << 6;
    for (uint32_t i = 0; i < 6; i++)
        syndrome |= (uint32_t)__builtin_parityll((word->bits[0] ^ word->bits[1]) & masks[i]) << i;
    return syndrome;
}

struct secded_word secded_encode(uint32_t length, uint64_t data)
{
    struct secded_word word = {{0}};
    for (uint32_t bit = 0; bit < length; bit++) {
        if (holds_data(bit) && (data & 1) != 0)
            secded_flip(&word, bit);
        data >>= holds_data(bit);
    }
    for (uint32_t check = 1, syndrome = secded_syndrome(&word); check < length; check *= 2)
        if ((syndrome & check) != 0)
            secded_flip(&word, check);
    if (has_odd_parity(&word))
        secded_flip(&word, 0);
    return word;
}

enum secded_verdict secded_correct(uint32_t length, struct secded_word *word)
{
    uint32_t syndrome = secded_syndrome(word);
    if (!has_odd_parity(word))
        return syndrome == 0 ? SECDED_CLEAN : SECDED_REPORTED;
    if (syndrome >= length)
        return SECDED_REPORTED; /* the word has no such bit, so there were at least three flips */
    secded_flip(word, syndrome);
    return SECDED_CORRECTED;
}

uint64_t secded_data(uint32_t length, const struct secded_word *word)
{
    uint64_t data = 0;
    for (uint32_t bit = length; bit-- > 0;)
        if (holds_data(bit))
            data = data << 1 | (word->bits[bit / 64] >> bit % 64 & 1);
    return data;
}
