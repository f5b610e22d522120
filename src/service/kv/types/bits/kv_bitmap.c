/* Commands over long runs of bits: BITCOUNT, BITPOS, BITOP. */
#include "base/clones.h"
#include "service/kv/types/bits/kv_bits.h"
#include "service/kv/limits/kv_meter.h"

/* A key may be named any number of times, so the size of the data is no bound. */
static const uint64_t BITOP_BYTES_MAX = UINT64_C(8) << 30;

enum { BITS_A_STEP = 128 }; /* that are counted or searched (kv_meter.h) */

/* As it was asked for: both ends belong to it, and count from the string's end when negative. */
struct range {
    int64_t first, last;
    bool last_given, in_bits;
};

static bool unit_read(struct kv_call *call, struct range *range)
{
    if (!kv_call_more(call))
        return true;
    struct span unit = kv_call_next(call);
    range->in_bits = kv_argument_is(unit, "BIT");
    return range->in_bits || kv_argument_is(unit, "BYTE") || !kv_call_failed(call, KV_ERROR_SYNTAX);
}

/* [first [last [BYTE | BIT]]], which are `count` arguments. */
static bool range_read(struct kv_call *call, uint32_t count, struct range *out)
{
    *out = (struct range){.last = -1, .last_given = count > 1};
    if (count > 3)
        return !kv_call_failed(call, KV_ERROR_SYNTAX);
    if (count > 0 && !kv_call_integer(call, kv_call_next(call), &out->first))
        return false;
    struct span last = kv_call_next(call);
    return unit_read(call, out) && (!out->last_given || kv_call_integer(call, last, &out->last));
}

static uint64_t from_beginning(int64_t position, int64_t size)
{
    return (uint64_t)(position >= 0 ? position : position + size > 0 ? position + size : 0);
}

/* The bits of a range, from `begin` up to but without `end`. False when there are none. */
static bool range_bits(const struct range *range, struct span bytes, uint64_t *begin, uint64_t *end)
{
    uint64_t unit = range->in_bits ? 1 : 8, size = bytes.size * 8 / unit;
    uint64_t first = from_beginning(range->first, (int64_t)size), last = from_beginning(range->last, (int64_t)size);
    *begin = first * unit;
    *end = (last < size ? last + 1 : size) * unit;
    return first <= last && first < size;
}

enum { BLOCK_SIZE = 256, BLOCK_BITS = 8 * BLOCK_SIZE };

typedef uint64_t words_vector __attribute__((vector_size(32)));

/* Adds two vectors to a third, bit by bit. The carries take the place of the first. */
static inline void add_bits(words_vector *sum, words_vector *one, const words_vector *other)
{
    words_vector odd = *one ^ *other;
    *one = (*one & *other) | (odd & *sum);
    *sum ^= odd;
}

static inline int64_t ones_of(const words_vector *words)
{
    return __builtin_popcountll((*words)[0]) + __builtin_popcountll((*words)[1]) + __builtin_popcountll((*words)[2]) +
           __builtin_popcountll((*words)[3]);
}

/* The method of Harley and Seal: a block's eight vectors go through a tree of adders, and only its last carry is
 * counted. */
[[gnu::always_inline]] static inline int64_t ones_of_blocks(const uint8_t *blocks, uint64_t count)
{
    words_vector ones = {0}, twos = {0}, fours = {0}, read[8];
    int64_t eights = 0;
    for (; count > 0; count--, blocks += BLOCK_SIZE) {
#pragma GCC unroll 8
        for (size_t i = 0; i < 8; i++)
            memcpy(&read[i], blocks + i * sizeof *read, sizeof *read);
#pragma GCC unroll 4
        for (size_t i = 0; i < 8; i += 2)
            add_bits(&ones, &read[i], &read[i + 1]);
        add_bits(&twos, &read[0], &read[2]);
        add_bits(&twos, &read[4], &read[6]);
        add_bits(&fours, &read[0], &read[4]);
        eights += ones_of(&read[0]);
    }
    return 8 * eights + 4 * ones_of(&fours) + 2 * ones_of(&twos) + ones_of(&ones);
}

CLONED static int64_t count_ones(struct span bytes, uint64_t at, uint64_t end)
{
    int64_t count = 0;
    for (; at < end && at % 8 != 0; at++)
        count += bit_at(bytes, at);
    if (at + BLOCK_BITS <= end) {
        count += ones_of_blocks(bytes.data + at / 8, (end - at) / BLOCK_BITS);
        at = end - (end - at) % BLOCK_BITS;
    }
    for (; at + 64 <= end; at += 64)
        count += __builtin_popcountll(load_u64(bytes.data + at / 8));
    for (; at < end; at++)
        count += bit_at(bytes, at);
    return count;
}

void kv_bitcount(struct kv_call *call)
{
    struct spot spot = kv_call_look(call);
    struct range range;
    uint64_t begin, end;
    if (!range_read(call, call->argc - 1, &range) || !kv_call_holds(call, &spot, TYPE_STRING))
        return;
    struct span bytes = spot_string(call->kv, &spot);
    bool crossed = range.first < 0 && range.first > range.last;
    if (crossed || !range_bits(&range, bytes, &begin, &end))
        begin = end = 0;
    if (kv_meter_allows_work(call, (end - begin) / BITS_A_STEP))
        kv_call_count(call, count_ones(bytes, begin, end));
}

CLONED static bool block_is_all(const uint8_t *block, uint8_t byte)
{
    uint8_t others = 0;
    for (size_t at = 0; at < BLOCK_SIZE; at++)
        others |= block[at] ^ byte;
    return others == 0;
}

/* -1 when there is none. */
static int64_t first_bit(struct kv *kv, struct span bytes, const struct range *range, bool bit)
{
    uint64_t at, end, without = bit ? 0 : UINT64_MAX;
    if (!range_bits(range, bytes, &at, &end))
        return -1;
    uint64_t begin = at;
    while (at < end && at % 8 != 0 && bit_at(bytes, at) != bit)
        at++;
    while (at % 8 == 0 && at + BLOCK_BITS <= end && block_is_all(bytes.data + at / 8, (uint8_t)without))
        at += BLOCK_BITS;
    while (at % 8 == 0 && at + 64 <= end && load_u64(bytes.data + at / 8) == without)
        at += 64;
    while (at < end && bit_at(bytes, at) != bit)
        at++;
    kv_work(kv, (at - begin) / BITS_A_STEP);
    if (at < end)
        return (int64_t)at;
    return bit || range->last_given ? -1 : (int64_t)end;
}

void kv_bitpos(struct kv_call *call)
{
    struct spot spot = kv_call_look(call);
    struct range range;
    int64_t bit;
    if (!kv_call_integer(call, kv_call_next(call), &bit))
        return;
    if (bit != 0 && bit != 1)
        kv_call_error(call, "ERR The bit argument must be 1 or 0.");
    else if (range_read(call, call->argc - 2, &range) && kv_call_holds(call, &spot, TYPE_STRING))
        kv_call_count(call,
                      spot.entry == NULL ? -bit : first_bit(call->kv, spot_string(call->kv, &spot), &range, bit == 1));
}

/* ---- BITOP ---- */

/* DIFF, DIFF1 and ANDOR set the first source against the union of the others: they keep the bits that only the first
 * has, that only the others have, and that both have. ONE keeps the bits that exactly one source has. */
enum operation { BITS_AND, BITS_OR, BITS_XOR, BITS_NOT, BITS_DIFF, BITS_DIFF1, BITS_ANDOR, BITS_ONE, BITS_UNKNOWN };
static const char *const OPERATIONS[] = {"AND", "OR", "XOR", "NOT", "DIFF", "DIFF1", "ANDOR", "ONE"};

static enum operation operation_of(const struct kv_call *call, struct span word)
{
    unsigned known = kv_has_redis_8(call->kv) ? BITS_UNKNOWN : BITS_DIFF;
    unsigned place = kv_argument_place(word, OPERATIONS, known);
    return place < known ? place : BITS_UNKNOWN;
}

static bool sets_first_apart(enum operation operation)
{
    return operation == BITS_DIFF || operation == BITS_DIFF1 || operation == BITS_ANDOR;
}

/* NOT is XOR into ones. Where the first source is set apart, it is `b`, and `a` is the union of the others. */
#define APPLIED(operation, a, b)                                                                                       \
    ((operation) == BITS_DIFF                               ? ~(a) & (b)                                               \
     : (operation) == BITS_DIFF1                            ? (a) & ~(b)                                               \
     : (operation) == BITS_AND || (operation) == BITS_ANDOR ? (a) & (b)                                                \
     : (operation) == BITS_OR                               ? (a) | (b)                                                \
                                                            : (a) ^ (b))

CLONED static void combine(enum operation operation, uint8_t *result, struct span source)
{
    size_t at = 0;
    for (words_vector a, b; at + sizeof a <= source.size; at += sizeof a) {
        memcpy(&a, result + at, sizeof a);
        memcpy(&b, source.data + at, sizeof b);
        a = APPLIED(operation, a, b);
        memcpy(result + at, &a, sizeof a);
    }
    for (; at < source.size; at++)
        result[at] = (uint8_t)APPLIED(operation, result[at], source.data[at]);
}

struct sizes {
    size_t least, greatest;
};

/* Of the keys that are the remaining arguments, which remain. */
static bool sources_measure(struct kv_call *call, struct sizes *out)
{
    struct span keys = call->rest;
    uint64_t sum = 0;
    *out = (struct sizes){.least = SIZE_MAX};
    while (kv_call_more(call)) {
        struct spot spot = kv_call_look(call);
        if (!kv_call_holds(call, &spot, TYPE_STRING))
            return false;
        size_t size = spot.entry != NULL ? entry_value_size(spot.entry) : 0;
        out->least = size < out->least ? size : out->least;
        out->greatest = size > out->greatest ? size : out->greatest;
        sum += size;
        kv_work(call->kv, size / KV_BYTES_A_STEP);
    }
    call->rest = keys;
    return sum <= BITOP_BYTES_MAX || !kv_call_failed(call, "ERR the sources of BITOP exceed the limit of 8 GiB");
}

static struct span next_source(struct kv_call *call)
{
    struct spot source = kv_call_find(call, kv_call_next(call));
    return spot_string(call->kv, &source);
}

static void combine_with_first(struct kv_call *call, enum operation operation, uint8_t *result, size_t size)
{
    struct span first = next_source(call);
    while (kv_call_more(call))
        combine(BITS_OR, result, next_source(call));
    combine(operation, result, first);
    if (operation != BITS_DIFF1)
        memset(result + first.size, 0, size - first.size);
}

/* The second half of `result` collects the bits that several sources have. */
static void combine_one(struct kv_call *call, uint8_t *result, size_t size)
{
    uint8_t *several = result + size;
    while (kv_call_more(call)) {
        struct span source = next_source(call);
        kv_work(call->kv, source.size / KV_BYTES_A_STEP);
        for (size_t at = 0; at < source.size; at++)
            several[at] |= result[at] & source.data[at];
        combine(BITS_OR, result, source);
    }
    combine(BITS_DIFF1, result, span_of(several, size));
}

/* AND, OR and XOR begin with their first source, which saves a pass over the result. */
static void begin_result(struct kv_call *call, enum operation operation, uint8_t *result, size_t size, size_t least)
{
    bool copies = operation == BITS_AND || operation == BITS_OR || operation == BITS_XOR;
    struct span first = copies ? next_source(call) : (struct span){0};
    size_t kept = operation == BITS_AND ? least : first.size;
    if (kept > 0)
        memcpy(result, first.data, kept);
    memset(result + kept, operation == BITS_NOT ? 0xff : 0, size - kept);
}

static bool store_combined(struct kv_call *call, enum operation operation, struct spot *target, struct sizes sizes)
{
    size_t size = operation == BITS_ONE ? 2 * sizes.greatest : sizes.greatest;
    if (!kv_call_scratch(call, size + sizes.greatest))
        return false;
    uint8_t *result = heap_alloc(call->kv->heap, size);
    if (result == NULL)
        return !kv_call_failed(call, KV_ERROR_MEMORY);
    begin_result(call, operation, result, size, sizes.least);
    if (operation == BITS_ONE)
        combine_one(call, result, sizes.greatest);
    else if (sets_first_apart(operation))
        combine_with_first(call, operation, result, sizes.greatest);
    else
        while (kv_call_more(call))
            combine(operation, result, next_source(call));
    const char *error = kv_call_put(call, target, span_of(result, sizes.greatest), KV_NEVER);
    heap_free(call->kv->heap, result);
    if (error == NULL)
        kv_notify(call->kv, target, NOTIFY_STRING, "set");
    return !kv_call_failed(call, error);
}

void kv_bitop(struct kv_call *call)
{
    enum operation operation = operation_of(call, kv_call_next(call));
    struct spot target = kv_call_find(call, kv_call_next(call));
    struct sizes sizes;
    if (operation == BITS_UNKNOWN)
        kv_call_error(call, KV_ERROR_SYNTAX);
    else if (operation == BITS_NOT && call->argc != 3)
        kv_call_error(call, "ERR BITOP NOT must be called with a single source key.");
    else if (sets_first_apart(operation) && call->argc < 4)
        kv_call_error_with(call, "ERR BITOP ", span_string(OPERATIONS[operation]),
                           " must be called with at least two source keys.");
    else if (sources_measure(call, &sizes) &&
             (sizes.greatest == 0 ? kv_call_delete(call, &target) : store_combined(call, operation, &target, sizes)))
        kv_call_count(call, (int64_t)sizes.greatest);
}
