/* A systematic Reed-Solomon code over GF(2^8), computed by ISA-L (RED-3).
 *
 * There are k pieces of data and m of parity, all of one size. Pieces 0 to k-1 are the data, unchanged. Any k pieces
 * determine all others, because the parity's rows form a Cauchy matrix, of which every square part can be inverted. The
 * parity is stored on disks, so the matrix must never change.
 *
 * The code does not find damage. Give each piece a checksum, and treat a piece that fails it as missing.
 *
 * A set of pieces is a mask, with bit i for piece i. Nothing here allocates memory. */
#ifndef BASE_ERASURE_H
#define BASE_ERASURE_H

#include <stddef.h>
#include <stdint.h>

enum { ERASURE_PIECES_MAX = 64 }; /* k + m */

/* How to compute some pieces from k others. It has 32 KiB, and several threads may use it at once. */
struct erasure_plan {
    uint32_t source_count, target_count;
    uint8_t sources[ERASURE_PIECES_MAX], targets[ERASURE_PIECES_MAX]; /* numbers of pieces, ascending */
    uint8_t tables[32 * (ERASURE_PIECES_MAX / 2) * (ERASURE_PIECES_MAX / 2)];
};

/* The set of pieces 0 to count-1. */
static inline uint64_t erasure_first(uint32_t count)
{
    return count >= 64 ? UINT64_MAX : (UINT64_C(1) << count) - 1;
}

/* Plans to compute the pieces of `wanted` that `have` lacks, from the first k of `have`. To encode, have
 * erasure_first(k) and want erasure_first(k + m). Fails with ERROR_INVALID if k is 0 or k + m is above the limit, and
 * with ERROR_NOT_FOUND if `have` has fewer than k pieces. m may be 0. */
int erasure_plan(struct erasure_plan *out, uint32_t k, uint32_t m, uint64_t have, uint64_t wanted);

/* For the laboratory: the same with the rows of a Vandermonde matrix as parity. That is no sound code, and it fails
 * with ERROR_CORRUPT for a set of k pieces that does not determine the others. */
int erasure_plan_vandermonde(struct erasure_plan *out, uint32_t k, uint32_t m, uint64_t have, uint64_t wanted);

/* Overwrites the plan's targets. `pieces` is indexed by the number of the piece; only the entries of sources and
 * targets are used, and each has `size` bytes, at any alignment. */
void erasure_compute(const struct erasure_plan *plan, uint8_t *const pieces[], size_t size);

/* Adds the share of one source, the piece numbered `source`, to the targets in `pieces`. Targets that begin as zeros
 * are complete when every source has been added once, in any order. To follow a change of a source, add the xor of its
 * old and new bytes. */
void erasure_add(const struct erasure_plan *plan, uint32_t source, const uint8_t *bytes, uint8_t *const pieces[],
                 size_t size);

#endif
