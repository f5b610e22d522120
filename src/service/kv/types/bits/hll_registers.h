/* The loops over all registers of a HyperLogLog (hll.h), with vector instructions. A register is a byte in an array,
 * and six bits where it is packed. */
#ifndef LOCKSTEP_SERVICE_KV_TYPES_BITS_HLL_REGISTERS_H
#define LOCKSTEP_SERVICE_KV_TYPES_BITS_HLL_REGISTERS_H

#include "service/kv/types/bits/hll.h"

enum { HLL_VALUE_COUNT = 64 }; /* that a register can hold */

/* Raises registers to those of a dense string. */
void hll_registers_raise(uint8_t registers[HLL_REGISTERS], const uint8_t string[HLL_DENSE_SIZE]);
/* Writes them behind the head of a string, and overwrites a few bytes behind its end. */
void hll_registers_pack(uint8_t string[HLL_SIZE_MAX], const uint8_t registers[HLL_REGISTERS]);
/* How many registers have each value. */
void hll_registers_tally(const uint8_t registers[HLL_REGISTERS], unsigned having[HLL_VALUE_COUNT]);

#endif
