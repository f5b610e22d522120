/* The loops over all registers (hll_registers.h). */
#include "service/kv/types/bits/hll_registers.h"

#include "base/clones.h"

static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "four registers are read as one word");

enum { LANES = 32, PACKED_SIZE = LANES * 6 / 8 };

typedef uint8_t bytes_vector __attribute__((vector_size(LANES)));
typedef uint32_t words_vector __attribute__((vector_size(LANES)));

CLONED static void raise_all(uint8_t *restrict registers, const uint8_t *restrict packed)
{
    for (size_t place = 0; place < HLL_REGISTERS; place += LANES, packed += PACKED_SIZE) {
        bytes_vector read;
        memcpy(&read, packed + PACKED_SIZE - LANES, LANES); /* begins in the head rather than end behind the string */
        words_vector fours = (words_vector)__builtin_shufflevector(read, read, 8, 9, 10, 10, 11, 12, 13, 13, 14, 15, 16,
                                                                   16, 17, 18, 19, 19, 20, 21, 22, 22, 23, 24, 25, 25,
                                                                   26, 27, 28, 28, 29, 30, 31, 31);
        fours = (fours & 0x3f) | (fours << 2 & 0x3f00) | (fours << 4 & 0x3f0000) | (fours << 6 & 0x3f000000);
        uint8_t values[LANES];
        memcpy(values, &fours, LANES);
        for (size_t i = 0; i < LANES; i++)
            registers[place + i] = registers[place + i] > values[i] ? registers[place + i] : values[i];
    }
}

CLONED static void pack_all(uint8_t *restrict packed, const uint8_t *restrict registers)
{
    for (size_t place = 0; place < HLL_REGISTERS; place += LANES, packed += PACKED_SIZE) {
        words_vector fours;
        memcpy(&fours, registers + place, LANES);
        bytes_vector threes = (bytes_vector)((fours & 0x3f) | (fours >> 2 & 0xfc0) | (fours >> 4 & 0x3f000) |
                                             (fours >> 6 & 0xfc0000));
        threes = __builtin_shufflevector(threes, threes, 0, 1, 2, 4, 5, 6, 8, 9, 10, 12, 13, 14, 16, 17, 18, 20, 21, 22,
                                         24, 25, 26, 28, 29, 30, 31, 31, 31, 31, 31, 31, 31, 31);
        memcpy(packed, &threes, LANES);
    }
}

/* A pass for each value that occurs is quicker than one increment for each register. A block has few values, and each
 * lane's count fits in a byte. */
CLONED static void tally_all(const uint8_t *restrict registers, unsigned *restrict having)
{
    enum { BLOCK = 2048, WIDTH = 2 * LANES };
    for (const uint8_t *block = registers; block < registers + HLL_REGISTERS; block += BLOCK) {
        uint8_t least = UINT8_MAX;
        for (size_t i = 0; i < BLOCK; i++)
            least = block[i] < least ? block[i] : least;
        for (unsigned value = least, left = BLOCK; left > 0; value++) {
            uint8_t counts[WIDTH] = {0};
            for (size_t at = 0; at < BLOCK; at += WIDTH)
                for (size_t i = 0; i < WIDTH; i++)
                    counts[i] = (uint8_t)(counts[i] + (block[at + i] == (uint8_t)value));
            unsigned sum = 0;
            for (size_t i = 0; i < WIDTH; i++)
                sum += counts[i];
            having[value] += sum;
            left -= sum;
        }
    }
}

void hll_registers_raise(uint8_t registers[HLL_REGISTERS], const uint8_t string[HLL_DENSE_SIZE])
{
    raise_all(registers, string + HLL_HEAD_SIZE);
}

void hll_registers_pack(uint8_t string[HLL_SIZE_MAX], const uint8_t registers[HLL_REGISTERS])
{
    pack_all(string + HLL_HEAD_SIZE, registers);
}

void hll_registers_tally(const uint8_t registers[HLL_REGISTERS], unsigned having[HLL_VALUE_COUNT])
{
    memset(having, 0, HLL_VALUE_COUNT * sizeof *having);
    tally_all(registers, having);
}
