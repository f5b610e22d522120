/* HyperLogLog (Flajolet, Fusy, Gandouet, Meunier, AofA 2007) in the bytes and with the hash that Redis uses, so that
 * such strings move between the two and count the same.
 *
 *     string = "HYLL", u8 0: dense or 1: sparse, three zeros, u64 count (stale if its top bit is set), registers
 *     dense  = 6 bits for each register, from the lowest bit of each byte on
 *     sparse = runs of equal registers; lengths and values are stored less one:
 *              00llllll and 01llllll llllllll are zeros, 1vvvvvll has a value
 *
 * Clients can write any bytes into a string: hll_form comes before all else. */
#ifndef LOCKSTEP_SERVICE_KV_HLL_H
#define LOCKSTEP_SERVICE_KV_HLL_H

#include "base/bytes.h"

enum {
    HLL_REGISTERS = 1 << 14,
    HLL_HEAD_SIZE = 16,
    HLL_DENSE_SIZE = HLL_HEAD_SIZE + HLL_REGISTERS * 6 / 8,
    HLL_SIZE_MAX = HLL_HEAD_SIZE + HLL_REGISTERS * 2,
};

enum hll_form {
    HLL_DENSE,
    HLL_SPARSE,
    HLL_FOREIGN, /* some other string */
    HLL_DAMAGED, /* its runs do not add up */
};
enum hll_form hll_form(struct span string);

/* What an element leaves behind: that register has at least that value. */
struct hll_mark {
    unsigned place, value;
};
struct hll_mark hll_mark_of(struct span element);

bool hll_dense_has(const uint8_t *string, struct hll_mark mark);
/* For a mark that it does not have. */
void hll_dense_put(uint8_t *string, struct hll_mark mark);

/* A string in the making. */
struct hll {
    uint64_t sparse_size_max; /* it becomes dense rather than grow beyond that */
    size_t size;
    uint8_t bytes[HLL_SIZE_MAX];
};

/* A copy of a string; for an empty one, the count of nothing. */
void hll_open(struct hll *hll, struct span string, uint64_t sparse_size_max);
/* True when that changed it. */
bool hll_add(struct hll *hll, struct hll_mark mark);
void hll_assign(struct hll *hll, const uint8_t registers[HLL_REGISTERS]);

/* Raises registers to those of a string. */
void hll_merge(uint8_t registers[HLL_REGISTERS], struct span string);
int64_t hll_count_registers(const uint8_t registers[HLL_REGISTERS]);
int64_t hll_count(struct span string);

#endif
