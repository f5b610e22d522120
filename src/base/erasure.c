/* The erasure code, by ISA-L (erasure.h).
 *
 * Row i of the generator makes piece i from the data. The inverse of the sources' rows makes the data from the sources,
 * so a target's row times that inverse makes the target from the sources in one pass. */
#include "base/erasure.h"

#include <isa-l/erasure_code.h>
#include <string.h>

#include "base/error.h"
#include "base/panic.h"
#include "base/vector_state.h"

/* ISA-L takes an int. */
#define STEP_SIZE_MAX ((size_t)1 << 30)

enum { MATRIX_SIZE = ERASURE_PIECES_MAX * ERASURE_PIECES_MAX };

static void choose_pieces(struct erasure_plan *out, uint32_t k, uint32_t m, uint64_t have, uint64_t wanted)
{
    out->source_count = out->target_count = 0;
    for (uint32_t piece = 0; piece < k + m; piece++) {
        if ((have >> piece & 1) != 0 && out->source_count < k)
            out->sources[out->source_count++] = (uint8_t)piece;
        if (((wanted & ~have) >> piece & 1) != 0)
            out->targets[out->target_count++] = (uint8_t)piece;
    }
}

static int plan_with(void (*generate)(unsigned char *, int, int), struct erasure_plan *out, uint32_t k, uint32_t m,
                     uint64_t have, uint64_t wanted)
{
    uint8_t generator[MATRIX_SIZE], rows[MATRIX_SIZE], inverse[MATRIX_SIZE];
    if (k == 0 || k > ERASURE_PIECES_MAX || m > ERASURE_PIECES_MAX - k)
        return ERROR_INVALID;
    choose_pieces(out, k, m, have, wanted);
    if (out->source_count < k)
        return ERROR_NOT_FOUND;
    generate(generator, (int)(k + m), (int)k);
    for (size_t row = 0; row < k; row++)
        memcpy(rows + row * k, generator + (size_t)out->sources[row] * k, k);
    if (gf_invert_matrix(rows, inverse, (int)k) != 0)
        return ERROR_CORRUPT;
    memset(rows, 0, (size_t)out->target_count * k);
    for (size_t row = 0; row < out->target_count; row++)
        for (size_t column = 0; column < k; column++)
            for (size_t i = 0; i < k; i++)
                rows[row * k + column] ^= gf_mul(generator[(size_t)out->targets[row] * k + i], inverse[i * k + column]);
    ec_init_tables((int)k, (int)out->target_count, rows, out->tables);
    return OK;
}

int erasure_plan(struct erasure_plan *out, uint32_t k, uint32_t m, uint64_t have, uint64_t wanted)
{
    return plan_with(gf_gen_cauchy1_matrix, out, k, m, have, wanted);
}

int erasure_plan_vandermonde(struct erasure_plan *out, uint32_t k, uint32_t m, uint64_t have, uint64_t wanted)
{
    return plan_with(gf_gen_rs_matrix, out, k, m, have, wanted);
}

/* ISA-L's parameters lack a const. */
static unsigned char *writable(const uint8_t *bytes)
{
    return (unsigned char *)(uintptr_t)bytes;
}

static int step_at(size_t done, size_t size)
{
    return (int)(size - done < STEP_SIZE_MAX ? size - done : STEP_SIZE_MAX);
}

static void point_at(unsigned char *out[], const uint8_t *numbers, uint32_t count, uint8_t *const pieces[], size_t done)
{
    for (uint32_t i = 0; i < count; i++)
        out[i] = pieces[numbers[i]] + done;
}

void erasure_compute(const struct erasure_plan *plan, uint8_t *const pieces[], size_t size)
{
    unsigned char *sources[ERASURE_PIECES_MAX], *targets[ERASURE_PIECES_MAX];
    for (size_t done = 0; done < size && plan->target_count > 0; done += STEP_SIZE_MAX) {
        point_at(sources, plan->sources, plan->source_count, pieces, done);
        point_at(targets, plan->targets, plan->target_count, pieces, done);
        ec_encode_data(step_at(done, size), (int)plan->source_count, (int)plan->target_count, writable(plan->tables),
                       sources, targets);
    }
    vector_state_clean();
}

void erasure_add(const struct erasure_plan *plan, uint32_t source, const uint8_t *bytes, uint8_t *const pieces[],
                 size_t size)
{
    unsigned char *targets[ERASURE_PIECES_MAX];
    uint32_t column = 0;
    while (column < plan->source_count && plan->sources[column] != source)
        column++;
    invariant(column < plan->source_count, "the piece is a source of the plan");
    for (size_t done = 0; done < size && plan->target_count > 0; done += STEP_SIZE_MAX) {
        point_at(targets, plan->targets, plan->target_count, pieces, done);
        ec_encode_data_update(step_at(done, size), (int)plan->source_count, (int)plan->target_count, (int)column,
                              writable(plan->tables), writable(bytes + done), targets);
    }
    vector_state_clean();
}
