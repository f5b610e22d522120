/* Lost and damaged pieces (erasures.h). */
#include "lab/redundancy/erasures.h"

#include <string.h>

#include "base/crc32c.h"
#include "base/error.h"
#include "base/panic.h"

static bool complete(const struct coded *coded, uint8_t pieces[][CODED_PIECE_SIZE], uint64_t have, uint64_t wanted)
{
    struct erasure_plan plan;
    uint8_t *pointers[ERASURE_PIECES_MAX];
    if ((coded->matrix == CODE_CAUCHY ? erasure_plan : erasure_plan_vandermonde)(&plan, coded->k, coded->m, have,
                                                                                 wanted) != OK)
        return false;
    for (uint32_t piece = 0; piece < coded->k + coded->m; piece++)
        pointers[piece] = pieces[piece];
    erasure_compute(&plan, pointers, CODED_PIECE_SIZE);
    return true;
}

void coded_init(struct coded *out, enum code_matrix matrix, uint32_t k, uint32_t m, struct random *random)
{
    *out = (struct coded){.matrix = matrix, .k = k, .m = m};
    for (uint32_t piece = 0; piece < k; piece++)
        for (size_t at = 0; at < CODED_PIECE_SIZE; at++)
            out->pieces[piece][at] = (uint8_t)random_u64(random);
    invariant(complete(out, out->pieces, erasure_first(k), erasure_first(k + m)), "the data determines the parity");
    for (uint32_t piece = 0; piece < k + m; piece++)
        out->checksums[piece] = crc32c(0, out->pieces[piece], CODED_PIECE_SIZE);
}

enum decoding coded_decode(const struct coded *coded, uint64_t lost, uint64_t damaged, bool checks)
{
    uint8_t pieces[ERASURE_PIECES_MAX][CODED_PIECE_SIZE];
    uint64_t have = 0;
    for (uint32_t piece = 0; piece < coded->k + coded->m; piece++) {
        memcpy(pieces[piece], coded->pieces[piece], CODED_PIECE_SIZE);
        pieces[piece][0] ^= (uint8_t)(damaged >> piece & 1);
        if ((lost >> piece & 1) != 0)
            memset(pieces[piece], 0, CODED_PIECE_SIZE);
        else if (!checks || crc32c(0, pieces[piece], CODED_PIECE_SIZE) == coded->checksums[piece])
            have |= UINT64_C(1) << piece;
    }
    if (!complete(coded, pieces, have, erasure_first(coded->k)))
        return DECODING_REFUSED;
    return memcmp(pieces, coded->pieces, (size_t)coded->k * CODED_PIECE_SIZE) == 0 ? DECODED_RIGHT : DECODED_WRONG;
}
