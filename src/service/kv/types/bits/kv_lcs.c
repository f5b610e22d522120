/* LCS: the longest common subsequence of two strings.
 *
 * Along a row of the usual table the lengths rise by 0 or 1, so a cell is a bit, and one addition fills 64 of them
 * (Crochemore, Iliopoulos, Pinzon, Reid, Information Processing Letters 2001). */
#include "service/kv/types/bits/kv_bits.h"
#include "service/kv/call/kv_answer.h"

enum { CELLS_MAX = 1 << 27, WORD_BITS = 64 };

struct lcs {
    struct span a, b;
    bool length_only, positions, with_lengths;
    int64_t match_size_min;
    uint64_t *rises;  /* for each 64 bytes of b, a word for each byte of a */
    uint8_t *scratch; /* a byte for each of a, zero at first: carries, later the subsequence */
    size_t length;
};

static void fill(struct lcs *lcs)
{
    uint64_t *to = lcs->rises;
    for (size_t column = 0; column < lcs->b.size; column += WORD_BITS) {
        uint64_t places[256] = {0}, flat = UINT64_MAX;
        for (size_t j = column; j < lcs->b.size && j < column + WORD_BITS; j++)
            places[lcs->b.data[j]] |= UINT64_C(1) << j % WORD_BITS;
        for (size_t i = 0; i < lcs->a.size; i++) {
            uint64_t equal = places[lcs->a.data[i]], part = flat + (flat & equal), sum = part + lcs->scratch[i];
            lcs->scratch[i] = part < flat || sum < part;
            flat = sum | (flat & ~equal);
            *to++ = ~flat;
        }
        lcs->length += (size_t)__builtin_popcountll(~flat);
    }
}

/* Bytes of the subsequence that are neighbours in both strings. */
struct match {
    size_t a, b, size;
};

/* Goes on to the match before this one; false without one. */
static bool match_previous(const struct lcs *lcs, struct match *match)
{
    match->size = 0;
    while (match->a > 0 && match->b > 0) {
        size_t i = match->a - 1, j = match->b - 1;
        if (lcs->a.data[i] == lcs->b.data[j])
            *match = (struct match){i, j, match->size + 1};
        else if (match->size > 0)
            break;
        else if (lcs->rises[j / WORD_BITS * lcs->a.size + i] >> j % WORD_BITS & 1)
            match->a = i;
        else
            match->b = j;
    }
    return match->size > 0;
}

static void answer_subsequence(struct kv_call *call, const struct lcs *lcs)
{
    size_t at = lcs->length;
    for (struct match match = {lcs->a.size, lcs->b.size, 0}; match_previous(lcs, &match);) {
        at -= match.size;
        memcpy(lcs->scratch + at, lcs->a.data + match.a, match.size);
    }
    kv_call_bulk(call, span_of(lcs->scratch, lcs->length));
}

static void answer_ends(struct kv_call *call, size_t first, size_t size)
{
    kv_call_array(call, 2);
    kv_call_count(call, (int64_t)first);
    kv_call_count(call, (int64_t)(first + size - 1));
}

static void answer_positions(struct kv_call *call, const struct lcs *lcs)
{
    (void)reply_map(call->reply, 2);
    kv_call_bulk(call, span_string("matches"));
    size_t begin = kv_answer_position(call), count = 0;
    for (struct match match = {lcs->a.size, lcs->b.size, 0}; match_previous(lcs, &match);) {
        if ((int64_t)match.size < lcs->match_size_min)
            continue;
        kv_call_array(call, lcs->with_lengths ? 3 : 2);
        answer_ends(call, match.a, match.size);
        answer_ends(call, match.b, match.size);
        if (lcs->with_lengths)
            kv_call_count(call, (int64_t)match.size);
        count++;
    }
    kv_call_array_insert(call, begin, count);
    kv_call_bulk(call, span_string("len"));
    kv_call_count(call, (int64_t)lcs->length);
}

static bool string_read(struct kv_call *call, struct span *out)
{
    struct spot spot = kv_call_look(call);
    if (spot.entry != NULL && spot.entry->type != TYPE_STRING)
        return !kv_call_failed(call, "ERR The specified keys must contain string values");
    *out = spot_string(call->kv, &spot);
    return true;
}

/* A short side costs as much as a whole word. */
static uint64_t side_cells(struct span string)
{
    return string.size > WORD_BITS ? string.size : WORD_BITS;
}

static const char *options_read(struct kv_call *call, struct lcs *lcs)
{
    while (kv_call_more(call)) {
        struct span word = kv_call_next(call);
        if (kv_argument_is(word, "IDX"))
            lcs->positions = true;
        else if (kv_argument_is(word, "LEN"))
            lcs->length_only = true;
        else if (kv_argument_is(word, "WITHMATCHLEN"))
            lcs->with_lengths = true;
        else if (!kv_argument_is(word, "MINMATCHLEN") || !kv_call_more(call))
            return KV_ERROR_SYNTAX;
        else if (!number_parse_i64(kv_call_next(call), &lcs->match_size_min))
            return KV_ERROR_INTEGER;
    }
    if (lcs->positions && lcs->length_only)
        return "ERR If you want both the length and indexes, please just use IDX.";
    if (side_cells(lcs->a) * side_cells(lcs->b) > CELLS_MAX)
        return "ERR String too long for LCS: the product of the lengths is limited to 134217728";
    return NULL;
}

void kv_lcs(struct kv_call *call)
{
    struct lcs lcs = {0};
    if (!string_read(call, &lcs.a) || !string_read(call, &lcs.b) || kv_call_failed(call, options_read(call, &lcs)))
        return;
    size_t words = (lcs.b.size + WORD_BITS - 1) / WORD_BITS * lcs.a.size;
    if (!kv_call_scratch(call, words * sizeof *lcs.rises + lcs.a.size))
        return;
    kv_work(call->kv, words + lcs.a.size + lcs.b.size);
    lcs.rises = heap_alloc_zero(call->kv->heap, words * sizeof *lcs.rises + lcs.a.size);
    if (lcs.rises == NULL) {
        kv_call_error(call, KV_ERROR_MEMORY);
        return;
    }
    lcs.scratch = (uint8_t *)(lcs.rises + words);
    fill(&lcs);
    if (lcs.length_only)
        kv_call_count(call, (int64_t)lcs.length);
    else if (lcs.positions)
        answer_positions(call, &lcs);
    else
        answer_subsequence(call, &lcs);
    heap_free(call->kv->heap, lcs.rises);
}
