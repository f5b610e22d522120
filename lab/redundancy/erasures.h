/* Pieces of an erasure code that are lost or damaged, and then decoded (RED-3). The code is the one that backups use
 * (base/erasure.h), or the same with a Vandermonde matrix for its parity. */
#ifndef LOCKSTEP_LAB_REDUNDANCY_ERASURES_H
#define LOCKSTEP_LAB_REDUNDANCY_ERASURES_H

#include <stdbool.h>

#include "base/erasure.h"
#include "base/random.h"

enum { CODED_PIECE_SIZE = 64 };

enum code_matrix { CODE_CAUCHY, CODE_VANDERMONDE };
enum decoding { DECODED_RIGHT, DECODING_REFUSED, DECODED_WRONG };

struct coded {
    enum code_matrix matrix;
    uint32_t k, m;
    uint8_t pieces[ERASURE_PIECES_MAX][CODED_PIECE_SIZE];
    uint32_t checksums[ERASURE_PIECES_MAX];
};

/* Encodes random data. k + m is at most ERASURE_PIECES_MAX. */
void coded_init(struct coded *out, enum code_matrix matrix, uint32_t k, uint32_t m, struct random *random);
/* Decodes a copy in which the pieces of `lost` are gone, and those of `damaged` have a flipped bit. With `checks`, a
 * piece that fails its checksum counts as lost. */
enum decoding coded_decode(const struct coded *coded, uint64_t lost, uint64_t damaged, bool checks);

#endif
