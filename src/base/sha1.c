/* SHA-1 (sha1.h), with the schedule of sixteen words of section 6.1.3. */
#include "base/sha1.h"

enum { BLOCK_SIZE = 64, LENGTH_SIZE = 8 };

static uint32_t rotate(uint32_t word, unsigned by)
{
    return word << by | word >> (32 - by);
}

static void compress(uint32_t state[5], const uint8_t *block)
{
    uint32_t w[16], a = state[0], b = state[1], c = state[2], d = state[3], e = state[4];
#pragma GCC unroll 80
    for (unsigned t = 0; t < 80; t++) {
        w[t % 16] = t < 16 ? __builtin_bswap32(load_u32(block + 4 * t))
                           : rotate(w[(t + 13) % 16] ^ w[(t + 8) % 16] ^ w[(t + 2) % 16] ^ w[t % 16], 1);
        uint32_t mixed = t < 20   ? ((b & c) ^ (~b & d)) + 0x5a827999
                         : t < 40 ? (b ^ c ^ d) + 0x6ed9eba1
                         : t < 60 ? ((b & c) ^ (b & d) ^ (c & d)) + 0x8f1bbcdc
                                  : (b ^ c ^ d) + 0xca62c1d6;
        uint32_t next = rotate(a, 5) + mixed + e + w[t % 16];
        e = d, d = c, c = rotate(b, 30), b = a, a = next;
    }
    state[0] += a, state[1] += b, state[2] += c, state[3] += d, state[4] += e;
}

void sha1(struct span bytes, uint8_t out[SHA1_SIZE])
{
    uint32_t state[5] = {0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476, 0xc3d2e1f0};
    size_t rest = bytes.size % BLOCK_SIZE, whole = bytes.size - rest;
    for (size_t at = 0; at < whole; at += BLOCK_SIZE)
        compress(state, bytes.data + at);

    uint8_t tail[2 * BLOCK_SIZE] = {0};
    size_t tail_size = rest < BLOCK_SIZE - LENGTH_SIZE ? BLOCK_SIZE : 2 * BLOCK_SIZE;
    if (rest > 0)
        memcpy(tail, bytes.data + whole, rest);
    tail[rest] = 0x80;
    store_u64(tail + tail_size - LENGTH_SIZE, __builtin_bswap64(8 * (uint64_t)bytes.size));
    for (size_t at = 0; at < tail_size; at += BLOCK_SIZE)
        compress(state, tail + at);
    for (size_t i = 0; i < 5; i++)
        store_u32(out + 4 * i, __builtin_bswap32(state[i]));
}
